package keylist

import (
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/internal/urlformat"
	"github.com/bucketbrigade/brigade/transfer/listformat"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// invalidPrefix starts a line of a stored URL list that must fail. The tab-separated columns after it
// are the line's number, its URL, the key that it wanted, and the problem. It is not a comment, so a
// version that does not know it stops instead of skipping the line.
const invalidPrefix = "!\t"

// maxURLLine is the length in bytes of the longest usable line. The rest of MaxLine is room for a problem.
const maxURLLine = 16<<10 - 256

// appendRow appends a row as a line of a stored list. If that would be too long, it gives r a problem.
func appendRow(b []byte, r *urlformat.Row) []byte {
	switch {
	case r.Kind != listformat.Entry:
		return append(append(b, listformat.URLPlaceholder(r.Kind)...), '\n')
	case r.Problem == "":
		line := appendURLColumns(b, r)
		if len(line)-len(b) <= maxURLLine {
			return append(line, '\n')
		}
		r.Problem = fmt.Sprintf("the encoded URL and its key are longer than %d bytes; shorten them, or remove the line", maxURLLine)
	}
	return append(appendInvalid(b, r.Number, r.URL, "", r.Problem), '\n')
}

// appendURLColumns omits the columns that ParseURLLine does not need.
func appendURLColumns(b []byte, r *urlformat.Row) []byte {
	b = append(append(b, r.URL...), '\t')
	if r.Key != urlformat.PathKey(r.URL) {
		b = append(b, EncodeKey(r.Key)...)
	}
	b = append(b, '\t')
	if r.Size >= 0 {
		b = strconv.AppendInt(b, r.Size, 10)
	}
	b = hex.AppendEncode(append(b, '\t'), []byte(r.Digest))
	for b[len(b)-1] == '\t' {
		b = b[:len(b)-1]
	}
	return b
}

// appendInvalid appends an invalid line without its line ending. address and key may be "", and are
// omitted if they do not fit.
func appendInvalid(b []byte, number int64, address, key, problem string) []byte {
	if key != "" {
		key = EncodeKey(key)
	}
	if len(address)+len(key) > maxURLLine {
		key = ""
	}
	if len(address) > maxURLLine {
		address = ""
	}
	return fmt.Appendf(b, "%s%d\t%s\t%s\t%s", invalidPrefix, number, address, key, problem)
}

// parseInvalid parses the text after invalidPrefix.
func parseInvalid(text string) (Line, bool, error) {
	cols := strings.Split(text, "\t")
	if len(cols) != 4 {
		return Line{}, false, errors.New("invalid URL")
	}
	wanted, err := DecodeKey(cols[2])
	name := "line " + cols[0]
	return Line{Key: name, Origin: cols[1], Size: -1, Problem: name + ": " + cols[3], WantedKey: wanted}, err == nil, err
}

// SumsOfDigest returns the checksum that a list's digest stands for. Its size identifies the algorithm.
func SumsOfDigest(digest string) store.Checksums {
	switch len(digest) {
	case md5.Size:
		return store.Checksums{MD5: digest}
	case sha256.Size:
		return store.Checksums{SHA256: digest}
	}
	return store.Checksums{SHA1: digest}
}

// DigestOf is the inverse of SumsOfDigest.
func DigestOf(sums store.Checksums) string { return cmp.Or(sums.MD5, sums.SHA256, sums.SHA1) }
