//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestDryRunNamesIdlePatterns: a dry run is how people try a filter.
func TestDryRunNamesIdlePatterns(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	out, _ := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--dry-run", "--exclude", "1", "--exclude", "**/tmp", "--exclude", "cache/")
	output.Contains(t, "the plan", out, "pattern matched no keys: exclude **/tmp\n", "pattern matched no keys: exclude cache/\n")
	if strings.Contains(out, "exclude 1") {
		t.Errorf("a pattern that matched is named:\n%s", out)
	}
}

// TestQuietTellsOfIdleIncludes: a job that includes nothing has not gone well. One whose excludes have nothing to do has.
func TestQuietTellsOfIdleIncludes(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	out, _ := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--quiet", "--include", "*.JPG")
	output.Contains(t, "the report", out, "pattern matched no keys: include *.JPG")
	if out, _ = b.Run(exitcode.OK, "import", b.Src, b.Dst, "--quiet", "--exclude", "*.tmp", "--min-size", "1GB"); out != "" {
		t.Errorf("stdout with --quiet = %q, want it empty", out)
	}
}

// TestReplacedPatternsAreNamed: what they left out is copied now.
func TestReplacedPatternsAreNamed(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	_, errs := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--dry-run", "--set", "filter.exclude=1", "--set", "filter.exclude=2")
	output.Contains(t, "--set twice", errs, "filter.exclude: --set replaces 1;")
	_, errs = b.Run(exitcode.OK, "import", b.Src, b.Dst, "--dry-run", "--set", "filter.exclude=*.a,*.b", "--exclude", "*.a, *.b, *.c")
	if strings.Contains(errs, " replaces ") {
		t.Errorf("nothing is lost, and it says %q", errs)
	}
}

// TestPatternOfSkippedLink: a link is left out anyway, and yet the pattern that names it is no slip.
func TestPatternOfSkippedLink(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	if err := os.Symlink("d", filepath.Join(b.Src, "latest")); err != nil {
		t.Fatal(err)
	}
	for _, more := range []string{"--dry-run", "--yes"} {
		if out, _ := b.Run(exitcode.OK, "import", b.Src, b.Dst, "--exclude", "latest", more); strings.Contains(out, "pattern matched no keys") {
			t.Errorf("with %s: output contains an unexpected \"pattern matched no keys\" warning:\n%s", more, out)
		}
	}
}
