//go:build integration

package cos

import (
	"encoding/xml"
	"hash/crc64"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/recorded"
)

// codeOf is the code of an error answer, "" for others.
func codeOf(w *httptest.ResponseRecorder) string {
	var doc struct{ Code string }
	if w.Code < 300 || xml.Unmarshal(w.Body.Bytes(), &doc) != nil {
		return strings.TrimPrefix(strconv.Itoa(w.Code), "200")
	}
	return doc.Code
}

// rebuild makes a request as a server would see it.
func rebuild(t *testing.T, method, host, target, body string, header map[string]string) *http.Request {
	t.Helper()
	r := recorded.HTTP(method, host, target, body, header)
	r.ContentLength = -1
	if n, err := strconv.ParseInt(header["Content-Length"], 10, 64); err == nil {
		r.ContentLength = n
	}
	return r
}

// vector is one published signature.
type vector struct {
	Name, Want string
	Inputs     struct {
		Method, Host, Path, Query, Span, Authorization string
		AccessKey                                      string `json:"access_key"`
		SecretKey                                      string `json:"secret_key"`
		Headers                                        map[string]string
	}
}

func vectors(t *testing.T) (all []vector) {
	t.Helper()
	recorded.Vectors(t, "cos-vectors.json", &all)
	return all
}

// TestPublishedVectors: what the vendor prints as signed is accepted, and nothing else.
func TestPublishedVectors(t *testing.T) {
	signed := 0
	for _, v := range vectors(t) {
		in := v.Inputs
		if in.Authorization == "" {
			if got := strconv.FormatUint(crc64.Checksum([]byte("123456789"), crc64.MakeTable(crc64.ECMA)), 10); got != v.Want {
				t.Errorf("%s: %s, want %s", v.Name, got, v.Want)
			}
			continue
		}
		signed++
		from, to, ok := span(in.Span)
		if !ok {
			t.Fatalf("%s: cannot parse time span %q", v.Name, in.Span)
		}
		now := from.Add(time.Minute)
		s := New(Options{AccessKey: in.AccessKey, SecretKey: in.SecretKey, Now: func() time.Time { return now }})
		try := func(change func(*http.Request)) string {
			r := rebuild(t, in.Method, in.Host, "/?"+in.Query, "", in.Headers)
			r.URL.Path = in.Path
			r.Header.Set("Authorization", in.Authorization)
			change(r)
			if bad := s.authenticate(r); bad != nil {
				return bad.code
			}
			return ""
		}
		if code := try(func(*http.Request) {}); code != "" {
			t.Errorf("%s: error code = %s, want none", v.Name, code)
		}
		for what, change := range map[string]func(*http.Request){
			"path": func(r *http.Request) { r.URL.Path += "x" }, "method": func(r *http.Request) { r.Method = http.MethodDelete },
			"host": func(r *http.Request) { r.Host = "x" + r.Host }, "parameter": func(r *http.Request) { r.URL.RawQuery += "&acl" },
			"header": func(r *http.Request) { r.Header.Set("X-Cos-Acl", "public-read") },
		} {
			if code := try(change); code != "SignatureDoesNotMatch" {
				t.Errorf("%s with another %s: %q, want SignatureDoesNotMatch", v.Name, what, code)
			}
		}
		for at, want := range map[time.Time]string{from.Add(-time.Hour): "RequestTimeTooSkewed", to.Add(time.Second): "AccessDenied"} {
			now = at
			if code := try(func(*http.Request) {}); code != want {
				t.Errorf("%s at %v: %q, want %s", v.Name, at, code, want)
			}
		}
	}
	if signed != 3 {
		t.Errorf("%d signed vectors, want 3", signed)
	}
}

// TestRecordedRequests replays what the vendor's SDK sent: each passes the verifier, and with any signed part changed none does.
func TestRecordedRequests(t *testing.T) {
	all := recorded.Requests(t, "cos-go-sdk-v5-0.7.70.txt")
	if len(all) != 11 {
		t.Fatalf("%d requests, want 11", len(all))
	}
	for _, r := range all {
		_, rest, _ := strings.Cut(r.Header["Authorization"], "q-sign-time=")
		text, _, _ := strings.Cut(rest, "&")
		from, to, ok := span(text)
		if !ok {
			t.Fatalf("%s: cannot parse time span %q", r.Name, text)
		}
		now := from.Add(time.Minute)
		s := New(Options{AccessKey: "AKIDxx", SecretKey: "skxx", Bound: map[string]string{"127.0.0.1": "bkt-1250000000"}, Now: func() time.Time { return now }})
		s.NewBucket("bkt-1250000000")
		send := func(change func(*http.Request)) string {
			req := rebuild(t, r.Method, r.Host, r.Target, r.Body, r.Header)
			change(req)
			w := httptest.NewRecorder()
			s.ServeHTTP(w, req)
			return codeOf(w)
		}
		switch code := send(func(*http.Request) {}); code {
		case "", "204", "404", "NoSuchKey", "NoSuchUpload": // the stub had what is not here
		default:
			t.Errorf("%s: %s %s returned error code %s, want the request accepted", r.Name, r.Method, r.Target, code)
		}
		changes := map[string]func(*http.Request){
			"new header": func(req *http.Request) { req.Header.Set("X-Cos-Meta-Forged", "1") },
			"host":       func(req *http.Request) { req.Host = "127.0.0.1:1" },
			"query":      func(req *http.Request) { q := req.URL.Query(); q.Set("versionId", "x"); req.URL.RawQuery = q.Encode() },
			"path":       func(req *http.Request) { req.URL.Path += "x"; req.URL.RawPath = "" },
			"method":     func(req *http.Request) { req.Method = http.MethodPatch },
		}
		_, list, _ := strings.Cut(r.Header["Authorization"], "q-header-list=")
		list, _, _ = strings.Cut(list, "&")
		for name := range strings.SplitSeq(list, ";") {
			switch name {
			case "host":
			case "content-length":
				changes[name] = func(req *http.Request) { req.ContentLength++ }
			default:
				changes[name] = func(req *http.Request) { req.Header.Set(name, "forged") }
				changes["no "+name] = func(req *http.Request) { req.Header.Del(name) }
			}
		}
		for what, change := range changes {
			code := send(change)
			if r.Method == http.MethodHead && code == "403" {
				continue // it has no body
			}
			if code != "SignatureDoesNotMatch" {
				t.Errorf("%s: %s %s with another %s: %q, want SignatureDoesNotMatch", r.Name, r.Method, r.Target, what, code)
			}
		}
		now = to.Add(time.Minute)
		if code := send(func(*http.Request) {}); code != "AccessDenied" && code != "403" {
			t.Errorf("%s: after its time: %q", r.Name, code)
		}
	}
}
