package filter

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/bmatcuk/doublestar/v4"
)

// Package doublestar is fast, but gets only the patterns that it matches as a shell does. It would not let
// a * match nothing if braces or two more stars follow at the end of a name, and would let a negated class
// match a slash. Patterns with these constructs are rewritten first.

// maxExpanded is the number of opening braces and commas up to which a pattern is expanded. They can form
// at most 81 alternatives. A pattern with more is matched by a regular expression, whose time is linear in
// the pattern and in the key.
const maxExpanded = 12

// matchGlob reports whether a pattern in Brigade's dialect matches all of name.
func matchGlob(pattern, name string) bool {
	if strings.ContainsAny(pattern, "{[") || strings.Contains(pattern, "***") {
		return globs.get(pattern).matches(name)
	}
	ok, err := doublestar.Match(pattern, name)
	return err == nil && ok
}

// glob is a compiled pattern. The zero value matches nothing.
type glob struct {
	alternatives []string       // patterns for doublestar
	expr         *regexp.Regexp // replaces alternatives if it is not nil
}

func compileGlob(pattern string) *glob {
	if !doublestar.ValidatePattern(pattern) {
		return &glob{}
	}
	braces := strings.Count(pattern, "{")
	if braces > 0 && braces+strings.Count(pattern, ",") > maxExpanded {
		// A stored job's braces may be nested too deeply, or its pattern may not be UTF-8.
		if expr, err := regexp.Compile(globExpr(pattern)); err == nil {
			return &glob{expr: expr}
		}
	}
	alternatives := expandBraces(pattern)
	for i, p := range alternatives {
		alternatives[i] = normalizeGlob(p)
	}
	return &glob{alternatives: alternatives}
}

func (g *glob) matches(name string) bool {
	if g.expr != nil {
		return g.expr.MatchString(name)
	}
	return slices.ContainsFunc(g.alternatives, func(p string) bool { return doublestar.MatchUnvalidated(p, name) })
}

// normalizeGlob replaces three or more stars with one, and adds the slash to negated classes. The pattern
// must be valid.
func normalizeGlob(pattern string) string {
	var out strings.Builder
	for pattern != "" {
		n := tokenLength(pattern)
		switch {
		case strings.HasPrefix(pattern, "***"):
			n = len(pattern) - len(strings.TrimLeft(pattern, "*"))
			out.WriteString("*")
		case strings.HasPrefix(pattern, "[!"), strings.HasPrefix(pattern, "[^"):
			out.WriteString("[!/-/" + pattern[2:n]) // A single slash would form a range with a leading hyphen.
		default:
			out.WriteString(pattern[:n])
		}
		pattern = pattern[n:]
	}
	return out.String()
}

// globCache holds compiled patterns. Those of finished jobs are dropped when it is full.
type globCache struct {
	compiled sync.Map     // *glob by pattern
	size     atomic.Int64 // the total length of the patterns
}

var globs globCache

// maxCachedGlobs is the capacity of a globCache, in bytes of patterns.
const maxCachedGlobs = 2 << 20

func (c *globCache) get(pattern string) *glob {
	if cached, ok := c.compiled.Load(pattern); ok {
		return cached.(*glob)
	}
	g := compileGlob(pattern)
	if c.size.Add(int64(len(pattern))) > maxCachedGlobs {
		c.compiled.Clear()
		c.size.Store(0)
	}
	c.compiled.Store(pattern, g)
	return g
}
