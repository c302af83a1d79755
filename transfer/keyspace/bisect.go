package keyspace

import (
	"context"
	"encoding/binary"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// bisector finds an existing key about halfway through the rest of a range, without listing all of
// it. It lists single keys starting at estimated positions. The positions are synthetic strings
// that are used only in those requests, and the result is always a real key.
type bisector struct {
	list ListFunc
	low  string // an existing key; the result must be above it
	stop string // the upper bound; "" means none

	probes int
	err    error // the error from a probe, which ends the search early
}

const (
	maxProbes = 24 // the maximum number of requests per search
	precision = 4  // the search for the highest key stops when 1/precision of the range is uncertain
)

// Bisect returns an existing key about halfway between low and stop, or "" if no key has others on
// both sides of it. A stop of "" means no end. Unlike a sampler, it works for keys of any alphabet.
func Bisect(ctx context.Context, above ListFunc, low, stop string) string {
	return (&bisector{list: above, low: low, stop: stop}).find(ctx)
}

// find returns the split key, or "" if no key has others on both sides of it.
func (h *bisector) find(ctx context.Context) string {
	top, last := h.limit(ctx)
	if top == "" {
		return ""
	}
	under, over := h.top(ctx, top, last)
	if under == "" {
		return ""
	}
	if position, ok := between(h.low, over); ok {
		if key := h.above(ctx, position, last); key != "" && key < under {
			return key
		}
	}
	if h.above(ctx, under, last) == "" {
		return "" // the highest key found is the last of the range
	}
	return under
}

// limit returns an upper bound on the remaining keys, and the last key of the range if that is
// known. A split after the last key would leave nothing. If the range has no upper bound, limit
// finds the longest prefix of h.low that all remaining keys share, by binary search. It returns an
// empty text if no keys remain or a probe fails.
func (h *bisector) limit(ctx context.Context) (text, last string) {
	if h.stop != "" {
		key, _ := store.After(h.stop)
		return key, key
	}
	prefixes := prefixesOf(h.low)
	// No key sorts after all keys with the empty prefix.
	short, long := 0, len(prefixes)
	for short+1 < long {
		mid := (short + long) / 2
		if h.above(ctx, prefixes[mid]+store.Highest, "") == "" {
			short = mid
		} else {
			long = mid
		}
	}
	if h.err != nil {
		return "", ""
	}
	return prefixes[short] + store.Highest, ""
}

// prefixesOf returns the prefixes of key that end on character boundaries, starting with the empty
// one.
func prefixesOf(key string) []string {
	prefixes := make([]string, 0, len(key)+1)
	for i := range key {
		prefixes = append(prefixes, key[:i])
	}
	return append(prefixes, key)
}

// top narrows down where the keys below limit end. The result over is an upper bound on all keys
// except possibly the range's last key, and the result under is the highest key found below that
// bound.
func (h *bisector) top(ctx context.Context, limit, last string) (under, over string) {
	over = limit
	from := h.low
	for h.err == nil && h.probes < maxProbes {
		if under != "" && distance(under, over, h.low) <= distance(h.low, over, h.low)/precision {
			break
		}
		position, ok := between(from, over)
		if !ok {
			break
		}
		if key := h.above(ctx, position, last); key == "" || key >= over {
			over = position
		} else {
			from, under = key, key
		}
	}
	return under, over
}

// above returns the first key above position, or "" if there is none or it is known to be the last
// key of the range.
func (h *bisector) above(ctx context.Context, position, last string) string {
	if h.err != nil {
		return ""
	}
	h.probes++
	keys, err := h.list(ctx, position, 1)
	h.err = err
	if len(keys) == 0 || last != "" && keys[0] >= last {
		return ""
	}
	return keys[0]
}

// between returns a string about halfway between low and high, treating both as fractions. ok is
// false if there is no room for one. The result is valid UTF-8 without control characters, because
// it is sent in requests and echoed in responses.
func between(low, high string) (text string, ok bool) {
	n := commonPrefixLen(low, high)
	for n > 0 && n < len(high) && !utf8.RuneStart(high[n]) {
		n-- // back up to the start of the first differing character
	}
	if text, ok := betweenBytes(low, high, n); ok {
		return text, true
	}
	return betweenRunes(low, high, n)
}

// betweenBytes implements between by treating the bytes from index n on as the digits of a
// fraction.
func betweenBytes(low, high string, n int) (text string, ok bool) {
	a, b := digits(low, n), digits(high, n)
	if b <= a || b-a < 2 {
		return "", false
	}
	var mid [8]byte
	binary.BigEndian.PutUint64(mid[:], (a+(b-a)/2)<<8)
	out := []byte(low[:n])
	i := 0
	for ; i < fractionBytes && mid[i] >= ' ' && mid[i] < 0x7f; i++ {
		out = append(out, mid[i])
	}
	switch {
	case i < fractionBytes && mid[i] >= 0x7f:
		out = utf8.AppendRune(out, runeNear(mid[i:]))
	case string(out) <= low:
		out = append(out, ' ')
	}
	text = string(out)
	return text, utf8.ValidString(text) && low < text && text < high
}

// betweenRunes implements between using the first differing character. It handles the cases where
// the midpoint of the bytes is not valid UTF-8.
func betweenRunes(low, high string, n int) (text string, ok bool) {
	if n >= len(high) || !utf8.ValidString(low) || !utf8.ValidString(high) {
		return "", false
	}
	l, size := rune(0), 0
	if n < len(low) {
		l, size = utf8.DecodeRuneInString(low[n:])
	}
	h, _ := utf8.DecodeRuneInString(high[n:])
	text = low[:n] + string(printable(l+(h-l)/2))
	if low < text && text < high {
		return text, true
	}
	if size == 0 {
		return "", false
	}
	// keep low's character and go above the rest of low
	rest, ok := betweenBytes(low[n+size:], store.Highest, 0)
	text = low[:n+size] + rest
	return text, ok && text < high
}

// printable returns a character near r that is safe to use in requests and responses.
func printable(r rune) rune {
	switch {
	case r < ' ':
		return ' '
	case 0x7f <= r && r < 0xa0:
		return 0xa0
	case !utf8.ValidRune(r):
		return 0xd000
	case 0xfff0 <= r && r <= 0xffff:
		return 0xf000
	}
	return r
}

// runeNear returns a printable non-ASCII character whose UTF-8 encoding is close to b.
func runeNear(b []byte) rune {
	// the encoding's length, and the valid range of its second byte
	size, low, high := 3, byte(0x80), byte(0xbf)
	switch c := b[0]; {
	case c < 0xc2:
		return 0xa0
	case c == 0xc2:
		size, low = 2, 0xa0
	case c < 0xe0:
		size = 2
	case c == 0xe0:
		low = 0xa0
	case c == 0xed:
		high = 0x9f
	case c == 0xf0:
		size, low = 4, 0x90
	case c == 0xf4:
		size, high = 4, 0x8e
	case c > 0xf4:
		return 0x10ffff
	case c > 0xf0:
		size = 4
	}
	var near [utf8.UTFMax]byte
	copy(near[:], b[:min(size, len(b))])
	near[1] = min(max(near[1], low), high)
	for i := 2; i < size; i++ {
		near[i] = min(max(near[i], 0x80), 0xbf)
	}
	r, _ := utf8.DecodeRune(near[:size])
	return r
}

// fractionBytes is the number of bytes after the common prefix that are used as a fraction.
const fractionBytes = 7

// digits returns the fractionBytes bytes of s from index n on as a big-endian number.
func digits(s string, n int) uint64 {
	var b [8]byte
	copy(b[1:], s[min(n, len(s)):])
	return binary.BigEndian.Uint64(b[:])
}

// commonPrefixLen returns the length of the longest common prefix of a and b.
func commonPrefixLen(a, b string) int {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return n
}

// distance returns the distance between the keys low and high, measured from the first byte at
// which base and high differ.
func distance(low, high, base string) uint64 {
	n := commonPrefixLen(base, high)
	a, b := digits(low, n), digits(high, n)
	if commonPrefixLen(low, high) < n || b < a {
		return 0
	}
	return b - a
}
