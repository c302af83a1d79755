package azblob

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

const (
	testAccount = "brigadetest"
	testSecret  = "c2VjcmV0IG9mIHRoZSBhY2NvdW50IGZvciB0ZXN0cw=="
)

// A signature covers all that matters: changed in any part, it is another.
func TestSignatureCoversTheRequest(t *testing.T) {
	key := []byte("key")
	fresh := func() *http.Request {
		req, err := http.NewRequest(http.MethodPut, "https://a.blob.core.windows.net/c/b?comp=block&blockid=QQ%3D%3D", strings.NewReader("x"))
		if err != nil {
			t.Fatal(err)
		}
		req.Header.Set("X-Ms-Date", time.Unix(1700000000, 0).UTC().Format(http.TimeFormat))
		req.Header.Set("X-Ms-Meta-A", "1")
		return req
	}
	signature := func(change func(*http.Request)) string {
		req := fresh()
		change(req)
		sign(req, "a", key)
		return req.Header.Get("Authorization")
	}
	plain := signature(func(*http.Request) {})
	for name, change := range map[string]func(*http.Request){
		"method":    func(r *http.Request) { r.Method = http.MethodGet },
		"path":      func(r *http.Request) { r.URL.Path = "/c/c" },
		"parameter": func(r *http.Request) { r.URL.RawQuery = "comp=block&blockid=QUE%3D" },
		"metadata":  func(r *http.Request) { r.Header.Set("X-Ms-Meta-A", "2") },
		"date":      func(r *http.Request) { r.Header.Set("X-Ms-Date", "x") },
		"length":    func(r *http.Request) { r.ContentLength = 2 },
		"range":     func(r *http.Request) { r.Header.Set("Range", "bytes=0-1") },
		"condition": func(r *http.Request) { r.Header.Set("If-Match", `"x"`) },
		"absence":   func(r *http.Request) { r.Header.Set("If-None-Match", "*") },
		"md5":       func(r *http.Request) { r.Header.Set("Content-Md5", "x") },
		"type":      func(r *http.Request) { r.Header.Set("Content-Type", "x") },
	} {
		if signature(change) == plain {
			t.Errorf("another %s has the same signature", name)
		}
	}
}
