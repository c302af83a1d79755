//go:build integration

package rclone_test

import (
	"maps"
	"math/rand/v2"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// sample is a generated command line, and the contents that it starts from.
type sample struct {
	tool, verb string
	src, dst   string // paths as in a state, without a final slash; dst is "" if the verb has one location
	args       []string
	ownArgs    []string // Brigade's line, if it differs from args
	contents   map[string]version
}

// has reports whether the line has any of the given flags.
func (s *sample) has(flags ...string) bool {
	return slices.ContainsFunc(s.args, func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		return slices.Contains(flags, name)
	})
}

func (s *sample) moves() bool { return slices.Contains([]string{"move", "moveto", "mv"}, s.verb) }

// The tables below hold choices that are separated by "|". A choice may start with its weight, as in
// "3×a". A choice of flags has the form --NAME=VALUE, in which "␣" stands for a space.
var verbs = map[string]string{
	"rclone": "10×copy|10×sync|5×move|3×copyto|2×moveto|3×delete|deletefile|2×check|cat",
	"aws":    "5×sync|5×cp|3×mv|2×rm",
	"mc":     "10×mirror|9×cp|5×mv|4×rm|cat",
}

// flagGroups holds the flags. A line gets one choice of a group with the given probability.
var flagGroups = []struct {
	tool, verbs string // no verbs means all
	percent     int
	choices     string
}{
	{"rclone", "copy sync move delete check", 45, "2×--exclude=*.log|--exclude=sub/**|--exclude=/sub/**|--exclude=deep/|--exclude=.*|" +
		"2×--include=*.txt|--include=/*.{txt,log}|--include=sub/**|--include=*.TXT --ignore-case|--filter=-␣*.log|" +
		"--filter=+␣/sub/** --filter=-␣**|--exclude-from=../patterns|--include-from=../patterns|--filter-from=../rules|" +
		"3×--files-from=../names|--files-from-raw=../names|--max-depth=1|--max-depth=2|--min-size=1B|--max-size=30B|" +
		"--min-age=5d|--max-age=5d --use-server-modtime|--exclude-if-present=.keep"},
	{"rclone", "copy sync move copyto moveto", 30, "--checksum|-c|--size-only|--ignore-existing|--update|-u|--ignore-times|--checksum --size-only"},
	{"rclone", "copy sync move copyto moveto", 15, "--header-upload=Cache-Control:␣no-cache|--s3-storage-class=REDUCED_REDUNDANCY|" +
		"--metadata|--s3-acl=private|--inplace|--no-traverse|--s3-no-check-bucket"},
	{"rclone", "copy sync move", 10, "--create-empty-src-dirs"},
	{"rclone", "sync", 25, "--delete-excluded|--delete-after|--delete-during|--max-delete=100|--track-renames"},
	{"rclone", "copy", 5, "--delete-excluded"},
	{"rclone", "move", 30, "--delete-empty-src-dirs"},
	{"rclone", "delete", 15, "--rmdirs"},
	{"rclone", "check", 50, "--one-way|--size-only|--download"},
	{"rclone", "", 40, "--transfers=2|--checkers=4|--fast-list|--bwlimit=10M|--retries=1|--s3-chunk-size=8M|--timeout=1m|" +
		"--s3-use-multipart-etag=true|--s3-use-multipart-uploads=true|--max-connections=8|--tpslimit=500|--log-file=../log"},
	{"rclone", "", 45, "3×-q|3×--quiet|2×-v|-vv|-P|--log-level=INFO|--stats=1m --stats-one-line|--dry-run|-n"},
	{"rclone", "", 10, "--s3-provider=Minio|--s3-region=us-east-1|--s3-force-path-style|--no-check-certificate|--log-format=date,time"},
	{"rclone", "delete deletefile cat", 15, "--checksum|--s3-acl=private|--size-only"},
	{"rclone", "copy sync move copyto", 8, "--error-on-no-transfer"},

	{"aws", "", 40, "2×--exclude=*.log|--exclude=sub/*|--exclude=*/deep/*|2×--exclude=* --include=*.txt|--include=*.txt|" +
		"--exclude=[ab].*|--exclude=sub"},
	{"aws", "sync", 50, "--delete"},
	{"aws", "sync", 25, "--size-only|--exact-timestamps"},
	{"aws", "sync cp mv", 25, "--cache-control=no-cache|--metadata=team=red|--storage-class=REDUCED_REDUNDANCY|--acl=private|" +
		"--no-follow-symlinks|--no-progress|--checksum-algorithm=CRC32"},
	{"aws", "", 40, "2×--quiet|2×--only-show-errors|--dryrun"},
	{"aws", "", 20, "--region=us-east-1|--cli-read-timeout=90|--output=json|--no-verify-ssl"},
	{"aws", "", 100, "--endpoint-url=$URL"}, // Older versions ignore the variable.

	{"mc", "mirror", 60, "--overwrite"},
	{"mc", "mirror", 45, "--remove"},
	{"mc", "mirror", 30, "2×--exclude=*.log|--exclude=sub/*|--exclude=*/deep/*|--exclude=.* --exclude=a.txt"},
	{"mc", "mirror", 15, "--retry|--skip-errors|--max-workers=2"},
	{"mc", "mirror cp mv rm", 15, "--older-than=5d|--newer-than=4d12h"},
	{"mc", "mirror cp mv", 25, "--attr=team=red|--storage-class=REDUCED_REDUNDANCY|--preserve|-a|--disable-multipart|--limit-upload=10MiB"},
	{"mc", "mirror rm", 8, "--dry-run"},
	{"mc", "rm", 85, "--force"},
	{"mc", "", 40, "2×--quiet|2×-q|--no-color|--disable-pager|--insecure"},
}

var filterFlag = regexp.MustCompile(`^--(include|exclude|filter|files-from|m..-(age|size|depth)|.*-than)`)

// globalFlags holds the flags that aws-cli and mc accept before the verb.
var globalFlags = map[string][]string{
	"aws": {"--endpoint-url", "--region", "--cli-read-timeout", "--output"},
	"mc":  {"--quiet", "-q", "--no-color", "--disable-pager", "--limit-upload"},
}

type generator struct {
	*rand.Rand
	sample
	remoteFlags []string // the flags that the spelled locations need
}

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g *generator) pick(choices string) string {
	var all []string
	for choice := range strings.SplitSeq(choices, "|") {
		weight := 1
		if number, rest, ok := strings.Cut(choice, "×"); ok {
			weight, _ = strconv.Atoi(number)
			choice = rest
		}
		all = append(all, slices.Repeat([]string{choice}, weight)...)
	}
	return all[g.IntN(len(all))]
}

// generate returns the sample of a seed. aws-cli has a small share, because it starts slowly.
func generate(seed uint64) *sample {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	g.tool = g.pick("10×rclone|7×mc|3×aws")
	if g.chance(22) {
		g.generateOther()
		return &g.sample
	}
	g.verb = g.pick(verbs[g.tool])
	single := g.chance(map[string]int{
		"copyto": 90, "moveto": 90, "deletefile": 90, "cat": 100, "cp": 35, "mv": 35, "rm": 35,
		"copy": 15, "move": 15, "delete": 15, "sync": 4, "mirror": 2,
	}[g.verb])
	g.choosePlaces(single)
	places := []string{g.spell(g.src, !single && g.chance(50))}
	if g.dst != "" {
		places = append(places, g.spell(g.dst, path.Ext(g.dst) == "" && g.chance(50)))
	}
	var flags []string
	if slices.Contains([]string{"cp", "mv", "rm"}, g.verb) && single == g.chance(7) {
		flags = append(flags, g.pick(map[string]string{"aws": "--recursive", "mc": "--recursive|-r"}[g.tool]))
	}
	for _, group := range flagGroups {
		if group.tool == g.tool && (group.verbs == "" || slices.Contains(strings.Fields(group.verbs), g.verb)) && g.chance(group.percent) {
			// Few people filter a single object.
			if choice := g.pick(group.choices); !single || !filterFlag.MatchString(choice) || g.chance(20) {
				flags = append(flags, choice)
			}
		}
	}
	g.arrange(places, append(flags, g.remoteFlags...))
	if g.verb == "copy" && !single && g.chance(30) {
		g.addWildcard(places[0])
	}
	return &g.sample
}

// choosePlaces sets the locations and their contents.
func (g *generator) choosePlaces(single bool) {
	g.contents = map[string]version{
		"nas/one/": {}, "nas/two/": {}, "far/one/": {},
		"patterns": {"# scratch\n*.log\n/sub/deep/**\n", day}, "rules": {"- deep/**\n+ *.txt\n- *\n", day},
		"names": {g.pick("a.txt\n|/a.txt\r\n b.log\r\n|a.txt\nsub/c.txt\n|b.log\nsub/c.txt\nsub/deep/e.txt\n"), day},
	}
	hasDst := !slices.Contains([]string{"delete", "deletefile", "rm", "cat"}, g.verb)
	for valid := false; !valid; {
		g.src, g.dst = g.pick("12×disk/src|6×nas/one|8×nas/one/data|2×nas/one/x/y|nas"), ""
		switch {
		case hasDst && g.src == "nas":
			g.dst = g.pick("3×far|3×disk/dst|far/one")
		case hasDst:
			g.dst = g.pick("24×disk/dst|16×nas/two|24×nas/two/backup|6×nas/one/data2|6×far/one|10×far/one/data|far/new|far|" +
				g.src + "/sub|" + path.Dir(g.src))
		}
		if g.src == "nas/one" && g.dst == "nas/one/data2" { // This choice stands for a sibling.
			g.src += "/data"
		}
		remote := !within(g.src, "disk") || hasDst && !within(g.dst, "disk")
		valid = (remote || g.tool == "rclone" || g.verb == "mirror") && !(single && g.src == "nas") &&
			(g.tool != "aws" || g.src != "nas" && g.dst != "nas" && !within(g.dst, "far"))
	}
	if hasDst && g.dst != "far/new" && g.chance(75) {
		g.addTree(g.dst, "same|same|other|longer", "2|2|1|9")
	}
	g.addTree(g.src, "same", "2|2|9")
	if single {
		g.src += "/" + g.pick("3×a.txt|sub/c.txt|夏 +%41.txt")
		g.contents[g.src] = version{"a single object", 2 * day}
		if hasDst && strings.Contains(g.dst, "/") && g.chance(map[string]int{"copyto": 90, "moveto": 90, "cp": 40, "mv": 40}[g.verb]) {
			g.dst += "/" + g.pick("a.txt|renamed.txt")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(g.contents)) { // A file cannot also be a directory.
		for dir := path.Dir(name); within(dir, "disk"); dir = path.Dir(dir) {
			delete(g.contents, dir)
		}
	}
}

// within reports whether a path is dir, or is below it.
func within(path, dir string) bool { return strings.HasPrefix(path+"/", dir+"/") }

// addTree adds random entries under root, with the given choices of contents and of ages in days.
func (g *generator) addTree(root, texts, ages string) {
	if root == "nas" {
		g.addTree("nas/two", texts, ages)
	}
	if root == "nas" || root == "far" || root == "disk/dst" && g.src == "nas" {
		root += "/one"
	}
	add := func(name string, percent int) {
		days, _ := strconv.Atoi(g.pick(ages))
		// "same" and "other" have the same size. A change also changes the time.
		text := g.pick(texts)
		v := version{map[string]string{"same": "the text of ", "other": "another for ", "longer": "a much longer text than that of "}[text] + name, day * time.Duration(days)}
		if text != "same" {
			v.age += time.Hour
		}
		if isFolder(name) || name == "" || path.Base(name) == ".keep" {
			v.content = ""
		}
		if g.chance(percent) {
			g.contents[root+name] = v
		}
	}
	add("/a.txt", 85)
	for _, name := range []string{"/b.log", "/sub/c.txt", "/sub/d.log", "/sub/deep/e.txt"} {
		add(name, 55)
	}
	for _, name := range []string{"/夏 +%41.txt", "/sub/.keep", "/", "/sub/", "/empty/"} {
		add(name, 20)
	}
	add("/sub", 3) // both an object and a prefix
	if _, _, key := splitPath(root); key != "" {
		add("-old/f.txt", 30)
		add("", 2)
	}
}

// spell returns a location as the tool's user would type it.
func (g *generator) spell(place string, slash bool) string {
	top, rest, _ := strings.Cut(place, "/")
	switch {
	case place == "disk":
		place = "."
	case top == "disk":
		place = g.pick("|./|$PWD/") + rest
	case g.tool == "aws":
		place = "s3://" + rest
	case g.tool == "rclone" && top == "nas" && g.chance(20):
		place = g.spellRemote() + rest
	case g.tool == "rclone":
		place = top + g.pick("15×:|:/") + rest
	}
	if slash && !isFolder(place) {
		place += "/"
	}
	return place
}

// spellRemote returns a connection string for nas.
func (g *generator) spellRemote() string {
	switch {
	case within(g.src, "nas") && within(g.dst, "nas"): // rclone would not see that the locations overlap.
		return "nas:"
	case within(g.dst, "far") || g.chance(50): // Flags would apply to that remote too.
		return g.pick(`nas|:s3,provider=Minio,endpoint="$URL"`) + ",access_key_id=$KEY,secret_access_key='$SECRET':"
	}
	keys := g.pick("--s3-env-auth|--s3-access-key-id=$KEY --s3-secret-access-key=$SECRET")
	g.remoteFlags = strings.Fields("--s3-provider=Minio --s3-endpoint=$URL " + keys)
	return ":s3:"
}

// arrange puts each choice of flags before the verb, or before, between or after the locations.
func (g *generator) arrange(places, choices []string) {
	var slots [4][]string
	for _, choice := range choices {
		slot, _ := strconv.Atoi(g.pick("2×0|3×1|2|4×3"))
		for flag := range strings.FieldsSeq(choice) {
			flag = strings.ReplaceAll(flag, "␣", " ")
			name, value, valued := strings.Cut(flag, "=")
			ofVerb := strings.HasSuffix(name, "dirs") || name == "--one-way" || name == "--download"
			if slot == 0 && (ofVerb || g.tool != "rclone" && !slices.Contains(globalFlags[g.tool], name)) {
				slot = 1
			}
			if slot == 2 && g.tool == "aws" { // Its parser rejects that.
				slot = 3
			}
			if valued && g.chance(65) {
				slots[slot] = append(slots[slot], name, value)
			} else {
				slots[slot] = append(slots[slot], flag)
			}
		}
	}
	if g.tool == "aws" {
		slots[0] = append(slots[0], "s3")
	}
	g.args = slices.Concat(slots[0], []string{g.verb}, slots[1], places[:1], slots[2], places[1:], slots[3])
}
