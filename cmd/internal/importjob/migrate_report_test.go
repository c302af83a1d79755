//go:build integration

package importjob_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/exitcode"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestReportOfMigrationIncludesItsCheck(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers() // The bench's destination has no owners.
	file, extra := filepath.Join(b.Dir, "report.html"), filepath.Join(b.Dst, "extra")
	page := func() string {
		text, err := os.ReadFile(file)
		mustSucceed(t, err)
		return string(text)
	}
	mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(extra, nil, 0o600))
	final := []string{"migrate", b.Src, b.Dst, "--id", "m", "--delete=off", "--final", "--yes", "-o", file}
	b.Run(exitcode.Differs, final...)
	b.Run(exitcode.OK, "ctl", "report", "m", "-o", file)
	output.Contains(t, "the report after a failed check", page(), "<strong>No</strong>", "The final check found differences")

	mustSucceed(t, os.Remove(extra))
	b.Run(exitcode.OK, append(final, "--lang", "zh")...)
	output.Contains(t, "the report after a successful check", page(), "<strong>可以，", "<b>100%</b>", "2 轮全量同步")
}

func TestWeakerCheckDoesNotReplaceAFailedOne(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("damaged", "good")
	b.Run(exitcode.OK, migration(b, "--yes")...)
	source, err := os.Stat(filepath.Join(b.Src, "damaged"))
	mustSucceed(t, err)
	damaged := filepath.Join(b.Dst, "damaged")
	mustSucceed(t, os.WriteFile(damaged, []byte("evil"), 0o600), os.Chtimes(damaged, source.ModTime(), source.ModTime()))
	out, _ := b.Run(exitcode.Differs, migration(b, "--final", "--yes", "-o", filepath.Join(b.Dir, "report.csv"))...)
	output.Contains(t, "the output of a failed check", out, "to copy the missing and different objects again, run this command")
	weak := []string{"--verify", "size", "--versions", "current"}
	finish(b, exitcode.Differs, append(weak, "--set", "compare=missing")...) // The pass keeps the damaged copy.
	finish(b, exitcode.OK, weak...)
	if text, err := os.ReadFile(damaged); string(text) != "good" {
		t.Errorf("the damaged copy has the content %q (%v), want it to be replaced", text, err)
	}
}
