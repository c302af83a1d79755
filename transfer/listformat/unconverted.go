package listformat

import (
	"bufio"
	"bytes"
	"io"
	"slices"
)

// CheckUnconverted examines the start of a list that will be read without conversion. It returns an
// *Error if the list would be misread. For a list of keys that New would convert or reject, but
// whose lines may also be literal keys, it reports doubtful instead.
func CheckUnconverted(list io.Reader, urls bool) (doubtful bool, err error) {
	head, err := peek(bufio.NewReaderSize(list, sampled), sampled)
	if err != nil {
		return false, err
	}
	whole := len(head) < sampled
	head = bytes.TrimPrefix(head, []byte(byteOrderMark))
	if _, plain, err := openText(bytes.NewReader(head)); err == nil && !plain {
		return false, refuse(0, "the list is not plain UTF-8 text with lines that end in LF or CRLF")
	}
	s := sampleOf(head, whole)
	convert, err := recognize(s)
	isHeader := func(line string) bool { return parseHeader(line) != nil }
	switch {
	case convert == nil && err == nil:
		return false, nil
	case slices.ContainsFunc(s.lines[:min(2, len(s.lines))], isHeader) || lateHeader(s.lines) > 0:
		return false, s.refuse("the list is a table with a header" + asItStands)
	case urls:
		return false, err
	}
	return true, nil
}
