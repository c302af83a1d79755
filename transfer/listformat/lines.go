package listformat

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Kind classifies a line of a converted list.
type Kind int

// Every line of a list has exactly one kind.
const (
	Entry     Kind = iota // the line names an object, or is malformed
	Blank                 // the line is empty
	Comment               // the line starts with "#"
	Header                // the line is a table header or a separator declaration
	Continued             // the line continues a quoted cell, or is an option of the URL above
)

// Conversion yields one line for each line of the file, so that errors and counts refer to the
// user's lines. These comments replace the lines of a table that do not start a row.
const (
	keyHeader     = "# key, size"
	urlHeader     = "# url, key, size, md5"
	continuedLine = "# (continues the row above)"
	doubtfulLine  = "# (continues the row above, but may be a row)"
)

// KindOf classifies a line of a converted list, given without its line ending. A line of spaces is
// blank only in a URL list, because it is a valid key.
func KindOf(line string, urls bool) Kind {
	switch {
	case line == "" || urls && strings.Trim(line, " \t") == "":
		return Blank
	case line[0] != '#':
		return Entry
	case line == keyHeader || line == urlHeader:
		return Header
	case line == continuedLine || line == doubtfulLine:
		return Continued
	}
	return Comment
}

// URLPlaceholder returns the line of a converted URL list that stands for a line of the given kind,
// which must not be Entry.
func URLPlaceholder(kind Kind) string {
	return [...]string{Blank: "", Comment: "#", Header: urlHeader, Continued: continuedLine}[kind]
}

// IsVerbatim reports whether a list's first line turns off the detection of other formats.
func IsVerbatim(firstLine string) bool { return strings.TrimSpace(firstLine) == "# keys" }

// lineScanner reads numbered lines of limited length.
type lineScanner struct {
	r      *bufio.Reader
	limit  int
	number int64 // the 1-based number of the last line read
}

func newLineScanner(r io.Reader, limit int) *lineScanner {
	// The wrapper keeps bufio from adopting a reader that has a larger buffer.
	return &lineScanner{r: bufio.NewReaderSize(struct{ io.Reader }{r}, limit), limit: limit}
}

// next returns the next line without its LF or CRLF, or io.EOF after the last line.
func (s *lineScanner) next() (string, error) {
	line, err := s.r.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return "", lineError(s.number+1, "longer than %d bytes", s.limit)
	case err == io.EOF && len(line) == 0:
		return "", io.EOF
	case err != nil && err != io.EOF:
		return "", fmt.Errorf("read the list: %w", err)
	}
	s.number++
	return string(bytes.TrimRight(line, "\r\n")), nil // Python on Windows may end rows with CR CR LF.
}

// errCarriageReturn is the error for mixed line endings, which could hide rows in an ignored
// column.
var errCarriageReturn = errors.New("the line contains a carriage return; end every line with LF or CRLF")
