package keylist

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
)

// lineMarks holds a number for each line of a list in a temporary file. The numbers are set in any
// order, and then read in the order of the lines.
type lineMarks struct {
	file   *TempFile
	reader *bufio.Reader
	count  int64 // the number of calls of set
	err    error // the first error of set, which next returns
}

const markSize = 8

func newLineMarks() (*lineMarks, error) {
	file, err := NewTempFile()
	if err != nil {
		return nil, err
	}
	return &lineMarks{file: file, reader: bufio.NewReader(file)}, nil
}

func (m *lineMarks) isEmpty() bool { return m.count == 0 }

// set marks a line, whose number is 1-based.
func (m *lineMarks) set(line, mark int64) {
	m.count++
	if m.err == nil {
		_, m.err = m.file.WriteAt(binary.AppendVarint(make([]byte, 0, markSize), mark)[:markSize], (line-1)*markSize)
	}
}

// next returns the mark of the next line, or 0 if it has none.
func (m *lineMarks) next() (int64, error) {
	data, err := m.reader.Peek(markSize)
	if m.err != nil {
		err = m.err
	}
	switch {
	case err == io.EOF: //nolint:errorlint // as bufio returns it
		return 0, nil
	case err != nil:
		return 0, fmt.Errorf("sort the list: %w", err)
	}
	mark, _ := binary.Varint(data)
	_, err = m.reader.Discard(markSize)
	return mark, err
}

func (m *lineMarks) close() { _ = m.file.Close() } // It was only a temporary file.
