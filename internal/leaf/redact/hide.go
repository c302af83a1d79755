package redact

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"slices"
)

const (
	// window is the number of bytes that are searched at a time, which limits memory use.
	window = 1 << 20
	// overlap is how far each window extends into the next, so that a secret on the boundary is
	// still found.
	overlap = 64 << 10
	// maxDepth is the maximum number of nested escape levels to decode. A server may, for example,
	// quote a URL in a string in a document.
	maxDepth = 4
	// maxText limits the total number of bytes searched in one window, across all of its decoded
	// versions (see layer). Versions with at most one decoding step are always searched.
	maxText = 2 << 20
)

// span is a range of byte offsets in a text.
type span struct{ from, to int }

// Hide replaces the secrets in text with Hidden, in whichever encoding they appear. It also
// replaces values that the text itself labels as a signature or token. All other bytes are
// unchanged. It runs in time linear in the length of text.
func (s *Secrets) Hide(text []byte) []byte { return s.hide(text, true) }

// HideWhole is like Hide, but replaces only complete secrets. It is meant for responses that are
// parsed by code, which may contain new tokens with the same prefix as the ones in the request.
func (s *Secrets) HideWhole(text []byte) []byte { return s.hide(text, false) }

func (s *Secrets) hide(text []byte, all bool) []byte {
	var found []span
	for at := 0; at < len(text); at += window {
		found = s.search(text[at:min(len(text), at+window+overlap)], at, all, found)
	}
	if len(found) == 0 {
		return text
	}
	slices.SortFunc(found, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	var visible bytes.Buffer
	end := -1
	for _, f := range found {
		if f.from > end {
			visible.Write(text[max(end, 0):f.from])
			visible.WriteString(Hidden)
		}
		end = max(end, f.to)
	}
	visible.Write(text[end:])
	return visible.Bytes()
}

// HideText is like Hide, but takes a string.
func (s *Secrets) HideText(text string) string {
	if text == "" {
		return ""
	}
	return string(s.Hide([]byte(text)))
}

// search appends the spans of the secrets in text to the slice found. The parameter at is the
// offset of text in the full input. It tries every order of decoding the escapes.
func (s *Secrets) search(text []byte, at int, all bool, found []span) []span {
	layers, searched := []layer{{text: text}}, 0
	seen, seed := map[uint64]bool{}, maphash.MakeSeed()
	for i := 0; i < len(layers) && (searched < maxText || layers[i].depth < 2); i++ {
		l := &layers[i]
		searched += len(l.text)
		note := func(from, to int) { found = append(found, l.span(from, to, at)) }
		s.searchLayer(l.text, all, note)
		if all && !l.joined {
			searchNames(l.text, note)
		}
		if l.depth == maxDepth {
			continue
		}
		next := func(under layer, ok bool) {
			if hash := maphash.Bytes(seed, under.text); ok && !seen[hash] {
				seen[hash] = true
				layers = append(layers, under)
			}
		}
		next(layers[i].join())
		for _, e := range []escapes{inStrings, inMarkup, inURLs} {
			next(layers[i].unescape(e))
		}
	}
	return found
}

// span converts a range in the layer to a range in the full input, given the offset of the layer's
// original text in that input.
func (l *layer) span(from, to, at int) span {
	// Include all bytes that were decoded from the same escape sequence.
	for l.starts != nil && to < len(l.text) && l.starts[to] == l.starts[to-1] {
		to++
	}
	return span{at + int(l.offset(from)), at + int(l.offset(to))}
}

func (s *Secrets) searchLayer(text []byte, all bool, note func(from, to int)) {
	if len(s.words) == 0 {
		return
	}
	for i := 0; i < len(text); i++ {
		if from, to := s.find(text, i, all); to > from {
			note(from, to)
			i = to - 1
		}
	}
}
