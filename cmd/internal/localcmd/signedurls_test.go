//go:build integration

package localcmd_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestReportsHoldNoSignatures: people pass on the files that an import writes about its objects.
func TestReportsHoldNoSignatures(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores[store.ListScheme] = job.Providers()[store.ListScheme]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "refused") {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_, _ = fmt.Fprint(w, "content")
	}))
	defer server.Close()
	list := filepath.Join(b.Dir, "list.txt")
	if err := os.WriteFile(list, []byte(server.URL+"/a?sig=HUSH1\n"+server.URL+"/refused?sig=HUSH2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.Failed, "import", "urllist:"+list, b.Dst, "--yes")
	dec, err := zstd.NewReader(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer dec.Close()
	told := 0
	if err := filepath.WalkDir(b.Env["XDG_STATE_HOME"], func(path string, e fs.DirEntry, err error) error {
		if err != nil || !strings.Contains(e.Name(), ".jsonl") {
			return err
		}
		text, err := os.ReadFile(path)
		if err == nil && strings.HasSuffix(path, ".zst") {
			text, err = dec.DecodeAll(text, nil)
		}
		if told += bytes.Count(text, []byte(server.URL)); bytes.Contains(text, []byte("HUSH")) {
			t.Errorf("file %s contains the URL's secret: %s", e.Name(), text)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if told < 3 {
		t.Errorf("%d records name their URL, want those of both files", told)
	}
}
