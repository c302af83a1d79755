//go:build integration

package rclone_test

import (
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/seeds"
)

// patternDraw draws trees and command lines.
type patternDraw struct{ *rand.Rand }

func newPatternDraw(t *testing.T) patternDraw {
	return patternDraw{rand.New(rand.NewPCG(seeds.For(t), 0))}
}

func (d patternDraw) word(words string) string {
	all := strings.Fields(words)
	return all[d.IntN(len(all))]
}

// tree returns files that exist at the source, at the destination, or differently at both.
func (d patternDraw) tree() (files []file) {
	for seen := map[string]bool{}; len(files) < 60; {
		f := file{key: d.word("x.jpg y.txt X.JPG a1 ab.txt [a].txt é,1 .hid")}
		for range d.IntN(4) {
			f.key = d.word("a b ab A") + "/" + f.key
		}
		sides := 1 + d.IntN(3)
		if sides&1 != 0 {
			f.src = version{"from the source", day}
		}
		if sides&2 != 0 {
			f.dst = version{"old", 2 * day}
		}
		// Whether rclone sees a marker file in the root depends on its version and on the patterns.
		if !seen[f.key] && f.key != ".hid" {
			seen[f.key], files = true, append(files, f)
		}
	}
	return files
}

// pattern returns a pattern. Its last element may also be one of the words in special.
func (d patternDraw) pattern(special string) string {
	p := d.word("* * ** *.jpg *.txt **.txt x.* a* ?1 a1 a [xy].* [!x]* [a].txt *,1 *.{jpg,txt} " + special)
	for range d.IntN(5) / 2 {
		p = d.word("a a b ab * ** a* ? [ab] {a,b}") + "/" + p
	}
	return p
}

func (d patternDraw) awsFlags() (flags string) {
	for i := range 1 + d.IntN(4) {
		verb := d.word("include exclude")
		if i == 0 {
			verb = "exclude" // An include does nothing before the first exclude.
		}
		flags += " --" + verb + " '" + d.pattern("[[]a]* *[a-b]/* a/ [^a]*") + "'"
	}
	return flags
}

// rcloneFlags returns flags, and writes the files that they name to the trial's directory.
func (d patternDraw) rcloneFlags(tr *trial, name string) (flags string) {
	pattern := func() string {
		return strings.Trim(d.word(". . /"), ".") + d.pattern(`a/ b/ a\d \[a\]* a[[:digit:]] *.{{jpe?g}} {a/*,b/**}`)
	}
	kinds := d.word("include,exclude,include-from,exclude-from exclude,exclude-from filter,filter-from include,exclude,filter,filter-from")
	for i := range 1 + d.IntN(4) {
		flag := d.word(strings.ReplaceAll(kinds, ",", " "))
		line := pattern
		if strings.HasPrefix(flag, "filter") {
			line = func() string { return d.word("+ -") + " " + pattern() }
		}
		value := line()
		if strings.HasSuffix(flag, "-from") {
			text := "# a comment\n " + value + " \n\n" + line() + "\r\n"
			value = fmt.Sprint(name, "-", i)
			tr.write(tr.t, filepath.Join(tr.dir, value), version{text, day})
			tr.t.Logf("%s holds %q", value, text)
		}
		flags += " --" + flag + " '" + value + "'"
	}
	return flags + strings.Trim(" "+d.word(". . . . --ignore-case --delete-excluded --exclude-if-present=.hid"), ".")
}

// contents returns the content of each file in one of the trial's directories.
func (tr *trial) contents(name string) map[string]string {
	all, dir := map[string]string{}, filepath.Join(tr.dir, name)
	must(tr.t, fs.WalkDir(os.DirFS(dir), ".", func(key string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := os.ReadFile(filepath.Join(dir, key))
		all[key] = string(content)
		return err
	}))
	return all
}

// sync runs Brigade without limits on deletions, until no file is too new to be deleted. It returns
// false if Brigade rejects the command line.
func (tr *trial) sync(args string) bool {
	for {
		stdout, stderr, code := tr.run("brigade sync --delete --yes --set delete.max_share=100% " + args)
		if code != 0 {
			tr.t.Logf("brigade sync %s exited with code %d:\n%s%s", args, code, stdout, stderr)
		}
		if !strings.Contains(stdout, audit.KeptRecent) {
			return code != 2
		}
	}
}

// compareSync runs a tool's command, which lacks the destination and the flags, and then Brigade with
// and without the tool's dialect.
func (tr *trial) compareSync(files []file, dialect, command, source, flags string) {
	t := tr.t
	for _, dir := range []string{"theirs", "chosen", "default"} {
		for _, f := range files {
			tr.write(t, filepath.Join(tr.dir, dir, f.key), f.dst)
		}
	}
	tr.succeed(command + " theirs" + flags)
	want := tr.contents("theirs")
	if !tr.sync(source + " chosen --delete --patterns " + dialect + flags) {
		t.Fatalf("Brigade rejects%s", flags)
	}
	got := tr.contents("chosen")
	// Brigade keeps more on purpose in two cases: it deletes nothing if no source object is
	// selected, and it keeps the copy of a directory with a marker file
	// (https://github.com/rclone/rclone/issues/4523).
	if !slices.Contains(slices.Collect(maps.Values(want)), "from the source") || strings.Contains(flags, "--exclude-if-present") {
		maps.DeleteFunc(got, func(key, content string) bool { return content == "old" && want[key] == "" })
	}
	if diff := gocmp.Diff(want, got); diff != "" {
		t.Errorf("the results of%s differ (-%s +brigade):\n%s", flags, dialect, diff)
	}
	if !tr.isPlausible(dialect, flags) {
		return
	}
	tr.sync(source + " default" + flags)
	got = tr.contents("default")
	for _, f := range files {
		if f.dst.content != "" && want[f.key] != "" && got[f.key] == "" {
			t.Errorf("without a dialect,%s deletes %s, which %s keeps", flags, f.key, dialect)
		}
	}
}

var (
	patternFlag = regexp.MustCompile(`--(include|exclude)(-from)? '([^']*)'`)
	// ownInclude matches an include that ends with a slash, or that starts with **/.
	ownInclude = regexp.MustCompile(`/$|^\*\*/`)
)

// isPlausible reports whether the other tool's reading of the flags must veto every deletion that
// the tool would not make. See "Deleting without a dialect" in the manual.
func (tr *trial) isPlausible(dialect, flags string) bool {
	for _, m := range patternFlag.FindAllStringSubmatch(flags, -1) {
		patterns := m[3]
		if m[2] != "" {
			text, err := os.ReadFile(filepath.Join(tr.dir, m[3]))
			must(tr.t, err)
			patterns = strings.TrimPrefix(string(text), "# a comment")
		}
		for p := range strings.FieldsSeq(patterns) {
			own := ownInclude.MatchString(p) || dialect == "aws" && strings.Contains(p, "{")
			if m[1] == "include" && own || strings.HasPrefix(p, "**/") && strings.Contains(flags, "--delete-excluded") {
				return false
			}
		}
	}
	return true
}

func TestPatternsMatchRclone(t *testing.T) {
	t.Parallel()
	d := newPatternDraw(t)
	w := newWorld(t)
	for i := range 25 {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			tr, files := &trial{world: w, t: t, dir: t.TempDir()}, d.tree()
			for _, f := range files {
				tr.write(t, filepath.Join(tr.dir, "source", f.key), f.src)
			}
			tr.compareSync(files, "rclone", "rclone sync source", "source", d.rcloneFlags(tr, "patterns"))
		})
	}
}

func TestPatternsMatchAWS(t *testing.T) {
	t.Parallel()
	aws := needs.Tool(t, "aws", "awscli")
	d := newPatternDraw(t)
	w := newWorld(t)
	w.programs["aws"] = aws
	credentials := []string{"AWS_ACCESS_KEY_ID=" + w.r2.AccessKey, "AWS_SECRET_ACCESS_KEY=" + w.r2.SecretKey, "AWS_DEFAULT_REGION=" + w.r2.Region}
	files, bucket := d.tree(), w.r2.NewBucket(t)
	for _, f := range files {
		w.put(t, w.r2, bucket, f.key, f.src)
	}
	for i := range 8 {
		t.Run(strconv.Itoa(i), func(t *testing.T) {
			tr := &trial{world: w, t: t, dir: t.TempDir(), env: credentials}
			tr.compareSync(files, "aws", "aws s3 sync --delete --endpoint-url "+w.r2.URL+" s3://"+bucket, "s3://"+bucket+"?endpoint="+w.r2.URL, d.awsFlags())
		})
	}
}
