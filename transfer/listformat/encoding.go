package listformat

import (
	"fmt"
	"io"

	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/transform"
)

// OptionEncoding is the option that names the encoding of a list without a byte order mark.
const OptionEncoding = "list_encoding"

// CheckEncoding returns an error unless name is "" or one of the labels in
// https://encoding.spec.whatwg.org/#names-and-labels.
func CheckEncoding(name string) error {
	_, err := decoded(nil, name)
	return err
}

// decoded converts text from the named encoding to UTF-8. Invalid input becomes U+FFFD.
func decoded(text io.Reader, name string) (io.Reader, error) {
	if name == "" {
		return text, nil
	}
	encoding, err := htmlindex.Get(name)
	if err != nil {
		return nil, fmt.Errorf("invalid list_encoding option %.40q: expected an encoding such as gbk, big5, "+
			"shift_jis or windows-1252", name)
	}
	return transform.NewReader(text, encoding.NewDecoder()), nil
}

// EncodingError returns the error for a line that is not valid UTF-8.
func EncodingError(line int64) error {
	return lineError(line, "invalid UTF-8; if the list has another encoding, name it with an option after "+
		"the list's name, as in ?list_encoding=gbk")
}
