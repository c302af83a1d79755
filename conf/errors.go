package conf

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Error describes one problem in a job file, another configuration file or a flag.
type Error struct {
	Origin       string // file name, or a flag such as "flag --set"
	Line, Column int    // 1-based; 0 if Origin has no position
	Key          string // dotted path; empty if the error concerns the whole file
	Problem      string
	Allowed      string // the allowed values; may be empty

	syntax bool // the YAML parser reported the problem
}

// Error returns a single line with the origin, position, key, problem and allowed values.
func (e *Error) Error() string {
	var b strings.Builder
	b.WriteString(e.Origin)
	if e.Line > 0 {
		fmt.Fprintf(&b, ":%d:%d", e.Line, e.Column)
	}
	if e.Key != "" {
		b.WriteString(": " + e.Key)
	}
	b.WriteString(": " + e.Problem)
	switch {
	case e.Allowed == "":
	case strings.HasSuffix(e.Problem, "?"):
		b.WriteString(" (allowed: " + e.Allowed + ")")
	default:
		b.WriteString("; allowed: " + e.Allowed)
	}
	return b.String()
}

// KeyPath returns e.Key, for packages that cannot import this one.
func (e *Error) KeyPath() string { return e.Key }

// position is the location of a key or value in the input.
type position struct {
	origin       string
	line, column int
	key          string // the key's name in another tool's file; empty for YAML files
}

func (p position) fail(key string, bad *problem) error {
	key = valueInKey.ReplaceAllString(cmp.Or(p.key, key), "${1}"+masked)
	return &Error{Origin: p.origin, Line: p.line, Column: p.column, Key: truncateValue(key), Problem: quotedValue.ReplaceAllStringFunc(bad.what, truncateValue), Allowed: bad.allowed}
}

// valueInKey matches a secret that YAML parsed as part of its key because the ": " separator is
// missing.
var valueInKey = lazyre.New(`(?is)((?:key|secret|token|password)[\s=:：＝]).+`)

// quotedValue matches a value formatted with %q in an error message.
var quotedValue = lazyre.New(`"(?:[^"\\]|\\.)*"`)

// truncateValue shortens user input so that it fits in an error message.
func truncateValue(text string) string {
	const limit = 100
	if len(text) > limit && text[0] == '"' {
		return strings.TrimRight(clip.Bytes(text, limit, ""), `\`) + `..."`
	}
	return clip.Bytes(text, limit, "...")
}

// problem is an Error without a position.
type problem struct{ what, allowed string }
