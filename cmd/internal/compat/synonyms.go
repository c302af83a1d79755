package compat

import (
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// This file holds the commands of other tools that Brigade has under another name.

// listVerb is the command that prints the listings of other tools.
const listVerb = "lsf"

// chooseListing selects listVerb if the line asks for another tool's listing, and returns its style.
// Plain ls keeps Brigade's format in every dialect.
func (l *line) chooseListing(args []string) (style string) {
	switch {
	case l.verb == "ls" && l.prefixed:
		style = "aws"
	case l.verb == "ls" && l.dialect == "" && l.namesAlias(args):
		style = "mc"
	case slices.Contains([]string{"lsd", "lsl", "lsjson", "du", "find", "stat"}, l.verb):
		style = l.verb
	default:
		return ""
	}
	l.verb, l.reference = listVerb, l.lookup(listVerb)
	return style
}

// listingPlace completes the location of a listing. In aws-cli, it is optional, and its last element is
// the start of a name.
func (l *line) listingPlace() {
	if l.own["style"] != "aws" || !l.prefixed {
		return
	}
	if len(l.places) == 0 {
		l.places = []string{""}
	}
	place := l.places[0]
	if !strings.Contains(place, ":") {
		place = "s3://" + place
	}
	if !isDirectory(place) && !strings.Contains(place, "*") && !urlOptions.MatchString(place) {
		place = l.cutKeyPrefix(place)
	}
	l.places[0] = place
}

// listLikeMC reads the last element of a location as the start of a name, unless it is a folder.
func (l *line) listLikeMC() error {
	if l.own["style"] != "mc" || len(l.places) != 1 {
		return nil
	}
	place := l.places[0]
	if isLocal(place) || isDirectory(place) || strings.Contains(place, "*") {
		return nil
	}
	isFolder, err := l.Exists(asDirectory(place))
	if isFolder {
		l.places[0] = asDirectory(place)
	} else {
		l.places[0] = l.cutKeyPrefix(place)
	}
	return err
}

// cutKeyPrefix turns the last element of a location into a flag, and returns its folder.
func (l *line) cutKeyPrefix(place string) string {
	end := strings.LastIndex(place, "/") + 1
	l.add("--key-prefix=" + place[end:])
	return place[:end]
}

// resolveSynonym gives purge and mb the command and the flags that have the same effect.
func (l *line) resolveSynonym() error {
	switch l.verb {
	case listVerb:
		l.choosePatterns()
		if isQuery(l.own["style"]) {
			return l.queryPlace()
		}
		return l.listLikeMC()
	case "purge":
		return l.purge()
	case "mb":
		l.verb, l.changed = "mkdir", true
		if l.prefixed {
			l.add("--aws-output")
		}
		if !l.has("ignore-existing") {
			l.add("--ignore-existing=false")
		}
	case "mkdir":
		if l.seen["--s3-no-check-bucket"] && l.betweenBuckets() { // rclone then creates nothing.
			l.add("--dry-run", "--quiet")
		}
	}
	return nil
}

// purge translates rclone's command that deletes a directory.
func (l *line) purge() error {
	if len(l.places) != 1 || isLocal(l.places[0]) && !isDirectory(l.places[0]) {
		return errors.New("purge takes one location, and this is not a directory")
	}
	l.verb, l.places[0] = "rm", asDirectory(l.places[0])
	l.add("--recursive", "--purge")
	l.remark("unlike rclone, purge leaves buckets, local directories and old versions in place")
	return nil
}

// writeFlags holds rclone's flags that affect only how objects are compared and written.
var writeFlags = strings.Fields("--checksum -c --update -u --size-only --ignore-existing --ignore-times --s3-acl " +
	"--s3-storage-class --s3-server-side-encryption --s3-sse-kms-key-id --header-upload --s3-chunk-size --s3-upload-cutoff")

// isIdle reports whether a flag has no effect in the line's command. rclone's scripts often pass the same
// flags to every command.
func (l *line) isIdle(flag string) bool {
	command := l.reference.Name()
	lists := slices.Contains([]string{"ls", "size", listVerb}, command)
	switch {
	case l.ownFlag(flag) != nil:
		return false
	case flag == "--recursive" || flag == "-r":
		return slices.Contains([]string{"sync", "check", "size", "import", "plan", "migrate", submitVerb}, command)
	case flag == "--dry-run" || flag == "-n":
		return lists
	case flag == "--tpslimit":
		return command == "mkdir"
	}
	copiesNothing := lists || slices.Contains([]string{"rm", "cat", "mkdir"}, command)
	return copiesNothing && l.tool == Rclone && slices.Contains(writeFlags, flag)
}

// Split returns one line for each source, if a line of mc has several. Otherwise it returns nil.
func Split(root *cobra.Command, env Env, args []string) (lines [][]string) {
	l := newLine(root, env)
	rest, err := l.findCommand(args)
	if err != nil || !slices.Contains([]string{"cp", "mv", "rm", "cat"}, l.verb) {
		return nil
	}
	l.findTool(rest)
	// With filters, the extra arguments may be a pattern that the shell has expanded.
	if l.tool != MC || l.parse(rest) != nil || slices.ContainsFunc(l.flags, changesSelection.MatchString) {
		return nil
	}
	sources, target := l.places, []string(nil)
	if last := len(sources) - 1; last > 0 && (l.verb == "cp" || l.verb == "mv") {
		if sources[last] == "" || sources[last] == "-" {
			return nil
		}
		sources, target = sources[:last], []string{strings.TrimSuffix(sources[last], "/") + "/"}
	}
	if len(sources) < 2 || l.hasUnknown {
		return nil
	}
	flags := l.flags
	for _, u := range l.foreign {
		if u.valued {
			flags = append(flags, u.name+"="+u.value)
		} else {
			flags = append(flags, u.name)
		}
	}
	for _, source := range sources {
		places := append([]string{source}, target...)
		if l.dialect == "" && !l.namesAlias(places) { // On its own, this line would not be read as mc's.
			return nil
		}
		lines = append(lines, slices.Concat([]string{l.verb}, flags, []string{"--"}, places))
	}
	return lines
}
