package listformat

import (
	"io"
	"strings"
)

// HeaderLine is the line that stands for a table's header in a converted key list.
const HeaderLine = keyHeader

// IsHeader reports whether NewFormed would read a list's first line as the header of a table.
func IsHeader(line string) bool { return parseHeader(line) != nil }

// Rows reads a CSV file that has one row per line, such as a bucket inventory. Like OpenText, it accepts
// gzip and UTF-16, and enforces the limits on a list.
type Rows struct {
	lines *lineScanner
	cells []cell
	texts []string
}

// NewRows returns a reader of the rows in file.
func NewRows(file io.Reader) (*Rows, error) {
	text, _, err := openText(file, "")
	if err != nil {
		return nil, err
	}
	return &Rows{lines: newLineScanner(text, MaxRow)}, nil
}

// Next returns the next line without its line ending, or io.EOF after the last line.
func (r *Rows) Next() (string, error) { return r.lines.next() }

// Number returns the 1-based number of the last line read.
func (r *Rows) Number() int64 { return r.lines.number }

// Split returns the cells of a line, which are valid until the next call.
func (r *Rows) Split(line string) ([]string, error) {
	cells, err := dialect{separator: ",", quotesAll: strings.HasPrefix(line, `"`)}.split(r.cells[:0], line, noMoreLines)
	if err != nil {
		return nil, err
	}
	r.cells, r.texts = cells, r.texts[:0]
	for _, c := range cells {
		r.texts = append(r.texts, c.text)
	}
	return r.texts, nil
}
