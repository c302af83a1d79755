package change

import (
	"net/url"
	"strings"
	"unicode/utf8"
)

// encoding is the way in which a sender writes keys.
type encoding int

const (
	unknownEncoding encoding = iota // raw or form
	rawEncoding
	formEncoding // application/x-www-form-urlencoded, with "+" for a space
)

// maxStoreKey is the length in bytes of the longest key that any of the senders stores.
const maxStoreKey = 1024

// encodingOf returns the encoding of the keys in a sender's S3 records. The field eventSource does
// not identify the sender: versitygw also writes "aws:s3".
func encodingOf(sender string) encoding {
	switch sender {
	case AWS, MinIO:
		// https://docs.aws.amazon.com/AmazonS3/latest/userguide/notification-content-structure.html
		// https://github.com/minio/minio/issues/7665
		return formEncoding
	case MinIOStream, Versitygw:
		return rawEncoding // observed; see testdata
	}
	return unknownEncoding // We believe that Ceph sends raw keys, but have not confirmed it.
}

// readings returns the keys that text may stand for. It leaves out a guess that no store could hold,
// because its lookup would fail instead of finding nothing.
func (e encoding) readings(text string) []string {
	decoded, err := url.QueryUnescape(text)
	switch {
	case e == rawEncoding || err != nil || decoded == text:
		return []string{text}
	case e == formEncoding || len(text) > maxStoreKey:
		return []string{decoded}
	case !utf8.ValidString(decoded) || strings.Contains(decoded, "\x00"):
		return []string{text}
	}
	return []string{decoded, text}
}
