package wire

import (
	"bytes"
	"encoding/xml"
	"errors"
	"strconv"
	"strings"
	"unicode/utf8"
)

// ParseXML decodes a document whose root element is root into a new T, calling field for each child
// of the root. It first tries ScanXML, which is many times faster than encoding/xml for listings,
// the largest documents by far. It falls back to encoding/xml for anything that ScanXML does not
// support, so T's struct tags must be equivalent to field.
func ParseXML[T any](data []byte, root string, field func(*T, *Scanner, Element) error) (*T, error) {
	if doc, err := ScanXML(data, root, field); err == nil {
		return doc, nil
	}
	doc := new(T)
	if err := xml.Unmarshal(data, doc); err != nil {
		return nil, err
	}
	return doc, nil
}

// ErrNotSimple is returned for XML that a Scanner cannot handle, because it is either malformed or
// uses unsupported features. The caller should fall back to encoding/xml.
var ErrNotSimple = errors.New("the XML document is not supported by the fast scanner")

// ScanXML decodes a document that contains only elements, attributes, text and character
// references. It behaves like encoding/xml, except that it accepts characters that XML 1.0 forbids,
// because some servers put keys into listings without escaping them.
func ScanXML[T any](data []byte, root string, field func(*T, *Scanner, Element) error) (*T, error) {
	x := &Scanner{rest: trimXML(bytes.TrimPrefix(data, []byte("\ufeff"))), hasCR: bytes.IndexByte(data, '\r') >= 0}
	if err := x.declaration(); err != nil {
		return nil, err
	}
	e, err := x.open()
	if err != nil || string(e.Name) != root {
		return nil, ErrNotSimple
	}
	doc := new(T)
	if err := Children(x, e, doc, field); err != nil {
		return nil, err
	}
	if len(trimXML(x.rest)) > 0 {
		return nil, ErrNotSimple
	}
	return doc, nil
}

// maxDepth is the maximum nesting depth of elements.
const maxDepth = 16

// Scanner is a fast parser for the subset of XML that ScanXML accepts.
type Scanner struct {
	rest  []byte
	depth int
	hasCR bool            // the document contains a carriage return
	texts strings.Builder // the current block, from which text values are sliced
}

// textBlock is the number of bytes of text that share one allocation. It is small because retaining
// one key keeps its whole block alive.
const textBlock = 1 << 10

// Left returns the number of unread bytes in the document.
func (x *Scanner) Left() int { return len(x.rest) }

// Element is an element whose start tag has been read. Its content must be consumed next, with
// Text, Children or Skip.
type Element struct {
	Name  []byte
	attrs []byte
	empty bool // the tag is self-closing
}

// Attribute returns the value of an attribute, or "" if it is absent. Namespace prefixes are
// ignored.
func (e Element) Attribute(name string) (value string) {
	_ = attributes(e.attrs, func(full, text []byte) error { // already validated by open
		if _, local, ok := bytes.Cut(full, []byte(":")); ok {
			full = local
		}
		if string(full) == name {
			value = string(text)
		}
		return nil
	})
	return value
}

// Children reads to the end of element e and calls field for each child, which field must consume.
func Children[T any](x *Scanner, e Element, into *T, field func(*T, *Scanner, Element) error) error {
	if e.empty {
		return nil
	}
	if x.depth++; x.depth > maxDepth {
		return ErrNotSimple
	}
	for {
		i := bytes.IndexByte(x.rest, '<')
		if i < 0 || i+1 == len(x.rest) || i > 0 && !x.resolves(x.rest[:i]) {
			return ErrNotSimple
		}
		x.rest = x.rest[i:] // ignore text between elements
		if x.rest[1] == '/' {
			x.depth--
			return x.close(e.Name)
		}
		child, err := x.open()
		if err == nil {
			err = field(into, x, child)
		}
		if err != nil {
			return err
		}
	}
}

// Skip consumes an element and its content.
func (x *Scanner) Skip(e Element) error { return Children(x, e, x, skip) }

func skip(_, x *Scanner, e Element) error { return x.Skip(e) }

// Text reads an element's text into *into. If *into is already set, it returns ErrNotSimple, so
// that encoding/xml handles the duplicate element.
func (x *Scanner) Text(e Element, into *string) error {
	if *into != "" {
		return ErrNotSimple
	}
	if e.empty {
		return nil
	}
	i := bytes.IndexByte(x.rest, '<')
	if i < 0 {
		return ErrNotSimple
	}
	value, err := x.unescape(x.rest[:i])
	if err != nil {
		return err
	}
	*into = value
	x.rest = x.rest[i:]
	return x.close(e.Name)
}

// raw consumes an element up to its end tag, and returns the content without parsing it.
func (x *Scanner) raw(e Element, end string) (content []byte, err error) {
	if e.empty {
		return nil, nil
	}
	content, rest, ok := bytes.Cut(x.rest, []byte(end))
	if !ok {
		return nil, ErrNotSimple
	}
	x.rest = rest
	return content, nil
}

// leaf is a faster Text that does not parse tags. It consumes the next element if it consists of
// exactly start, text and end, and reports whether it did.
func (x *Scanner) leaf(start, end string, into *string) bool {
	if *into != "" || !hasPrefix(x.rest, start) {
		return false
	}
	rest := x.rest[len(start):]
	i := bytes.IndexByte(rest, '<')
	if i < 0 || !hasPrefix(rest[i:], end) {
		return false
	}
	value, err := x.unescape(rest[:i])
	if err != nil {
		return false
	}
	*into, x.rest = value, rest[i+len(end):]
	return true
}

func hasPrefix(b []byte, prefix string) bool {
	return len(b) >= len(prefix) && string(b[:len(prefix)]) == prefix
}

// open reads a start tag.
func (x *Scanner) open() (Element, error) {
	if len(x.rest) < 2 || x.rest[0] != '<' {
		return Element{}, ErrNotSimple
	}
	end := bytes.IndexByte(x.rest, '>')
	if end < 0 {
		return Element{}, ErrNotSimple
	}
	tag := x.rest[1:end]
	x.rest = x.rest[end+1:]
	tag, empty := bytes.CutSuffix(tag, []byte("/"))
	n := nameLength(tag)
	e := Element{Name: tag[:n], attrs: tag[n:], empty: empty}
	if n == 0 || len(e.attrs) > 0 && attributes(e.attrs, ignore) != nil {
		return Element{}, ErrNotSimple
	}
	return e, nil
}

// close reads the end tag of an element.
func (x *Scanner) close(name []byte) error {
	n := len(name) + 3
	if len(x.rest) < n || x.rest[0] != '<' || x.rest[1] != '/' || !bytes.Equal(x.rest[2:n-1], name) || x.rest[n-1] != '>' {
		return ErrNotSimple
	}
	x.rest = x.rest[n:]
	return nil
}

// declaration reads the XML declaration, if there is one.
func (x *Scanner) declaration() error {
	after, ok := bytes.CutPrefix(x.rest, []byte("<?xml"))
	if !ok {
		return nil
	}
	text, after, ok := bytes.Cut(after, []byte("?>"))
	if !ok {
		return ErrNotSimple
	}
	x.rest = trimXML(after)
	return attributes(text, func(name, value []byte) error {
		switch {
		case string(name) == "version" && (string(value) == "1.0" || string(value) == "1.1"):
		case string(name) == "encoding" && bytes.EqualFold(value, []byte("utf-8")):
		case string(name) == "standalone":
		default:
			return ErrNotSimple
		}
		return nil
	})
}

// attributes parses the part of a tag that follows the element name, and calls the given function
// for every attribute.
func attributes(text []byte, each func(name, value []byte) error) error {
	for {
		rest := trimXML(text)
		if len(rest) == 0 {
			return nil
		}
		n := nameLength(rest)
		if n > 0 && n < len(rest) && rest[n] == ':' {
			local := nameLength(rest[n+1:])
			n += 1 + local
			if local == 0 {
				return ErrNotSimple
			}
		}
		if n == 0 || !isXMLSpace(text[0]) || len(rest) < n+3 || rest[n] != '=' {
			return ErrNotSimple
		}
		name, quote, value := rest[:n], rest[n+1], rest[n+2:]
		end := bytes.IndexByte(value, quote)
		if quote != '"' && quote != '\'' || end < 0 || bytes.ContainsAny(value[:end], "<&\r") {
			return ErrNotSimple
		}
		if err := each(name, value[:end]); err != nil {
			return err
		}
		text = value[end+1:]
	}
}

func ignore(_, _ []byte) error { return nil }

// resolves reports whether all references in text are valid.
func (x *Scanner) resolves(text []byte) bool {
	if bytes.IndexByte(text, '&') < 0 {
		return true
	}
	_, err := x.unescape(text)
	return err == nil
}

// unescape returns a copy of raw with its references resolved.
func (x *Scanner) unescape(raw []byte) (string, error) {
	if x.hasCR && bytes.IndexByte(raw, '\r') >= 0 { // leave line ending normalization to encoding/xml
		return "", ErrNotSimple
	}
	b := &x.texts
	if b.Cap()-b.Len() < len(raw) {
		b.Reset()
		b.Grow(max(len(raw), textBlock))
	}
	start := b.Len()
	for {
		i := bytes.IndexByte(raw, '&')
		if i < 0 {
			b.Write(raw)
			return b.String()[start:], nil
		}
		b.Write(raw[:i])
		if hasPrefix(raw[i:], "&quot;") { // a fast path for the quotes around each ETag
			b.WriteByte('"')
			raw = raw[i+len("&quot;"):]
			continue
		}
		end := bytes.IndexByte(raw[i:], ';')
		if end < 0 {
			return "", ErrNotSimple
		}
		r, err := reference(string(raw[i+1 : i+end]))
		if err != nil {
			return "", err
		}
		b.WriteRune(r)
		raw = raw[i+end+1:]
	}
}

// reference returns the character for an entity or numeric reference.
func reference(name string) (rune, error) {
	switch name {
	case "amp":
		return '&', nil
	case "lt":
		return '<', nil
	case "gt":
		return '>', nil
	case "quot", "#34": // common, because ETags are quoted
		return '"', nil
	case "apos":
		return '\'', nil
	}
	digits, base := strings.TrimPrefix(name, "#"), 10
	if digits == name {
		return 0, ErrNotSimple
	}
	if hex, ok := strings.CutPrefix(digits, "x"); ok {
		digits, base = hex, 16
	}
	n, err := strconv.ParseUint(digits, base, 31)
	if err != nil || !utf8.ValidRune(rune(n)) {
		return 0, ErrNotSimple
	}
	return rune(n), nil
}

func isXMLSpace(c byte) bool { return c == ' ' || c == '\t' || c == '\n' || c == '\r' }

// trimXML removes leading and trailing XML white space.
func trimXML(data []byte) []byte {
	for len(data) > 0 && isXMLSpace(data[0]) {
		data = data[1:]
	}
	for len(data) > 0 && isXMLSpace(data[len(data)-1]) {
		data = data[:len(data)-1]
	}
	return data
}

// nameLength returns the length of the ASCII XML name at the start of text, up to any colon. It
// returns 0 if there is none.
func nameLength(text []byte) int {
	for i, c := range text {
		switch {
		case c|0x20 >= 'a' && c|0x20 <= 'z', c == '_':
		case i > 0 && (c >= '0' && c <= '9' || c == '-' || c == '.'):
		default:
			return i
		}
	}
	return len(text)
}
