package compat

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
)

// This file holds the differences that exist without any flag.

// isLocal reports whether a location is a path on this machine.
func isLocal(place string) bool {
	_, isRef := remote.ParseRef(place)
	return strings.HasPrefix(place, "file:") || !isRef && !strings.Contains(place, "://")
}

// isJobFile reports whether the only argument is a job file.
func (l *line) isJobFile() bool {
	return len(l.places) == 1 && isLocal(l.places[0]) && !slices.Contains([]string{"cat", "rm", "purge", "mkdir", "mb", listVerb, "ls", "size"}, l.verb)
}

// urlOptions matches the start of the options that a user has added to a URL of aws-cli.
var urlOptions = lazyre.New(`\?[a-z_]+=`)

// translatePlaces rewrites the locations that the line's tool reads differently.
func (l *line) translatePlaces() error {
	for i, place := range l.places {
		switch {
		case l.tool == AWS && strings.HasPrefix(place, "s3://"): // aws-cli has no escapes
			end := len(place)
			if at := urlOptions.FindStringIndex(place); at != nil {
				end = at[0]
			}
			l.places[i] = strings.NewReplacer("%", "%25", "?", "%3F").Replace(place[:end]) + place[end:]
		case l.tool == MC && !l.isJobFile():
			var err error
			if l.places[i], err = l.aliasPlace(place); err != nil {
				return err
			}
		default:
			l.warnOfAlias(place)
		}
		l.changed = l.changed || l.places[i] != place
	}
	return nil
}

// isServer reports whether a location is a remote without a bucket.
func isServer(place string) bool {
	ref, isRef := remote.ParseRef(place)
	return isRef && ref.Bucket == ""
}

// setsBuckets matches the arguments that may stand for --all-buckets.
var setsBuckets = lazyre.New(`^(--set=|--)?(buckets\.all|preset)`)

// selectBuckets translates a line of rclone or mc that names a whole server. Their patterns then start
// at the bucket's name, and Brigade's after it, so it leaves such a line to the user.
func (l *line) selectBuckets() error {
	if l.tool&(Rclone|MC) == 0 || !slices.ContainsFunc(l.places, isServer) || l.has("all-buckets") ||
		slices.ContainsFunc(l.flags, setsBuckets.MatchString) ||
		slices.Contains([]string{"ls", listVerb, "size", "import", "plan", "migrate"}, l.verb) {
		return nil
	}
	hasTrees := slices.Contains([]string{"copy", "sync", "move", "mirror", "check"}, l.verb)
	fromBucket := !isServer(l.places[0]) && !isLocal(l.places[0])
	if !hasTrees || len(l.places) != 2 || fromBucket {
		return errors.New("a location names a whole server; add a bucket to it, and repeat the command for each bucket")
	}
	if slices.ContainsFunc(l.flags, changesSelection.MatchString) {
		return fmt.Errorf("for a whole server, the filters of %s start at the bucket's name, but Brigade's after it; "+
			"add a bucket to each location, or adapt the filters and add --all-buckets", l.tool)
	}
	// The flag creates buckets. A directory's entries become buckets only on request.
	if isServer(l.places[0]) && !l.seen["--s3-no-check-bucket"] {
		l.add("--all-buckets")
	}
	return nil
}

// likeAWS reports whether the line's command has the meaning that it has in aws-cli and mc. Without
// --patterns, the only sign of that is a flag that rclone lacks.
func (l *line) likeAWS() bool {
	return l.tool&(AWS|MC) != 0 || l.dialect == "" && slices.ContainsFunc(l.foreign, func(u use) bool { return u.Tools&Rclone == 0 })
}

// chooseCommand returns the name of Brigade's command, and adds the flags that give it the other
// tool's defaults.
func (l *line) chooseCommand() (string, error) {
	if err := l.checkAges(); err != nil {
		return "", err
	}
	if err := l.useRcloneConfig(); err != nil {
		return "", err
	}
	if l.compare == "always" && (l.seen["-I"] || l.seen["--ignore-times"] || l.seen["--no-check-dest"]) {
		l.remove("--update") // rclone never gets as far as comparing the times.
	}
	if l.tool == Rclone {
		if err := l.asRclone(); err != nil {
			return "", err
		}
	} else if l.dialect == "" && l.tool == 0 && slices.Contains([]string{"sync", "move", "moveto"}, l.verb) {
		mayBeRclones := l.changed || l.verb != "sync" || l.has("max-delete")
		if err := l.checkVariables(); err != nil && mayBeRclones {
			return "", err
		} else if err != nil { // This line has always run.
			l.warnings = append(l.warnings, err.Error())
		}
	}
	if l.readsStdin() {
		return l.fromStdin()
	}
	if l.writesStdout() {
		return l.toStdout()
	}
	if l.misusesStdio() {
		return "", errors.New("only cp and copyto accept - for standard input or output")
	}
	if l.tool == MC {
		if err := l.asMC(); err != nil {
			return "", err
		}
	}
	if err := l.selectBuckets(); err != nil {
		return "", err
	}
	likeAWS := l.likeAWS()
	switch {
	case l.verb == "mirror" || l.verb == "mv":
		if len(l.places) != 2 {
			return "", fmt.Errorf("%s takes 2 arguments, got %d", l.verb, len(l.places))
		}
	case l.verb == "rm" && likeAWS && len(l.places) == 1:
		l.choosePatterns()
		if l.has("recursive") {
			if location, _ := splitOptions(l.places[0]); l.tool == MC && !isDirectory(location) { // mc also accepts one object.
				if isObject, err := l.Exists(l.places[0]); isObject || err != nil {
					return l.verb, err
				}
			}
			l.places[0] = asDirectory(l.places[0])
		} else if l.tool != 0 && slices.ContainsFunc([]string{"include", "exclude", "min-age", "max-age"}, l.has) {
			return "", errors.New("filters need --recursive, without which " + l.tool.String() + " deletes only one object; for one object, omit them")
		}
		return l.verb, nil
	case !likeAWS || len(l.places) != 2 || l.verb != "sync" && l.verb != "cp":
		return l.verb, nil
	case l.verb == "sync" && !l.has("delete") && !l.isForeignCommand():
		l.warnings = append(l.warnings, "nothing is deleted without --delete in this dialect; add it, or use brigade copy")
	}
	l.changed = true
	l.addDefaults()
	if (l.verb == "cp" || l.verb == "mv") && !l.has("recursive") {
		return l.oneObject()
	}
	l.places[0] = asDirectory(l.places[0])
	l.drop("recursive")
	switch {
	case l.verb == "mv":
		return "move", nil
	case l.verb == "cp" || !l.has("delete"):
		return "copy", nil
	case !l.has("prune-dirs") && l.tool == AWS:
		l.add("--prune-dirs=false")
	}
	return "sync", nil
}

// spareUnchanged limits headers, metadata, tags and a customer key to the objects that are copied, as
// the other tools do. Deployment scripts rely on that, with several runs over one destination. Those
// tools ignore such flags in a download.
func (l *line) spareUnchanged() {
	properties := strings.Fields("header set-metadata set-tag cache-control content-type content-disposition " +
		"content-encoding content-language expires")
	if l.tool != 0 && len(l.places) == 2 && isLocal(l.places[1]) {
		l.drop(properties...)
	}
	sets := slices.ContainsFunc(properties, l.has) || l.has("dst-sse-c-key")
	moves := slices.Contains([]string{"move", "moveto", "mv"}, l.verb) // A copy without the values would keep its source.
	if sets && !moves && (l.tool != 0 || l.dialect == "" && l.changed) && l.compare != "always" {
		l.setDefault("set.only_copied=true")
	}
}

// isFor reports whether the line is known to be written for a tool or, if it names none, has a flag
// that only this tool has.
func (l *line) isFor(tool Tools) bool {
	return l.tool == tool || l.tool == 0 && l.dialect == "" && slices.ContainsFunc(l.foreign, func(u use) bool { return u.Tools == tool })
}

var deletesExcluded = lazyre.New(`^--delete-excluded|^(--set=)?delete\.excluded`)

// checkAges rejects an age limit with which rclone would select other objects to delete or overwrite.
// In a bucket, it uses the time in an object's metadata, which listings do not show. If the
// limit only selects fewer objects, checkAges warns instead.
func (l *line) checkAges() error {
	moves := l.verb == "move" || l.verb == "moveto"
	// A move may be rclone's without any sign of it. An upload is more recent than its content, so
	// only --max-age then selects more.
	applies := l.isFor(Rclone) && (l.has("min-age") || l.has("max-age")) || moves && l.tool == 0 && l.dialect == "" && l.has("max-age")
	if applies && l.verb == "sync" {
		l.remark("unlike rclone, sync keeps the copy of an object that the age limit excludes at the source")
	}
	if !applies || l.seen["--use-server-modtime"] || len(l.places) == 0 || slices.Contains([]string{"ls", listVerb, "size", "check", "plan"}, l.verb) {
		return nil
	}
	deletesInBucket := len(l.places) == 2 && !isLocal(l.places[1]) && (l.verb == "sync" || l.has("delete"))
	if isLocal(l.places[0]) && !deletesInBucket {
		return nil
	}
	// From a disk, the same files are copied, and --min-age only spares more of the bucket's extra objects.
	deletesLess := isLocal(l.places[0]) && !slices.ContainsFunc(l.flags, deletesExcluded.MatchString)
	if !l.has("max-age") && (deletesLess || l.verb != "sync" && !l.has("delete")) {
		l.remark("in a bucket, --min-age counts from the upload, so it leaves out recent uploads of old files, " +
			"which rclone selects; add --use-server-modtime to confirm this")
		return nil
	}
	return errors.New("in a bucket, Brigade counts --min-age and --max-age from the upload, but rclone from the stored modification " +
		"time, so other objects could be deleted or overwritten; add --use-server-modtime to accept the upload time")
}

// useRcloneConfig makes a line of rclone read the file that RCLONE_CONFIG names. Other lines use
// Brigade's own remotes. If rclone would reach another server under the same name, either one may be
// the outdated one, so the user must choose. A line that earlier releases ran only gets a warning.
func (l *line) useRcloneConfig() error {
	file := l.Getenv("RCLONE_CONFIG")
	switch {
	case l.has("rclone-config") || l.tool != Rclone && (l.tool != 0 || l.dialect != ""):
		return nil
	case l.tool == Rclone && file != "":
		l.add("--rclone-config=" + file)
		return nil
	}
	for i, place := range l.places {
		ref, isRef := remote.ParseRef(place)
		if !isRef {
			continue
		}
		ref.Name = cmp.Or(l.bases[ref.Name], ref.Name)
		file = l.RcloneDisagrees(ref.Name)
		if file == "" && l.isFor(Rclone) {
			if err := l.checkRcloneSettings(ref.Name, i == 1 && l.verb != "check"); err != nil {
				return err
			}
		}
		if file == "" {
			continue
		}
		problem := fmt.Sprintf("remote %s may be another server in %s than in Brigade; add %s to use that file, or %s to use Brigade's",
			ref.Name, file, cmdline.Join("--config", file), cmdline.Join("--config", ""))
		if l.tool == Rclone || l.changed || slices.Contains([]string{"rm", "move", "moveto"}, l.verb) {
			return errors.New(problem)
		}
		l.warnings = append(l.warnings, problem+", as this run does")
	}
	return nil
}

// checkRcloneSettings reports the settings in rclone's configuration that an imported remote lacks.
func (l *line) checkRcloneSettings(name string, written bool) error {
	warnings, changed := l.RcloneSettings(name)
	if changed != "" && written {
		return fmt.Errorf("remote %s has another value for %s in rclone's configuration than in Brigade; "+
			"import it again, or add %s to use Brigade's", name, changed, cmdline.Join("--config", ""))
	}
	l.warnOnce(warnings)
	return nil
}

// matchTransfers makes a command that involves a bucket behave as in rclone or aws-cli. A --set of
// the user comes later, and overrides the ones added here.
func (l *line) matchTransfers(command string) {
	applies := slices.Contains([]string{"copy", "copyto", "sync", "move", "moveto", "check"}, command)
	if !applies || len(l.places) != 2 || l.tool&(Rclone|AWS) == 0 || isLocal(l.places[0]) && isLocal(l.places[1]) {
		return
	}
	upload, download := isLocal(l.places[0]), isLocal(l.places[1])
	single := command == "copyto" || command == "moveto"
	if !upload && !single && !slices.ContainsFunc([]string{"empty-dirs", "versions", "preset"}, l.has) {
		l.setDefault("filter.dir_markers=false")
	}
	if command == "check" {
		return
	}
	if upload {
		l.setDefault("preserve.media_types=" + l.tool.dialect())
	}
	if _, given := l.own["prune-dirs"]; !given && l.tool == Rclone && command == "sync" && !download {
		l.add("--prune-dirs=false") // rclone leaves directory markers alone.
	}
	if l.tool == AWS && download {
		l.setDefault("preserve.mtime=upload")
	}
	if l.tool == Rclone && l.compare == "" && !l.has("compare") && !l.has("checksum") {
		l.setDefault("compare=rclone")
	}
}

// setDefault sets a job key, unless a later --set overrides it.
func (l *line) setDefault(assignment string) {
	if flag := "--set=" + assignment; !slices.Contains(l.flags, flag) {
		l.flags, l.changed = slices.Insert(l.flags, 0, flag), true
	}
}

// isForeignCommand reports whether the line starts with the other tool's own command.
func (l *line) isForeignCommand() bool {
	return l.prefixed || l.verb == "mirror" || l.tool == MC && l.dialect == ""
}

// choosePatterns gives the patterns the meaning that they have in the tool whose command was typed.
func (l *line) choosePatterns() {
	if l.isForeignCommand() && l.dialect == "" && !l.has("patterns") {
		l.add("--patterns=" + l.tool.dialect())
	}
}

// addDefaults adds the flags for the behavior that aws-cli and mc have without any flag.
func (l *line) addDefaults() {
	single := (l.verb == "cp" || l.verb == "mv") && !l.has("recursive")
	if !single {
		l.choosePatterns()
	}
	// With --exact-timestamps, a download replaces every file whose time differs, like the default rule.
	exact := l.seen["--exact-timestamps"] && isLocal(l.places[1])
	if l.verb == "sync" && l.isFor(AWS) && !exact && !l.has("checksum") {
		l.compare = cmp.Or(l.compare, "aws")
	}
	if l.tool&(AWS|MC) == 0 {
		return
	}
	switch {
	case l.has("checksum"):
	case l.verb == "cp":
		l.compare = cmp.Or(l.compare, "always")
	case l.verb == "mirror":
		l.compare = cmp.Or(l.compare, "missing")
	}
	if l.verb == "mirror" && l.has("watch") && l.has("delete") && !l.has("yes") {
		l.add("--yes") // A watch cannot ask about each deletion. The limits still apply.
	}
	if l.verb == "mv" {
		l.add("--overwrite")
		return
	}
	if isLocal(l.places[0]) && !single && !l.has("links") && !l.has("copy-links") && !l.has("watch") {
		// A job that follows links deletes no local files, because a link may lead to them.
		if !l.has("delete") || !isLocal(l.places[1]) || mayHaveLinks(l.places[0]) {
			l.add("--copy-links")
		}
	}
	if l.betweenBuckets() && !l.classGiven {
		l.setDefault("preserve.storage_class=default")
	}
}

// mayHaveLinks reports whether a directory tree has a symbolic link, or cannot be read.
func mayHaveLinks(dir string) bool {
	return fs.WalkDir(os.DirFS(dir), ".", func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type()&fs.ModeSymlink != 0 {
			return fs.ErrExist
		}
		return err
	}) != nil
}

// oneObject translates cp or mv without --recursive, for which DST is the new name unless it is a
// directory.
func (l *line) oneObject() (string, error) {
	src, _ := splitOptions(l.places[0])
	dst, options := splitOptions(l.places[1])
	if info, err := os.Lstat(src); l.own["links"] == "skip" && (err != nil || info.Mode().IsRegular()) {
		l.drop("links")
	}
	switch {
	case slices.ContainsFunc([]string{"include", "exclude", "min-age", "max-age"}, l.has):
		return "", errors.New("filters do not apply to a single object; omit them, or name its directory and add --recursive")
	case src == stdio:
		return "", errors.New("standard input can be copied, but not moved")
	case isDirectory(src):
		return "", fmt.Errorf("SRC is a directory; add --recursive to %s everything in it", map[string]string{"cp": "copy", "mv": "move"}[l.verb])
	case isDirectory(dst):
		l.places[1] = strings.TrimSuffix(dst, "/") + "/" + baseName(src, dst) + options
	}
	if l.verb == "mv" {
		return "moveto", nil
	}
	return "copyto", nil
}

// splitOptions splits a URL before its options. Other locations have none.
func splitOptions(place string) (location, options string) {
	if i := strings.Index(place, "?"); i >= 0 && strings.Contains(place, "://") {
		return place[:i], place[i:]
	}
	return place, ""
}

// isDirectory reports whether a location without options is certain to be a directory or a bucket.
func isDirectory(place string) bool {
	if _, rest, isURL := strings.Cut(place, "://"); isURL {
		return !strings.Contains(rest, "/") || strings.HasSuffix(rest, "/")
	}
	if ref, isRef := remote.ParseRef(place); isRef {
		return ref.Path == "" || strings.HasSuffix(place, "/")
	}
	info, err := os.Stat(place)
	return err == nil && info.IsDir() || strings.HasSuffix(filepath.ToSlash(place), "/")
}

// baseName returns the last element of src, escaped as dst requires.
func baseName(src, dst string) string {
	if ref, isRef := remote.ParseRef(src); isRef {
		src = strings.TrimPrefix(src, ref.Name+":")
	}
	name := path.Base(filepath.ToSlash(src))
	if strings.Contains(src, "://") {
		name = strings.NewReplacer("%25", "%", "%3F", "?").Replace(name)
	}
	if strings.Contains(dst, "://") {
		name = strings.NewReplacer("%", "%25", "?", "%3F").Replace(name)
	}
	return name
}

// asDirectory adds a slash to a location in a bucket, so that it cannot be taken for one object.
func asDirectory(place string) string {
	location, options := splitOptions(place)
	if isLocal(location) || isDirectory(location) {
		return place
	}
	return location + "/" + options
}

// remove removes the given arguments from Brigade's flags.
func (l *line) remove(args ...string) {
	l.flags = slices.DeleteFunc(l.flags, func(arg string) bool { return slices.Contains(args, arg) })
}

// drop removes Brigade's flags of the given names, in any spelling and with their values.
func (l *line) drop(names ...string) {
	for i := 0; i < len(l.flags); {
		end := i + 1
		if l.takesValue(l.flags[i]) {
			end = min(i+2, len(l.flags))
		}
		spelled, _, _ := strings.Cut(l.flags[i], "=")
		if own := l.ownFlag(spelled); own != nil && slices.Contains(names, own.Name) {
			l.flags, l.changed = slices.Delete(l.flags, i, end), true
			delete(l.own, own.Name)
		} else {
			i = end
		}
	}
}

// asRclone handles the flags that both programs have, but with different meanings, and the
// variables that stand for rclone's flags.
func (l *line) asRclone() error {
	if err := l.checkVariables(); err != nil {
		return err
	}
	if l.has("backup-dir") {
		return errors.New("flag --backup-dir: rclone's backup directory is outside DST, but Brigade's is inside it; " +
			"use --set backup_dir=DIR with a directory under DST")
	}
	if size, err := cli.RcloneSize(l.own["min-size"]); err == nil && size != "off" {
		for i, arg := range l.flags {
			if arg == "--min-size="+l.own["min-size"] || arg == l.own["min-size"] && i > 0 && l.flags[i-1] == "--min-size" {
				l.flags[i], l.changed = strings.TrimSuffix(arg, l.own["min-size"])+size+"B", true
			}
		}
	}
	if l.verb == "sync" && l.has("files-from") {
		if l.has("delete-excluded") {
			return errors.New("flag --delete-excluded: a sync with a list deletes nothing; omit the flag")
		}
		l.verb, l.changed = "copy", true // rclone deletes no unlisted object. A listed one that SRC lacks fails the run.
		l.flags = slices.DeleteFunc(l.flags, func(arg string) bool { return strings.HasPrefix(arg, "--set=delete.") })
		l.drop("max-delete")
	}
	if l.verb == "check" && !l.has("repair") {
		l.drop("dry-run") // rclone still compares.
	}
	l.dropOverruled()
	l.chooseRate()
	if err := l.renameFolder(); err != nil {
		return err
	}
	moves := l.verb == "move" || l.verb == "moveto"
	if moves && l.seen["--size-only"] {
		return errors.New("flag --size-only: rclone keeps a destination object of the same size and deletes the source, but " +
			"Brigade deletes only what it has proven, and would replace that object; omit the flag")
	}
	if moves && l.seen["--ignore-existing"] {
		l.remark("unlike rclone, move also deletes a source object if DST already has an identical copy")
	}
	if moves && (l.has("checksum") || l.has("update")) && !l.has("accept-loss") {
		l.setDefault("move.accept_loss=mtime") // An identical object at DST keeps its time, as in rclone.
	}
	if l.verb == "cat" {
		l.remove("-n", "--dry-run")
		l.changed = true
	}
	if moves && !l.has("overwrite") {
		l.add("--overwrite")
	}
	return nil
}
