package listformat

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// sampled is how much of a list decides what it is, in bytes.
const sampled = 64 << 10

// Error is a list that cannot be what it should be.
type Error struct {
	Line int64  // the first that shows it, from 1; 0 for the file as a whole
	Text string // what it looks like, and what to do
}

// Error gives the text without the line.
func (e *Error) Error() string { return e.Text }

func refuse(line int64, format string, args ...any) error {
	return &Error{Line: line, Text: fmt.Sprintf(format, args...)}
}

// New reads a list. plain reports that it needs no changes: then r gives what is in the file.
func New(file io.Reader) (r io.Reader, plain bool, err error) {
	text, plain, err := decode(file)
	if err != nil {
		return nil, false, err
	}
	buffered := bufio.NewReaderSize(text, sampled)
	head, err := buffered.Peek(sampled)
	whole := err != nil // the sample is all there is
	if err != nil && err != io.EOF {
		return nil, false, fmt.Errorf("read the list: %w", err)
	}
	if bytes.IndexByte(head, '\n') < 0 && bytes.IndexByte(head, '\r') >= 0 {
		buffered = bufio.NewReaderSize(&oldLines{buffered}, sampled)
		if head, err = buffered.Peek(sampled); err != nil && err != io.EOF {
			return nil, false, fmt.Errorf("read the list: %w", err)
		}
		whole, plain = err != nil, false
	}
	convert, err := recognize(sampleOf(head, whole))
	if err != nil || convert == nil {
		return buffered, plain, err
	}
	return convert(buffered), false, nil
}

// decode gives the text of a file that may be packed or in UTF-16.
func decode(file io.Reader) (r io.Reader, plain bool, err error) {
	b := bufio.NewReaderSize(file, sampled)
	head, err := b.Peek(4)
	if err != nil && err != io.EOF {
		return nil, false, fmt.Errorf("read the list: %w", err)
	}
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		z, err := gzip.NewReader(b)
		if err != nil {
			return nil, false, refuse(0, "begins like a file packed by gzip, and is none: %v", err)
		}
		r, _, err := decode(&packed{z})
		return r, false, err
	case bytes.HasPrefix(head, []byte("PK\x03\x04")):
		return nil, false, refuse(0, "is a workbook or a zip archive; save the sheet as CSV in UTF-8")
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}), bytes.HasPrefix(head, []byte("BZh")), bytes.HasPrefix(head, []byte("\xfd7zX")):
		return nil, false, refuse(0, "is packed; unpack it, or pack it with gzip")
	case bytes.HasPrefix(head, []byte("PAR1")):
		return nil, false, refuse(0, "is an inventory in Parquet; have it made as CSV")
	case bytes.HasPrefix(head, []byte{0xef, 0xbb, 0xbf}):
		_, _ = b.Discard(3)
		return b, false, nil
	case bytes.HasPrefix(head, []byte{0xff, 0xfe}), bytes.HasPrefix(head, []byte{0xfe, 0xff}):
		return transform.NewReader(b, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewDecoder()), false, nil
	case len(head) == 4 && head[0] != 0 && head[1] == 0 && head[3] == 0:
		return transform.NewReader(b, unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM).NewDecoder()), false, nil
	case len(head) == 4 && head[0] == 0 && head[1] != 0 && head[2] == 0:
		return transform.NewReader(b, unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM).NewDecoder()), false, nil
	}
	return b, true, nil
}

// packed says what is wrong with a file that gzip cannot read to its end.
type packed struct{ z *gzip.Reader }

// Read reads what was packed.
func (p *packed) Read(b []byte) (int, error) {
	n, err := p.z.Read(b)
	if err != nil && err != io.EOF {
		err = refuse(0, "is packed by gzip and damaged: %v", err)
	}
	return n, err
}

// oldLines makes line feeds of carriage returns, which some spreadsheets for the Mac still write alone.
type oldLines struct{ r io.Reader }

// Read reads text with line feeds.
func (o *oldLines) Read(b []byte) (int, error) {
	n, err := o.r.Read(b)
	for i, c := range b[:n] {
		if c == '\r' {
			b[i] = '\n'
		}
	}
	return n, err
}

// sample are the lines that decide what a list is: neither empty nor comments.
type sample struct {
	lines   []string
	numbers []int64
}

func sampleOf(head []byte, whole bool) sample {
	if !whole {
		head = head[:bytes.LastIndexByte(head, '\n')+1]
	}
	var s sample
	number := int64(0)
	for line := range strings.Lines(string(head)) {
		number++
		line = strings.TrimRight(line, "\r\n")
		if number == 1 && strings.TrimSpace(line) == "# keys" {
			return sample{}
		}
		if strings.Trim(line, blanks) == "" || line[0] == '#' || strings.HasPrefix(line, `\b64:`) || !utf8.ValidString(line) {
			continue
		}
		s.lines, s.numbers = append(s.lines, line), append(s.numbers, number)
	}
	return s
}

// all reports whether every line is like that.
func (s sample) all(like func(line string) bool) bool {
	for _, line := range s.lines {
		if !like(line) {
			return false
		}
	}
	return len(s.lines) > 0
}

func (s sample) refuse(format string, args ...any) error {
	return refuse(s.numbers[0], format, args...)
}
