// Package clip shortens text for messages, logs and reports.
package clip

import "strings"

// Bytes returns s if it has at most n bytes, and otherwise its first n bytes followed by the string
// mark. When it shortens s, it also removes invalid UTF-8, including a character that was cut in
// half.
func Bytes(s string, n int, mark string) string {
	if len(s) <= n {
		return s
	}
	return strings.ToValidUTF8(s[:n], "") + mark
}

// Fit is like Bytes, but the mark counts toward the n bytes.
func Fit(s string, n int, mark string) string {
	if len(s) <= n {
		return s
	}
	return Bytes(s, n-len(mark), mark)
}

// Middle returns s if it has at most n bytes. Otherwise it replaces the middle of s with "…", so that
// the result has at most n bytes, which must be at least 3. It suits errors, which end with their cause.
func Middle(s string, n int) string {
	const mark = "…"
	if len(s) <= n {
		return s
	}
	head := (n - len(mark)) / 3
	tail := n - len(mark) - head
	return strings.ToValidUTF8(s[:head], "") + mark + strings.ToValidUTF8(s[len(s)-tail:], "")
}

// Runes returns s if it has at most n characters, and otherwise n characters that end in "…".
func Runes(s string, n int) string {
	runes := []rune(s)
	if len(runes) <= n {
		return s
	}
	return string(runes[:n-1]) + "…"
}

// OneLine trims s and replaces each run of white space, including line breaks, with one space.
func OneLine(s string) string { return strings.Join(strings.Fields(s), " ") }
