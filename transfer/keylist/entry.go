package keylist

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Entry is one line of a list cut. It holds a source object and the result of comparing it with the
// destination.
type Entry struct {
	Source  store.Object
	Result  compare.Result // Absent, Differs, Undecided or Unseen
	DstETag string
	Size    int64 // for an Unseen entry, the size given in the key list, or -1 if none
}

// The tab-separated columns of an entry.
const (
	colKey = iota
	colSize
	colTime
	colKind
	colETag
	colSums
	colResult
	colDstETag
	colTarget
	colOrigin
	columns
)

// AppendEntry writes e to b as one line.
func AppendEntry(b *bytes.Buffer, e *Entry) {
	size, sums := e.Source.Size, e.Source.Sums
	if e.Result == compare.Unseen {
		// A list's digest is always labeled as an MD5. An older node would ignore another label, and
		// accept any content.
		size, sums.MD5 = e.Size, DigestOf(sums)
	}
	cols := [columns]string{
		colKey: EncodeKey(e.Source.Key), colSize: strconv.FormatInt(size, 10),
		colTime: strconv.FormatInt(e.Source.ModTime.UnixNano(), 10), colKind: strconv.Itoa(int(e.Source.Kind)),
		colETag: e.Source.ETag, colSums: formatFarTime(e.Source.ModTime) + formatSums(sums),
		colResult: strconv.Itoa(int(e.Result)), colDstETag: e.DstETag, colTarget: EncodeKey(e.Source.Target),
		colOrigin: e.Source.Origin,
	}
	for i, c := range cols {
		if i > 0 {
			b.WriteByte('\t')
		}
		b.WriteString(c)
	}
	b.WriteByte('\n')
}

// ParseEntry reads a line that AppendEntry wrote, without its newline.
func ParseEntry(line string) (Entry, error) {
	var cols [columns]string
	n := 0
	for more := true; more; n++ {
		var col string
		if col, line, more = strings.Cut(line, "\t"); n < columns {
			cols[n] = col
		}
	}
	if n != columns && n != columns-1 { // versions without URL lists wrote one column fewer
		return Entry{}, fmt.Errorf("wrong number of columns in a list line: got %d, want %d", n, columns)
	}
	var numbers [4]int64
	for i, c := range []int{colSize, colTime, colKind, colResult} {
		v, err := strconv.ParseInt(cols[c], 10, 64)
		if err != nil {
			return Entry{}, fmt.Errorf("column %d of a list line: %w", c+1, err)
		}
		numbers[i] = v
	}
	key, keyErr := DecodeKey(cols[colKey])
	target, targetErr := DecodeKey(cols[colTarget])
	mtime, sumsText, timeErr := parseEntryTime(numbers[1], cols[colSums])
	sums, sumsErr := parseSums(sumsText)
	if err := cmp.Or(keyErr, targetErr, timeErr, sumsErr); err != nil {
		return Entry{}, err
	}
	// The checksums came from a listing, so an MD5 taken from the ETag is provisional.
	sums.Provisional = sums.MD5 != "" && store.SumsOfETag(cols[colETag]).MD5 == sums.MD5
	e := Entry{
		Source: store.Object{
			Key: key, Size: numbers[0], ModTime: mtime, Kind: store.Kind(numbers[2]),
			ETag: cols[colETag], Sums: sums, Target: target, Origin: cols[colOrigin],
		},
		Result: compare.Result(numbers[3]), DstETag: cols[colDstETag],
	}
	if e.Result == compare.Unseen {
		e.Size, e.Source.Size, e.Source.ModTime = e.Source.Size, max(0, e.Source.Size), time.Time{}
		if sums.MD5 != "" {
			e.Source.Sums = SumsOfDigest(sums.MD5)
		}
	}
	return e, nil
}

// farTimePrefix introduces a time that the time column cannot hold, because 64 bits of nanoseconds
// cover only the years 1678 to 2262. Windows uses 1601 for files without a time. The time is
// written at the start of the checksum column, where older nodes ignore it as an unknown checksum.
const farTimePrefix = "time:"

// formatFarTime returns the text that precedes the checksums. It is empty unless t is a known time
// that overflows the time column.
func formatFarTime(t time.Time) string {
	if t.IsZero() || time.Unix(0, t.UnixNano()).Equal(t) {
		return ""
	}
	return fmt.Sprintf("%s%d+%d,", farTimePrefix, t.Unix(), t.Nanosecond())
}

// parseEntryTime returns an entry's time, given its time and checksum columns, and the remainder of
// the checksum column.
func parseEntryTime(nanos int64, column string) (t time.Time, sums string, err error) {
	far, ok := strings.CutPrefix(column, farTimePrefix)
	if !ok {
		if nanos == (time.Time{}).UnixNano() { // the source reported no time
			return time.Time{}, column, nil
		}
		return time.Unix(0, nanos).UTC(), column, nil
	}
	far, sums, _ = strings.Cut(far, ",")
	secText, nsecText, _ := strings.Cut(far, "+")
	sec, secErr := strconv.ParseInt(secText, 10, 64)
	nsec, nsecErr := strconv.ParseInt(nsecText, 10, 64)
	if err := cmp.Or(secErr, nsecErr); err != nil {
		return time.Time{}, "", fmt.Errorf("decode time %q: %w", far, err)
	}
	return time.Unix(sec, nsec).UTC(), sums, nil
}

// formatSums formats the checksum types that can appear in a listing.
func formatSums(c store.Checksums) string {
	switch {
	case c.MD5 != "":
		return "md5:" + hex.EncodeToString([]byte(c.MD5))
	case c.PartsMD5 != "":
		return "etag:" + c.PartsMD5
	case c.QETag != "":
		return "qetag:" + hex.EncodeToString([]byte(c.QETag))
	}
	return ""
}

func parseSums(text string) (store.Checksums, error) {
	if v, ok := strings.CutPrefix(text, "etag:"); ok {
		return store.Checksums{PartsMD5: v}, nil
	}
	kind, v, _ := strings.Cut(text, ":")
	if kind != "md5" && kind != "qetag" {
		return store.Checksums{}, nil
	}
	raw, err := hex.DecodeString(v)
	if err != nil {
		return store.Checksums{}, fmt.Errorf("decode checksum %q: %w", text, err)
	}
	if kind == "qetag" {
		return store.Checksums{QETag: string(raw)}, nil
	}
	return store.Checksums{MD5: string(raw)}, nil
}

// FindListed searches the compressed segment of a list cut for key, and returns its zero-based line
// number.
func FindListed(data []byte, key string) (line int64, found bool, err error) {
	text, err := record.Decompress(data)
	if err != nil {
		return 0, false, err
	}
	start, raw := []byte(EncodeKey(key)+"\t"), []byte(key+"\t")
	for l := range bytes.Lines(text) {
		// earlier versions did not encode keys that look like URLs
		if bytes.HasPrefix(l, start) || isPlainKey(key) && bytes.HasPrefix(l, raw) {
			return line, true, nil
		}
		line++
	}
	return 0, false, nil
}

// KeysDigest returns a digest of the keys in a list cut and their order.
func KeysDigest(lines []byte) string {
	h := sha256.New()
	for line := range bytes.Lines(lines) {
		h.Write(line[:bytes.IndexByte(line, '\t')+1])
	}
	return string(h.Sum(nil)[:16])
}

// EntryKey returns the key in a line of a list cut. The boolean result is always true.
func EntryKey(line string) (key string, counts bool, err error) {
	text, _, _ := strings.Cut(line, "\t")
	key, err = DecodeKey(text)
	return key, true, err
}

// base64Prefix marks a base64-encoded key in a key list.
const base64Prefix = `\b64:`

// EncodeKey formats a key for a line of a key list. Most keys are written unchanged. A key is
// written as `\b64:` followed by standard base64 if it is empty, contains a tab, CR or LF, begins
// with "#" or "\", is not valid UTF-8, or looks like a signed URL.
func EncodeKey(key string) string {
	if _, signed := signedURL(key); !signed && isPlainKey(key) {
		return key
	}
	return EncodeRawKey(key)
}

func isPlainKey(key string) bool {
	for i := range len(key) { // faster than strings.ContainsAny
		if c := key[i]; c == '\t' || c == '\r' || c == '\n' {
			return false
		}
	}
	return key != "" && key[0] != '#' && key[0] != '\\' && utf8.ValidString(key)
}

// EncodeRawKey formats a key in the base64 form, whatever its content. DecodeKey accepts the
// result.
func EncodeRawKey(key string) string {
	return base64Prefix + base64.StdEncoding.EncodeToString([]byte(key))
}

// DecodeKey is the inverse of EncodeKey.
func DecodeKey(text string) (string, error) {
	rest, ok := strings.CutPrefix(text, base64Prefix)
	if !ok {
		return text, nil
	}
	raw, err := base64.StdEncoding.DecodeString(rest)
	if err != nil {
		return "", fmt.Errorf("decode key %q: %w", text, err)
	}
	return string(raw), nil
}
