package tree_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestFlagWithoutItsValue: --exclude $UNSET --dry-run must not copy.
func TestFlagWithoutItsValue(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, line := range [][]string{
		{"import", b.Src, b.Dst, "--exclude", "--dry-run"}, {"import", "--id", "--type=verify", b.Src, b.Dst}, {"ctl", "add", b.Src, b.Dst, "--include", "--json"},
		{"import", b.Src, b.Dst, "--exclude", "--help"}, {"import", b.Src, b.Dst, "--exclude", "-h"},
	} {
		_, errs := b.Run(exitcode.Usage, line...)
		output.Contains(t, "the error", errs, "needs a value")
	}
	b.Run(exitcode.OK, "import", b.Src, b.Dst, "--dry-run", "--exclude=--quiet", "--exclude", "--odd", "--delete", "--yes")
}

// TestZerosBeforeNumbers: no number on a command line is octal.
func TestZerosBeforeNumbers(t *testing.T) {
	t.Parallel()
	shown := treetest.NewBench(t).ShownConfig("--concurrency", "010", "--peer-port=07891", "--name", "010")
	for name, want := range map[string]string{"concurrency": "10", "peer-port": "7891", "name": "010"} {
		if shown[name].Value != want {
			t.Errorf("%s is %q, want %q", name, shown[name].Value, want)
		}
	}
}

// TestOwnFoldersAsTyped: a shell leaves the ~ of --state-dir=~/x alone, and docker the quotes in a file of variables.
func TestOwnFoldersAsTyped(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for _, dir := range []string{"~/state", `"/srv/state"`, "s3://bucket/state"} {
		b.Run(exitcode.Usage, "import", b.Src, b.Dst, "--state-dir="+dir)
		b.Run(exitcode.Usage, "node", "start", "--print-config", "--data="+dir)
	}
}
