package keylist

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/internal/urlformat"
	"github.com/bucketbrigade/brigade/transfer/listformat"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// MaxLine is the maximum length of a line in bytes, including the line ending.
const MaxLine = 16 << 10

// ErrLineTooLong is returned for a line of more than MaxLine bytes.
var ErrLineTooLong = fmt.Errorf("longer than %d bytes", MaxLine)

// Line holds the fields of one line of a list.
type Line struct {
	Key    string // the destination key; also the source key if Origin is ""
	Origin string // the source URL, in a URL list
	Size   int64  // in bytes; -1 if not given
	Digest string // the raw MD5, SHA-1 or SHA-256 of the content; "" if not given

	// Problem is set for a line of a URL list that must fail without a request. Key is then only a label
	// such as "line 12", and WantedKey is the key that an earlier line has taken, if that is the problem.
	Problem, WantedKey string
}

// errNotUTF8 is returned for a line that is not valid UTF-8.
var errNotUTF8 = fmt.Errorf(`%w; write a key that is not valid UTF-8 as \b64:BASE64`, listformat.EncodingError(0))

// ParseKeyLine parses a line of a key list, given without its line ending. The line is a key in the
// format of EncodeKey, optionally followed by a tab and a size. ok is false for blank lines and
// comments.
func ParseKeyLine(text string) (l Line, ok bool, err error) {
	if listformat.KindOf(text, false) != listformat.Entry {
		return Line{}, false, nil
	}
	if !utf8.ValidString(text) {
		return Line{}, false, errNotUTF8
	}
	cols := strings.Split(text, "\t")
	if len(cols) > 2 {
		return Line{}, false, fmt.Errorf("too many columns (%d); expected KEY, optionally followed by a tab and SIZE", len(cols))
	}
	l = Line{Size: -1}
	if l.Key, err = listedKey(cols[0]); err != nil {
		return Line{}, false, err
	}
	if l.Key == "" {
		return Line{}, false, errors.New("the key is empty")
	}
	if redacted, is := signedURL(cols[0]); is {
		return Line{}, false, fmt.Errorf(`%s looks like a signed URL, not a key; to download URLs, use the list as the source `+
			`(urllist:FILE or urllist:URL), or if this really is a key, write it as %sBASE64`, redacted, base64Prefix)
	}
	if len(cols) == 2 {
		l.Size, err = listedSize(cols[1])
	}
	return l, err == nil, err
}

// signedURL reports whether key looks like a URL that contains credentials, and returns its
// redacted form. Such a key is rejected because it would appear in the job's logs and reports.
func signedURL(key string) (redacted string, is bool) {
	redacted = store.RedactKey(key)
	if store.IsWebURL(key) {
		redacted = store.RedactURLs(key)
	}
	return redacted, redacted != key
}

// ParseURLLine parses a line of a URL list, given without its line ending. The tab-separated
// columns are the URL, the destination key, the size in bytes and a digest in hexadecimal. All but
// the URL may be empty or missing. The key defaults to the URL's path. ok is false for blank lines
// and comments. This is the format in which jobs store their lists; ConvertURLs writes it.
func ParseURLLine(text string) (l Line, ok bool, err error) {
	if listformat.KindOf(text, true) != listformat.Entry {
		return Line{}, false, nil
	}
	if !utf8.ValidString(text) {
		return Line{}, false, errNotUTF8
	}
	if rest, invalid := strings.CutPrefix(text, invalidPrefix); invalid {
		return parseInvalid(rest)
	}
	cols := append(strings.Split(text, "\t"), "", "", "")
	if n := len(cols) - 3; n > 4 {
		return Line{}, false, fmt.Errorf("too many columns (%d); expected URL, KEY, SIZE and MD5, separated by tabs", n)
	}
	cols[0] = strings.Trim(cols[0], " ")
	path, urlErr := listedURL(cols[0])
	key, keyErr := listedKey(cols[1])
	size, sizeErr := listedSize(cols[2])
	digest, digestErr := listedDigest(cols[3])
	if err := cmp.Or(urlErr, keyErr, sizeErr, digestErr); err != nil {
		return Line{}, false, err
	}
	l = Line{Key: cmp.Or(key, path), Origin: urlformat.Escape(cols[0]), Size: size, Digest: digest}
	if l.Key == "" {
		return Line{}, false, errors.New("the URL has no path to use as the key; specify the key in the second column")
	}
	return l, true, nil
}

func listedKey(text string) (string, error) {
	if strings.HasPrefix(text, `\`) && !strings.HasPrefix(text, base64Prefix) {
		return "", fmt.Errorf(`a key that begins with \ must be written as %sBASE64`, base64Prefix)
	}
	if strings.ContainsRune(text, '\r') {
		return "", fmt.Errorf("a key that contains a carriage return must be written as %sBASE64", base64Prefix)
	}
	return DecodeKey(text)
}

func listedSize(text string) (int64, error) {
	if text = strings.TrimRight(text, " "); text == "" {
		return -1, nil
	}
	size, err := strconv.ParseInt(text, 10, 64)
	if err != nil || size < 0 {
		return 0, fmt.Errorf("invalid size %q: expected a number of bytes", text)
	}
	return size, nil
}

func listedDigest(text string) (string, error) {
	raw, err := hex.DecodeString(text)
	if err != nil || len(raw) != 0 && !urlformat.IsDigestSize(len(raw)) {
		return "", fmt.Errorf("invalid MD5 %q: expected 32 hexadecimal digits", text)
	}
	return string(raw), nil
}

// listedURL validates a URL and returns its decoded path without the leading "/". Errors never
// include the URL, because its query may contain a signature.
func listedURL(text string) (path string, err error) {
	if strings.ContainsAny(text, " \r") {
		return "", errors.New("the URL contains a space; write it as %20, and separate columns with tabs")
	}
	u, err := url.Parse(text)
	switch {
	case err != nil:
		return "", errors.New("invalid URL")
	case u.Scheme != "http" && u.Scheme != "https":
		return "", errors.New("the URL must start with http:// or https://")
	case u.Hostname() == "":
		return "", errors.New("the URL has no host")
	case u.User != nil:
		return "", errors.New("the URL must not contain credentials; use access_key, secret_key and the auth_host option instead")
	case u.Fragment != "" || strings.Contains(text, "#"):
		return "", errors.New("the URL contains a fragment (#); if the # is part of the name, write it as %23")
	}
	return strings.TrimLeft(u.Path, "/"), nil
}

// Object returns the object as the line describes it, before any request is sent.
func (l *Line) Object() *store.Object {
	return &store.Object{Key: l.Key, Origin: l.Origin, Size: max(0, l.Size), Sums: SumsOfDigest(l.Digest)}
}

// LineReader reads the lines of a text and tracks their offsets.
type LineReader struct {
	r      *bufio.Reader
	Offset int64 // the byte offset of the next line
}

// NewLineReader returns a reader of r, which starts at offset off of the text.
func NewLineReader(r io.Reader, off int64) *LineReader {
	return &LineReader{bufio.NewReaderSize(r, MaxLine), off}
}

// Next returns the next line without its line ending (LF or CRLF), and without the byte order mark
// if the text starts with one. The last line need not have a line ending. After it, Next returns
// io.EOF.
func (l *LineReader) Next() (string, error) {
	at := l.Offset
	raw, err := l.r.ReadSlice('\n')
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		return "", ErrLineTooLong
	case errors.Is(err, io.EOF) && len(raw) > 0:
	case err != nil:
		return "", err
	}
	l.Offset += int64(len(raw))
	raw = bytes.TrimSuffix(raw, []byte("\n"))
	raw = bytes.TrimSuffix(raw, []byte("\r"))
	if at == 0 {
		raw = bytes.TrimPrefix(raw, []byte("\xef\xbb\xbf"))
	}
	return string(raw), nil
}
