package s3

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// unsignedPayload replaces the payload hash in a signature that does not cover the body
// (https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html).
const unsignedPayload = "UNSIGNED-PAYLOAD"

// Formats and fixed parts of Signature Version 4.
const (
	signingAlgorithm = "AWS4-HMAC-SHA256"
	signingDay       = "20060102"
	signingTime      = "20060102T150405Z"
)

// signer signs requests with Signature Version 4
// (https://docs.aws.amazon.com/AmazonS3/latest/API/sig-v4-header-based-auth.html). It produces the
// same signatures as the SDK at a fraction of the cost, because it derives the key once per day and
// receives the path and query already encoded.
type signer struct {
	region string
	key    atomic.Pointer[signingKey]
}

// signingKey is a key derived from a secret key. It is valid for one day.
type signingKey struct {
	secret, day string
	scope       string
	scratches   sync.Pool // holds *scratch
}

// scratch is the reusable memory for computing one signature.
type scratch struct {
	mac  hash.Hash // keyed with the signing key; creating an HMAC costs more than signing with it
	text []byte
}

// sign signs the method, URL, host and all current headers of req. The query must already be sorted
// and encoded. The signature covers the body only if req has its hash in X-Amz-Content-Sha256.
func (s *signer) sign(req *http.Request, creds aws.Credentials, now time.Time) {
	stamp := now.UTC().Format(signingTime)
	day := stamp[:len(signingDay)]
	h := req.Header
	payload := cmp.Or(wire.Field(h, "X-Amz-Content-Sha256"), unsignedPayload)
	values := []string{stamp, payload, ""} // one allocation for the three headers
	h["X-Amz-Date"], h["X-Amz-Content-Sha256"] = values[0:1:1], values[1:2:2]
	if creds.SessionToken != "" {
		h["X-Amz-Security-Token"] = []string{creds.SessionToken}
	}
	key := s.keyOf(creds.SecretAccessKey, day)
	work := key.scratches.Get().(*scratch)
	defer key.scratches.Put(work)

	// The canonical request, the string to sign and the header's value follow each other in text.
	text, names := appendCanonical(work.text[:0], req, payload)
	digest := sha256.Sum256(text)
	start := len(text)
	text = appendAll(text, signingAlgorithm, "\n", stamp, "\n", key.scope, "\n")
	text = hex.AppendEncode(text, digest[:])
	work.mac.Reset()
	work.mac.Write(text[start:])
	text = work.mac.Sum(text[:start])
	signature := text[start:]
	start = len(text)
	text = appendAll(text, signingAlgorithm, " Credential=", creds.AccessKeyID, "/", key.scope, ", SignedHeaders=")
	text = append(append(text, names...), ", Signature="...)
	work.text = hex.AppendEncode(text, signature)
	values[2] = string(work.text[start:])
	h["Authorization"] = values[2:]
}

func appendAll(text []byte, pieces ...string) []byte {
	for _, piece := range pieces {
		text = append(text, piece...)
	}
	return text
}

// keyOf returns the signing key for a day. It caches the most recent key.
func (s *signer) keyOf(secret, day string) *signingKey {
	if k := s.key.Load(); k != nil && k.secret == secret && k.day == day {
		return k
	}
	key := []byte("AWS4" + secret)
	for _, part := range []string{day, s.region, "s3", "aws4_request"} {
		key = wire.HMAC(sha256.New, key, part)
	}
	k := &signingKey{secret: secret, day: day, scope: day + "/" + s.region + "/s3/aws4_request"}
	k.scratches.New = func() any { return &scratch{mac: hmac.New(sha256.New, key)} }
	s.key.Store(k)
	return k
}

// appendCanonical appends the canonical request to text. It also returns the part of it that names
// the signed headers.
func appendCanonical(text []byte, req *http.Request, payload string) (canonical, names []byte) {
	fields := append(make([]signedField, 0, 16), signedField{"host", req.Host})
	if req.ContentLength > 0 {
		fields = append(fields, signedField{"content-length", strconv.FormatInt(req.ContentLength, 10)})
	}
	for name, values := range req.Header {
		fields = append(fields, signedField{lowerName(name), foldSpaces(strings.Join(values, ","))})
	}
	slices.SortFunc(fields, func(a, b signedField) int { return strings.Compare(a.name, b.name) })
	text = appendAll(text, req.Method, "\n", req.URL.EscapedPath(), "\n", req.URL.RawQuery, "\n")
	for _, f := range fields {
		text = appendAll(text, f.name, ":", f.value, "\n")
	}
	text = append(text, '\n')
	from := len(text)
	for i, f := range fields {
		if i > 0 {
			text = append(text, ';')
		}
		text = append(text, f.name...)
	}
	return appendAll(text, "\n", payload), text[from:]
}

// lowerName is like strings.ToLower, but does not allocate for the most common headers.
func lowerName(name string) string {
	switch name {
	case "X-Amz-Date":
		return "x-amz-date"
	case "X-Amz-Content-Sha256":
		return "x-amz-content-sha256"
	case "Content-Type":
		return "content-type"
	case "If-Match":
		return "if-match"
	case "If-None-Match":
		return "if-none-match"
	case "X-Amz-Meta-Mtime":
		return "x-amz-meta-mtime"
	case "X-Amz-Checksum-Mode":
		return "x-amz-checksum-mode"
	case headerMD5:
		return "content-md5"
	case headerCRC64:
		return "x-amz-checksum-crc64nvme"
	}
	return strings.ToLower(name)
}

// signedField is one header of a canonical request.
type signedField struct{ name, value string }

// foldSpaces trims a header value and collapses runs of spaces, as the canonical request requires.
func foldSpaces(v string) string {
	v = strings.Trim(v, " ")
	for strings.Contains(v, "  ") {
		v = strings.ReplaceAll(v, "  ", " ")
	}
	return v
}
