package filter

import (
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"
)

// List is an ordered list of rules, compiled from the patterns of another tool. The first rule that
// matches a key decides, and a key that matches none is selected. A nil List selects every key.
type List struct {
	keys []*listRule
	// dirs holds the rules for directories, which are matched with a trailing slash. A key is
	// selected only if they select every directory above it.
	dirs []*listRule
	// walks is set if the tool walks directories, so that dirs alone decides about a directory marker.
	walks bool
	size  int // the total size of the compiled rules; see maxListSize
}

// listRule is one rule of a List.
type listRule struct {
	include bool
	name    string // the pattern as the user wrote it; "" for a rule that is only implied
	// matches reports whether the rule applies to a key. Its time is linear in the key.
	matches func(key string) bool
	// prefix is a text that every matching key starts with. It may be empty.
	prefix string
	// open is set if the rule matches every extension of a key that it matches.
	open bool
	used atomic.Bool // whether the rule has matched a key
}

// maxListSize limits the memory of a List, in instructions and character ranges. A short regular
// expression can compile to thousands of them.
const maxListSize = 2_000_000

// ErrTooComplex is the error for patterns that are valid, but would take too much memory.
var ErrTooComplex = errors.New("the patterns are too complex")

// compile returns the function that matches a regular expression, and counts its size.
func (l *List) compile(expr string) (func(string) bool, error) {
	tree, err := syntax.Parse(expr, syntax.Perl)
	if bad, ok := errors.AsType[*syntax.Error](err); ok {
		return nil, errors.New(bad.Code.String()) // The user has not written expr, so do not quote it.
	}
	l.size += sizeOf(tree)
	if l.size > maxListSize {
		return nil, ErrTooComplex
	}
	re := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(expr) }) // It has been parsed.
	// In a long list, this test saves compiling and running nearly all the expressions.
	literal := requiredLiteral(tree)
	return func(key string) bool { return strings.Contains(key, literal) && re().MatchString(key) }, nil
}

// sizeOf estimates the size of an expression once it is compiled.
func sizeOf(tree *syntax.Regexp) int {
	size := 1 + len(tree.Rune)
	for _, sub := range tree.Sub {
		size += sizeOf(sub) * max(1, tree.Min, tree.Max)
	}
	return size
}

// requiredLiteral returns a text that every match of an expression contains. It may be empty.
func requiredLiteral(tree *syntax.Regexp) (longest string) {
	if tree.Op != syntax.OpConcat {
		return ""
	}
	for _, sub := range tree.Sub {
		// The replacement character also matches invalid bytes.
		exact := sub.Op == syntax.OpLiteral && sub.Flags&syntax.FoldCase == 0 && !slices.Contains(sub.Rune, utf8.RuneError)
		if exact && len(sub.Rune) > len(longest) {
			longest = string(sub.Rune)
		}
	}
	return longest
}

// malformed returns the error for a pattern that cannot be compiled.
func malformed(pattern string, err error) error {
	return fmt.Errorf("malformed pattern %.100q: %w", pattern, err)
}

// reason returns why a key that the rule has matched is excluded, or "" if it is selected.
func (r *listRule) reason() string {
	switch {
	case r.include:
		return ""
	case r.name == "" || r.name == "*":
		return notIncluded
	}
	return "excluded by " + r.name
}

// firstReason returns the reason of the first rule that matches key.
func firstReason(rules []*listRule, key string) string {
	for _, r := range rules {
		if r.matches(key) {
			return r.reason()
		}
	}
	return ""
}

// Reason returns why the list excludes key, or "" if it selects it.
func (l *List) Reason(key string) string {
	if l == nil {
		return ""
	}
	if !l.walks || !strings.HasSuffix(key, "/") {
		if reason := firstReason(l.keys, key); reason != "" {
			return reason
		}
	}
	return l.reasonAbove(key)
}

// reasonAbove returns why the list excludes a directory above key, or "".
func (l *List) reasonAbove(key string) string {
	for end := range len(key) {
		if key[end] != '/' {
			continue
		}
		if reason := firstReason(l.dirs, key[:end+1]); reason != "" {
			return reason
		}
	}
	return ""
}

// treeReason returns a reason if the list excludes every possible key below dir, which has no
// trailing slash. It returns "" if it cannot be sure.
func (l *List) treeReason(dir string) string {
	if l == nil {
		return ""
	}
	dir += "/"
	if l.walks {
		return l.reasonAbove(dir)
	}
	for _, r := range l.keys {
		switch {
		case r.include && (strings.HasPrefix(dir, r.prefix) || strings.HasPrefix(r.prefix, dir)):
			return ""
		case !r.include && r.open && r.matches(dir):
			return r.reason()
		}
	}
	return ""
}

// markUsed notes which rules match key, including those that an earlier rule overrides.
func (l *List) markUsed(key string) {
	if l == nil {
		return
	}
	for _, r := range l.keys {
		if !r.used.Load() && r.matches(key) {
			r.used.Store(true)
		}
	}
}

// idle returns the rules that have not matched any key yet.
func (l *List) idle() (idle []string) {
	if l == nil {
		return nil
	}
	for _, r := range l.keys {
		if r.name != "" && !r.used.Load() {
			idle = append(idle, (&Rule{Include: r.include, Name: r.name}).String())
		}
	}
	return idle
}
