//go:build integration

package oss

import (
	"encoding/xml"
	"hash/crc64"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/recorded"
)

// codeOf is the code of an error answer, "" for others.
func codeOf(w *httptest.ResponseRecorder) string {
	var doc struct{ Code string }
	if w.Code < 300 || xml.Unmarshal(w.Body.Bytes(), &doc) != nil {
		return ""
	}
	return doc.Code
}

// TestPublishedVectors: what the vendor prints as signed is accepted, and nothing else.
func TestPublishedVectors(t *testing.T) {
	var vectors []struct {
		Name, Want string
		Inputs     struct {
			Method, Host, Path, Query, Authorization string
			AccessKey                                string `json:"access_key"`
			SecretKey                                string `json:"secret_key"`
			Headers                                  map[string]string
		}
	}
	recorded.Vectors(t, "oss-vectors.json", &vectors)
	signed := 0
	for _, v := range vectors {
		in := v.Inputs
		if in.Authorization == "" {
			if got := strconv.FormatUint(crc64.Checksum([]byte("123456789"), crc64.MakeTable(crc64.ECMA)), 10); got != v.Want {
				t.Errorf("%s: %s, want %s", v.Name, got, v.Want)
			}
			continue
		}
		signed++
		r := recorded.HTTP(in.Method, in.Host, "/?"+in.Query, "", in.Headers)
		r.URL.Path = in.Path
		r.Header.Set("Authorization", in.Authorization)
		at, err := http.ParseTime(in.Headers["x-oss-date"])
		if err != nil {
			at, err = time.Parse(timeV4, in.Headers["x-oss-date"])
		}
		if err != nil {
			t.Fatal(err)
		}
		s := New(Options{AccessKey: in.AccessKey, SecretKey: in.SecretKey, Domain: "oss-cn-hangzhou.aliyuncs.com", Now: func() time.Time { return at }})
		target, bad := s.targetOf(r)
		if bad != nil {
			t.Fatalf("%s: targetOf() error = %s, want nil", v.Name, bad.message)
		}
		if bad := s.authenticate(r, target); bad != nil {
			t.Errorf("%s: authenticate() = %s %s, want nil", v.Name, bad.code, bad.message)
		}
		target.key += "x"
		if bad := s.authenticate(r, target); bad == nil || bad.code != "SignatureDoesNotMatch" {
			t.Errorf("%s, another key: %v, want SignatureDoesNotMatch", v.Name, bad)
		}
	}
	if signed != 2 {
		t.Errorf("%d signed vectors, want 2", signed)
	}
}

// TestRecordedRequests replays what the vendor's SDKs sent: each passes the verifier, and with one header, the query or the
// path changed none does.
func TestRecordedRequests(t *testing.T) {
	for name, want := range map[string]int{
		"aliyun-oss-go-sdk-3.0.2-v1.txt": 9, "aliyun-oss-go-sdk-3.0.2-v4.txt": 9, "alibabacloud-oss-go-sdk-v2-V4.txt": 3,
	} {
		t.Run(name, func(t *testing.T) {
			all := recorded.Requests(t, name)
			if len(all) < want {
				t.Fatalf("%d requests, want at least %d", len(all), want)
			}
			for _, r := range all {
				at, err := http.ParseTime(r.Header["Date"])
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
					return codeOf(w)
				}
				switch code := send(func(*http.Request) {}); code {
				case "", "NoSuchKey", "NoSuchUpload": // the stub had what is not here
				default:
					t.Errorf("%s: %s %s returned error code %s, want the request accepted", r.Name, r.Method, r.Target, code)
				}
				for what, change := range map[string]func(*http.Request){
					"header": func(req *http.Request) { req.Header.Set("X-Oss-Meta-Forged", "1") },
					"type":   func(req *http.Request) { req.Header.Set("Content-Type", "text/forged") },
					"query":  func(req *http.Request) { req.URL.RawQuery = forged(req.URL.Query()) },
					"path":   func(req *http.Request) { req.URL.Path += "x" },
					"method": func(req *http.Request) { req.Method = http.MethodPatch },
				} {
					if code := send(change); code != "SignatureDoesNotMatch" {
						t.Errorf("%s: %s %s with another %s: %q, want SignatureDoesNotMatch", r.Name, r.Method, r.Target, what, code)
					}
				}
				if code := send(func(req *http.Request) { at = at.Add(20 * time.Minute) }); code != "RequestTimeTooSkewed" {
					t.Errorf("%s: 20 minutes later: %q", r.Name, code)
				}
			}
		})
	}
}

// forged adds a subresource, which both versions sign.
func forged(q url.Values) string {
	q.Set("versionId", "forged")
	return q.Encode()
}
