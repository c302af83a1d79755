package bos

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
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
		Client: s.Client, Fault: s.classify, Unmarshal: json.Unmarshal, Failed: isFailure, RequestID: requestID,
		Hint: wire.DomainHint(s.base, s.opts.bound, vendorDomain),
		URL: func(r *wire.Request) (*url.URL, error) {
			return wire.KeyURL(s.base, s.Prefix, r, checkKey, wire.EscapePath)
		},
		Sign: func(ctx context.Context, req *http.Request, r *wire.Request) error {
			if r.Document != nil {
				req.Header["Content-Type"] = []string{"application/json; charset=utf-8"}
			}
			keys, err := s.Keys(ctx)
			if err == nil {
				sign(req, req.URL.Path, keys, s.Clock.Now())
			}
			return err
		},
	}
}

// isFailure reports whether a response body describes an error. The server may send status 200
// before it has finished the operation.
func isFailure(data []byte) bool {
	var failed responseError
	return json.Unmarshal(data, &failed) == nil && failed.Code != "" && failed.Code != codeSuccess
}

// codeSuccess is the code in successful responses that have one
// (https://cloud.baidu.com/doc/BOS/s/Ajwvysfpl).
const codeSuccess = "success"

// CheckKey implements store.KeyChecker.
func (s *Store) CheckKey(key string) error { return checkKey(s.Prefix + key) }

// checkKey rejects keys that BOS does not accept. Like Baidu's tools, it also rejects keys that
// would resolve to another path: those with a ".." segment, and the API version "v1"
// (https://cloud.baidu.com/doc/BOS/s/Rjwvysdnp). An empty key would address the bucket itself.
func checkKey(full string) error {
	switch err := wire.CheckKey(full, "BOS", maxKey, "/"); {
	case err != nil:
		return err
	case hasDots(full):
		return errors.New("BOS keys cannot contain the path segment \"..\"")
	}
	if clean := strings.Trim(path.Clean("/"+full), "/"); clean == "" || clean == "v1" {
		return fmt.Errorf("the key %q would resolve to the bucket itself", full)
	}
	return nil
}

// hasDots reports whether a path contains a ".." segment.
func hasDots(text string) bool {
	for part := range strings.SplitSeq(text, "/") {
		if part == ".." {
			return true
		}
	}
	return false
}

// Fixed parts of a signature (https://cloud.baidu.com/doc/Reference/s/njwvz1yfu).
const (
	authVersion = "bce-auth-v1"
	timeISO     = "2006-01-02T15:04:05Z"
	validFor    = 1800 // seconds
)

// sign signs the method, path, query and headers of req. The body is not signed; it is protected by
// Content-MD5, if set, and by the CRC64 in the response. path is the unencoded URL path. The query
// must already be encoded and sorted, and parameters without a value must end in "=".
func sign(req *http.Request, path string, creds store.Credentials, now time.Time) {
	h := req.Header
	stamp := now.UTC().Format(timeISO)
	h["X-Bce-Date"] = []string{stamp}
	if creds.SessionToken != "" {
		h["X-Bce-Security-Token"] = []string{creds.SessionToken}
	}
	h["Authorization"] = []string{authorization(req, path, creds, stamp)}
}

func authorization(req *http.Request, path string, creds store.Credentials, stamp string) string {
	scope := authVersion + "/" + creds.AccessKey + "/" + stamp + "/" + strconv.Itoa(validFor)
	names, headers := canonicalHeaders(req)
	text := req.Method + "\n" + wire.EscapePath(path) + "\n" + req.URL.RawQuery + "\n" + headers
	return scope + "/" + names + "/" + hexMAC(hexMAC(creds.SecretKey, scope), text)
}

func hexMAC(key, text string) string {
	return hex.EncodeToString(wire.HMAC(sha256.New, []byte(key), text))
}

// canonicalHeaders returns the names and the canonical lines of the signed headers, which are Host,
// the content headers and all x-bce- headers. Names and lines are sorted separately, because their
// orders differ if one name is a prefix of another.
func canonicalHeaders(req *http.Request) (names, lines string) {
	type field struct{ name, line string }
	var space [16]field
	fields := append(space[:0], field{"host", "host:" + wire.EscapeQuery(req.Host)})
	if req.ContentLength > 0 {
		fields = append(fields, field{"content-length", "content-length:" + strconv.FormatInt(req.ContentLength, 10)})
	}
	for name, values := range req.Header {
		name = strings.ToLower(name)
		if name != "content-type" && name != "content-md5" && !strings.HasPrefix(name, "x-bce-") {
			continue
		}
		if value := strings.TrimSpace(strings.Join(values, ",")); value != "" {
			fields = append(fields, field{name, wire.EscapeQuery(name) + ":" + wire.EscapeQuery(value)})
		}
	}
	slices.SortFunc(fields, func(a, b field) int { return strings.Compare(a.name, b.name) })
	for i, f := range fields {
		if i > 0 {
			names += ";"
		}
		names += f.name
	}
	slices.SortFunc(fields, func(a, b field) int { return strings.Compare(a.line, b.line) })
	for i, f := range fields {
		if i > 0 {
			lines += "\n"
		}
		lines += f.line
	}
	return names, lines
}
