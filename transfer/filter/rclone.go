package filter

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Rclone compiles patterns as rclone does (https://rclone.org/filtering/). flags holds
// "include PATTERN" and "exclude PATTERN", and rules holds the values of --filter.
//
// Whatever their order on the command line, rclone tries the includes, then the excludes, and then
// the rules. If there is an include, it excludes all remaining keys.
func Rclone(flags, rules []string, ignoreCase bool) (*List, error) {
	var includes, excludes []string
	for _, flag := range flags {
		if verb, pattern, _ := strings.Cut(flag, " "); verb == "include" {
			includes = append(includes, "+ "+pattern)
		} else {
			excludes = append(excludes, "- "+pattern)
		}
	}
	c := rcloneCompiler{List: &List{walks: true}, mode: "(?s)", opened: map[string]bool{}}
	if ignoreCase {
		c.mode = "(?is)"
	}
	for _, rule := range slices.Concat(includes, excludes, rules) {
		switch {
		case rule == "!":
			c.keys, c.dirs = nil, nil
			clear(c.opened)
		case strings.HasPrefix(rule, "+ "), strings.HasPrefix(rule, "- "):
			if err := c.add(rule[0] == '+', rule[2:]); err != nil {
				return nil, malformed(rule[2:], err)
			}
		default:
			return nil, fmt.Errorf(`malformed rule %.100q: expected "+ PATTERN", "- PATTERN" or "!"`, rule)
		}
	}
	if len(includes) > 0 {
		rest := &listRule{matches: func(string) bool { return true }}
		c.keys, c.dirs = append(c.keys, rest), append(c.dirs, rest)
	}
	return c.List, nil
}

// rcloneCompiler adds rclone's rules to a List.
type rcloneCompiler struct {
	*List
	mode   string          // the flags of every regular expression
	opened map[string]bool // the patterns of the directory rules that includes have implied
}

// add adds one rule, and the directory rules that it implies.
func (c *rcloneCompiler) add(include bool, name string) error {
	pattern := name
	if !include && strings.HasSuffix(pattern, "/") {
		pattern += "**"
	}
	r, err := c.rule(include, name, pattern)
	if err != nil {
		return err
	}
	deep, directory := strings.Contains(pattern, "**"), strings.HasSuffix(pattern, "/")
	if deep || directory || !include && pattern == "*" {
		c.dirs = append(c.dirs, r)
	}
	if directory && !deep {
		return nil
	}
	c.keys = append(c.keys, r)
	if !include {
		return nil
	}
	for _, parent := range rcloneParents(pattern) {
		if c.opened[parent] {
			continue
		}
		c.opened[parent] = true
		if r, err = c.rule(true, "", parent); err != nil {
			return err
		}
		c.dirs = append(c.dirs, r)
	}
	return nil
}

func (c *rcloneCompiler) rule(include bool, name, pattern string) (*listRule, error) {
	expr, err := rcloneExpr(pattern)
	if err != nil {
		return nil, err
	}
	matches, err := c.compile(c.mode + expr)
	return &listRule{include: include, name: name, matches: matches}, err
}

var (
	// opaqueBraces matches the braces that make rclone look in every directory: those that are
	// nested, or hold a regular expression or more than one path element.
	opaqueBraces = lazyre.New(`\{[^{}]*(?:\{|(?:/|\*\*)[^{}]*\})|\}\}`)
	slashes      = lazyre.New(`//+`)
)

// rcloneParents returns the patterns of the directories that rclone enters because of an include.
// They need not lead to every match: with "+ a/*.jpg" and "- **", rclone does not enter x, and so
// neither copies nor deletes x/a/1.jpg.
func rcloneParents(pattern string) (parents []string) {
	if opaqueBraces.MatchString(pattern) || !strings.Contains(pattern, "/") && !strings.Contains(pattern, "**") {
		return []string{"/**"}
	}
	pattern = slashes.ReplaceAllString(pattern, "/")
	for i := range len(pattern) {
		switch {
		case pattern[i] == '/' && i > 0:
			parents = append(parents, pattern[:i+1])
		case strings.HasSuffix(pattern[:i+1], "**"):
			parents = append(parents, pattern[:i+1]+"/")
		}
	}
	return parents
}

// rcloneExpr converts a pattern to a regular expression. Escapes, classes and the text between {{
// and }} already have the syntax of package regexp.
func rcloneExpr(pattern string) (string, error) {
	var expr strings.Builder
	rest, anchored := strings.CutPrefix(pattern, "/")
	if anchored {
		expr.WriteString("^")
	} else {
		expr.WriteString("(?:^|/)")
	}
	for depth := 0; rest != "" || depth > 0; {
		n, text := 1, ""
		switch {
		case rest == "":
			return "", errors.New("missing }")
		case rest[0] == '\\':
			n = min(2, len(rest))
			text = rest[:n]
		case strings.HasPrefix(rest, "***"):
			return "", errors.New("more than two * in a row")
		case strings.HasPrefix(rest, "**"):
			n, text = 2, ".*"
		case rest[0] == '*':
			text = "[^/]*"
		case rest[0] == '?':
			text = "[^/]"
		case rest[0] == '[':
			n = rcloneClassLength(rest)
			if n == 0 {
				return "", errors.New("missing ]")
			}
			text = rest[:n]
		case strings.HasPrefix(rest, "{{"):
			end := strings.Index(rest, "}}")
			if end < 0 {
				return "", errors.New("missing }}")
			}
			n = len(rest) - len(strings.TrimLeft(rest[end:], "}")) // The expression may end in }.
			text = "(" + rest[2:n-2] + ")"
		case rest[0] == '{':
			depth++
			text = "(?:"
		case rest[0] == ',' && depth > 0:
			text = "|"
		case rest[0] == '}' && depth > 0:
			depth--
			text = ")"
		case rest[0] == '}' || rest[0] == ']':
			return "", fmt.Errorf("unexpected %c", rest[0])
		default:
			text = regexp.QuoteMeta(rest[:1])
		}
		expr.WriteString(text)
		rest = rest[n:]
	}
	return expr.String() + "$", nil
}

// rcloneClassLength returns the length of the class that text starts with, or 0 if it does not end.
// Brackets nest, as in [[:digit:]].
func rcloneClassLength(text string) int {
	depth := 0
	for i := range len(text) {
		switch text[i] {
		case '[':
			depth++
		case ']':
			depth--
		}
		if depth == 0 {
			return i + 1
		}
	}
	return 0
}
