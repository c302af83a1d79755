package page

import (
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

// codeFile has the Chinese for each code of package message, with the arguments as {1}, {2} and so on.
const codeFile = "site/codes.zh.tsv"

// headingPrefix, followed by the code of an API problem, is the key of its heading in codeFile.
const headingPrefix = "problem."

var chineseByCode = sync.OnceValue(func() map[string]string {
	all := readTable(codeFile)
	all[message.CodeJoin], all[message.CodeCount] = "{1}；{2}", "{1}"
	return all
})

// readTable returns the translations in the second column of a file, by the key in the first.
func readTable(name string) map[string]string {
	all := map[string]string{}
	text, _ := site.ReadFile(name) // The file is embedded, and a test validates it.
	for line := range strings.Lines(string(text)) {
		key, translation, _ := strings.Cut(strings.TrimSpace(line), "\t")
		all[key] = translation
	}
	return all
}

// TranslateMessage returns a text of the API in the given language, as far as it is known. It uses
// the message in coded that has this text and, if there is none, the patterns for stored text.
func TranslateMessage(lang, text string, coded ...*client.Message) string {
	if lang != chinese {
		return text
	}
	if i := slices.IndexFunc(coded, func(m *client.Message) bool { return m.String() == text }); i >= 0 {
		return translateCode(coded[i])
	}
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = allMessages().translate(lang, line)
	}
	return strings.Join(lines, "\n")
}

// translateCode returns m in Chinese. It returns the English text if m is from another release, and
// has an unknown code or other arguments.
func translateCode(m *client.Message) string {
	if m == nil || m.Code == message.CodeStored {
		return TranslateMessage(chinese, m.String())
	}
	translation, known := chineseByCode()[m.Code]
	if !known || len(messageArgument.FindAllString(translation, -1)) != len(m.Args) {
		return m.Text
	}
	return messageArgument.ReplaceAllStringFunc(translation, func(argument string) string {
		return translateCode(m.Args[argument[1]-'1'])
	})
}
