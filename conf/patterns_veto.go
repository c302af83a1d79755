package conf

import (
	"errors"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// A command line that chose no dialect may come from a script for another tool, so that tool's reading
// of the flags can veto a deletion. It can do so only if the tool's user could have meant it, which
// rules out flags that the tool rejects, and a pattern that has no effect in it.

// consultDialects adds the vetoes of the other tools to f. root is the source's directory, or "".
func consultDialects(f *filter.Filter, spec fsm.FilterSpec, root string) {
	// own holds the includes that select keys in Brigade, but not in the tool.
	veto := func(l *filter.List, err error, own []string) {
		if isRejected(err) {
			return
		}
		meant := matcher(own)
		keeps := func(key string) bool { return (err != nil || l.Reason(key) != "") && !meant(key) }
		f.Vetoes = append(f.Vetoes, filter.Veto{Keeps: keeps, Reason: filter.Ambiguous})
	}
	typed := spec.TypedRules
	include, exclude := RulePatterns(typed)
	own := ownIncludes(include)
	rclone, err := filter.Rclone(typed, spec.RcloneRules, false)
	veto(rclone, err, own)
	if !isRejected(err) { // Of these tools, only rclone can delete the objects that it excludes.
		var rewritten []string
		for _, pattern := range exclude {
			rewritten = slices.Concat(rewritten, rewrites(pattern, false), atTop(pattern))
		}
		meant := matcher(rewritten)
		f.KeepsCopy = func(key string) bool { return (err != nil || rclone.Reason(key) == "") && !meant(key) }
	}
	if len(spec.RcloneRules) > 0 {
		return // The other tools have no --filter.
	}
	aws, awsErr := filter.AWS(withoutAnchors(typed, root), root)
	veto(aws, awsErr, slices.Concat(own, idleInAWS(typed)))
	// mc has no --include. Without a class, it keeps no more than aws-cli.
	if len(include) == 0 && slices.ContainsFunc(exclude, func(pattern string) bool { return strings.Contains(pattern, "[") }) {
		mc, mcErr := filter.MC(typed)
		veto(mc, mcErr, nil)
	}
}

// withoutAnchors removes the excludes whose leading slash cannot be meant as aws-cli's absolute path:
// /*.txt, which would match at any depth, and one that would leave nothing of the source selected.
func withoutAnchors(flags []string, root string) (kept []string) {
	isInclude := func(flag string) bool { return strings.HasPrefix(flag, "include ") }
	for i, flag := range flags {
		dir, anchored := strings.CutPrefix(strings.TrimRight(flag, "*"), "exclude /")
		excludesAll := anchored && strings.HasSuffix(flag, "*") && strings.HasPrefix(root+"/", "/"+dir)
		namesTop := strings.HasPrefix(flag, "exclude /*") && strings.Count(flag, "/") == 1
		if namesTop || excludesAll && !slices.ContainsFunc(flags[i:], isInclude) {
			continue
		}
		kept = append(kept, flag)
	}
	return kept
}

// isRejected reports whether an error from compiling patterns means that their tool rejects them. If
// they only exceed Brigade's limit, the tool's reading is unknown, and may keep any key.
func isRejected(err error) bool { return err != nil && !errors.Is(err, filter.ErrTooComplex) }

// matcher returns a function that reports whether one of Brigade's patterns applies to a key.
func matcher(patterns []string) func(key string) bool {
	f := &filter.Filter{Include: WithFolders(patterns)}
	return func(key string) bool { return len(patterns) > 0 && f.KeyReason(key) == "" }
}

// rewrites returns the patterns that Brigade reads in the value of a flag, such as the parts of
// "*.jpg,*.txt". It returns nil if Brigade takes the value literally, as the other tools always do.
func rewrites(value string, include bool) (patterns []string) {
	for _, r := range rulesOf([]PatternFlag{{Include: include, Values: []string{value}}}) {
		patterns = append(patterns, r.pattern)
	}
	if slices.Contains(patterns, value) {
		return nil
	}
	return patterns
}

// atTop returns the pattern for what **/NAME matches at the top of the source, or nil for another form.
// The other tools miss those keys, but their users also write that form to mean "at any depth".
func atTop(pattern string) []string {
	if rest, ok := strings.CutPrefix(pattern, "**/"); ok && rest != "" && !onlyWildcards(rest) {
		return []string{"/" + rest}
	}
	return nil
}

// ownIncludes returns patterns for what includes select in Brigade, but in no other tool: the entries
// of a list, the contents of a directory with a trailing slash, and the keys of atTop. A name without
// that slash is not among them: rclone's users write "--include core" to select only files.
func ownIncludes(includes []string) (own []string) {
	// As in rsync, "--include '*/' --include '*.jpg'" names directories only to reach the files.
	leadsToFiles := func(dir string) bool {
		return slices.ContainsFunc(includes, func(other string) bool {
			inside := strings.HasPrefix(strings.TrimPrefix(other, "/"), strings.TrimPrefix(dir, "/"))
			return !strings.HasSuffix(other, "/") && (inside || onlyWildcards(dir))
		})
	}
	for _, pattern := range includes {
		own = append(own, atTop(pattern)...)
		if parts := rewrites(pattern, true); parts != nil {
			own = append(own, parts...)
		} else if strings.HasSuffix(pattern, "/") && !leadsToFiles(pattern) {
			own = append(own, pattern)
		}
	}
	return own
}

// idleInAWS returns the includes among the flags that have no effect in aws-cli.
func idleInAWS(flags []string) (idle []string) {
	first := true
	for _, flag := range flags {
		pattern, include := strings.CutPrefix(flag, "include ")
		first = first && include
		if include && isIdleInclude(pattern, first) {
			idle = append(idle, pattern)
		}
	}
	return idle
}

// isIdleInclude reports whether an include has no effect in aws-cli. first is set if no exclude
// precedes it.
func isIdleInclude(pattern string, first bool) bool {
	if strings.HasPrefix(pattern, "/") || strings.ContainsAny(pattern, `{\`) { // aws-cli lacks this syntax.
		return true
	}
	return first && !onlyWildcards(pattern) // "--include '*'" is idle too, but is in common use.
}

// KeepOwnDialect turns off the vetoes of other tools if a stored filter has the job's patterns without
// them. It reports whether it has changed the job.
func (j *Job) KeepOwnDialect(stored fsm.FilterSpec) bool {
	// The key stays if the user has set it, and not the pattern flags.
	if j.written["filter.typed_rules"].origin != "flag --exclude" {
		return false
	}
	stored, err := Unpack(stored)
	same := func(was, is []string) bool { return slices.Equal(WithFolders(WithoutFolders(was)), WithFolders(is)) }
	f := &j.Filter
	switch {
	case err != nil:
		return false
	case stored.Patterns != "", len(stored.TypedRules) > 0, len(f.RcloneRules) > 0: // Another dialect is in use.
		return false
	case !same(stored.Include, f.Include), !same(stored.Exclude, f.Exclude), !slices.Equal(stored.Rules, f.Rules):
		return false
	}
	f.TypedRules = nil
	return true
}
