package urlformat

import (
	"bufio"
	"encoding/csv"
	"errors"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// maxSpan is the number of lines that a row with quoted line breaks may have.
const maxSpan = 1000

// splitter splits the rows of a table into cells. It gives encoding/csv one row at a time, because
// that reader cannot limit a row, and would let a stray quote swallow the rows below it.
type splitter struct {
	separator string
	cells     []string
	text      strings.Reader
	buffer    *bufio.Reader
}

func newSplitter(separator string) *splitter {
	return &splitter{separator: separator, buffer: bufio.NewReader(nil)}
}

// split returns the cells of a row, which are valid until the next call. If the row's quotes do not
// follow RFC 4180, they are ordinary text, and the error says so.
func (s *splitter) split(row string) ([]string, error) {
	if s.separator == " " || strings.IndexByte(row, '"') < 0 {
		return s.splitLiterally(row), nil
	}
	cells, err := s.parse(row, false)
	if err == nil {
		return cells, nil
	}
	if errors.Is(err, csv.ErrBareQuote) && s.separator != "\t" { // Other cells may still need their quotes.
		if cells, lazyErr := s.parse(row, true); lazyErr == nil {
			return cells, err
		}
	}
	cells = s.splitLiterally(row)
	for i := range cells {
		cells[i], _ = unquote(cells[i])
	}
	return cells, err
}

func (s *splitter) splitLiterally(row string) []string {
	if s.separator == " " { // Several spaces align the columns.
		return strings.Fields(row)
	}
	s.cells = slices.AppendSeq(s.cells[:0], strings.SplitSeq(row, s.separator))
	return s.cells
}

func (s *splitter) parse(row string, lazyQuotes bool) ([]string, error) {
	s.text.Reset(row)
	s.buffer.Reset(&s.text)
	r := csv.NewReader(s.buffer)
	r.Comma, r.LazyQuotes = rune(s.separator[0]), lazyQuotes
	r.TrimLeadingSpace = s.separator != "\t"
	cells, err := r.Read()
	if err == nil && s.buffer.Buffered()+s.text.Len() > 0 { // The text holds a second row.
		err = csv.ErrQuote
	}
	return cells, err
}

// joinLines returns the row that starts with an open quote in first, and the number of its further
// lines, which peek supplies. Two stray quotes look the same, so the row is only the first line if
// several resemble a row.
func (s *splitter) joinLines(
	first string, peek func(int) (line, bool), resemblesRow func(string) bool,
) (row string, further int) {
	parts, size := []string{first}, len(first)
	quotes, rows := strings.Count(first, `"`), count(parts, resemblesRow)
	for quotes%2 == 1 {
		next, ok := peek(len(parts) - 1)
		if !ok || next.problem != nil {
			return first, 0
		}
		parts, size = append(parts, next.text), size+len(next.text)
		quotes += strings.Count(next.text, `"`)
		if resemblesRow(next.text) {
			rows++
		}
		if rows > 1 || size > listformat.MaxRow || len(parts) > maxSpan {
			return first, 0
		}
	}
	row = strings.Join(parts, "\n")
	if _, err := s.split(row); err != nil {
		return first, 0
	}
	return row, len(parts) - 1
}

// cellAt returns the cell in a column, or "" if the row lacks it.
func cellAt(cells []string, column int) string {
	if column < 0 || column >= len(cells) {
		return ""
	}
	return cells[column]
}
