package conf

import (
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// Patterns are relative to the source. A misplaced pattern starts with the location of the source or
// the destination, so it misses the keys that it names. It causes a warning, and protects those keys.

// place is the position of a source or a destination on a disk or a server.
type place struct {
	path  string // an absolute path, or a bucket followed by a prefix; without a trailing slash
	local bool
}

// serverPrefix matches a scheme or the name of a remote.
var serverPrefix = regexp.MustCompile(`^[\w.+-]+:(?://)?`)

// locate parses a location as it is written or stored. It returns false if there is no path.
func locate(location string) (place, bool) {
	server := serverPrefix.FindString(location)
	p := place{path: location[len(server):], local: server == "" || server == "file://"}
	if strings.HasSuffix(server, "//") {
		p.path, _, _ = strings.Cut(p.path, "?")
		if unescaped, err := url.PathUnescape(p.path); err == nil {
			p.path = unescaped
		}
	}
	if abs, err := filepath.Abs(p.path); p.local && p.path != "" && err == nil {
		p.path = filepath.ToSlash(abs)
	}
	p.path = strings.TrimSuffix(p.path, "/")
	return p, p.path != ""
}

// directory returns the place's absolute path, or "" if it is in a bucket.
func (p place) directory() string {
	if !p.local {
		return ""
	}
	return p.path
}

// cut removes the place's whole path, with or without its server, from the start of pattern.
func (p place) cut(pattern string) (rest string, ok bool) {
	rest, ok = strings.CutPrefix(pattern[len(serverPrefix.FindString(pattern)):], p.path+"/")
	return rest, ok && rest != "" && !p.contains(p.path)
}

// cutTail removes the last elements of the place's path from the start of pattern, as in src/cache
// for /home/me/src. A pattern such as src/** is left alone, because it names nothing inside.
func (p place) cutTail(pattern string) (rest string, ok bool) {
	pattern = path.Clean(pattern)
	for strings.HasPrefix(pattern, "../") {
		pattern = pattern[len("../"):]
	}
	for _, tail, more := strings.Cut(p.path, "/"); more; _, tail, more = strings.Cut(tail, "/") {
		rest, ok = strings.CutPrefix(pattern, tail+"/")
		if ok && strings.Trim(rest, "*/") != "" && !p.contains(tail) {
			return rest, true
		}
	}
	return "", false
}

// contains reports whether the place is known to have an entry with the given relative path.
func (p place) contains(name string) bool {
	if !p.local {
		return false
	}
	_, err := os.Lstat(filepath.Join(p.path, name))
	return err == nil
}

// patternEnds holds the locations of a job. The destination may be "".
type patternEnds struct{ source, destination string }

// misplaced is a pattern that misses the keys that it names.
type misplaced struct {
	pattern string
	meant   string // the pattern for those keys, from the top of the source
	include bool
}

// find returns the misplaced patterns of spec, whose Packed must be empty.
func (e patternEnds) find(spec fsm.FilterSpec) []misplaced {
	source, hasSource := locate(e.source)
	destination, hasDestination := locate(e.destination)
	meant := func(pattern, dialect string) (string, bool) {
		rest, ok := source.cut(pattern)
		first, _, _ := strings.Cut(strings.TrimPrefix(pattern, "/"), "/")
		absolute, wildcard := strings.HasPrefix(pattern, "/"), dialect == DialectAWS || dialect == DialectMC
		switch {
		case dialect == DialectAWS && source.local && absolute && (ok || strings.ContainsAny(first, "*?[")):
			return "", false // aws-cli matches it against the absolute path
		case ok && hasSource:
			return rest, true
		case dialect == DialectRclone && hasSource && !source.local && absolute:
			// With a whole server as its source, rclone anchors patterns above the buckets.
			return source.cut(pattern[1:])
		}
		if rest, ok = destination.cut(pattern); ok && hasDestination && (destination.local || serverPrefix.MatchString(pattern)) {
			return rest, true
		}
		if rest, ok = source.cutTail(pattern); ok {
			return rest, true
		}
		if wildcard && absolute {
			return pattern[1:], pattern != "/"
		}
		rest, ok = strings.CutPrefix(pattern, "./")
		return rest, ok && rest != "" && dialect != ""
	}
	return findMisplaced(spec, meant)
}

// findMisplaced returns the patterns of spec for which the function meant returns true.
func findMisplaced(spec fsm.FilterSpec, meant func(pattern, dialect string) (string, bool)) (found []misplaced) {
	check := func(rules []string, dialect string) {
		for _, rule := range rules {
			verb, pattern, _ := strings.Cut(rule, " ")
			if rest, ok := meant(pattern, dialect); ok {
				found = append(found, misplaced{pattern, rest, verb == "include" || verb == "+"})
			}
		}
	}
	check(slices.Concat(withPrefix("include ", spec.Include), withPrefix("exclude ", spec.Exclude), spec.Rules), spec.Patterns)
	check(spec.RcloneRules, DialectRclone)
	return found
}

// vetoes returns the vetoes that protect the keys that misplaced excludes name, in any dialect.
func (e patternEnds) vetoes(spec fsm.FilterSpec) []filter.Veto {
	var anchored, flags []string
	for _, m := range e.find(spec) {
		if !m.include {
			anchored, flags = append(anchored, "/"+m.meant), append(flags, "exclude "+m.meant)
		}
	}
	if len(anchored) == 0 {
		return nil
	}
	own := &filter.Filter{Exclude: WithFolders(anchored)}
	// A list is nil, and keeps nothing, if the patterns are malformed in its dialect.
	rclone, _ := filter.Rclone(withPrefix("exclude ", anchored), nil, spec.IgnoreCase)
	aws, _ := filter.AWS(flags, "")
	keeps := func(key string) bool {
		return own.KeepReason(key) != "" || rclone.Reason(key) != "" || aws.Reason(key) != ""
	}
	return []filter.Veto{{Keeps: keeps, Reason: filter.Misplaced}}
}

// maxMisplacedWarnings is the number of misplaced patterns that are reported.
const maxMisplacedWarnings = 10

// misplacedWarnings returns a warning for each of the job's first misplaced patterns.
func (j *Job) misplacedWarnings() (notes []Note) {
	found := patternEnds{j.Source.URL, j.Destination.URL}.find(j.patterns())
	for _, m := range found[:min(len(found), maxMisplacedWarnings)] {
		if j.Filter.Patterns != DialectAWS && j.Filter.Patterns != DialectMC {
			m.meant = "/" + m.meant
		}
		const format = "patterns are relative to the source, so %.200q does not match the keys that it seems to name; write %.200q"
		notes = append(notes, Note{Key: "filter." + verbOf(m.include), Text: fmt.Sprintf(format, m.pattern, m.meant)})
	}
	return notes
}

// BucketPatternWarnings returns warnings about the patterns of a job with buckets.all that start with
// the name of one of its buckets.
func BucketPatternWarnings(spec fsm.FilterSpec, buckets []fsm.BucketPair) (warnings []string) {
	selected := map[string]bool{}
	for _, b := range buckets {
		selected[b.Source] = true
	}
	found := findMisplaced(WrittenPatterns(spec), func(pattern, dialect string) (string, bool) {
		if dialect == DialectRclone {
			pattern = strings.TrimPrefix(pattern, "/")
		}
		bucket, rest, ok := strings.Cut(pattern, "/")
		return rest, ok && rest != "" && selected[bucket]
	})
	for _, m := range found[:min(len(found), maxMisplacedWarnings)] {
		const format = "filter.%s: patterns apply inside each bucket, so %.200q does not match by the bucket's name; " +
			"select buckets with buckets.include and buckets.exclude"
		warnings = append(warnings, fmt.Sprintf(format, verbOf(m.include), m.pattern))
	}
	return warnings
}
