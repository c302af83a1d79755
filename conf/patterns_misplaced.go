package conf

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// Patterns are relative to the source. A misplaced pattern starts with the location of the source or
// the destination, so it misses the keys that it names. It causes a warning, and protects those keys.
// If it has no plausible meaning as it is written, it also excludes them.

// place is the position of a source or a destination on a disk or a server.
type place struct {
	path  string // an absolute path, or a bucket followed by a prefix; without a trailing slash
	alias string // the path without symbolic links, or mc's ALIAS/BUCKET/PREFIX; may be ""
	local bool
	// has reports whether a bucket has keys below a relative path. It is nil if that is unknown.
	has func(dir string) bool
}

// serverPrefix matches a scheme or the name of a remote.
var serverPrefix = lazyre.New(`^[\w.+-]+:(?://)?`)

// locate parses a location as it is written or stored. The path is "" if it has none.
func locate(location string) place {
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
	return p
}

// withAlias sets the place's alias. remote is the name of its remote, or "".
func (p place) withAlias(remote string) place {
	if p.local && p.path != "" {
		resolved, _ := filepath.EvalSymlinks(p.path) // A missing path has no alias.
		p.alias = filepath.ToSlash(resolved)
	} else if remote != "" {
		p.alias = remote + "/" + p.path
	}
	return p
}

// directory returns the place's absolute path, or "" if it is in a bucket.
func (p place) directory() string {
	if !p.local {
		return ""
	}
	return p.path
}

// name returns the last element of the place's path.
func (p place) name() string { return p.path[strings.LastIndexByte(p.path, '/')+1:] }

// cutName removes a bucket's name from a pattern of the form BUCKET/KEY. The other tools match their
// patterns against that form, so wildcards count too in their dialects.
func (p place) cutName(pattern, dialect string) (rest string, ok bool) {
	first, rest, _ := strings.Cut(strings.TrimPrefix(pattern, "/"), "/")
	matches := filter.Matches("/"+first, p.name())
	ok = first == p.name() || matches && dialect != "" && rest != ""
	return cmp.Or(rest, "**"), ok && first != "" && strings.Contains(pattern, "/") && !onlyWildcards(pattern)
}

// cut removes the place's whole path or its alias, with or without a server, from the start of pattern.
func (p place) cut(pattern string) (rest string, ok bool) {
	for _, lead := range []string{p.path, p.alias} {
		rest, ok = strings.CutPrefix(pattern[len(serverPrefix.FindString(pattern)):], lead+"/")
		if ok && lead != "" && rest != "" && !p.contains(lead) {
			return rest, true
		}
	}
	return "", false
}

// cutTail removes the last elements of the place's path from the start of pattern, as in src/cache
// for /home/me/src. A pattern such as src/** is left alone, because it names nothing inside.
func (p place) cutTail(pattern string) (rest string, ok bool) {
	slash := pattern[len(strings.TrimSuffix(pattern, "/")):]
	pattern = path.Clean(pattern) + slash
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
		return p.has != nil && p.has(name)
	}
	_, err := os.Lstat(filepath.Join(p.path, name))
	return err == nil
}

// withContents extends a pattern of aws-cli or mc that names a directory to the keys inside it. These
// dialects have no escapes either, so it removes those of a shell if the directory has plain spaces.
func (p place) withContents(pattern string) string {
	dir := strings.TrimSuffix(strings.TrimSuffix(pattern, "/*"), "/")
	if p.local && !p.contains(dir) {
		dir = strings.ReplaceAll(dir, `\ `, " ")
	}
	if p.local && dir != "" {
		if info, err := os.Stat(filepath.Join(p.path, dir)); err == nil && info.IsDir() {
			return dir + "/*"
		}
	}
	if strings.HasSuffix(pattern, "/") && !onlyWildcards(path.Base(pattern)) { // */ names folder markers.
		return pattern + "*"
	}
	return pattern
}

// matchesWholeKeys reports whether a dialect compares a pattern with the whole key and nothing else.
func matchesWholeKeys(dialect string) bool { return dialect == DialectAWS || dialect == DialectMC }

// patternEnds holds the locations of a job. The destination may be "".
type patternEnds struct {
	source, destination string
	remotes             [2]string             // the names of their remotes, or ""
	child               bool                  // the job copies one bucket of a job with buckets.all
	sourceHas           func(dir string) bool // see place.has
}

func endsOf(job *fsm.Spec) patternEnds {
	ends := patternEnds{source: job.Source.URL, child: strings.Contains(job.ID, fsm.ChildSeparator)}
	ends.remotes[0] = job.Source.Remote
	if job.Destination != nil {
		ends.destination, ends.remotes[1] = job.Destination.URL, job.Destination.Remote
	}
	return ends
}

// misplaced is a pattern that misses the keys that it names.
type misplaced struct {
	pattern string
	meant   string // the pattern for those keys, from the top of the source
	dialect string
	evident bool // the pattern has no plausible meaning as it is written
	include bool
}

// patternReader returns the fields meant and evident for a misplaced pattern, and "" for any other.
type patternReader func(pattern, dialect string) (meant string, evident bool)

// find returns the misplaced patterns of spec, whose Packed must be empty.
func (e patternEnds) find(spec fsm.FilterSpec) []misplaced { return findMisplaced(spec, e.reader()) }

// reader returns the patternReader for the job's locations.
func (e patternEnds) reader() patternReader {
	source := locate(e.source)
	destination := locate(e.destination)
	source, destination = source.withAlias(e.remotes[0]), destination.withAlias(e.remotes[1])
	source.has = e.sourceHas
	return func(pattern, dialect string) (string, bool) {
		meant, evident := e.relative(source, destination, pattern, dialect)
		if meant != "" && matchesWholeKeys(dialect) {
			meant = source.withContents(meant)
		}
		return meant, evident
	}
}

// relative removes a location from the start of pattern. Its results are those of a patternReader.
func (e patternEnds) relative(source, destination place, pattern, dialect string) (meant string, evident bool) {
	for _, bucket := range []place{source, destination} {
		if rest, ok := bucket.cutName(pattern, dialect); ok && e.child && !source.contains(bucket.name()) {
			return rest, true
		}
	}
	rest, ok := source.cut(pattern)
	unanchored, absolute := strings.CutPrefix(pattern, "/")
	first, _, _ := strings.Cut(unanchored, "/")
	// With a whole server as its source, rclone anchors patterns above the buckets.
	mayNameBucket := !absolute || dialect != "" || source.has != nil
	if !ok && !source.local && mayNameBucket {
		rest, ok = source.cut(unanchored)
	}
	if dialect == DialectAWS && source.local && absolute &&
		(pattern == source.path+"/"+source.withContents(rest) || strings.ContainsAny(first, "*?[")) {
		return "", false // aws-cli matches it against the absolute path
	}
	// In rclone's dialect, NAME/KEY matches at any depth, and a folder may share a bucket's name.
	mayNameFolder := func(rest string) bool {
		return dialect == DialectRclone && pattern == first+"/"+rest && !strings.Contains(first, ":")
	}
	if ok {
		return rest, !mayNameFolder(rest)
	}
	if rest, ok = destination.cut(pattern); ok && (destination.local || serverPrefix.MatchString(pattern)) {
		return rest, true
	}
	if rest, ok = destination.cut(unanchored); ok && mayNameBucket && !onlyWildcards(rest) && !source.contains(first) {
		return rest, !mayNameFolder(rest)
	}
	if rest, ok = source.cutTail(pattern); ok {
		return rest, first == "." || first == ".."
	}
	if matchesWholeKeys(dialect) && absolute || strings.HasPrefix(pattern, "./") && dialect != "" {
		return strings.TrimPrefix(unanchored, "./"), true
	}
	return "", false
}

// findMisplaced returns the patterns of spec that read finds misplaced.
func findMisplaced(spec fsm.FilterSpec, read patternReader) (found []misplaced) {
	check := func(rules []string, dialect string) {
		for _, rule := range rules {
			verb, pattern, _ := strings.Cut(rule, " ")
			if meant, evident := read(pattern, dialect); meant != "" {
				found = append(found, misplaced{pattern, meant, dialect, evident, verb == "include" || verb == "+"})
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
	destination := locate(e.destination)
	destination = destination.withAlias(e.remotes[1])
	inDestination := func(pattern, _ string) (string, bool) {
		if rest, _ := destination.cut(strings.TrimPrefix(pattern, "/")); !onlyWildcards(rest) {
			return rest, false
		}
		return "", false
	}
	for _, m := range slices.Concat(e.find(spec), findMisplaced(spec, inDestination)) {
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

// fromTop returns a pattern that applies only at the top of the source.
func fromTop(pattern, dialect string) string {
	if matchesWholeKeys(dialect) {
		return pattern
	}
	return "/" + pattern
}

// inFolders returns a pattern for the deeper keys that the veto for meant protects, but that meant does
// not match in the dialect. It returns "" if there are none.
func inFolders(meant, dialect string) string {
	dir, name := path.Split(meant)
	wild := strings.Contains(name, "*")
	switch {
	case name == "" || strings.Contains(name, "**") || wild && matchesWholeKeys(dialect) || !wild && dialect == "":
		return ""
	case matchesWholeKeys(dialect):
		return meant + "/*"
	case name[0] == '*':
		return "/" + dir + "**/" + name
	}
	return "/" + meant + "/**"
}

// IntendedPatterns returns the value of Filter.Intended for a stored job, or nil if no pattern is
// misplaced. sourceHas reports whether the job's source bucket has keys below a relative path.
func IntendedPatterns(job *fsm.Spec, sourceHas func(dir string) bool) (*filter.Filter, error) {
	ends := endsOf(job)
	ends.sourceHas = sourceHas
	read, changed := ends.reader(), map[string]bool{}
	rewrite := func(lines []string, dialect string, hasVerb bool) (all []string) {
		for _, line := range lines {
			all = append(all, line)
			start := 0
			if hasVerb {
				start = strings.IndexByte(line, ' ') + 1
			}
			// With the source /tmp, the pattern /tmp/** is not meant to exclude everything.
			if meant, evident := read(line[start:], dialect); evident && meant != "" && (ends.child || !onlyWildcards(meant)) {
				all, changed[line[start:]] = append(all, line[:start]+fromTop(meant, dialect)), true
				if below := inFolders(meant, dialect); below != "" && !strings.Contains(meant, "*") { // It may name a folder.
					all = append(all, line[:start]+below)
				}
			}
		}
		return all
	}
	was := WrittenPatterns(job.Filter)
	spec := fsm.FilterSpec{
		Patterns: was.Patterns, IgnoreCase: was.IgnoreCase,
		Include: rewrite(was.Include, was.Patterns, false), Exclude: rewrite(was.Exclude, was.Patterns, false),
		Rules: rewrite(was.Rules, was.Patterns, true), RcloneRules: rewrite(was.RcloneRules, DialectRclone, true),
	}
	if len(changed) == 0 {
		return nil, nil
	}
	if spec.Patterns == "" {
		spec.Include, spec.Exclude = WithFolders(spec.Include), WithFolders(spec.Exclude)
	}
	f, err := CompilePatterns(&fsm.Spec{Source: job.Source, Filter: spec})
	if err == nil {
		f.Rewritten = changed
	}
	return f, err
}

// maxMisplacedWarnings is the number of misplaced patterns that are reported.
const maxMisplacedWarnings = 10

// misplacedWarnings returns a warning for each of the job's first misplaced patterns.
func (j *Job) misplacedWarnings() (notes []Note) {
	ends := patternEnds{source: j.Source.URL, destination: j.Destination.URL}
	for i, location := range []string{ends.source, ends.destination} {
		ends.remotes[i] = strings.TrimSuffix(serverPrefix.FindString(location), ":")
	}
	found := ends.find(j.patterns())
	onlyCopies := j.Destination.URL != "" && j.Delete.Mode == "" && !j.Move.Enabled
	for _, m := range found[:min(len(found), maxMisplacedWarnings)] {
		effect := "is taken to name keys inside it, unless it has that path;"
		switch first, _, _ := strings.Cut(m.pattern, "/"); {
		case m.include || onlyWildcards(m.meant):
			effect = "does not match the keys that it seems to name;"
		case !m.evident:
			effect = "matches only as it is written; if you mean the top of the source, also"
		case first != "" && slices.Contains(ends.remotes[:], first): // A node knows only the cluster's remotes.
			effect = "may miss the keys that it names;"
		}
		text := fmt.Sprintf("patterns are relative to the source, so %.200q %s write %.200q",
			m.pattern, effect, fromTop(m.meant, m.dialect))
		// With a wildcard, the keys in folders are protected from deletion, but are still copied.
		matters := !onlyCopies || !strings.Contains(m.meant, "*")
		if below := inFolders(m.meant, m.dialect); below != "" && !m.include && matters {
			text += fmt.Sprintf(" and, for the keys in folders, %.200q", below)
		}
		notes = append(notes, Note{Key: "filter." + verbOf(m.include), Text: text})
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
	found := findMisplaced(WrittenPatterns(spec), func(pattern, _ string) (string, bool) {
		bucket, rest, _ := strings.Cut(strings.TrimPrefix(pattern, "/"), "/")
		if !strings.Contains(pattern, "/") || !selected[bucket] {
			return "", false
		}
		return cmp.Or(rest, "**"), true
	})
	for _, m := range found[:min(len(found), maxMisplacedWarnings)] {
		format := "filter.%s: patterns apply inside each bucket, so %.200q does not match by the bucket's name; " +
			"select buckets with buckets.include and buckets.exclude"
		if !m.include {
			format = "filter.%s: %.200q is also read as BUCKET/KEY, unless the bucket has a folder with its own name"
		}
		warnings = append(warnings, fmt.Sprintf(format, verbOf(m.include), m.pattern))
	}
	return warnings
}
