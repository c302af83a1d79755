//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestFilterWarningsReachStderr(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, mode := range [][]string{nil, {"--quiet"}, {"--json"}, {"--quiet", "--json"}, {"--quiet", "--dry-run"}, {"--json", "--dry-run"}} {
		args := []string{"import", b.Src, b.Dst, "--exclude", "*.pme", "--exclude", "tmp, *.bin", "--set", "filter.exclude=old"}
		_, errs := b.Run(exitcode.OK, append(args, mode...)...)
		output.Contains(t, "stderr", errs, `warning: filter.exclude: "tmp, *.bin" is treated as a single pattern`, "replaces old")
		if strings.Contains(errs, "warning: pattern matched no keys: exclude *.pme\n") == slices.Contains(mode, "--quiet") {
			t.Errorf("with %q, stderr = %q, want the unmatched pattern only without --quiet", mode, errs)
		}
	}
}

func TestAmbiguousPatternNeverDeletesMore(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ flag, pattern, kept, deleted string }{
		{"--exclude", "tmp, *.bin", "x/a.bin", "stale"},
		{"--exclude", "cache,tmp", "x/tmp/a", "stale"},
		{"--exclude", "x/old, backup-*", "backup-1/a", "stale"},
		{"--exclude", "x/a,b.csv", "x/a,b.csv", "stale"},
		{"--exclude", `tmp\, *.bin`, "tmp, a.bin", "a.bin"},
		{"--exclude", "*,*", "a,b", "stale"},
		{"--exclude", "#recycle/\n*.pem", "#recycle/a", "stale"},
		{"--exclude", "#Old Photos/\n*.pem", "#Old Photos/a", "stale"},
		{"--exclude", "*.{key, pem}", "old.pem", "stale"},
		{"--exclude", "{tmp, cache}", "x/cache/a", "stale"},
		{"--exclude", "{./a/**,/b/**}", "b/a", "stale"},
		{"--exclude", "Old ", "Old /a", "stale"},
		{"--include", "#recycle/\n*.pem", "#recycle/a", "a.pem"},
		{"--include", "*.{key, pem}", "a. pem", "a.key"},
		{"--include", "*[0-9],[0-9]*", "2020.pdf", "1,000.txt"},
		{"--include", "Invoice, *.pdf", "other.pdf", "Invoice, 1.pdf"},
		{"--include", "x/a,*.csv", "other.csv", ""},
		{"--include", "*.jpg,*.png", "stale", "a.png"},
	} {
		t.Run(c.flag+" "+c.pattern, func(t *testing.T) {
			t.Parallel()
			b := treetest.NewBench(t)
			b.Write("../dst/"+c.kept, "old")
			if c.deleted != "" {
				b.Write("../dst/"+c.deleted, "old")
			}
			aged(t)
			args := []string{"import", b.Src, b.Dst, c.flag, c.pattern, "--delete", "--set", "delete.max_share=100%"}
			if c.flag == "--include" {
				args = append(args, "--include", "d/**") // a job that selects no source object deletes nothing
			}
			b.Run(exitcode.OK, args...)
			if _, err := os.Stat(filepath.Join(b.Dst, c.kept)); err != nil {
				t.Errorf("Stat(%q) = %v, want the file kept", c.kept, err)
			}
			if _, err := os.Stat(filepath.Join(b.Dst, c.deleted)); c.deleted != "" && !os.IsNotExist(err) {
				t.Errorf("Stat(%q) = %v, want the file deleted", c.deleted, err)
			}
		})
	}
}
