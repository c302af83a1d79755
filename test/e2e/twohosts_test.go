//go:build integration

package e2e_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestURLsOfSeveralHosts: a host that breaks off costs its own URLs, wherever they stand in the list, and no others.
func TestURLsOfSeveralHosts(t *testing.T) {
	busy.Parallel(t)
	good := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = w.Write([]byte(r.URL.Path)) }))
	t.Cleanup(good.Close)
	bad := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	t.Cleanup(bad.Close)
	list := writeLines(t, good.URL+"/ a/1", bad.URL+"/ b/1", good.URL+"/ a/2", bad.URL+"/ b/2", good.URL+"/ a/3")
	c, to := command{}, filepath.Join(t.TempDir(), "to")
	d := c.run(t, "import", "urllist:"+list+"?columns=1,2", to, "--json", "--yes").want(t, 3).document(t)
	if d.Objects["copied"] != 3 || d.Objects["failed"] != 2 {
		t.Errorf("object counts = %+v, want 3 copied and 2 failed", d.Objects)
	}
	for _, key := range []string{"a/1", "a/2", "a/3"} {
		if text, err := os.ReadFile(filepath.Join(to, key)); err != nil || string(text) != "/"+key {
			t.Errorf("ReadFile(%s) = %q, %v; want %q", key, text, err, "/"+key)
		}
	}
}
