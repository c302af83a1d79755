//go:build integration

package oss

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/memory"
	"github.com/bucketbrigade/brigade/test/fakes/recorded"
)

// TestVendorsJavaScript replays what the vendor's SDK for JavaScript sent, and looks for what it reads of the answers.
func TestVendorsJavaScript(t *testing.T) {
	at := time.Date(2026, 12, 18, 6, 33, 55, 0, time.UTC)
	s := New(Options{
		AccessKey: "akxx", SecretKey: "skxx", Domain: "oss-cn-hangzhou.aliyuncs.com", Bound: map[string]string{"localhost": "bkt"},
		Now: func() time.Time { return at },
	})
	b := s.NewBucket("bkt")
	for _, key := range []string{"src", "copy"} {
		if err := b.Put(&memory.Object{Key: key, Data: make([]byte, smallestPart), Type: typeNormal, Class: "Standard", Header: http.Header{}}, nil); err != nil {
			t.Fatal(err)
		}
	}
	reads := map[string]func(w *httptest.ResponseRecorder) bool{
		"v1 list":      func(w *httptest.ResponseRecorder) bool { return strings.Contains(w.Body.String(), "<Owner><ID>") },
		"v1 copy part": func(w *httptest.ResponseRecorder) bool { return w.Header().Get("Etag") != "" },
		"v1 list of version 2": func(w *httptest.ResponseRecorder) bool {
			return !strings.Contains(w.Body.String(), "<Owner>")
		},
	}
	all := recorded.Requests(t, "ali-oss-6.23.0.txt")
	if len(all) != 10 {
		t.Errorf("%d requests, want 10", len(all))
	}
	for _, r := range all {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, r.HTTP())
		if code := codeOf(w); code != "" {
			t.Errorf("%s: error code = %s, want none", r.Name, code)
		} else if read := reads[r.Name]; read != nil && !read(w) {
			t.Errorf("%s: response does not have the expected content: %v %s", r.Name, w.Header(), w.Body)
		}
		w = httptest.NewRecorder()
		forged := r.HTTP()
		forged.Header.Set("X-Oss-Meta-Forged", "1")
		s.ServeHTTP(w, forged)
		if code := codeOf(w); code != "SignatureDoesNotMatch" {
			t.Errorf("%s with another header: %q", r.Name, code)
		}
	}
}
