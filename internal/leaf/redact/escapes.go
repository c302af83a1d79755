package redact

import (
	"bytes"
	"html"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

// maxEntity is the maximum length of an HTML character reference, including "&" and ";".
const maxEntity = 33

// escapes describes one escaping scheme, such as percent-encoding.
type escapes struct {
	lead byte // the first byte of every escape sequence
	// read decodes the escape sequence at the start of text, and appends the result to the given
	// buffer. It returns the length of the sequence, or 0 if there is none.
	read func(text, is []byte) (size int, _ []byte)
}

var (
	inURLs    = escapes{'%', percent}
	inStrings = escapes{'\\', backslash}
	inMarkup  = escapes{'&', entity}
)

// layer is a version of the original text in which some escapes have been decoded.
type layer struct {
	text []byte
	// starts holds the offset in the original text of each byte in text, plus a final entry for the
	// end. It is nil if the layer is the original text.
	starts []int32
	depth  int
	// joined is set if line breaks were removed, in which case the end of a named value cannot be
	// found reliably.
	joined bool
}

// offset returns the position in the original text that corresponds to byte i.
func (l *layer) offset(i int) int32 {
	if l.starts == nil {
		return int32(i)
	}
	return l.starts[i]
}

// unescape decodes one level of escapes. ok is false if the text has none.
func (l *layer) unescape(e escapes) (under layer, ok bool) {
	if bytes.IndexByte(l.text, e.lead) < 0 {
		return layer{}, false
	}
	under = layer{make([]byte, 0, len(l.text)), make([]int32, 0, len(l.text)+1), l.depth + 1, l.joined}
	var buffer [2 * utf8.UTFMax]byte
	for i := 0; i < len(l.text); {
		size, is := 0, buffer[:0]
		if l.text[i] == e.lead {
			size, is = e.read(l.text[i:], is)
		}
		ok = ok || size > 0
		if size == 0 {
			size, is = 1, append(is, l.text[i])
		}
		for _, b := range is {
			under.text, under.starts = append(under.text, b), append(under.starts, l.offset(i))
		}
		i += size
	}
	under.starts = append(under.starts, l.offset(len(l.text)))
	return under, ok
}

// join removes line breaks, because some servers wrap their responses in the middle of long values.
func (l *layer) join() (under layer, ok bool) {
	if l.joined || !bytes.ContainsAny(l.text, "\r\n") {
		return layer{}, false
	}
	under = layer{make([]byte, 0, len(l.text)), make([]int32, 0, len(l.text)+1), l.depth + 1, true}
	for i, b := range l.text {
		if b != '\r' && b != '\n' {
			under.text, under.starts = append(under.text, b), append(under.starts, l.offset(i))
		}
	}
	under.starts = append(under.starts, l.offset(len(l.text)))
	return under, true
}

// hexadecimal parses the given number of hex digits at the start of text.
func hexadecimal(text []byte, digits int) (value rune, ok bool) {
	if len(text) < digits {
		return 0, false
	}
	for _, b := range text[:digits] {
		switch {
		case b >= '0' && b <= '9':
			b -= '0'
		case b|0x20 >= 'a' && b|0x20 <= 'f':
			b = b | 0x20 - 'a' + 10
		default:
			return 0, false
		}
		value = value<<4 | rune(b)
	}
	return value, true
}

// percent decodes escapes such as %2B, and the legacy JavaScript form %u002B.
func percent(text, is []byte) (size int, _ []byte) {
	if b, ok := hexadecimal(text[1:], 2); ok {
		return 3, append(is, byte(b))
	}
	if len(text) > 1 && text[1] == 'u' {
		return unit(text, is)
	}
	return 0, is
}

// controls maps the character after a backslash to the byte that the escape represents.
var controls = map[byte]byte{'n': '\n', 'r': '\r', 't': '\t', 'b': '\b', 'f': '\f', '/': '/', '"': '"', '\'': '\'', '\\': '\\'}

// backslash decodes the backslash escapes of JSON and most programming languages.
func backslash(text, is []byte) (size int, _ []byte) {
	if len(text) < 2 {
		return 0, is
	}
	if b, ok := controls[text[1]]; ok {
		return 2, append(is, b)
	}
	switch text[1] {
	case 'x':
		if b, ok := hexadecimal(text[2:], 2); ok {
			return 4, append(is, byte(b))
		}
	case 'u':
		return unit(text, is)
	}
	return 0, is
}

// unit decodes an escape such as \u002B, or two of them if they form a surrogate pair (RFC 8259,
// section 7).
func unit(text, is []byte) (size int, _ []byte) {
	r, ok := hexadecimal(text[2:], 4)
	if !ok {
		return 0, is
	}
	if utf16.IsSurrogate(r) && len(text) > 8 && text[6] == text[0] && text[7] == 'u' {
		if low, ok := hexadecimal(text[8:], 4); ok {
			return 12, utf8.AppendRune(is, utf16.DecodeRune(r, low))
		}
	}
	return 6, utf8.AppendRune(is, r)
}

// entity decodes HTML character references such as &#43; and &plus;. Like browsers, it also accepts
// &amp without a semicolon.
func entity(text, is []byte) (size int, _ []byte) {
	text = text[:min(len(text), maxEntity)]
	if end := bytes.IndexByte(text, ';'); end > 0 && bytes.IndexByte(text[1:end], '&') < 0 {
		name := string(text[:end+1])
		// A longer result means that only a prefix was a valid reference.
		if to := html.UnescapeString(name); to != name && utf8.RuneCountInString(to) <= 2 {
			return end + 1, append(is, to...)
		}
	}
	if bytes.HasPrefix(text, []byte("&amp")) {
		return len("&amp"), append(is, '&')
	}
	if len(text) < 3 || text[1] != '#' {
		return 0, is
	}
	digits, base := text[2:], 10
	if digits[0]|0x20 == 'x' {
		digits, base = digits[1:], 16
	}
	end := 0
	for end < len(digits) && isWord(digits[end]) {
		end++
	}
	n, err := strconv.ParseInt(string(digits[:end]), base, 32)
	if err != nil || n <= 0 {
		return 0, is
	}
	return len(text) - len(digits) + end, utf8.AppendRune(is, rune(n))
}
