package compat

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
)

// This file holds the advice that depends on a line's command and dialect.

// WithoutWildcard returns the line that the user typed, with the pattern in its source replaced by
// filters of the line's dialect. As in a shell, a wildcard does not match a slash. A recursive command
// that deletes nothing also gets the contents of matching folders. It returns nil unless
// the filters are certain to select nothing else.
func WithoutWildcard(root *cobra.Command, env Env, typed []string) []string {
	l := newLine(root, env)
	rest, err := l.findCommand(typed)
	if err != nil || l.reference == nil || l.reference.Flag("include") == nil {
		return nil
	}
	l.findTool(rest)
	if l.parse(rest) != nil || len(l.places) == 0 {
		return nil
	}
	at := slices.Index(typed, l.places[0])
	dir, pattern := splitWildcard(l.places[0])
	if at < 0 || dir == "" || slices.Contains(typed, "--") || strings.Contains(strings.Join(l.places[1:], ""), "*") {
		return nil
	}
	flags, ok := l.wildcardFilters(pattern)
	if !ok || l.tool&(AWS|MC) != 0 && slices.Contains(flags, Rclone.dialect()) { // Typed, that flag would mean more.
		return nil
	}
	advised := slices.Concat(typed[:at], []string{dir}, typed[at+1:], flags)
	if _, _, err := Translate(root, env, advised); err != nil {
		return nil
	}
	return advised
}

// readsFolders reports whether the line descends into folders, and deletes nothing.
func (l *line) readsFolders() bool {
	copiesOneLevel := l.verb == "cp" && !l.has("recursive") && l.tool&(AWS|MC) != 0
	return l.deletesNothing() && !copiesOneLevel
}

// setsDeletion matches the job keys with which a copy could delete.
var setsDeletion = lazyre.New(`^(--set=)?(delete|move|type|preset)\b`)

// changesSelection matches the arguments with which another filter could select or delete more.
var changesSelection = lazyre.New(`^(-f|--(include|exclude|filter|files-from|delete-excluded))|^(--set=)?(filter\.|delete\.excluded)`)

// splitWildcard splits a location before its first element with a wildcard. dir keeps the remote's name
// or the URL's options. It is "" if there is no wildcard, or if it is in the name of a bucket.
func splitWildcard(place string) (dir, pattern string) {
	location, options := splitOptions(place)
	first := strings.IndexAny(location, "*?[{")
	if first < 0 || strings.HasPrefix(place, "urllist:") || options != "" && !urlOptions.MatchString(options) {
		return "", ""
	}
	end := strings.LastIndex(location[:first], "/") + 1
	dir, pattern = location[:end], location[end:]
	switch _, isRef := remote.ParseRef(place); {
	case strings.HasSuffix(dir, "://"), isRef && dir == "", strings.Contains(dir, "://") && strings.Contains(pattern, "%"):
		return "", ""
	case dir == "":
		dir = "./"
	}
	return dir + options, pattern
}

var (
	advisedFlag = lazyre.New(`--[a-z][a-z0-9-]*`)
	alternative = lazyre.New(`,? or `)
)

// usableAdvice returns the text of a rejected row without the alternatives whose flags the command would
// reject too.
func usableAdvice(text string, accepts func(flag string) bool) string {
	reason, remedy := "", text
	if i := strings.LastIndex(text, "; "); i >= 0 {
		reason, remedy = text[:i+2], text[i+2:]
	}
	rejects := func(advice string) bool {
		own, _, _ := strings.Cut(advice, "brigade ") // Later flags belong to that command.
		return slices.ContainsFunc(advisedFlag.FindAllString(own, -1), func(flag string) bool { return !accepts(flag) })
	}
	if !rejects(remedy) {
		return text
	}
	for _, advice := range alternative.Split(remedy, -1) {
		if !rejects(advice) && advisedFlag.MatchString(advice) {
			return reason + "use " + strings.TrimPrefix(advice, "use ")
		}
	}
	return reason + "this command has no equivalent, so omit the flag if you can do without it"
}

// accepts reports whether the line's command takes a flag, in the line's dialect.
func (l *line) accepts(flag string) bool {
	if flag == "--set" { // Only jobs have the keys that the table advises.
		flag = "--state-dir"
	}
	if flag == "--checksum" && l.verb == "migrate" { // A bucket's histories exclude it.
		return len(l.places) > 0 && isLocal(l.places[0])
	}
	if own := l.ownFlag(flag); own != nil {
		return !own.Hidden // A hidden flag may exist only to be explained in an error.
	}
	probe := []string{l.reference.Name(), "./a", "./b", flag}
	if l.takesValue(flag) {
		probe = append(probe, "1")
	}
	if l.tool == Rclone {
		probe = append(probe, "--patterns=rclone")
	}
	_, _, err := newLine(l.root, l.Env).translate(probe)
	return l.table[flag] != nil && err == nil
}
