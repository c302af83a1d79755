//go:build integration && nightly

package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/test/sink"
)

// Failures go to the spool as other records do, so memory does not depend on how many there are.
func TestFigureMemoryOfFailures(t *testing.T) {
	parallelInCI(t)
	objects, store := size(100_000, 2_000), sink.New(sink.Options{})
	serve := func(bucket string, h http.HandlerFunc) string {
		server := httptest.NewServer(h)
		t.Cleanup(server.Close)
		return fmt.Sprintf(`{url: "s3://%s/?endpoint=%s&region=us-east-1&path_style=true", access_key: ak, secret_key: sk}`, bucket, server.URL)
	}
	from := serve(fmt.Sprintf("syn%d-1", objects), store.ServeHTTP)
	to := serve("to", func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			store.ServeHTTP(w, r)
			return
		}
		io.Copy(io.Discard, r.Body)
		http.Error(w, "<Error><Code>KeyTooLongError</Code><Message>Your key is too long.</Message></Error>", http.StatusBadRequest)
	})
	path := filepath.Join(t.TempDir(), "job.yaml")
	if err := os.WriteFile(path, fmt.Appendf(nil, "source: %s\ndestination: %s\nmax_failures: %d\n", from, to, objects), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := command{}
	r := cmd.run(t, "import", path, "--json", "--yes").want(t, 3)
	if doc := r.document(t); doc.Objects["failed"] != int64(objects) {
		t.Errorf("object counts = %v, want %d failed", doc.Objects, objects)
	}
	record(t, !t.Failed() && r.maxRSS < maxMemory, fmt.Sprintf("%d objects that fail, default settings", objects), "< 256 MiB of resident memory",
		fmt.Sprintf("%d MiB at most", r.maxRSS>>20))
}
