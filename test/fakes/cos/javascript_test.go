//go:build integration

package cos

import (
	"net/http/httptest"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/fakes/recorded"
)

// TestVendorsJavaScript replays what the vendor's SDK for JavaScript sent, with the semicolons of a signed URL as they are.
func TestVendorsJavaScript(t *testing.T) {
	at := time.Unix(1797575635, 0)
	s := New(Options{AccessKey: "AKIDxx", SecretKey: "skxx", Bound: map[string]string{"127.0.0.1": "bkt-1250000000"}, Now: func() time.Time { return at }})
	s.NewBucket("bkt-1250000000")
	all := recorded.Requests(t, "cos-nodejs-sdk-v5-3.0.0.txt")
	if len(all) != 4 {
		t.Errorf("%d requests, want 4", len(all))
	}
	for _, r := range all {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, rebuild(t, r.Method, r.Host, r.Target, r.Body, r.Header))
		if code := codeOf(w); code != "" {
			t.Errorf("%s: error code = %s, want none", r.Name, code)
		}
		w = httptest.NewRecorder()
		forged := rebuild(t, r.Method, r.Host, r.Target, r.Body, r.Header)
		forged.URL.Path += "x"
		forged.URL.RawPath = ""
		s.ServeHTTP(w, forged)
		if code := codeOf(w); code != "SignatureDoesNotMatch" {
			t.Errorf("%s of another key: %q", r.Name, code)
		}
	}
}
