package wire

import (
	"bytes"
	"encoding/xml"
	"io"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// Keys may contain characters that XML 1.0 forbids (https://www.w3.org/TR/xml/#charsets). Servers
// repeat such keys in their responses to multipart requests and in errors, either raw or as
// references such as "&#x8;", and encoding/xml then rejects the whole document.

// RepairXML returns data with U+FFFD in place of invalid UTF-8, of characters that XML 1.0 forbids,
// and of references to them. It alters keys, so it must not be used for listings of objects.
func RepairXML(data []byte) []byte {
	data = bytes.Map(xmlRune, data)
	if !bytes.Contains(data, []byte("&#")) {
		return data
	}
	return numericReference.ReplaceAllFunc(data, func(text []byte) []byte {
		if r, err := reference(string(text[1 : len(text)-1])); err == nil && xmlRune(r) == r {
			return text
		}
		return []byte(string(utf8.RuneError))
	})
}

var numericReference = lazyre.New(`&#(?:[0-9]+|x[0-9a-fA-F]+);`)

// xmlRune returns r if XML 1.0 allows it, and U+FFFD otherwise.
func xmlRune(r rune) rune {
	if r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xFFFE || r == 0xFFFF {
		return utf8.RuneError
	}
	return r
}

// UnmarshalXML is like xml.Unmarshal, but first repairs the document with RepairXML.
func UnmarshalXML(data []byte, doc any) error { return xml.Unmarshal(RepairXML(data), doc) }

// RepairedXML returns a response body that has been passed through RepairXML, for a parser in a
// vendor's SDK. The first Read consumes all of body, which must have at most MaxResponse bytes.
func RepairedXML(body io.ReadCloser) io.ReadCloser { return &repairedBody{ReadCloser: Bounded(body)} }

type repairedBody struct {
	io.ReadCloser
	rest []byte // the unread part of the repaired document
	err  error  // returned after rest; nil until the body has been read
}

// Read implements io.Reader.
func (b *repairedBody) Read(p []byte) (int, error) {
	if b.err == nil {
		data, err := io.ReadAll(b.ReadCloser)
		b.rest, b.err = RepairXML(data), err
		if err == nil {
			b.err = io.EOF
		}
	}
	if len(b.rest) == 0 {
		return 0, b.err
	}
	n := copy(p, b.rest)
	b.rest = b.rest[n:]
	return n, nil
}

// IsEchoOf reports whether text is key as it appears in a parsed response that did not URL-encode
// it. Forbidden characters have then been replaced, and a parser turns a raw CR or CRLF into LF.
func IsEchoOf(text, key string) bool {
	if text == key {
		return true
	}
	echo := bytes.Map(xmlRune, []byte(key))
	if text == string(echo) {
		return true
	}
	echo = bytes.ReplaceAll(echo, []byte("\r\n"), []byte("\n"))
	return text == string(bytes.ReplaceAll(echo, []byte("\r"), []byte("\n")))
}
