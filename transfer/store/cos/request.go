package cos

import (
	"context"
	"crypto/md5"
	"crypto/sha1"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// caller returns the Caller that sends requests to the bucket.
func (s *Store) caller() wire.Caller {
	return wire.Caller{
		Client: s.Client, Fault: s.classify, Unmarshal: wire.UnmarshalXML, RequestID: requestID,
		Hint: wire.DomainHint(s.base, s.opts.bound, vendorDomain),
		URL: func(r *wire.Request) (*url.URL, error) {
			return wire.KeyURL(s.base, s.Prefix, r, checkKey, wire.EscapeQuery)
		},
		Sign: s.sign,
	}
}

// sign signs req, after adding Content-MD5 if the body is an XML document.
func (s *Store) sign(ctx context.Context, req *http.Request, r *wire.Request) error {
	switch {
	case r.Document != nil:
		sum := md5.Sum(r.Document)
		req.Header["Content-Md5"] = []string{base64.StdEncoding.EncodeToString(sum[:])}
		req.Header["Content-Type"] = []string{"application/xml"}
	case r.Body == nil && !r.Reads() && r.Method != http.MethodDelete:
		req.Body = http.NoBody // makes net/http send the Content-Length that was signed
	}
	keys, err := s.Keys(ctx)
	if err != nil {
		return err
	}
	sign(req, keys, s.Clock.Now())
	return nil
}

// CheckKey implements store.KeyChecker.
func (s *Store) CheckKey(key string) error { return checkKey(s.Prefix + key) }

// checkKey rejects keys that COS does not accept
// (https://www.tencentcloud.com/document/product/436/13324).
func checkKey(full string) error {
	switch err := wire.CheckKey(full, "COS", maxKey, `/\`); {
	case err != nil:
		return err
	case strings.ContainsAny(full, "\x18\x19\x1a\x1b"):
		return errors.New("the key contains one of the ASCII control characters 24 to 27, which COS does not allow")
	case path.Clean("/"+full) == "/":
		// A server that normalizes paths would apply the request to the bucket. Tencent's SDK
		// rejects such keys too.
		return errors.New("the key would resolve to the bucket itself")
	}
	return nil
}

// A signature is valid from validBefore before its creation until validAfter after it, which allows
// for clock skew. The server checks this only at the start of a request, not during the upload.
const (
	validBefore = 5 * time.Minute
	validAfter  = 15 * time.Minute
)

// sign signs the method, path, query and all current headers of req
// (https://www.tencentcloud.com/document/product/436/7778). The body is not signed; it is protected
// by Content-MD5, if set, and by the CRC64 in the response.
func sign(req *http.Request, creds store.Credentials, now time.Time) {
	h := req.Header
	if creds.SessionToken != "" {
		h["X-Cos-Security-Token"] = []string{creds.SessionToken}
	}
	span := strconv.FormatInt(now.Add(-validBefore).Unix(), 10) + ";" + strconv.FormatInt(now.Add(validAfter).Unix(), 10)
	params, names := canonical(queryFields(req.URL.RawQuery))
	headers, signed := canonical(headerFields(req))
	text := strings.ToLower(req.Method) + "\n" + req.URL.Path + "\n" + params + "\n" + headers + "\n"
	h["Authorization"] = []string{"q-sign-algorithm=sha1&q-ak=" + creds.AccessKey + "&q-sign-time=" + span + "&q-key-time=" + span +
		"&q-header-list=" + signed + "&q-url-param-list=" + names + "&q-signature=" + signature(creds.SecretKey, span, text)}
}

// signature returns the hexadecimal signature of a canonical request for the given validity period.
func signature(secret, span, text string) string {
	sum := sha1.Sum([]byte(text))
	return mac(mac(secret, span), "sha1\n"+span+"\n"+hex.EncodeToString(sum[:])+"\n")
}

// mac returns the HMAC-SHA1 of text in hexadecimal. COS also uses this hexadecimal form as a
// signing key.
func mac(key, text string) string {
	return hex.EncodeToString(wire.HMAC(sha1.New, []byte(key), text))
}

// field is a header or query parameter in canonical form: the name is in lower case, and both name
// and value are percent-encoded.
type field struct{ name, value string }

func newField(name, value string) field {
	return field{strings.ToLower(wire.EscapeQuery(name)), wire.EscapeQuery(value)}
}

// canonical sorts fields by name, and returns their canonical string and the list of their names.
func canonical(fields []field) (text, names string) {
	slices.SortFunc(fields, func(a, b field) int {
		if c := strings.Compare(a.name, b.name); c != 0 {
			return c
		}
		return strings.Compare(a.value, b.value)
	})
	var all, list strings.Builder
	for i, f := range fields {
		if i > 0 {
			all.WriteByte('&')
			list.WriteByte(';')
		}
		all.WriteString(f.name + "=" + f.value)
		list.WriteString(f.name)
	}
	return all.String(), list.String()
}

func queryFields(raw string) []field {
	var fields []field
	for pair := range strings.SplitSeq(raw, "&") {
		if pair == "" {
			continue
		}
		name, value, _ := strings.Cut(pair, "=")
		fields = append(fields, newField(wire.Unescaped(name), wire.Unescaped(value)))
	}
	return fields
}

// headerFields returns the request's headers, including the Host and Content-Length that net/http
// adds.
func headerFields(req *http.Request) []field {
	fields := make([]field, 0, len(req.Header)+2)
	fields = append(fields, newField("host", req.Host))
	if req.ContentLength > 0 || req.Method == http.MethodPut || req.Method == http.MethodPost {
		fields = append(fields, newField("content-length", strconv.FormatInt(req.ContentLength, 10)))
	}
	for name, values := range req.Header {
		for _, v := range values {
			// net/http trims values in the same way
			fields = append(fields, newField(name, strings.Trim(v, " \t")))
		}
	}
	return fields
}
