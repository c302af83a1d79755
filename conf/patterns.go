package conf

import (
	"fmt"
	"slices"
	"strings"

	"github.com/bmatcuk/doublestar/v4"
)

// maxRules is the maximum number of patterns in one filter list, and maxPatterns their maximum total
// size in bytes.
const (
	maxRules    = 10_000
	maxPatterns = 768 << 10
)

// maxNesting is the maximum depth of braces, which keeps them within the limits of package regexp.
const maxNesting = 100

// maxAlternatives limits the number of patterns that the braces in one filter list expand to,
// because older nodes test a key against all of them. A pattern for every day of ten years has 3720
// alternatives. Each pattern has one alternative for free.
const maxAlternatives = 5000

func (j *Job) setPatterns(key string, to *[]string, v value) (bad *problem) {
	delete(j.parseWarnings, key)
	if j.Filter.Patterns != "" {
		*to, bad = v.verbatim(allowedPatterns)
		return bad
	}
	if kept := j.storedPatterns(v); kept != nil {
		*to = kept
		return nil
	}
	text, bad := readPatterns(v, key == "filter.exclude")
	if bad != nil {
		return bad
	}
	if bad := checkPatternList(text.patterns); bad != nil {
		return bad
	}
	*to = text.patterns
	if len(text.warnings) > 0 {
		if j.parseWarnings == nil {
			j.parseWarnings = map[string][]string{}
		}
		j.parseWarnings[key] = text.warnings
	}
	return nil
}

// checkPatternList checks the syntax and the total size of the patterns in one list.
func checkPatternList(patterns []string) *problem {
	const allowed = `patterns such as "*.jpg", "2024/**", "{a,b}/*.txt"`
	alternatives := 0
	for _, p := range patterns {
		if p == "" || !doublestar.ValidatePattern(p) {
			return &problem{fmt.Sprintf("malformed pattern %q", p), allowed}
		}
		if nestingOf(p) > maxNesting {
			return &problem{fmt.Sprintf("the braces in pattern %q are nested too deeply", truncatePattern(p)), fmt.Sprintf("at most %d levels", maxNesting)}
		}
		if alternatives += alternativesOf(p) - 1; alternatives > maxAlternatives {
			return &problem{fmt.Sprintf("the braces in pattern %q expand to too many alternatives", truncatePattern(p)), fmt.Sprintf("at most %d in total", maxAlternatives)}
		}
	}
	return checkPatternCount(patterns)
}

// checkPatternCount checks the number and the total size of the patterns in one list.
func checkPatternCount(patterns []string) *problem {
	total := 0
	for _, p := range patterns {
		total += len(p)
	}
	if len(patterns) > maxRules || total > maxPatterns {
		return &problem{"the patterns are too long", allowedCount}
	}
	return nil
}

var allowedCount = fmt.Sprintf("at most %d patterns and %d bytes in total; use --files-from for a list of names", maxRules, maxPatterns)

// nestingOf returns the greatest depth of the braces in pattern.
func nestingOf(pattern string) (deepest int) {
	for i, depth := 0, 0; i < len(pattern); i++ {
		switch pattern[i] {
		case '\\':
			i++
		case '{':
			depth++
			deepest = max(deepest, depth)
		case '}':
			depth--
		}
	}
	return deepest
}

// setOf returns the set of texts.
func setOf(texts []string) map[string]bool {
	set := make(map[string]bool, len(texts))
	for _, text := range texts {
		set[text] = true
	}
	return set
}

// storedPatterns returns the entries of the list v if all of them are already stored in the job.
// Otherwise it returns nil.
func (j *Job) storedPatterns(v value) (kept []string) {
	stored := setOf(j.stored)
	for _, item := range v.items {
		if item.kind != scalar || !stored[item.text] {
			return nil
		}
		kept = append(kept, item.text)
	}
	return kept
}

// WithFolders adds patterns for the contents of directories. It does so for each pattern that names
// a directory, such as "tmp/", or might name one because it ends in a literal name. Jobs store the
// expanded patterns, so all versions interpret them the same way. Calling it again on its result
// adds nothing.
func WithFolders(patterns []string) []string {
	var out []string
	added := map[string]bool{}
	add := func(pattern string) {
		if !added[pattern] {
			added[pattern] = true
			out = append(out, pattern)
		}
	}
	for _, p := range patterns {
		name := strings.TrimSuffix(strings.TrimPrefix(p, "/"), "/")
		folder := strings.HasSuffix(p, "/") && name != ""
		if !folder {
			add(p)
		}
		last := name[strings.LastIndexByte(name, '/')+1:]
		if strings.ContainsAny(last, "*?[]{}\\") && !folder || name == "" {
			continue
		}
		// The directory may have a marker object, whose key ends in a slash.
		switch anchored := strings.Contains(strings.TrimSuffix(p, "/"), "/"); {
		case anchored && !strings.Contains(name, "/"):
			// Add a leading slash, because the pattern would otherwise match at any depth when it
			// is parsed again.
			add("/" + name + "/")
		case anchored:
			add(name + "/")
		case folder:
			name = "**/" + name // match the directory at any depth
			add(name + "/")
		default:
			// The marker needs no extra pattern, because p already matches its last path component.
			name = "**/" + name
		}
		add(name + "/**/*")
	}
	return out
}

// WithoutFolders reverses WithFolders and returns the patterns as the user wrote them.
func WithoutFolders(patterns []string) []string {
	var original []string
	stored, made := setOf(patterns), map[string]bool{}
	for _, p := range patterns {
		if made[p] {
			continue
		}
		all := WithFolders([]string{p})
		if slices.ContainsFunc(all, func(one string) bool { return !stored[one] }) {
			all = []string{p} // stored by a version that did not expand it
		}
		for _, one := range all {
			made[one] = true
		}
		if len(all) > 1 && strings.HasSuffix(p, "/") {
			p = strings.TrimPrefix(p, "**/")
		}
		original = append(original, p)
	}
	return original
}

// maxStoredAlternatives limits the brace expansion of a stored job's patterns. Such a job may
// predate maxAlternatives, and is allowed to run as long as matching one key takes only a few
// milliseconds.
const maxStoredAlternatives = 100_000

// EndlessPattern returns the first pattern at which the total brace expansion becomes too large for
// a job to finish, or "" if there is none.
func EndlessPattern(patterns []string) string {
	total := 0
	for _, p := range patterns {
		if total += alternativesOf(p); total > maxStoredAlternatives {
			return truncatePattern(p)
		}
	}
	return ""
}

// alternativesOf returns the number of patterns that the braces in pattern expand to. The count
// saturates just above maxStoredAlternatives.
func alternativesOf(pattern string) int {
	// A level is one pair of open braces. It counts the expansions of its completed alternatives
	// (before), and those of the current alternative so far (here).
	type level struct{ before, here int }
	levels := []level{{0, 1}}
	for i := 0; i < len(pattern); i++ {
		top := &levels[len(levels)-1]
		switch c := pattern[i]; {
		case c == '\\':
			i++
		case c == '{':
			levels = append(levels, level{0, 1})
		case c == ',' && len(levels) > 1:
			top.before, top.here = top.before+top.here, 1
		case c == '}' && len(levels) > 1:
			inside := top.before + top.here
			levels = levels[:len(levels)-1]
			top = &levels[len(levels)-1]
			top.here = min(top.here*inside, maxStoredAlternatives+2)
		}
	}
	return levels[0].here
}

// truncatePattern shortens a pattern for use in a message.
func truncatePattern(p string) string {
	if len(p) > 60 {
		return p[:60] + "..."
	}
	return p
}
