package compat

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"

	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
)

// expandWildcard replaces a * in the source of a copy or listing with filters, unless it is part of a
// name that exists. The command rejects a wildcard that stays.
func (l *line) expandWildcard() error {
	if len(l.places) == 0 || !l.deletesNothing() || l.mayRename() {
		return nil
	}
	dir, pattern := splitWildcard(l.places[0])
	if !strings.Contains(pattern, "*") || l.isJobFile() {
		return nil
	}
	flags, ok := l.wildcardFilters(pattern)
	if !ok {
		return nil
	}
	if isPattern, err := l.isPattern(l.places[0]); !isPattern || err != nil {
		return err
	}
	if l.needsMatch() && lacksMatch(dir, pattern) {
		return exitcode.FatalError(fmt.Errorf("nothing matches %s, so nothing was copied", display.Printable(l.places[0])))
	}
	isOnlyPattern := !slices.ContainsFunc(l.flags, changesSelection.MatchString)
	if isOnlyPattern && l.passesNeedMatch() {
		flags = append(flags, "--set=require_match=true")
	}
	if l.Expanded != nil && isOnlyPattern {
		location, _ := splitOptions(l.places[0])
		l.Expanded(location)
	}
	if slices.Contains(flags, "--patterns") {
		l.drop("patterns")
	}
	l.places[0], l.respelled = dir, true
	return l.parse(flags)
}

// runsLater matches the arguments with which a job may read its source at another time or on another node.
var runsLater = lazyre.New(`^--(watch|follow|settle|every)\b|^(--set=)?(watch|schedule|placement)\b`)

// needsMatch reports whether the line copies local files once. Like cp, it then fails if its wildcard has no
// match, because the program that should have written the files may have failed.
func (l *line) needsMatch() bool {
	onlyReads := slices.Contains([]string{"check", "ls", "size", "plan", listVerb}, l.verb)
	return isLocal(l.places[0]) && !onlyReads && !slices.ContainsFunc(l.flags, runsLater.MatchString)
}

var (
	repeats = lazyre.New(`^--(follow|settle|every)\b|^(--set=)?schedule\b`)
	// maySelectNothing matches the arguments with which a pass may have nothing to do despite a match, or
	// waits for one, and the user's own choice.
	maySelectNothing = lazyre.New(`^--(since|(min|max)-(age|size)|watch)\b|^(--set=)?(watch|require_match)\b`)
)

// passesNeedMatch reports whether the line's job runs unattended, so that each pass must check its wildcard.
func (l *line) passesNeedMatch() bool {
	isUnattended := slices.ContainsFunc(l.flags, repeats.MatchString)
	return isUnattended && !slices.ContainsFunc(l.flags, maySelectNothing.MatchString)
}

// lacksMatch reports whether a directory is known to have nothing that matches a pattern.
func lacksMatch(dir, pattern string) bool {
	if !isDirectoryHere(dir) { // The job reports that.
		return false
	}
	matches, err := doublestar.Glob(os.DirFS(dir), pattern, doublestar.WithFailOnIOErrors())
	return err == nil && len(matches) == 0
}

// deletesNothing reports whether the line is certain to only read and copy.
func (l *line) deletesNothing() bool {
	asks := slices.ContainsFunc([]string{"delete", "move"}, l.has) || l.seen["--remove"]
	if asks || slices.ContainsFunc(l.flags, setsDeletion.MatchString) {
		return false
	}
	readers := []string{"copy", "cp", "mirror", "check", "ls", "size", "import", "plan", listVerb, submitVerb}
	return slices.Contains(readers, l.verb) || l.verb == "sync" && l.likeAWS()
}

// mayRename reports whether DST may be meant as the new name of the only match.
func (l *line) mayRename() bool {
	if l.verb != "cp" || l.has("recursive") || len(l.places) != 2 {
		return false
	}
	dst, _ := splitOptions(l.places[1])
	return dst == "-" || !isDirectory(dst) && path.Ext(dst) != ""
}

// isPattern reports whether a location is known not to exist under its literal name.
func (l *line) isPattern(place string) (bool, error) {
	if isLocal(place) {
		_, err := os.Lstat(place)
		matches, invalid := filepath.Glob(place)
		dir, _ := splitWildcard(place)
		isOnThisMachine := l.verb != submitVerb || len(matches) > 0 || isDirectoryHere(dir)
		return err != nil && invalid == nil && isOnThisMachine, nil // Otherwise a node may have that name.
	}
	ref, isRef := remote.ParseRef(place)
	onlyClusterKnows := isRef && l.verb == submitVerb && !l.IsRemote(ref.Name)
	if onlyClusterKnows || l.readsOtherwise() {
		return false, nil
	}
	if !isRef {
		place = strings.ReplaceAll(place, "*", "%2A")
	}
	for _, literal := range []string{place, asDirectory(place)} {
		if exists, err := l.Exists(literal); exists || err != nil {
			return false, err
		}
	}
	return true, nil
}

func isDirectoryHere(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// readsOtherwise reports whether the job may see other objects in its source than Exists does.
func (l *line) readsOtherwise() bool {
	setsSource := func(arg string) bool { return strings.HasPrefix(strings.TrimPrefix(arg, "--set="), "source.") }
	return l.has("src-sse-c-key") || slices.ContainsFunc(l.flags, setsSource)
}

// wildcardFilters returns the flags that select the matches of a pattern in the line's dialect. ok is
// false unless they are certain to select nothing else.
func (l *line) wildcardFilters(pattern string) (flags []string, ok bool) {
	switch {
	case slices.ContainsFunc(l.flags, changesSelection.MatchString) && !(pattern == "*" && l.deletesNothing()):
		return nil, false
	case pattern == "*" && (l.has("recursive") || l.verb != "rm" && l.verb != "mv"):
	case strings.ContainsAny(pattern, `\!^`) || strings.Contains(pattern, "**") || strings.HasSuffix(pattern, "/"):
		return nil, false
	case l.tool&(AWS|MC) == 0 || l.deletesNothing():
		if strings.Contains(pattern, ",") && !strings.Contains(pattern, "{") { // Brigade would split it.
			return nil, false
		}
		switch { // A second pattern for the contents would be reported if no folder matched.
		case !l.readsFolders():
		case l.tool == 0:
			pattern += "{,/**/*}"
		default:
			pattern += "{,/**}"
		}
		flags = []string{"--include", "/" + pattern}
		if l.tool&(AWS|MC) != 0 { // The line has no other patterns, and in its dialect * would match slashes.
			flags = append(flags, "--patterns", Rclone.dialect())
		}
	case strings.Contains(pattern, "{") || l.tool == MC && strings.Contains(pattern, "["):
		return nil, false
	default: // All keys start out included, and * matches slashes.
		deeper := strings.Repeat("*/", strings.Count(pattern, "/")+1) + "*"
		flags = []string{"--exclude", "*", "--include", pattern, "--exclude", deeper}
	}
	switch {
	case l.dialect == "" || slices.Contains(flags, "--patterns"):
	case l.takesDialectFromVariable():
		flags = append(flags, "--patterns", l.dialect)
	case !l.has("patterns") || l.tool != 0 && l.dialect != l.tool.dialect():
		return nil, false // The patterns are not those of l.tool.
	}
	if !l.has("recursive") && (l.verb == "mv" || l.likeAWS() && (l.verb == "cp" || l.verb == "rm")) {
		flags = append(flags, "--recursive")
	}
	if l.tool == MC && l.verb == "rm" && !l.has("recursive") && !l.seen["--force"] {
		flags = append(flags, "--force") // mc requires it with --recursive.
	}
	return flags, true
}
