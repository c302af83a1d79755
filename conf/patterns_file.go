package conf

import (
	"bytes"
	"fmt"
	"iter"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// FileLines returns the lines of a pattern file or a list of names, with their 1-based numbers and
// without their line endings. The file may start with a byte order mark for UTF-8 or UTF-16. name
// is used in error messages.
func FileLines(name string, data []byte) (iter.Seq2[int, string], error) {
	data = plainText(data)
	if i := bytes.IndexByte(data, 0); i >= 0 {
		return nil, &Error{Origin: name, Line: 1 + bytes.Count(data[:i], []byte("\n")), Column: 1, Problem: "contains a NUL byte",
			Allowed: "lines of text in UTF-8, or in UTF-16 with a byte order mark"}
	}
	return func(yield func(int, string) bool) {
		number := 0
		for raw := range bytes.Lines(data) {
			number++
			// Concatenated files have a byte order mark in the middle.
			if !yield(number, strings.TrimPrefix(strings.TrimSuffix(string(raw), "\n"), "\ufeff")) {
				return
			}
		}
	}, nil
}

// IsComment reports whether a line from FileLines is a comment.
func IsComment(line string) bool { return strings.IndexAny(strings.TrimSpace(line), "#;") == 0 }

// maxCommentWarnings is the number of lines per file that CommentWarnings reports individually.
const maxCommentWarnings = 10

// CommentWarnings returns warnings about the comments among lines that could also be names, such as
// "#recycle/". escape is the prefix that makes such a line count, and name is the file's name.
func CommentWarnings(name string, lines iter.Seq2[int, string], escape string) (warnings []Note) {
	for number, line := range lines {
		line = strings.TrimSpace(line)
		if !IsComment(line) || !mayBeName(line) {
			continue
		}
		at := fmt.Sprintf("%s:%d", name, number)
		if len(warnings) == maxCommentWarnings {
			return append(warnings, Note{Key: at, Text: "more comments from this line on could be names, and are ignored too"})
		}
		const format = "the line %q is ignored as a comment; write %s before it if it is a name, or a space after the %c if it is a comment"
		warnings = append(warnings, Note{Key: at, Text: fmt.Sprintf(format, truncatePattern(line), escape, line[0])})
	}
	return warnings
}

// ParsePatternFile returns the patterns in a file that has one on each line. It warns if rclone would
// match one of them differently, and about comments that could be names. name is used in messages.
func ParsePatternFile(name string, data []byte) (patterns []string, warnings []Note, err error) {
	lines, err := FileLines(name, data)
	if err != nil {
		return nil, nil, err
	}
	size := 0
	for number, line := range lines {
		if strings.TrimSpace(line) == "" || IsComment(line) {
			continue
		}
		pattern := trimPattern(line)
		bad := checkFilePattern(trimSpace(line))
		size += len(pattern)
		if bad == nil && (size > maxPatterns || len(patterns) == maxRules) {
			bad = &problem{"the patterns are too long", allowedCount}
		}
		if bad != nil {
			return nil, nil, position{origin: name, line: number, column: 1}.fail("", bad)
		}
		if text := DiffersInRclone(trimSpace(line)); text != "" && warnings == nil {
			warnings = []Note{{Key: fmt.Sprintf("%s:%d", name, number), Text: text, Dialects: true}}
		}
		patterns = append(patterns, pattern)
	}
	return patterns, append(warnings, CommentWarnings(name, lines, `\`)...), nil
}

// checkFilePattern checks one line of a pattern file.
func checkFilePattern(line string) *problem {
	switch {
	case !utf8.ValidString(line):
		return &problem{"is not valid UTF-8", "UTF-8, or UTF-16 with a byte order mark"}
	case strings.HasPrefix(line, "{{") && strings.HasSuffix(line, "}}") || rcloneRegexp.MatchString(line):
		return &problem{fmt.Sprintf("%q contains a regular expression, which is not supported", line),
			"a pattern with *, **, ?, [a-z] and {a,b}, or --patterns rclone" + liftsLimits}
	case strings.Contains(line, " ; ") || strings.Contains(line, "\t;"):
		return &problem{fmt.Sprintf("%q has a comment after the pattern", truncatePattern(line)), `comments on separate lines (write \; for a ; in a name)`}
	}
	if bad := checkFileLine(line); bad != nil {
		return bad
	}
	if bad := checkPattern(line); bad != nil {
		return bad
	}
	return checkPatternList([]string{trimPattern(line)})
}

var (
	// rcloneRegexp matches rclone's syntax for a regular expression within a pattern.
	rcloneRegexp = lazyre.New(`\{\{[^{}]*\}\}`)
	// joinedStars matches a "**" that is only part of a path component.
	joinedStars = lazyre.New(`[^/]\*\*|\*\*[^/]`)
)

// ComparesDialects reports whether the note only says that another tool would match other keys.
func (n Note) ComparesDialects() bool { return n.Dialects }

// DiffersInRclone explains why rclone would match other keys with the pattern, or returns "".
// See https://rclone.org/filtering/#patterns.
func DiffersInRclone(pattern string) string {
	short := truncatePattern(pattern)
	anchored := strings.HasPrefix(pattern, "/") || strings.HasPrefix(pattern, "./") || strings.HasPrefix(pattern, "**/")
	switch {
	case !strings.Contains(pattern, "/") && !strings.Contains(strings.TrimLeft(pattern, "*"), "**"):
	case strings.HasSuffix(pattern, "/***"): // This is rsync's syntax, which rclone rejects.
	case joinedStars.MatchString(pattern):
		return fmt.Sprintf("unlike in rclone, the ** in %q does not match slashes; write it between slashes, as in dir/**/*.jpg, or add --patterns rclone"+liftsLimits, short)
	case !anchored && strings.Contains(strings.TrimSuffix(pattern, "/"), "/"):
		return fmt.Sprintf("unlike in rclone, a pattern such as %q matches only at the top of the source; start it with / to "+
			"confirm this, or with **/ to match at any depth, or add --patterns rclone"+liftsLimits, short)
	}
	return ""
}

// rcloneOnly matches the syntax that has a meaning only in rclone: a regular expression, a class such
// as \d or \pL, and a class such as [[:digit:]]. It also matches other escaped characters, without a
// submatch, so that they do not start a match.
var rcloneOnly = lazyre.New(`(\{\{(?:[^{}]|\{[0-9,]+\})*\}\}|\\[dDsSwWpP]|\[:\^?[a-z]+:\])|\\.`)

// rcloneSyntaxWarning returns a warning about the first pattern with syntax that only rclone has, or "".
func rcloneSyntaxWarning(patterns []string) string {
	for _, p := range patterns {
		for _, m := range rcloneOnly.FindAllStringSubmatch(p, -1) {
			if m[1] != "" {
				return fmt.Sprintf("unlike in rclone, the %s in %q is not a regular expression or a named class, so the pattern "+
					"matches other names; use *, **, ?, [0-9] and {a,b}, or choose rclone's patterns", truncatePattern(m[1]), truncatePattern(p))
			}
		}
	}
	return ""
}
