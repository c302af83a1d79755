package fsutil

import (
	"fmt"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Text returns the content of a text file as UTF-8 without a byte order mark. UTF-16 is converted if
// it starts with its mark. All other bytes are returned unchanged, even if they are invalid.
func Text(data []byte) []byte {
	// The decoders replace invalid input, and never fail.
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	return text
}

// ReadLimited is like os.ReadFile, but fails if the file is larger than limit bytes.
func ReadLimited(name string, limit int) ([]byte, error) {
	f, err := OpenInput(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, int64(limit)+1))
	if len(data) > limit {
		return nil, fmt.Errorf("%s is larger than %d bytes", name, limit)
	}
	return data, err
}
