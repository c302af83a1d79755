// Package fieldtext encodes any string as one line that survives a form field. Browsers drop line
// breaks from a field, and users can see neither control characters nor trailing spaces.
package fieldtext

import (
	"strconv"
	"strings"
	"unicode"
)

// EmptyList is the text of a list that has no entries, as opposed to one that is not set.
const EmptyList = "[]"

// Encode returns value itself if that is unambiguous, and otherwise a double-quoted Go string.
func Encode(value string) string {
	hidden := strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) })
	if hidden || value == "" || value == EmptyList || Decode(value) != value {
		return strconv.Quote(value)
	}
	return value
}

// Decode is the inverse of Encode. It ignores white space around line.
func Decode(line string) string {
	line = strings.TrimSpace(line)
	if value, err := strconv.Unquote(line); err == nil && line[0] == '"' {
		return value
	}
	return line
}
