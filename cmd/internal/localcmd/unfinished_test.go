//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/output"
)

// writeStale creates a file that only the destination has, last modified a year ago.
func writeStale(t *testing.T, b *treetest.Bench, name string) {
	t.Helper()
	path, old := filepath.Join(b.Dst, name), time.Now().AddDate(-1, 0, 0)
	mustSucceed(t, os.MkdirAll(b.Dst, 0o755), os.WriteFile(path, []byte("stale"), 0o600), os.Chtimes(path, old, old))
}

func TestSinceFinishesFailedCopy(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	writeOld(t, b, "m/f", "x/f")
	writeStale(t, b, "m")
	writeStale(t, b, "x")
	args := []string{"import", b.Src, b.Dst, "--quiet"}
	b.Run(exitcode.Failed, args...)
	mustSucceed(t, os.Remove(filepath.Join(b.Dst, "m")), os.Remove(filepath.Join(b.Dst, "x")))

	_, errs := b.Run(exitcode.OK, append(args, "--since", time.Now().AddDate(0, 0, -2).Format(time.DateOnly))...)
	output.Contains(t, "stderr", errs, "repeat the earlier run")
	copiesWithWarning(t, b, "--since 24h --exclude x/f", "includes objects of any age", "m/f")
	copiesWithWarning(t, b, "--since 24h --exclude x/f", "repeat the earlier run")
	// The filtered pass could not settle the failures, so m/f is copied once more.
	copiesWithWarning(t, b, "--since 24h", "includes objects of any age", "m/f", "x/f")
	copiesAsPlanned(t, b, "--since 24h")
}

// The stopped pass has selected an old object for deletion, which --since protects.
func TestSinceFinishesStoppedCopy(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	writeOld(t, b, "z")
	writeStale(t, b, "a")
	awaitDeletable(b, 1)
	args := slices.Concat([]string{"import", b.Src, b.Dst, "--quiet"}, deleteAll)
	b.Run(exitcode.Fatal, append(args, "--stop-after", "objects=1")...)
	_, errs := b.Run(exitcode.OK, append(args, "--since", "24h")...)
	output.Contains(t, "stderr", errs, "includes objects of any age")
	wantFiles(b, "old", "z")
	wantFiles(b, "stale", "a")
}

func TestDryRunReportsResumedPass(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	writeStale(t, b, "a")
	awaitDeletable(b, 1)
	flags := append([]string{"--set", "delete.max=1"}, deleteAll...)
	args := slices.Concat([]string{"import", b.Src, b.Dst}, flags)
	b.Run(exitcode.Fatal, append(args, "--stop-after", "objects=1")...)
	writeStale(t, b, "b")
	awaitDeletable(b, 2)
	out, _ := b.Run(exitcode.OK, append(args, "--dry-run")...)
	output.Contains(t, "dry run", out, "will resume pass 1", "already selected 1 object", "may be deleted")
	if p := dryRun(b, append(flags, "--restart")...); p.Resumes != nil || p.Delete.Refused == "" {
		t.Errorf("dry run with --restart = %+v, want a new pass that refuses to delete", p)
	}
}

func TestSinceNoticesSwitchedSourceLink(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	writeOld(t, b, "../r1/a", "../r2/lib/b")
	b.Src = filepath.Join(b.Dir, "current")
	if err := os.Symlink("r1", b.Src); err != nil {
		needs.Lacks(t, "cannot create a symbolic link: %v", err)
	}
	aged(t)
	copiesAsPlanned(t, b, "", "a")
	mustSucceed(t, os.Remove(b.Src), os.Symlink("r2", b.Src))
	copiesAsPlanned(t, b, "--since 24h", "lib/b")
}

func TestContradictoryLimitsDeleteNothingThatEitherKeeps(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Run(exitcode.OK, "import", b.Src, b.Dst)
	writeStale(t, b, "a")
	writeStale(t, b, "b")
	awaitDeletable(b, 2)
	for flags, code := range map[string]int{
		"--since 2000-01-01 --set filter.since=2099-01-01":      exitcode.OK,
		"--since 24h --since 2000-01-01":                        exitcode.OK,
		"--since 24h --set filter.since=2000-01-01":             exitcode.OK,
		"--min-size 1 --set filter.min_size=6":                  exitcode.OK,
		"--exclude a --set filter.exclude=b":                    exitcode.OK,
		"--include * --set filter.include=d/*":                  exitcode.OK,
		"--set delete.max=1 --set delete.max=100":               exitcode.Failed,
		"--set delete.max_share=1% --set delete.max_share=100%": exitcode.Failed,
	} {
		_, errs := b.Run(code, slices.Concat([]string{"import", b.Src, b.Dst, "--quiet"}, deleteAll, strings.Fields(flags))...)
		output.Contains(t, "stderr of "+flags, errs, "the command line gives conflicting values")
		wantFiles(b, "stale", "a", "b")
	}
	same := append([]string{"--since", "2000-01-01", "--set", "filter.since=2000-01-01T00:00:00Z"}, deleteAll...)
	if d := dryRun(b, same...).Delete; d.Objects != 2 || d.Refused != "" {
		t.Errorf("dry run with %q = %+v, want 2 deletions", same, d)
	}
}
