package catalog

import (
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// argument matches the place of an argument in a translation.
var argument = lazyre.New(`\{[1-9]\}`)

// Translate returns a sentence in the language "en" or "zh". It uses the message in coded that has this
// text and, if there is none, the patterns for stored text. The parts that it does not know, such as the
// response of a server, stay as they are.
func Translate(lang, text string, coded ...*message.Message) string {
	if lang != Chinese {
		return text
	}
	if i := slices.IndexFunc(coded, func(m *message.Message) bool { return m.String() == text }); i >= 0 {
		return translateCode(coded[i])
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = translateStored(line)
	}
	return strings.Join(lines, "\n")
}

// translateCode returns m in Chinese. It returns the English text if m is from another release, and
// has an unknown code or other arguments.
func translateCode(m *message.Message) string {
	if m == nil || m.Code == message.CodeStored {
		return Translate(Chinese, m.String())
	}
	translation := Codes.Lookup(m.Code)
	if translation == "" || len(argument.FindAllString(translation, -1)) != len(m.Args) {
		return Location(Chinese, m.Text) // An argument has no code.
	}
	return fill(translation, func(i int) string { return translateCode(m.Args[i]) })
}

// fill replaces {1} in a translation with arg(0), and so on.
func fill(translation string, arg func(i int) string) string {
	return argument.ReplaceAllStringFunc(translation, func(place string) string { return arg(int(place[1] - '1')) })
}
