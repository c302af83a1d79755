package listformat

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Form describes how to convert the lines of a list that was written for another tool. The zero
// Form means that the lines are already in the list format.
type Form struct {
	Prefix, Rest int    // the 1-based columns that hold a URL's prefix and its remainder, which is the key
	Cut          string // the prefix to remove from each line to get the key
	CutLength    int    // the number of characters to remove from each URL to get the key
	URLs         bool   // the lines are URLs
}

// blanks are the characters that separate columns. Other whitespace, such as the ideographic space,
// is part of a name.
const blanks = " \t\v\f\r"

// The names of the options that define a Form.
const (
	optionColumns   = "columns"
	optionCut       = "cut"
	optionCutLength = "cut_length"
)

// IsOption reports whether name is one of the list options that define a Form.
func IsOption(name string) bool {
	return name == optionColumns || name == optionCut || name == optionCutLength
}

// ReadForm returns the Form defined by the options of a URL list.
func ReadForm(options url.Values) (f Form, err error) {
	f = Form{Cut: options.Get(optionCut), URLs: true}
	columns := options.Get(optionColumns)
	if length := options.Get(optionCutLength); length != "" {
		f.CutLength, err = strconv.Atoi(length)
		switch {
		case err != nil || f.CutLength < 1:
			return f, fmt.Errorf("invalid cut_length option %q: expected a positive number of characters", length)
		case f.Cut != "" || columns != "":
			return f, errors.New("the cut_length option cannot be used with columns or cut")
		}
	}
	if columns == "" {
		return f, nil
	}
	const maxColumn = 100
	first, second, _ := strings.Cut(columns, ",")
	f.Prefix, err = strconv.Atoi(first)
	if err == nil {
		f.Rest, err = strconv.Atoi(second)
	}
	if err != nil || f.Prefix < 1 || f.Rest < 1 || f.Prefix > maxColumn || f.Rest > maxColumn {
		return f, fmt.Errorf("invalid columns option %q: expected the column numbers of the URL prefix and the key, such as 1,2", columns)
	}
	if f.Cut != "" {
		return f, errors.New("the columns and cut options cannot be used together")
	}
	return f, nil
}

// SplitCut splits the name of a key list into the file name and the Form given by its "?cut=TEXT"
// suffix, if any.
func SplitCut(name string) (file string, f Form) {
	if i := strings.LastIndex(name, "?"+optionCut+"="); i >= 0 {
		if text, err := url.QueryUnescape(name[i+len(optionCut)+2:]); err == nil && text != "" {
			return name[:i], Form{Cut: text}
		}
	}
	return name, Form{}
}

// JoinCut is the inverse of SplitCut. It appends the cut option to a file name.
func (f Form) JoinCut(file string) string {
	if f.Cut == "" {
		return file
	}
	return file + "?" + optionCut + "=" + url.QueryEscape(f.Cut)
}

// NewFormed is like New, for a list whose lines have the form f.
func NewFormed(file io.Reader, f Form) (r io.Reader, plain bool, err error) {
	if f.Prefix == 0 && f.Cut == "" && f.CutLength == 0 {
		return New(file)
	}
	text, _, err := openText(file)
	if err != nil {
		return nil, false, err
	}
	return convertLines(text, maxLine, func(line string) (string, error) {
		line = strings.Trim(line, blanks)
		switch {
		case line == "" || line[0] == '#':
			return line, nil
		case strings.Contains(line, "\r"):
			return "", errCarriageReturn
		}
		return f.line(line)
	}), false, nil
}

// line converts one line to the list format.
func (f Form) line(text string) (string, error) {
	if f.Prefix > 0 {
		between := blanks
		if strings.Contains(text, "\t") {
			between = "\t" // if the line has tabs, spaces are part of the names
		}
		return f.joined(strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(between, r) }))
	}
	// The name may be followed by a size and, in a list of failures, a reason. Ignore the size,
	// because the other tool writes 1 if it is unknown.
	name, _, _ := strings.Cut(text, "\t")
	name = strings.Trim(name, blanks)
	if f.CutLength > 0 {
		return f.cutByLength(name)
	}
	// Brigade encodes unusual names this way in the lists it writes
	if in64, is := strings.CutPrefix(name, `\b64:`); is && !f.URLs {
		exact, err := base64.StdEncoding.DecodeString(in64)
		if err != nil {
			return "", fmt.Errorf("invalid base64 after \\b64: %w", err)
		}
		name = string(exact)
	}
	key, ok := strings.CutPrefix(strings.TrimPrefix(name, "/"), strings.TrimPrefix(f.Cut, "/"))
	if f.URLs {
		key = keyFromURL(key)
	} else if strings.HasPrefix(f.Cut, "/") || !strings.HasSuffix(f.Cut, "/") {
		// in a bucket, a//b and a/b are different keys
		key = strings.TrimPrefix(key, "/")
	}
	switch {
	case !ok && !utf8.ValidString(name):
		return "", fmt.Errorf("the line is not valid UTF-8 and does not begin with %q, the prefix to remove; save the list as UTF-8", f.Cut)
	case !ok:
		return "", fmt.Errorf("the line does not begin with %q, the prefix to remove", f.Cut)
	case key == "":
		return "", fmt.Errorf("the key is empty after removing the prefix %q", f.Cut)
	case f.URLs:
		return name + "\t" + escapedBytes(key), nil
	}
	return escapedBytes(key), nil
}

// cutByLength builds a line of the list format from a URL whose key follows f.CutLength characters.
func (f Form) cutByLength(address string) (string, error) {
	base, _, _ := strings.Cut(address, "?") // No part of a signature may become a key.
	characters := []rune(base)
	key := keyFromURL(string(characters[min(f.CutLength, len(characters)):]))
	if key == "" {
		return "", fmt.Errorf("the key is empty after removing %d characters", f.CutLength)
	}
	return address + "\t" + escapedBytes(key), nil
}

// keyFromURL derives a key from the end of a URL by the same rule as for whole URLs: it removes the
// query, decodes the path, and removes leading slashes.
func keyFromURL(end string) string {
	path, _, _ := strings.Cut(end, "?")
	if plain, err := url.PathUnescape(path); err == nil {
		path = plain
	}
	return strings.TrimLeft(path, "/")
}

// escapedBytes is like escaped, but also encodes invalid UTF-8. Keys decoded from URLs may be in
// another character set.
func escapedBytes(key string) string {
	if utf8.ValidString(key) {
		return escaped(key)
	}
	return encoded(key)
}

// joined builds a line of the list format from the two columns that make up a URL.
func (f Form) joined(columns []string) (string, error) {
	if needed := max(f.Prefix, f.Rest); len(columns) < needed {
		return "", fmt.Errorf("too few whitespace-separated columns: found %d, need %d", len(columns), needed)
	}
	prefix, key := columns[f.Prefix-1], columns[f.Rest-1]
	if !strings.Contains(prefix, "://") {
		prefix = "http://" + prefix
	}
	// These characters are literal in a key, but special or invalid in a URL.
	inPath := strings.NewReplacer("#", "%23", " ", "%20")
	address := prefix + inPath.Replace(key)
	if _, err := url.Parse(address); err != nil {
		address = prefix + inPath.Replace(strings.ReplaceAll(key, "%", "%25"))
	}
	if key = keyFromURL(key); key == "" {
		return "", errors.New("the key column contains only a slash or a query string")
	}
	return address + "\t" + escapedBytes(key), nil
}
