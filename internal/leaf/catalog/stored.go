package catalog

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// This file translates text that has no code, because its format has no room for one: the reasons and
// errors that releases store in the state, in records and in signed reports. The same holds for the
// plain strings of the API: a migration's remedy, a delivery problem, and the errors and warnings for input.
// Do not add a pattern for text that can have a code.
//
// Such text is a chain of clauses, separated by "; " or ": ". A key in zh/stored*.tsv is usually one
// clause, and may have slots, to which the Chinese refers as {1}, {2} and so on.

// slots holds the regular expression for each kind of slot.
var slots = map[string]string{
	"{n}": `(\d[\d,]*)`,           // a number
	"{q}": `("(?:[^"\\]|\\.)*")`,  // a name in quotes, as %q formats it
	"{w}": `(\S+?)`,               // a value without spaces, such as the name of a bucket
	"{i}": `(\S*[^a-z\s]\S*)`,     // like {w}, but not an ordinary word, which could be a server's
	"{v}": `((?:[^;:]|[;:]\S)+?)`, // a value such as a path, which has neither "; " nor ": "
	"{s}": `((?:[^;]|;\S)+?)`,     // a value that is not translated, and ends before the next "; "
	"{p}": `((?:[^;:]|[;:]\S)+?)`, // a phrase that is translated in turn, and ends like {v}
	"{m}": `(.+?)`,                // any number of clauses, which are translated in turn
	"{h}": `(.+?)`,                // like {m}, or else a text of the help, such as the values of a setting
	"{l}": `(\w+(?: \w+)?)`,       // a label of the web UI, such as the state of a job
}

var slot = lazyre.New(`\{[nqwivspmhl]\}`)

// maxStored is the length in bytes above which a line is not translated. It bounds the recursion,
// because errors quote text that others have chosen.
const maxStored = 2048

// pattern is an entry whose key has slots.
type pattern struct {
	key, chinese string
	literal      string // the longest part of key between slots; most patterns are ruled out without compiling them
	prefix       string // the part of key before the first slot
	slots        []string
	compiled     func() *regexp.Regexp
}

func newPattern(key, chinese string) *pattern {
	literals := slot.Split(key, -1)
	p := &pattern{key: key, chinese: chinese, prefix: literals[0], slots: slot.FindAllString(key, -1)}
	p.literal = slices.MaxFunc(literals, func(a, b string) int { return len(a) - len(b) })
	p.compiled = sync.OnceValue(func() *regexp.Regexp {
		expr := "^" + regexp.QuoteMeta(literals[0])
		for i, name := range p.slots {
			expr += slots[name] + regexp.QuoteMeta(literals[i+1])
		}
		return regexp.MustCompile(expr + "$")
	})
	return p
}

// patterns has the longest key first, because that is the most specific one.
var patterns = sync.OnceValue(func() (all []*pattern) {
	for key, chinese := range stored.All() {
		if slot.MatchString(key) {
			all = append(all, newPattern(key, chinese))
		}
	}
	slices.SortFunc(all, func(a, b *pattern) int { return cmp.Or(len(b.key)-len(a.key), strings.Compare(a.key, b.key)) })
	return all
})

// translate returns text in Chinese, if the pattern matches all of it.
func (p *pattern) translate(text string) (chinese string, ok bool) {
	if !strings.HasPrefix(text, p.prefix) || !strings.Contains(text, p.literal) {
		return "", false
	}
	found := p.compiled().FindStringSubmatchIndex(text)
	if found == nil {
		return "", false
	}
	values := slices.Collect(slices.Chunk(found[2:], 2))
	if splitsName(text, values) {
		return "", false
	}
	return fill(p.chinese, func(i int) string { return translateSlot(p.slots[i], text[values[i][0]:values[i][1]]) }), true
}

// splitsName reports whether one of the spans has only one end within a name in quotes. The pattern has
// then matched words of the name.
func splitsName(text string, spans [][]int) bool {
	for _, name := range quoted.FindAllStringIndex(text, -1) {
		inside := func(at int) bool { return name[0] < at && at < name[1] }
		if slices.ContainsFunc(spans, func(span []int) bool { return inside(span[0]) != inside(span[1]) }) {
			return true
		}
	}
	return false
}

// translateSlot returns the Chinese for the value of a slot.
func translateSlot(name, value string) string {
	switch name {
	case "{h}":
		return cmp.Or(Help.Lookup(value), translateStored(value))
	case "{l}":
		return Page.Text(Chinese, value)
	case "{m}", "{p}":
		return translateStored(value)
	}
	return Location(Chinese, value)
}

// locationAtEndpoint matches a bucket with an endpoint, as store.Location.Plain formats it.
var locationAtEndpoint = lazyre.New(`^(\w+://[^/ ]+/.*) at ([^ ]+[.:][^ ]+)$`)

// Location returns a source or a destination in the language "en" or "zh". Any other text stays as it is.
func Location(lang, text string) string {
	if lang != Chinese {
		return text
	}
	return locationAtEndpoint.ReplaceAllString(text, "${1}（端点 ${2}）")
}

// translateStored returns one line in Chinese, as far as its clauses are known.
func translateStored(text string) string {
	if text == "" || len(text) > maxStored {
		return text
	}
	if chinese := stored.Lookup(text); chinese != "" && !slot.MatchString(text) {
		return chinese
	}
	for _, p := range patterns() {
		if chinese, ok := p.translate(text); ok {
			return chinese
		}
	}
	if first, rest, ok := cutOutsideQuotes(text, "; "); ok {
		return translateParts(text, first, "；", rest)
	}
	if first, rest, ok := cutOutsideQuotes(text, ": "); ok {
		return translateParts(text, first, "：", rest)
	}
	return text
}

// quoted matches a name in quotes, which is a user's text.
var quoted = lazyre.New(`\B` + slots["{q}"])

// cutOutsideQuotes is like strings.Cut, but ignores the separators in names.
func cutOutsideQuotes(text, separator string) (before, after string, found bool) {
	masked := quoted.ReplaceAllStringFunc(text, func(name string) string { return strings.Repeat("_", len(name)) })
	at := strings.Index(masked, separator)
	if at < 0 {
		return text, "", false
	}
	return text[:at], text[at+len(separator):], true
}

// translateParts translates the two parts of text separately. It returns text if it knows neither, so
// that a quotation keeps its punctuation.
func translateParts(text, first, separator, rest string) string {
	a, b := translateClause(first), translateClause(rest)
	if a == first && b == rest {
		return text
	}
	return a + separator + b
}

// translateClause leaves a single word as it is, because that may be the name of a bucket or a node.
func translateClause(text string) string {
	if !strings.Contains(text, " ") {
		return text
	}
	return translateStored(text)
}
