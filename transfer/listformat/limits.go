package listformat

import (
	"bufio"
	"compress/gzip"
	"errors"
	"io"
)

// Limits on a list, in bytes. docs/reference/input-limits.md lists them.
const (
	// MaxSize is the maximum size of a list's text after decompression. It allows a billion lines
	// of 250 bytes.
	MaxSize = 256 << 30

	// maxLine is the maximum length of a line, including its line ending. It equals
	// keylist.MaxLine.
	maxLine = 16 << 10

	// MaxRow is the maximum length of a table's row, including unused columns and line breaks.
	MaxRow = 1 << 20
)

// A compressed list may expand to ratioGrace bytes plus maxRatio times its compressed size. Keys
// are unique, so real lists compress by a factor of 5 to 60, while repeated text reaches 1,000.
const (
	maxRatio   = 200
	ratioGrace = 8 << 20
	maxLayers  = 3 // the maximum number of nested gzip streams
)

// CheckSize returns an *Error if a list of size bytes exceeds MaxSize.
func CheckSize(size int64) error {
	if size > MaxSize {
		return lineError(0, "the list is larger than %d GiB; split it into several jobs", MaxSize>>30)
	}
	return nil
}

// countingReader counts the bytes read through it.
type countingReader struct {
	r io.Reader
	n int64
}

// Read implements io.Reader.
func (c *countingReader) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n += int64(n)
	return n, err
}

// gzipReader decompresses one gzip layer and enforces the limits on its size.
type gzipReader struct {
	z        *gzip.Reader
	in       *bufio.Reader   // the input of z, or nil if that is another layer
	file     *countingReader // the outermost layer, so that nested layers cannot multiply the ratio
	unpacked int64
}

// Read implements io.Reader.
func (g *gzipReader) Read(p []byte) (int, error) {
	n, err := g.z.Read(p)
	g.unpacked += int64(n)
	packed := g.file.n
	if g.in != nil {
		packed -= int64(g.in.Buffered())
	}
	if g.unpacked > ratioGrace+maxRatio*packed {
		return 0, lineError(0, "the list decompresses to more than %d times its size; "+
			"if that is expected, decompress it with gunzip first", maxRatio)
	}
	if err := CheckSize(g.unpacked); err != nil {
		return 0, err
	}
	var outer *Error
	if err != nil && err != io.EOF && !errors.As(err, &outer) {
		err = lineError(0, "the gzip data is corrupt: %v", err)
	}
	return n, err
}
