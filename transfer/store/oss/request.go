package oss

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	signing "github.com/aliyun/alibabacloud-oss-go-sdk-v2/oss/credentials"
	vendor "github.com/aliyun/alibabacloud-oss-go-sdk-v2/oss/signer"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// caller returns the Caller that sends requests to the bucket.
func (s *Store) caller() wire.Caller {
	return wire.Caller{
		Client: s.Client, Fault: s.classify, Unmarshal: wire.UnmarshalXML, RequestID: requestID,
		Hint: wire.DomainHint(s.base, s.opts.bound, vendorDomain),
		URL: func(r *wire.Request) (*url.URL, error) {
			return wire.KeyURL(s.base, s.Prefix, r, checkKey, wire.EscapePath)
		},
		Sign: func(ctx context.Context, req *http.Request, r *wire.Request) error {
			full := ""
			if !r.Bucket {
				full = s.Prefix + r.Key
			}
			keys, err := s.Keys(ctx)
			if err != nil {
				return err
			}
			return s.signer.sign(req, full, keys, s.Clock.Now())
		},
	}
}

// CheckKey implements store.KeyChecker.
func (s *Store) CheckKey(key string) error { return checkKey(s.Prefix + key) }

// checkKey rejects keys that OSS does not accept
// (https://www.alibabacloud.com/help/en/oss/user-guide/object-naming-conventions). An empty key
// would address the bucket itself.
func checkKey(full string) error { return wire.CheckKey(full, "OSS", maxKey, `/\`) }

// Formats and fixed parts of signature V4
// (https://www.alibabacloud.com/help/en/oss/developer-reference/recommend-to-use-signature-version-4).
const (
	algorithmV4     = "OSS4-HMAC-SHA256"
	dayV4           = "20060102"
	timeV4          = "20060102T150405Z"
	unsignedPayload = "UNSIGNED-PAYLOAD"
	requestV4       = "aliyun_v4_request"
)

// signer signs requests. The body is not signed; it is protected by Content-MD5, if set, and by the
// CRC64 in the response.
type signer struct {
	bucket, region string
	v1             bool
	key            atomic.Pointer[signingKey]
}

// signingKey is a key derived from a secret key. It is valid for one day.
type signingKey struct {
	secret, day string
	key         []byte
}

// sign signs the method, key, query and headers of req. The query must already be sorted and
// encoded, and parameters without a value must have no "=".
func (s *signer) sign(req *http.Request, key string, creds store.Credentials, now time.Time) error {
	if s.v1 {
		return s.signV1(req, key, creds, now)
	}
	h := req.Header
	if creds.SessionToken != "" {
		h["X-Oss-Security-Token"] = []string{creds.SessionToken}
	}
	stamp := now.UTC().Format(timeV4)
	day := stamp[:len(dayV4)]
	h["X-Oss-Date"] = []string{stamp}
	h["X-Oss-Content-Sha256"] = []string{unsignedPayload}
	scope := day + "/" + s.region + "/oss/" + requestV4
	sum := sha256.Sum256([]byte(s.canonicalV4(req, key)))
	text := algorithmV4 + "\n" + stamp + "\n" + scope + "\n" + hex.EncodeToString(sum[:])
	signature := hex.EncodeToString(wire.HMAC(sha256.New, s.keyOf(creds.SecretKey, day), text))
	h["Authorization"] = []string{algorithmV4 + " Credential=" + creds.AccessKey + "/" + scope + ",Signature=" + signature}
	return nil
}

// signV1 signs req with the legacy V1 algorithm, using the OSS SDK.
func (s *signer) signV1(req *http.Request, key string, creds store.Credentials, now time.Time) error {
	bucket := &s.bucket
	if s.bucket == "" {
		bucket = nil // the service itself
	}
	return new(vendor.SignerV1).Sign(req.Context(), &vendor.SigningContext{
		Request: req, Bucket: bucket, Key: &key, Time: now,
		SubResource: []string{"worm", "objectWorm", "website", "encryption"}, // missing from the SDK's own list
		Credentials: &signing.Credentials{AccessKeyID: creds.AccessKey, AccessKeySecret: creds.SecretKey, SecurityToken: creds.SessionToken},
	})
}

// keyOf returns the signing key for a day. It caches the most recent key.
func (s *signer) keyOf(secret, day string) []byte {
	if k := s.key.Load(); k != nil && k.secret == secret && k.day == day {
		return k.key
	}
	key := []byte("aliyun_v4" + secret)
	for _, part := range []string{day, s.region, "oss", requestV4} {
		key = wire.HMAC(sha256.New, key, part)
	}
	s.key.Store(&signingKey{secret, day, key})
	return key
}

// canonicalV4 returns the canonical request for signature V4. Its path always includes the bucket,
// even for virtual-hosted requests.
func (s *signer) canonicalV4(req *http.Request, key string) string {
	var b strings.Builder
	resource := "/" + s.bucket + "/" + key
	if s.bucket == "" {
		resource = "/" // the service itself
	}
	b.WriteString(req.Method + "\n" + wire.EscapePath(resource) + "\n" + req.URL.RawQuery + "\n")
	writeHeaders(&b, req.Header, func(name string) bool {
		return name == "content-type" || name == "content-md5" || strings.HasPrefix(name, "x-oss-")
	})
	b.WriteString("\n\n" + unsignedPayload) // the empty line is the list of additional headers
	return b.String()
}

// writeHeaders writes the headers for which the function chosen returns true, sorted by name.
func writeHeaders(b *strings.Builder, h http.Header, chosen func(name string) bool) {
	type field struct{ name, value string }
	var space [16]field
	fields := space[:0]
	for name, values := range h {
		if name = strings.ToLower(name); chosen(name) {
			fields = append(fields, field{name, strings.TrimSpace(strings.Join(values, ","))})
		}
	}
	slices.SortFunc(fields, func(a, b field) int { return strings.Compare(a.name, b.name) })
	for _, f := range fields {
		b.WriteString(f.name + ":" + f.value + "\n")
	}
}
