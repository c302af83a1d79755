// Package chinese checks that a Chinese page, report or email has English only where it quotes a server,
// and supplies realistic failures to render.
package chinese

import (
	"html"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// markup matches the parts of a page that are not prose: styles, code, text that is marked as
	// English, and the tags themselves.
	markup = regexp.MustCompile(`(?s)<!--.*?-->|<style>.*?</style>|<code.*?</code>|<[^>]* lang="en"[^>]*>[^<]*|<[^>]*>`)
	// literal matches what users type or look up, in this order: commands, names in quotes, and any
	// identifier, number with a unit, flag, path or URL.
	literal = regexp.MustCompile("`[^`]*`|" + `\b(?:brigade|ctl|import) [ -~]+|"[^"]*"|[!-~]*(?:\w[-_.:=/@]\w|[\d/=]|--)[!-~]*`)
	// word matches ordinary words, but neither acronyms nor error codes such as AccessDenied.
	word = regexp.MustCompile(`\b[A-Z]?[a-z]{2,}\b`)
)

// terms are the words that Chinese text keeps: product names, and the names of job keys and values,
// which the manual explains.
var terms = strings.Fields("Amazon Brigade Webhook Parquet config compare missing update put list open")

// English returns the English words in a plain text, apart from the Quotations and the given names.
func English(text string, names ...string) (words []string) {
	for _, quotation := range Quotations {
		text = strings.ReplaceAll(text, quotation, "，")
	}
	for _, w := range word.FindAllString(literal.ReplaceAllString(text, " "), -1) {
		if !slices.Contains(terms, w) && !slices.Contains(names, w) {
			words = append(words, w)
		}
	}
	return words
}

// WantText fails the test for each line of a plain text that has English. See English.
func WantText(t *testing.T, what, text string, names ...string) {
	t.Helper()
	for line := range strings.Lines(text) {
		if words := English(line, names...); words != nil {
			t.Errorf("%s has the English words %q, want them translated, in: %s", what, words, strings.TrimSpace(line))
		}
	}
}

// WantHTML is WantText for the visible text of a page.
func WantHTML(t *testing.T, what, page string, names ...string) {
	t.Helper()
	WantText(t, what, html.UnescapeString(markup.ReplaceAllString(page, "\n")), names...)
}
