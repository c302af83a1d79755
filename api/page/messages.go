package page

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
)

// phrase is English text that is translated when a template shows it.
type phrase struct {
	text     string
	singular string // replaces text in English; empty unless the phrase counts exactly one thing
	args     []any
}

// say returns a phrase that is formatted as by fmt.Sprintf.
func say(text string, args ...any) phrase { return phrase{text: text, args: args} }

// counted returns a phrase in which %s is n. Chinese has no plural, so only many has a translation.
func counted(n int64, one, many string) phrase {
	p := phrase{text: many, args: []any{formatCount(n)}}
	if n == 1 {
		p.singular = one
	}
	return p
}

// phrase returns p in the given language.
func (w translations) phrase(lang string, p phrase) string {
	if lang == english && p.singular != "" {
		return fmt.Sprintf(p.singular, p.args...)
	}
	return w.translate(lang, p.text, p.args...)
}

// messageFile has the Chinese for text that the state and the records store in English. Other text
// has a code; see codeFile. In the English column, {n} matches a number, {s} any text, and {m} another
// message. The Chinese column refers to them as {1}, {2} and so on.
const messageFile = "site/messages.zh.tsv"

// hintFile has the Chinese for each clause of the hints that providers append to a store's error.
const hintFile = "site/hints.zh.tsv"

var chineseHints = sync.OnceValue(func() map[string]string { return readTable(hintFile) })

// maxMessage is the length in bytes above which a message is not translated. It bounds the
// recursion, because messages quote text that others have chosen.
const maxMessage = 2048

var (
	messageSlot     = regexp.MustCompile(`\{[nsm]\}`)
	messageArgument = regexp.MustCompile(`\{\d\}`)
)

// messagePattern is one line of messageFile.
type messagePattern struct {
	english *regexp.Regexp
	slots   []string
	chinese string
}

// messages translates stored text. The first pattern that matches is used.
type messages []messagePattern

func readMessages() (all messages, err error) {
	text, err := site.ReadFile(messageFile)
	if err != nil {
		return nil, err
	}
	slots := strings.NewReplacer(`\{n\}`, `(\d[\d,]*)`, `\{s\}`, `(.+?)`, `\{m\}`, `(.+?)`)
	for line := range strings.Lines(string(text)) {
		from, to, ok := strings.Cut(strings.TrimSpace(line), "\t")
		if !ok {
			return nil, fmt.Errorf("%s: %q has no translation", messageFile, line)
		}
		english, err := regexp.Compile("^" + slots.Replace(regexp.QuoteMeta(from)) + "$")
		if err != nil {
			return nil, err
		}
		all = append(all, messagePattern{english, messageSlot.FindAllString(from, -1), to})
	}
	return all, nil
}

// allMessages is empty if messageFile is invalid, which New reports.
var allMessages = sync.OnceValue(func() messages {
	all, _ := readMessages()
	return all
})

// translate returns a message in the given language. Parts that it does not know, such as a store's
// own error, are left as they are.
func (m messages) translate(lang, text string) string {
	if lang != chinese || text == "" || len(text) > maxMessage {
		return text
	}
	if hint, ok := chineseHints()[text]; ok {
		return hint
	}
	for _, p := range m {
		found := p.english.FindStringSubmatch(text)
		if found == nil {
			continue
		}
		return messageArgument.ReplaceAllStringFunc(p.chinese, func(argument string) string {
			i, _ := strconv.Atoi(argument[1:2]) // messageArgument matches only a digit
			if p.slots[i-1] == "{m}" {
				return m.translate(lang, found[i])
			}
			return found[i]
		})
	}
	if first, rest, ok := strings.Cut(text, "; "); ok {
		if a, b := m.translate(lang, first), m.translate(lang, rest); a != first || b != rest {
			return a + "；" + b
		}
	}
	return text
}
