package filter

import (
	"regexp"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/bmatcuk/doublestar/v4"
)

// Package doublestar tries the alternatives of braces one by one, and copies the pattern for each.
// That is fastest for a few, but exponential for many. Such a pattern is matched by a regular
// expression instead, whose time is linear in the pattern and in the key.

// maxBacktracking is the number of opening braces and commas up to which doublestar matches a
// pattern. They can form at most 81 alternatives.
const maxBacktracking = 12

// matchGlob reports whether a pattern in Brigade's dialect matches all of name.
func matchGlob(pattern, name string) bool {
	if braces := strings.Count(pattern, "{"); braces > 0 && braces+strings.Count(pattern, ",") > maxBacktracking {
		if re := globs.get(pattern); re != nil {
			return re.MatchString(name)
		}
	}
	ok, err := doublestar.Match(pattern, name)
	return err == nil && ok
}

// globCache holds compiled patterns. Those of finished jobs are dropped when it is full.
type globCache struct {
	compiled sync.Map     // *regexp.Regexp by pattern; nil if the pattern cannot be compiled
	size     atomic.Int64 // the total length of the patterns
}

var globs globCache

// maxCachedGlobs is the capacity of a globCache, in bytes of patterns.
const maxCachedGlobs = 2 << 20

func (c *globCache) get(pattern string) (re *regexp.Regexp) {
	if cached, ok := c.compiled.Load(pattern); ok {
		return cached.(*regexp.Regexp)
	}
	if doublestar.ValidatePattern(pattern) {
		re, _ = regexp.Compile(globExpr(pattern)) // A stored job's braces may be nested too deeply.
	}
	if c.size.Add(int64(len(pattern))) > maxCachedGlobs {
		c.compiled.Clear()
		c.size.Store(0)
	}
	c.compiled.Store(pattern, re)
	return re
}

// globExpr converts a valid pattern to a regular expression.
func globExpr(pattern string) string {
	var expr strings.Builder
	depth := 0
	atStart := true // whether ** would be a whole path element, judging by what precedes it
	for rest := pattern; rest != ""; {
		n, text := 1, regexp.QuoteMeta(rest[:1])
		switch {
		case rest[0] == '\\':
			n, text = 2, regexp.QuoteMeta(rest[1:2])
		case strings.HasPrefix(rest, "/**") && endsGlob(rest[3:], depth):
			n, text = 3, "(?:/.*)?"
		case strings.HasPrefix(rest, "*/**") && !atStart && endsGlob(rest[4:], depth):
			n, text = 4, "(?:[^/]+|[^/]*/.*)"
		case atStart && strings.HasPrefix(rest, "**/"):
			n, text = 3, "(?:.*/)?"
		case atStart && strings.HasPrefix(rest, "**") && endsGlob(rest[2:], depth):
			n, text = 2, ".*"
		case rest[0] == '*':
			text = "[^/]*"
		case rest[0] == '?':
			text = "[^/]"
		case rest[0] == '[':
			n, text = globClass(rest)
		case rest[0] == '{':
			depth++
			text = "(?:"
		case rest[0] == ',' && depth > 0:
			text = "|"
		case rest[0] == '}':
			depth--
			text = ")"
		}
		expr.WriteString(text)
		atStart = rest[n-1] == '/' || text == "(?:" || text == "|"
		rest = rest[n:]
	}
	return "(?s)^" + expr.String() + "$"
}

// endsGlob reports whether nothing follows in the current alternative. rest is the remainder of the
// pattern, and depth is the number of open braces.
func endsGlob(rest string, depth int) bool {
	for ; depth > 0; depth-- {
		if rest == "" || rest[0] != ',' && rest[0] != '}' {
			return false
		}
		i := 0
		for open := 1; open > 0 && i < len(rest); i++ {
			switch rest[i] {
			case '\\':
				i++
			case '{':
				open++
			case '}':
				open--
			}
		}
		rest = rest[min(i, len(rest)):]
	}
	return rest == ""
}

// globClass converts the class that text starts with, and returns its length.
func globClass(text string) (n int, expr string) {
	negated := text[1] == '!' || text[1] == '^'
	n = 1
	if negated {
		n++
	}
	var members []byte
	for ; text[n] != ']'; n++ {
		if text[n] == '\\' {
			n++
			if text[n] == '-' {
				members = append(members, "--"...) // a range of one character
			}
		}
		members = append(members, text[n])
	}
	return n + 1, classExpr([]rune(string(members)), negated)
}
