package page

import (
	"cmp"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// phrase is English text that is translated when a template shows it.
type phrase struct {
	text     string
	singular string // replaces text in English; empty unless the phrase counts exactly one thing
	args     []any
	coded    *client.Message // translates text; nil if the catalog of the web UI does
}

// say returns a phrase that is formatted as by fmt.Sprintf.
func say(text string, args ...any) phrase { return phrase{text: text, args: args} }

// phraseOf returns a message as a phrase that begins with a capital letter.
func phraseOf(m *client.Message) phrase { return phrase{text: display.Capitalize(m.Text), coded: m} }

// counted returns a phrase in which %s is n. Chinese has no plural, so only many has a translation.
func counted(n int64, one, many string) phrase {
	p := phrase{text: many, args: []any{formatCount(n)}}
	if n == 1 {
		p.singular = one
	}
	return p
}

// in returns p in the given language.
func (p phrase) in(lang string) string {
	if lang == english && p.singular != "" {
		return fmt.Sprintf(p.singular, p.args...)
	}
	if lang != english && p.coded != nil {
		return TranslateMessage(lang, p.coded.Text, p.coded)
	}
	return translate(lang, p.text, p.args...)
}

// translate returns a label or a help text in the given language, formatted as by fmt.Sprintf.
func translate(lang, text string, args ...any) string {
	if lang == chinese {
		text = cmp.Or(catalog.Page.Lookup(text), catalog.Help.Text(lang, text))
	}
	if len(args) == 0 {
		return text
	}
	return fmt.Sprintf(text, args...)
}

// TranslateMessage returns a text of the API in the given language, as far as it is known. It uses
// the message in coded that has this text and, if there is none, the patterns for stored text.
func TranslateMessage(lang, text string, coded ...*client.Message) string {
	return catalog.Translate(lang, text, coded...)
}
