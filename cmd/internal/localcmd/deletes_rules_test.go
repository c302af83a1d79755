//go:build integration

package localcmd_test

import (
	"encoding/json"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// dryRun returns the result of a dry run with these flags.
func dryRun(b *treetest.Bench, flags ...string) (p plan.DryRun) {
	b.T.Helper()
	out, _ := b.Run(exitcode.OK, append([]string{"import", b.Src, b.Dst, "--dry-run", "--json"}, flags...)...)
	if err := json.Unmarshal([]byte(out), &p); err != nil {
		b.T.Fatalf("decode %q: %v", out, err)
	}
	return p
}

// wantFiles checks that each pattern matches one file of the destination, with this content.
func wantFiles(b *treetest.Bench, content string, patterns ...string) {
	b.T.Helper()
	for _, pattern := range patterns {
		names, _ := filepath.Glob(filepath.Join(b.Dst, pattern))
		if len(names) != 1 {
			b.T.Errorf("Glob(%s) = %q, want one file", pattern, names)
			continue
		}
		if got, err := os.ReadFile(names[0]); string(got) != content {
			b.T.Errorf("ReadFile(%s) = %q, %v, want %q", pattern, got, err, content)
		}
	}
}

var deleteAll = []string{"--delete", "--set", "delete.max_share=100%"}
