package urlformat

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/listformat"
)

// blanks are the characters that may surround a cell. Other whitespace, such as the ideographic
// space, can be part of a name.
const blanks = " \t\v\f"

var (
	errLongLine       = fmt.Errorf("longer than %d bytes", listformat.MaxRow)
	errCarriageReturn = errors.New("the line contains a carriage return; end every line with LF or CRLF")
)

// line is a line of the list, without its line ending.
type line struct {
	number  int64
	text    string // "" if there is a problem
	problem error
}

// kindOf classifies a line of a list in which "#" always starts a comment.
func kindOf(l line) listformat.Kind {
	text := strings.TrimLeft(l.text, blanks)
	switch {
	case l.problem != nil:
		return listformat.Entry
	case text == "":
		return listformat.Blank
	case text[0] == '#':
		return listformat.Comment
	}
	return listformat.Entry
}

// lineSource reads lines, and lets its caller look ahead.
type lineSource struct {
	in    *bufio.Reader
	count int64  // the number of lines read from in
	ahead []line // the lines that have been read, but not taken
	err   error  // the error that ended the input, which may be io.EOF
}

func newLineSource(text io.Reader) *lineSource {
	return &lineSource{in: bufio.NewReaderSize(text, listformat.MaxRow)}
}

// all takes the remaining lines. The caller must check s.err afterwards.
func (s *lineSource) all() iter.Seq[line] {
	return func(yield func(line) bool) {
		for {
			l, ok := s.take()
			if !ok || !yield(l) {
				return
			}
		}
	}
}

func (s *lineSource) take() (line, bool) {
	if len(s.ahead) == 0 {
		return s.read()
	}
	l := s.ahead[0]
	s.ahead = s.ahead[1:]
	return l, true
}

// peek returns the line that follows the next i lines.
func (s *lineSource) peek(i int) (line, bool) {
	for len(s.ahead) <= i {
		l, ok := s.read()
		if !ok {
			return line{}, false
		}
		s.ahead = append(s.ahead, l)
	}
	return s.ahead[i], true
}

func (s *lineSource) read() (line, bool) {
	if s.err != nil {
		return line{}, false
	}
	l := line{number: s.count + 1}
	raw, err := s.in.ReadSlice('\n')
	for errors.Is(err, bufio.ErrBufferFull) {
		l.problem = errLongLine
		raw, err = s.in.ReadSlice('\n')
	}
	s.err = err
	isLast := errors.Is(err, io.EOF) && (len(raw) > 0 || l.problem != nil)
	if err != nil && !isLast {
		return line{}, false
	}
	s.count++
	raw = bytes.TrimRight(raw, "\r\n") // Python on Windows may end rows with CR CR LF.
	switch {
	case l.problem != nil:
	case bytes.IndexByte(raw, '\r') >= 0: // It could hide a URL in a comment or an unused column.
		l.problem = errCarriageReturn
	default:
		l.text = strings.TrimPrefix(string(raw), "\ufeff") // Concatenated files have several marks.
	}
	return l, true
}
