//go:build integration

package localcmd_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/file"
)

// TestRestartRemovesTemporaryFiles starts a job over that a crash interrupted amid its writes, at the same destination and at another one.
func TestRestartRemovesTemporaryFiles(t *testing.T) {
	t.Parallel()
	for _, other := range []bool{false, true} {
		b := treetest.NewBench(t)
		var nonce string
		b.App.Stores["file"] = store.Provider{Validate: file.Validate, Open: func(ctx context.Context, cfg store.Config) (store.Destination, error) {
			if cfg.Role == store.RoleDestination && nonce == "" {
				nonce = cfg.Nonce
			}
			return file.Open(ctx, cfg)
		}}
		b.Run(exitcode.OK, "import", b.Src, b.Dst, "--id", "x")
		left := filepath.Join(b.Dst, "deep", "er", store.TempPrefix+nonce+"-3.17"+store.TempSuffix)
		foreign := filepath.Join(b.Dst, store.TempPrefix+strings.Repeat("f", 32)+"-3.17"+store.TempSuffix)
		for _, path := range []string{left, foreign} {
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte("half"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		to := b.Dst
		if other {
			to = filepath.Join(b.Dir, "other")
		}
		b.Run(exitcode.OK, "import", b.Src, to, "--id", "x", "--restart")
		if _, err := os.Stat(left); !os.IsNotExist(err) {
			t.Errorf("other destination: %v: the temporary file is still there: %v", other, err)
		}
		if _, err := os.Stat(foreign); err != nil {
			t.Errorf("another job's temporary file is gone: %v", err)
		}
		if other {
			continue
		}
		out, _ := b.Run(exitcode.OK, "import", b.Dst, filepath.Join(b.Dir, "copy"))
		output.Contains(t, "stdout", out, "1  temporary file created by Brigade")
		if _, err := os.Stat(filepath.Join(b.Dir, "copy", filepath.Base(foreign))); !os.IsNotExist(err) {
			t.Errorf("a temporary file was copied as an object: %v", err)
		}
	}
}

// TestListTakesNoDestination gives a list job a second place, in each way to ask for a list.
func TestListTakesNoDestination(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, args := range [][]string{{"--type", "list"}, {"--set", "type=list"}} {
		_, errs := b.Run(exitcode.OK, append([]string{"import", b.Src, b.Dst}, args...)...)
		output.Contains(t, "stderr", errs, "warning: DST is ignored")
	}
}
