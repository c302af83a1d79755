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

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// sampleSize is the number of bytes at the start of a list that are used to detect its format.
const sampleSize = 64 << 10

const byteOrderMark = "\ufeff"

// Error reports that a list is malformed or in an unsupported format.
type Error struct {
	Line int64  // the 1-based number of the first offending line; 0 for the whole file
	Text string // the problem and how to fix it
}

// Error returns e.Text, without the line number.
func (e *Error) Error() string { return e.Text }

func lineError(line int64, format string, args ...any) error {
	return &Error{Line: line, Text: fmt.Sprintf(format, args...)}
}

// OpenText returns the text of a list in UTF-8, with lines that end in LF or CRLF. It decompresses
// gzip. encoding is the value of OptionEncoding, which a byte order mark overrides.
func OpenText(file io.Reader, encoding string) (io.Reader, error) {
	text, _, err := openText(file, encoding)
	return text, err
}

// openText is like OpenText. plain reports whether the text is identical to the file.
func openText(file io.Reader, encoding string) (text *bufio.Reader, plain bool, err error) {
	counted := &countingReader{r: file}
	r, plain, err := decode(counted, counted, 0, encoding)
	if err != nil {
		return nil, false, err
	}
	text = bufio.NewReaderSize(r, sampleSize)
	head, err := peek(text, sampleSize)
	if err != nil {
		return nil, false, err
	}
	if bytes.IndexByte(head, '\n') < 0 && bytes.IndexByte(head, '\r') >= 0 {
		return bufio.NewReaderSize(&crReader{text}, sampleSize), false, nil
	}
	return text, plain, nil
}

// peek returns the next n bytes of r, or fewer at the end of the input.
func peek(r *bufio.Reader, n int) ([]byte, error) {
	head, err := r.Peek(n)
	if err != nil && err != io.EOF {
		return nil, fmt.Errorf("read the list: %w", err)
	}
	return head, nil
}

// decode decompresses gzip and converts to UTF-8. Its input is the content of file after the given
// number of gzip layers has been removed.
func decode(in io.Reader, file *countingReader, layers int, encoding string) (r io.Reader, plain bool, err error) {
	b := bufio.NewReaderSize(in, sampleSize)
	head, err := peek(b, 4)
	if err != nil {
		return nil, false, err
	}
	switch {
	case bytes.HasPrefix(head, []byte{0x1f, 0x8b}):
		if layers == maxLayers {
			return nil, false, lineError(0, "the list is compressed more than %d times; decompress it first", maxLayers)
		}
		z, err := gzip.NewReader(b)
		if err != nil {
			return nil, false, lineError(0, "the file starts like a gzip file, but its header is invalid: %v", err)
		}
		unpacked := &gzipReader{z: z, file: file}
		if layers == 0 {
			unpacked.in = b
		}
		r, _, err := decode(unpacked, file, layers+1, encoding)
		return r, false, err
	case bytes.HasPrefix(head, []byte("PK\x03\x04")):
		return nil, false, lineError(0, "the file is a workbook or a zip archive; save the sheet as CSV in UTF-8")
	case bytes.HasPrefix(head, []byte{0x28, 0xb5, 0x2f, 0xfd}), bytes.HasPrefix(head, []byte("BZh")), bytes.HasPrefix(head, []byte("\xfd7zX")):
		return nil, false, lineError(0, "the file uses an unsupported compression format; decompress it, or recompress it with gzip")
	case bytes.HasPrefix(head, []byte("PAR1")):
		return nil, false, lineError(0, "a Parquet file can be read only as a bucket inventory, with filter.keys_from")
	case !bytes.Equal(fsutil.Text(head), head): // It starts with a byte order mark.
		return transform.NewReader(b, unicode.BOMOverride(transform.Nop)), false, nil
	}
	r, err = decoded(b, encoding)
	return r, encoding == "", err
}

// crReader converts carriage returns to line feeds. Some Mac spreadsheets still end lines with a
// bare carriage return.
type crReader struct{ r io.Reader }

// Read implements io.Reader.
func (o *crReader) Read(b []byte) (int, error) {
	n, err := o.r.Read(b)
	for i, c := range b[:n] {
		if c == '\r' {
			b[i] = '\n'
		}
	}
	return n, err
}

// sample holds the lines that are used to detect a list's format. It excludes empty lines and
// comments.
type sample struct {
	lines   []string
	numbers []int64
	encoded []string // the lines that start with a base64-encoded key, which lines excludes
}

func sampleOf(head []byte, complete bool) sample {
	if !complete {
		head = head[:bytes.LastIndexByte(head, '\n')+1]
	}
	var s sample
	number := int64(0)
	for line := range strings.Lines(string(head)) {
		number++
		line = strings.TrimRight(line, "\r\n")
		if number == 1 && IsVerbatim(line) {
			return sample{}
		}
		if strings.HasPrefix(line, `\b64:`) {
			s.encoded = append(s.encoded, line)
			continue
		}
		if strings.Trim(line, blanks) == "" || line[0] == '#' || !utf8.ValidString(line) {
			continue
		}
		s.lines, s.numbers = append(s.lines, line), append(s.numbers, number)
	}
	return s
}

// all reports whether the sample is non-empty and the function like returns true for every line.
func (s sample) all(like func(line string) bool) bool {
	for _, line := range s.lines {
		if !like(line) {
			return false
		}
	}
	return len(s.lines) > 0
}

func (s sample) errorf(format string, args ...any) error {
	return lineError(s.numbers[0], format, args...)
}
