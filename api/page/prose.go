package page

import (
	"fmt"
	"html/template"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// The API's messages are written for a terminal, and the state stores many of them as plain text. These
// patterns find the parts that a page shows differently.
const (
	// literalPattern matches names in quotes, and examples of input. They stay as they are.
	literalPattern = `"(?:[^"\\]|\\.)*"|(?:such as|例如)[^;；)）]*`
	timePattern    = `\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d)|(?:[A-Z][a-z]{2} )?\d{4}-\d\d-\d\d \d\d:\d\d [A-Z][\w/+-]+`
)

var (
	specialText = lazyre.New(literalPattern + "|" + timePattern + "|" + commandPattern + "|" + optionPattern)
	weekday     = lazyre.New(`^[A-Z][a-z]{2} `)
)

// prose returns a message, which is already in the page's language, as HTML. It marks times, so that the
// script shows them in the reader's zone, and names the UI's controls instead of commands.
func prose(lang, text string) template.HTML {
	text = withoutReferences(text)
	var b strings.Builder
	done := 0
	for _, span := range specialSpans(text) {
		if markup, ok := markupOf(lang, text[span[0]:span[1]]); ok {
			b.WriteString(template.HTMLEscapeString(text[done:span[0]]))
			b.WriteString(markup)
			done = span[1]
		}
	}
	b.WriteString(template.HTMLEscapeString(text[done:]))
	return template.HTML(b.String()) // every part is escaped
}

// headerReference matches the advice to read a header from a variable or a file.
var headerReference = lazyre.New(`header\.([\w-]+)=env:(?:NAME|VARIABLE)\b(?: (?:or|或) file:PATH)?`)

// withoutReferences replaces that advice with the form that nodes accept.
func withoutReferences(text string) string {
	return headerReference.ReplaceAllString(text, "header.secret:${1}=VALUE")
}

// specialSpans returns the start and end of each match of specialText that is not part of a longer name.
func specialSpans(text string) (spans [][]int) {
	for _, span := range specialText.FindAllStringIndex(text, -1) {
		before, _ := utf8.DecodeLastRuneInString(text[:span[0]])
		after, _ := utf8.DecodeRuneInString(strings.TrimPrefix(text[span[1]:], "."))
		if !continuesName(before) && !continuesName(after) {
			spans = append(spans, span)
		}
	}
	return spans
}

// continuesName reports whether r joins the text beside it into a name, a path or an assignment.
func continuesName(r rune) bool {
	if r > unicode.MaxASCII { // Chinese has no spaces between words.
		return false
	}
	return unicode.IsLetter(r) || unicode.IsDigit(r) || strings.ContainsRune(`/\_-=`, r)
}

// markupOf returns the HTML that replaces a match of specialText, if any does.
func markupOf(lang, match string) (string, bool) {
	if at, ok := parseTime(match); ok {
		at = at.UTC()
		return fmt.Sprintf(`<time datetime="%s" data-exact>%s</time>`,
			at.Format(time.RFC3339Nano), at.Format("2006-01-02 15:04:05.999999999 UTC")), true
	}
	if m, ok := parseMention(match); ok {
		return m.markup(lang), true
	}
	return "", false
}

// parseTime parses a match of timePattern.
func parseTime(text string) (at time.Time, ok bool) {
	words := strings.Fields(weekday.ReplaceAllString(text, ""))
	if len(words) != 3 {
		at, err := time.Parse(time.RFC3339Nano, text)
		return at, err == nil
	}
	at, err := time.Parse("2006-01-02 15:04", words[0]+" "+words[1])
	if err != nil {
		return at, false
	}
	zone, err := time.LoadLocation(words[2])
	if err != nil {
		return at, false
	}
	return time.Date(at.Year(), at.Month(), at.Day(), at.Hour(), at.Minute(), 0, 0, zone), true
}
