package conf

import (
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// These patterns match typos that the YAML parser reports obscurely or not at all.
var (
	tabIndent  = lazyre.New(`^ *\t`)
	wideColon  = lazyre.New(`^[\s{-]*[A-Za-z_][\w.-]*\s*：`)
	noBlank    = lazyre.New(`^[\s{-]*([A-Za-z_][\w-]*):[^\s]`)
	oddBlank   = lazyre.New(`^[\s{-]*([A-Za-z_][\w-]*:)?[ ]*([\x{a0}\x{2000}-\x{200b}\x{3000}\x{feff}])`)
	wideComma  = lazyre.New(`，\s*([A-Za-z_]+)\s*[:：]`)
	reserved   = lazyre.New("(?:: +|^ *- +|\\[ *|, +)([@`%!｛［])")
	smartQuote = "“”„‟‘’‚«»＂＇"
)

// jsonStart matches the start of a JSON object, in which tabs are ordinary white space.
var jsonStart = lazyre.New(`^\s*\{\s*"`)

// explainTypo looks for a common typo in a file that failed to parse, and returns a specific error
// for it. If it finds none, it returns err.
func explainTypo(name string, data []byte, known []string, err error) error {
	if err == nil {
		return nil
	}
	unread, _ := errors.AsType[*Error](err) // the original error, with its position
	allowsTabs := jsonStart.Match(data)
	for i, line := range strings.Split(string(data), "\n") {
		if allowsTabs {
			line = strings.ReplaceAll(line, "\t", " ")
		}
		at := position{origin: name, line: i + 1}
		fail := func(end int, what, allowed string) error {
			at.column = utf8.RuneCountInString(line[:end])
			return at.fail("", &problem{what, allowed})
		}
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		if m := tabIndent.FindStringIndex(line); m != nil && strings.TrimSpace(line) != "" {
			return fail(m[1], "this line is indented with a tab; YAML requires spaces", "")
		}
		if m := wideColon.FindStringIndex(line); m != nil {
			return fail(m[1], "unexpected full-width colon", `": "`)
		}
		if m := oddBlank.FindStringSubmatchIndex(line); m != nil {
			return fail(m[5], "unexpected non-breaking or full-width space", "ordinary spaces")
		}
		if m := noBlank.FindStringSubmatchIndex(line); m != nil && slices.Contains(known, line[m[2]:m[3]]) {
			return fail(m[3]+1, "missing space after the colon", line[m[2]:m[3]]+": VALUE")
		}
		if unread == nil || unread.Line != i+1 || !unread.syntax {
			continue
		}
		if m := reserved.FindStringSubmatchIndex(line); m != nil {
			sign := line[m[2]:m[3]]
			if narrow, wide := map[string]string{"｛": "{", "［": "["}[sign]; wide {
				return fail(m[3], "unexpected full-width bracket", narrow)
			}
			return fail(m[3], "a value that starts with "+sign+" must be quoted", `"`+sign+`..."`)
		}
		if at := strings.IndexByte(line, '\t'); at >= 0 {
			return fail(at+1, "this line contains a tab; YAML requires spaces", "")
		}
	}
	return err
}

// checkWideCommas rejects a full-width comma between keys. YAML would treat the next key as part of
// the previous value, so a secret could end up in a URL and be displayed. The error does not quote
// the value.
func checkWideCommas(name string, data []byte, known []string) error {
	for i, line := range strings.Split(string(data), "\n") {
		if strings.HasPrefix(strings.TrimSpace(line), "#") {
			continue
		}
		line, _, _ = strings.Cut(line, " #") // a comment may contain anything
		for _, m := range wideComma.FindAllStringSubmatchIndex(line, -1) {
			if !slices.Contains(known, line[m[2]:m[3]]) {
				continue
			}
			at := position{origin: name, line: i + 1, column: utf8.RuneCountInString(line[:m[0]]) + 1}
			return at.fail("", &problem{`a full-width comma is used instead of "," between keys`, `","`})
		}
	}
	return nil
}

// keyNames returns the last component of every key path, which is the name that precedes the colon
// in a job file.
func keyNames() (all []string) {
	for _, k := range keyTable() {
		all = append(all, k.path[strings.LastIndexByte(k.path, '.')+1:])
	}
	return all
}

// hasSmartQuotes reports whether text is enclosed in typographic quotes, such as a word processor
// inserts. YAML treats them as part of the value.
func hasSmartQuotes(text string) bool {
	first, _ := utf8.DecodeRuneInString(text)
	last, _ := utf8.DecodeLastRuneInString(text)
	return strings.ContainsRune(smartQuote, first) && strings.ContainsRune(smartQuote, last)
}
