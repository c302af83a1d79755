//go:build integration

package localcmd_test

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// planned is the report of a plan that names something. Files that came right before a pass stay in it, so there may be some that do not.
func planned(b *treetest.Bench) (out string) {
	b.T.Helper()
	for end := time.Now().Add(treetest.Patience); !strings.Contains(out, "selected for deletion"); {
		if time.Now().After(end) {
			b.T.Fatalf("nothing is to be deleted: %s", out)
		}
		out, _ = b.Run(exitcode.OK, "import", b.Src, b.Dst, "--delete=plan")
	}
	return out
}

// aged waits until what was written before is older than what a pass spares for having come right before it.
func aged(t *testing.T) {
	t.Helper()
	select {
	case <-time.After(time.Second):
	case <-t.Context().Done():
	}
}
