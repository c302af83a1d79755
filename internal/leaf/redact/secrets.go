package redact

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"slices"
)

// Hidden is the placeholder that replaces a secret.
const Hidden = "***"

const (
	// minSecret is the minimum length of a value to hide. Shorter values would match too many
	// ordinary words.
	minSecret = 4
	// minPart is the minimum length at which a value is hidden even inside a longer word. Shorter
	// values are hidden only as whole words.
	minPart = 8
	// minCut is the minimum length at which a truncated prefix or suffix of a long random value is
	// hidden.
	minCut = 8
	// minEncoded is the minimum length of a value's base64 form for it to be searched for.
	minEncoded = 6
	// maxValues and maxValue limit the number and length of the values to search for. A request has
	// only a few, of at most several kilobytes.
	maxValues = 200
	maxValue  = 16 << 10
)

// Secrets is a set of values to remove from text. The zero value is an empty set, which still hides
// values that the text itself labels as signatures or tokens.
type Secrets struct {
	words  []word
	starts map[[2]byte][]int // indexes into words, keyed by the first two bytes
}

// word is one form in which a secret value is searched for.
type word struct {
	text  []byte // the text to match, normalized by the function fold
	cut   bool   // whether a prefix of the word is also hidden
	coded bool   // whether the word is base64, and may be part of a longer encoded string
	end   bool   // whether the word is a value's suffix, for texts that omit the beginning
}

// New returns a Secrets that hides the given values. Values shorter than four bytes are ignored.
func New(values ...string) *Secrets {
	s := &Secrets{starts: map[[2]byte][]int{}}
	slices.SortFunc(values, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	for _, value := range values[:min(len(values), maxValues)] {
		form, escaped := layer{text: []byte(value[:min(len(value), maxValue)])}, true
		// A value from a URL may have been escaped repeatedly, if that URL was nested in another.
		for escaped && form.depth < maxDepth {
			s.add(form.text)
			form, escaped = form.unescape(inURLs)
		}
	}
	return s
}

// add adds a value in all the forms that are searched for.
func (s *Secrets) add(value []byte) {
	if len(value) < minSecret {
		return
	}
	s.addWord(word{text: value, cut: len(value) >= 2*minCut && isMixed(value[:minCut])})
	if end := value[max(0, len(value)-minCut):]; len(value) >= 2*minCut && isMixed(end) {
		s.addWord(word{text: end, end: true})
	}
	for before := range 3 {
		for _, alphabet := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
			if inner := base64Core(alphabet, value, before); len(inner) >= minEncoded {
				s.addWord(word{text: inner, coded: true})
			}
		}
	}
}

func (s *Secrets) addWord(w word) {
	w.text = bytes.Clone(w.text)
	for i, b := range w.text {
		w.text[i] = fold(b)
	}
	start := [2]byte(w.text)
	for _, i := range s.starts[start] {
		if bytes.Equal(s.words[i].text, w.text) {
			return
		}
	}
	s.starts[start] = append(s.starts[start], len(s.words))
	s.words = append(s.words, w)
}

// base64Core returns the part of a value's base64 encoding that does not depend on the surrounding
// bytes. The parameter before is the number of preceding bytes, modulo 3.
func base64Core(alphabet *base64.Encoding, value []byte, before int) []byte {
	text := alphabet.AppendEncode(nil, append(make([]byte, before), value...))
	if (before+len(value))%3 != 0 {
		text = text[:len(text)-1] // the last character also encodes bits of the following byte
	}
	return text[min(len(text), (8*before+5)/6):]
}

// fold normalizes a byte for comparison. Form encoding uses "+" for a space, and some servers
// convert echoed values to lower case.
func fold(b byte) byte {
	switch {
	case b == '+':
		return ' '
	case b >= 'A' && b <= 'Z':
		return b - 'A' + 'a'
	}
	return b
}

// isMixed reports whether text looks like part of a random value, by mixing at least two of lower
// case, upper case and digits. Algorithm names and paths usually contain other punctuation, and do
// not match.
func isMixed(text []byte) bool {
	var lower, upper, digits int
	for _, b := range text {
		switch {
		case b >= 'a' && b <= 'z':
			lower = 1
		case b >= 'A' && b <= 'Z':
			upper = 1
		case b >= '0' && b <= '9':
			digits = 1
		case b != '+' && b != '/' && b != '=' && b != '_':
			return false
		}
	}
	return lower+upper+digits >= 2
}

// find returns the range of the secret that starts at the given offset in text, or an empty range
// if there is none. If the parameter parts is true, truncated secrets match too.
func (s *Secrets) find(text []byte, at int, parts bool) (from, to int) {
	if at+minSecret > len(text) {
		return at, at
	}
	to = at
	for _, i := range s.starts[[2]byte{fold(text[at]), fold(text[at+1])}] {
		w := &s.words[i]
		same := 0
		for same < len(w.text) && at+same < len(text) && w.text[same] == fold(text[at+same]) {
			same++
		}
		whole := same == len(w.text)
		switch {
		case w.end && !(whole && parts):
		case whole && (w.coded || w.end):
			return widen(text, at, at+same)
		case whole && (same >= minPart || isWholeWord(text, at, at+same)), parts && w.cut && same >= minCut:
			to = max(to, at+same)
		}
	}
	return at, to
}

// isWholeWord reports whether text[from:to] has a word boundary on both ends.
func isWholeWord(text []byte, from, to int) bool {
	return (from == 0 || !isWord(text[from-1])) && (to == len(text) || !isWord(text[to]))
}

func isWord(b byte) bool {
	return b >= 'a' && b <= 'z' || b >= 'A' && b <= 'Z' || b >= '0' && b <= '9' || b >= 0x80
}

// widen extends a range to the whole base64 string that contains it, because a single string may
// encode both a user name and a password.
func widen(text []byte, from, to int) (int, int) {
	isCode := func(b byte) bool {
		return isWord(b) && b < 0x80 || b == '+' || b == '/' || b == '-' || b == '_' || b == '='
	}
	for lowest := max(0, from-maxValue); from > lowest && isCode(text[from-1]) && text[from-1] != '='; from-- {
	}
	for limit := min(len(text), to+maxValue); to < limit && isCode(text[to]); to++ {
	}
	return from, to
}
