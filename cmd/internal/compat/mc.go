package compat

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/remote"
)

// This file holds mc's way of writing locations and ages.

// namesAlias reports whether a command that mc also has is given a location of the form ALIAS/BUCKET,
// which is not an existing path.
func (l *line) namesAlias(args []string) bool {
	if !slices.Contains([]string{"cp", "mv", "ls", "du", "mkdir", "rm", "cat"}, l.verb) {
		return false
	}
	places := 0
	for i, arg := range args {
		if isFlag(arg) || i > 0 && isFlag(args[i-1]) && l.takesValue(args[i-1]) {
			continue
		}
		places++
		name, _, found := strings.Cut(arg, "/")
		if !found && places > 1 || remote.CheckName(name) != nil { // A bare name may be a new directory.
			continue
		}
		if _, err := os.Lstat(name); err != nil && (l.IsRemote(name) || l.isAlias(name)) {
			return true
		}
	}
	return false
}

func (l *line) isAlias(name string) bool { return slices.Contains(l.Aliases(), name) }

// aliasPlace translates mc's ALIAS/BUCKET/PREFIX. An alias that has not been imported looks like a
// relative path, so such a path must start with a directory that exists.
func (l *line) aliasPlace(place string) (string, error) {
	name, rest, _ := strings.Cut(place, "/")
	if !isLocal(place) || remote.CheckName(name) != nil {
		l.warnOfAlias(place)
		return place, nil
	}
	if l.IsRemote(name) {
		return name + ":" + rest, nil
	}
	// An alias without a bucket cannot receive a bucket's objects. For a directory's, ask mc's configuration.
	isPath := l.verb != "mirror" || !isServer(l.places[0]) && (!isLocal(l.places[0]) || len(l.Aliases()) > 0)
	if rest == "" && isPath && !l.isAlias(name) {
		return place, nil
	}
	info, err := os.Stat(name)
	if err != nil || !info.IsDir() || l.Getenv("MC_HOST_"+name) != "" {
		return "", fmt.Errorf("no remote is named %s; import mc's aliases with brigade remote import --mc FILE NAME, or start a local path with ./", name)
	}
	l.warnOfAlias(place)
	return place, nil
}

// warnOfAlias warns about a local path that may start with an alias that has not been imported.
func (l *line) warnOfAlias(place string) {
	name, rest, _ := strings.Cut(place, "/")
	unusable := len(name) == 1 && l.startsWithAlias(place) // No remote can have such a name.
	mayBeAlias := unusable || remote.CheckName(name) == nil
	if rest == "" || !mayBeAlias || l.isJobFile() {
		return
	}
	suspect := l.startsWithAlias(place) || l.verb == "mirror" && !l.has("quiet")
	if suspect && !l.IsRemote(name) {
		l.warnings = append(l.warnings, fmt.Sprintf("no remote is named %s, so %s is a local path; start it with ./ to confirm this", name, place))
	}
}

// asMC gives the locations of cp and mv the meaning that they have in mc, which depends on what exists.
// As with rsync, a directory without a final slash is copied under its own name.
func (l *line) asMC() (err error) {
	if l.verb == "rm" && l.dialect == "" && l.has("recursive") && !l.has("yes") && !l.has("dry-run") {
		return errors.New("as in mc, a recursive removal must be confirmed; add --force")
	}
	if l.verb != "cp" && l.verb != "mv" || len(l.places) != 2 || isServer(l.places[0]) {
		return nil
	}
	src, _ := splitOptions(l.places[0])
	dst, options := splitOptions(l.places[1])
	if !l.has("recursive") {
		if isLocal(dst) || isDirectory(dst) {
			return nil
		}
		isFolder, err := l.Exists(asDirectory(l.places[1]))
		if isFolder {
			l.places[1] = asDirectory(l.places[1])
		}
		return err
	}
	isObject := !isDirectory(src)
	if isObject {
		isObject, err = l.Exists(l.places[0])
	}
	if !isObject && !isLocal(src) {
		l.setDefault("filter.dir_markers=false")
	}
	switch {
	case isObject:
		l.drop("recursive")
		l.places[1] = strings.TrimSuffix(dst, "/") + "/" + options
	case !strings.HasSuffix(src, "/") && strings.Trim(baseName(src, dst), ".") != "":
		l.places[1] = strings.TrimSuffix(dst, "/") + "/" + baseName(src, dst) + "/" + options
	}
	return err
}

// excludeBuckets translates all occurrences of a flag to one job key.
func excludeBuckets(l *line, _ string) error {
	var patterns []string
	for _, u := range l.foreign {
		if u.name == "--exclude-bucket" {
			patterns = append(patterns, u.value)
		}
	}
	l.setDefault("buckets.exclude=" + strings.Join(patterns, ","))
	return nil
}

// encryptPrefix translates mc's ALIAS/PREFIX or, for KMS, ALIAS/PREFIX=KEY.
func encryptPrefix(algorithm string) func(*line, string) error {
	return func(l *line, text string) error {
		prefix, key := text, ""
		if algorithm != "AES256" {
			prefix, key, _ = strings.Cut(text, "=")
		}
		coversDestination := len(l.places) == 2 && strings.HasPrefix(strings.Replace(l.places[1], ":", "/", 1)+"/", prefix)
		if !coversDestination || strings.Contains(key, ",") {
			return errors.New("only all of DST can be encrypted; use --sse or --sse-kms-key-id")
		}
		if key != "" {
			l.add("--dst-option=sse_kms_key_id=" + key)
		}
		return writeOption("sse")(l, algorithm)
	}
}

// bucketRegion handles mc's --region, which applies only to new buckets.
func bucketRegion(l *line, region string) (err error) {
	for i := 0; l.verb == "mkdir" && i < len(l.places) && err == nil; i++ {
		l.places[i], err = l.defineRemote(l.places[i], map[string]string{"s3-region": region}, false)
	}
	return err
}

// mixedAge matches an age of mc that combines days with smaller units, such as 7d10h.
var mixedAge = lazyre.New(`^(\d{1,5})d(\d.*)$`)

// ageFlag translates an age of mc to the given flag.
func ageFlag(flag string) func(*line, string) error {
	return func(l *line, age string) error {
		if m := mixedAge.FindStringSubmatch(age); m != nil {
			days, _ := strconv.Atoi(m[1]) // at most five digits
			age = fmt.Sprintf("%dh%s", 24*days, m[2])
		}
		l.add(flag + "=" + age)
		return nil
	}
}
