package conf

import (
	"bytes"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/encoding/simplifiedchinese"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Pair is one key=value line of a file.
type Pair struct {
	Key, Value string
	Line       int
}

// pairLine splits a line at its first separator, because values such as Azure keys may contain
// more. It also accepts the colon of Java properties files and the full-width characters of Chinese
// keyboards. One ossimport key has "(KB/s)" in its name.
var pairLine = lazyre.New(`^([A-Za-z][\w.-]*(?:\([\w/]+\))?)\s*[=:＝：](.*)$`)

// ignoredLineNote is the note for a line that cannot be parsed.
const ignoredLineNote = "line ignored: it is neither key=value nor a comment"

// ReadPairs parses a file of key=value lines. It tolerates spaces and quotes around values, any
// line endings, and UTF-8, UTF-16 or GBK encoding. The notes report ignored text.
func ReadPairs(name string, data []byte) (pairs []Pair, notes []Note, err error) {
	text, gbk, err := decodeLegacyText(name, data)
	if err != nil {
		return nil, nil, err
	}
	number := 0
	for line := range strings.Lines(text) {
		number++
		line = trimBlanks(line)
		if line == "" || line[0] == '#' || line[0] == '!' || line[0] == ';' {
			continue
		}
		m := pairLine.FindStringSubmatch(line)
		if m == nil {
			notes = append(notes, Note{Line: number, Text: ignoredLineNote, word: strings.Fields(line)[0]})
			continue
		}
		p := Pair{Key: m[1], Value: trimBlanks(m[2]), Line: number}
		if value, _, found := strings.Cut(" "+p.Value, " # "); found { // the value may be empty
			p.Value = value
			notes = append(notes, Note{Line: number, Key: p.Key, Text: "the text after # is treated as a comment"})
		}
		p.Value = unquotedValue(trimBlanks(p.Value))
		if gbk && strings.ContainsFunc(p.Value, func(r rune) bool { return r > unicode.MaxASCII }) {
			notes = append(notes, Note{Line: number, Key: p.Key, Text: "decoded as GBK because the file is not valid UTF-8"})
		}
		pairs = append(pairs, p)
	}
	return pairs, notes, nil
}

// decodeLegacyText is like DecodeText, but also accepts GBK, which editors on Chinese Windows use for
// the files of ossimport and osstransfer. It reports whether the file was GBK.
func decodeLegacyText(name string, data []byte) (text string, gbk bool, err error) {
	if len(data) <= MaxFile && !utf8.Valid(fsutil.Text(data)) {
		gbk = true
		data, err = simplifiedchinese.GB18030.NewDecoder().Bytes(plainText(data))
		if at := bytes.IndexRune(data, utf8.RuneError); err != nil || at >= 0 {
			line := 1 + bytes.Count(data[:max(at, 0)], []byte("\n"))
			return "", false, &Error{Origin: name, Line: line, Column: 1, Problem: "file is neither UTF-8 nor GBK text", Allowed: "a file saved as UTF-8"}
		}
	}
	text, err = DecodeText(name, data)
	return text, gbk, err
}

// trimBlanks removes leading and trailing white space and zero-width characters.
func trimBlanks(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || r == '\u200b' || r == '\ufeff' })
}

// unquotedValue removes the quotes around a value, which appear in some instructions for the legacy
// tools.
func unquotedValue(text string) string {
	first, before := utf8.DecodeRuneInString(text)
	last, after := utf8.DecodeLastRuneInString(text)
	if len(text) >= before+after && text != "" && (first == last && (first == '"' || first == '\'') || hasSmartQuotes(text)) && before < len(text) {
		return trimBlanks(text[before : len(text)-after])
	}
	return text
}

// oldFormatLine returns the line number of the first key=value pair if data starts with one, as the
// legacy tools' job files do. Otherwise it returns 0. It skips comments, which start with "#" or
// "!".
func oldFormatLine(data []byte) int {
	pair := regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_.-]*[ \t]*=`)
	for i, line := range bytes.Split(data, []byte("\n")) {
		line = bytes.TrimSpace(line)
		if pair.Match(line) {
			return i + 1
		}
		if len(line) > 0 && line[0] != '#' && line[0] != '!' {
			break
		}
	}
	return 0
}
