package gcs

import (
	"crypto"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// algorithm is that of URLs that a service account's key signed (https://cloud.google.com/storage/docs/authentication/signatures).
const algorithm = "GOOG4-RSA-SHA256"

// refuseURL answers a request whose URL is not signed as it should be, and reports whether it did.
func (s *Server) refuseURL(w http.ResponseWriter, r *http.Request) bool {
	q := r.URL.Query()
	at, err := time.Parse("20060102T150405Z", q.Get("X-Goog-Date"))
	lives, err2 := strconv.ParseFloat(q.Get("X-Goog-Expires"), 64) // the SDK for JavaScript sends fractions
	switch {
	case err != nil, err2 != nil, !s.signedURL(r, q):
		// The message is the one that https://github.com/jschneier/django-storages/issues/1021 shows.
		xmlError(w, http.StatusForbidden, "SignatureDoesNotMatch",
			"The request signature we calculated does not match the signature you provided. Check your Google secret key and signing method.")
	case s.Now().After(at.Add(time.Duration(lives * float64(time.Second)))):
		// Code and message are believed: they are those of Amazon's XML API, which this one follows.
		xmlError(w, http.StatusBadRequest, "ExpiredToken", "The provided token has expired.")
	default:
		return false
	}
	return true
}

// signedURL verifies a signature over method, path, query and headers
// (https://cloud.google.com/storage/docs/authentication/canonical-requests).
func (s *Server) signedURL(r *http.Request, q url.Values) bool {
	signature, err := hex.DecodeString(q.Get("X-Goog-Signature"))
	account, scope, _ := strings.Cut(q.Get("X-Goog-Credential"), "/")
	s.mu.Lock()
	own := s.account
	s.mu.Unlock()
	if err != nil || account != own.email || own.deleted || q.Get("X-Goog-Algorithm") != algorithm {
		return false
	}
	path, _, _ := strings.Cut(r.RequestURI, "?")
	canonical := sha256.Sum256([]byte(strings.Join([]string{
		r.Method, path, canonicalQuery(q), canonicalHeaders(r, q.Get("X-Goog-SignedHeaders")), q.Get("X-Goog-SignedHeaders"), "UNSIGNED-PAYLOAD",
	}, "\n")))
	digest := sha256.Sum256([]byte(algorithm + "\n" + q.Get("X-Goog-Date") + "\n" + scope + "\n" + hex.EncodeToString(canonical[:])))
	return rsa.VerifyPKCS1v15(&own.key.PublicKey, crypto.SHA256, digest[:], signature) == nil
}

func canonicalQuery(q url.Values) string {
	var pairs []string
	for name, values := range q {
		if name != "X-Goog-Signature" {
			pairs = append(pairs, escapeAll(name)+"="+escapeAll(values[0]))
		}
	}
	slices.Sort(pairs)
	return strings.Join(pairs, "&")
}

func escapeAll(text string) string { return strings.ReplaceAll(url.QueryEscape(text), "+", "%20") }

// canonicalHeaders writes the signed headers, each on a line. The vendor's hosts have no ports, and its SDKs sign none.
func canonicalHeaders(r *http.Request, names string) string {
	var lines strings.Builder
	for name := range strings.SplitSeq(names, ";") {
		value := r.Header.Get(name)
		if name == "host" {
			value, _, _ = strings.Cut(r.Host, ":")
		}
		lines.WriteString(name + ":" + strings.TrimSpace(value) + "\n")
	}
	return lines.String()
}
