//go:build integration

package bos

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/recorded"
)

// codeOf is the code of an error answer, "" for others; those to HEAD tell their status only.
func codeOf(w *httptest.ResponseRecorder, method string) string {
	if w.Code < 300 {
		return ""
	}
	var doc struct{ Code string }
	if method == http.MethodHead || json.Unmarshal(w.Body.Bytes(), &doc) != nil {
		return strconv.Itoa(w.Code)
	}
	return doc.Code
}

// TestPublishedVectors: what the vendor prints as signed is computed here, and what differs is not.
func TestPublishedVectors(t *testing.T) {
	var vectors []struct {
		Name, Want string
		Inputs     struct {
			Method, Host, Path, Query, Authorization, Prefix string
			SecretKey                                        string `json:"secret_key"`
			Length                                           int64
			Headers                                          map[string]string
		}
	}
	recorded.Vectors(t, "bos-vectors.json", &vectors)
	signed := 0
	for _, v := range vectors {
		in := v.Inputs
		if in.Prefix != "" {
			if got := hexMAC(in.SecretKey, in.Prefix); got != v.Want {
				t.Errorf("%s: %s, want %s", v.Name, got, v.Want)
			}
			continue
		}
		signed++
		r := recorded.HTTP(in.Method, in.Host, in.Path+"?"+in.Query, "", in.Headers)
		r.ContentLength = in.Length
		r.Header.Set("Authorization", in.Authorization)
		s := New(Options{SecretKey: in.SecretKey})
		sig, bad := s.signatureOf(r)
		if bad != nil || sig == nil || sig.computed != v.Want || sig.given != v.Want {
			t.Errorf("%s: %+v, %v, want %s", v.Name, sig, bad, v.Want)
		}
		r.URL.Path += "x"
		if sig, bad := s.signatureOf(r); bad != nil || sig.computed == v.Want {
			t.Errorf("%s, another path: %+v, %v", v.Name, sig, bad)
		}
	}
	if signed != 3 {
		t.Errorf("%d signed vectors, want 3", signed)
	}
}

// TestRecordedRequests replays what the vendor's SDK sent: each passes the verifier, and none does with a header, the query,
// the path, the method or the host changed, or when it has become old.
func TestRecordedRequests(t *testing.T) {
	all := recorded.Requests(t, "bce-sdk-go.txt")
	if len(all) != 11 {
		t.Fatalf("%d requests, want 11", len(all))
	}
	for _, r := range all {
		at, err := time.Parse(timeISO, r.Header["X-Bce-Date"])
		if err != nil {
			t.Fatal(err)
		}
		s := New(Options{AccessKey: "akxx", SecretKey: "skxx", Now: func() time.Time { return at }})
		s.NewBucket("bkt")
		send := func(change func(*http.Request)) string {
			req := r.HTTP()
			change(req)
			w := httptest.NewRecorder()
			s.ServeHTTP(w, req)
			return codeOf(w, req.Method)
		}
		switch code := send(func(*http.Request) {}); code {
		case "", "NoSuchKey", "NoSuchUpload", "404": // the stub had what is not here
		case "NotImplemented": // a listing by folders
			if r.Name != "list" {
				t.Errorf("%s: error code = %s, want that code only for the list request", r.Name, code)
			}
		default:
			t.Errorf("%s: %s %s returned error code %s, want the request accepted", r.Name, r.Method, r.Target, code)
		}
		for what, change := range map[string]func(*http.Request){
			"a header more":  func(req *http.Request) { req.Header.Set("X-Bce-Meta-Forged", "1") },
			"another type":   func(req *http.Request) { req.Header.Set("Content-Type", "text/forged") },
			"another date":   func(req *http.Request) { req.Header.Set("X-Bce-Date", "2026-11-21T01:12:56Z") },
			"another query":  func(req *http.Request) { req.URL.RawQuery += "&versionId=forged" },
			"another path":   func(req *http.Request) { req.URL.Path += "x" },
			"another method": func(req *http.Request) { req.Method = http.MethodPatch },
			"another host":   func(req *http.Request) { req.Host = "127.0.0.2" },
			"another lifetime": func(req *http.Request) {
				req.Header.Set("Authorization", strings.Replace(req.Header.Get("Authorization"), "/1800/", "/1801/", 1))
			},
		} {
			if code := send(change); code != "SignatureDoesNotMatch" && (r.Method != http.MethodHead || code != "403") {
				t.Errorf("%s: %s %s with %s: %q, want SignatureDoesNotMatch", r.Name, r.Method, r.Target, what, code)
			}
		}
		for what, later := range map[string]time.Duration{"behind": -20 * time.Minute, "old": 31 * time.Minute} {
			was := at
			at = at.Add(later)
			if code := send(func(*http.Request) {}); code != "RequestExpired" && (r.Method != http.MethodHead || code != "400") {
				t.Errorf("%s: with a server whose clock is %s: %q", r.Name, what, code)
			}
			at = was
		}
	}
}
