package listformat

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Form holds the options of a key list. With the zero Form, the format is detected.
type Form struct {
	Cut      string // the prefix to remove from each line to get the key
	Encoding string // the value of OptionEncoding
}

// blanks are the characters that separate columns. Other whitespace, such as the ideographic space,
// is part of a name.
const blanks = " \t\v\f\r"

const optionCut = "cut"

// IsOption reports whether an option of a urllist location says how to read the list.
func IsOption(name string) bool {
	return slices.Contains(append(store.ListFormatOptions(), "columns", optionCut, "cut_length"), name)
}

// SplitOptions splits the name of a local key list into the file name and the Form given by a suffix
// such as "?cut=TEXT&list_encoding=NAME".
func SplitOptions(name string) (file string, f Form) {
	name, f.Encoding = SplitEncoding(name)
	if i := strings.LastIndex(name, "?"+optionCut+"="); i >= 0 {
		if text, err := url.QueryUnescape(name[i+len(optionCut)+2:]); err == nil && text != "" {
			name, f.Cut = name[:i], text
		}
	}
	return name, f
}

// SplitEncoding removes OptionEncoding from the query of a path or URL, and returns its value.
func SplitEncoding(name string) (rest, encoding string) {
	i := max(strings.LastIndex(name, "?"+OptionEncoding+"="), strings.LastIndex(name, "&"+OptionEncoding+"="))
	if i < 0 {
		return name, ""
	}
	encoding, others, more := strings.Cut(name[i+len(OptionEncoding)+2:], "&")
	if more {
		return name[:i+1] + others, encoding
	}
	return name[:i], encoding
}

// JoinOptions is the inverse of SplitOptions.
func (f Form) JoinOptions(file string) string {
	options := url.Values{}
	if f.Cut != "" {
		options.Set(optionCut, f.Cut)
	}
	if f.Encoding != "" {
		options.Set(OptionEncoding, f.Encoding)
	}
	if len(options) == 0 {
		return file
	}
	return file + "?" + options.Encode()
}

// NewFormed returns a reader that converts a key list to the list format, with one line for each line
// of the file. plain is true if no conversion is needed, in which case r returns the file's exact bytes.
func NewFormed(file io.Reader, f Form) (r io.Reader, plain bool, err error) {
	text, plain, err := openText(file, f.Encoding)
	if err != nil {
		return nil, false, err
	}
	if f.Cut != "" {
		return convertLines(text, maxLine, f.line), false, nil
	}
	head, err := peek(text, sampleSize)
	if err != nil {
		return nil, false, err
	}
	convert, err := recognize(sampleOf(head, len(head) < sampleSize))
	if err != nil || convert == nil {
		return text, plain, err
	}
	return convert(text), false, nil
}

// line removes the prefix from one line.
func (f Form) line(text string) (string, error) {
	text = strings.Trim(text, blanks)
	switch {
	case text == "" || text[0] == '#':
		return text, nil
	case strings.Contains(text, "\r"):
		return "", errCarriageReturn
	}
	// The name may be followed by a size and, in a list of failures, a reason. Ignore the size,
	// because the other tool writes 1 if it is unknown.
	name, _, _ := strings.Cut(text, "\t")
	name = strings.Trim(name, blanks)
	// Brigade encodes unusual names this way in the lists it writes
	if in64, is := strings.CutPrefix(name, `\b64:`); is {
		exact, err := base64.StdEncoding.DecodeString(in64)
		if err != nil {
			return "", fmt.Errorf("invalid base64 after \\b64: %w", err)
		}
		name = string(exact)
	}
	key, ok := strings.CutPrefix(strings.TrimPrefix(name, "/"), strings.TrimPrefix(f.Cut, "/"))
	if strings.HasPrefix(f.Cut, "/") || !strings.HasSuffix(f.Cut, "/") {
		// in a bucket, a//b and a/b are different keys
		key = strings.TrimPrefix(key, "/")
	}
	switch {
	case !ok && !utf8.ValidString(name):
		return "", EncodingError(0)
	case !ok:
		return "", fmt.Errorf("the line does not begin with %q, the prefix to remove", f.Cut)
	case key == "":
		return "", fmt.Errorf("the key is empty after removing the prefix %q", f.Cut)
	case !utf8.ValidString(key):
		return encoded(key), nil
	}
	return escaped(key), nil
}
