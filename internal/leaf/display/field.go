package display

import (
	"strconv"
	"strings"
	"unicode"
)

// This file encodes any string as one line that survives a form field. Browsers drop line
// breaks from a field, and users can see neither control characters nor trailing spaces.

// EmptyListField is the text of a list that has no entries, as opposed to one that is not set.
const EmptyListField = "[]"

// EncodeField returns value itself if that is unambiguous, and otherwise a double-quoted Go string.
func EncodeField(value string) string {
	hidden := strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsPrint(r) })
	if hidden || value == "" || value == EmptyListField || DecodeField(value) != value {
		return strconv.Quote(value)
	}
	return value
}

// DecodeField is the inverse of Encode. It ignores white space around line.
func DecodeField(line string) string {
	line = strings.TrimSpace(line)
	if value, err := strconv.Unquote(line); err == nil && line[0] == '"' {
		return value
	}
	return line
}
