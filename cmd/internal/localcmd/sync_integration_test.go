//go:build integration

package localcmd_test

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

func TestCopySharesItsJobWithImport(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	first := b.Document(exitcode.OK, "copy", b.Src, b.Dst, "--exclude", "d/9")
	for i, line := range [][]string{{"import", b.Src + "/", b.Dst}, {"cp", "-r", b.Src, b.Dst + "/"}, {"sync", b.Src, b.Dst, "--min-size", "1B"}} {
		if d := b.Document(exitcode.OK, line...); d.ID != first.ID || d.Pass != uint64(i+2) {
			t.Errorf("%q ran pass %d of %s, want pass %d of %s", line, d.Pass, d.ID, i+2, first.ID)
		}
	}
	b.CheckCopied()
}

func TestFrontEndsExplainMistakes(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	file := filepath.Join(b.Src, "d", "1")
	for _, test := range []struct {
		line []string
		want string
	}{
		{[]string{"copy"}, "see brigade copy --help"},
		{[]string{"sync", b.Src}, "DST is missing; use brigade sync SRC DST"},
		{[]string{"check", "s3://bucket/"}, "DST is missing; use brigade check SRC DST"},
		{[]string{"cp", file}, "use brigade copy SRC DST"},
		{[]string{"sync", b.Src, b.Dst, "--set", "filter.keys_from=" + file}, "use brigade copy"},
		{[]string{"check", b.Src, b.Dst, "--delete"}, "unknown flag: --delete"},
		{[]string{"check", b.Src, b.Dst, "--set", "type=copy"}, "type verify"},
	} {
		_, stderr := b.Run(exitcode.Usage, test.line...)
		output.Contains(t, strings.Join(test.line, " "), stderr, test.want)
	}
	b.Write("a.txt", "text")
	_, stderr := b.Run(exitcode.OK, "cp", filepath.Join(b.Src, "a.txt"), filepath.Join(b.Dst, "b.txt"))
	output.Contains(t, "warning", stderr, "copied to b.txt/a.txt")
	wantTree(b, "b.txt", "b.txt/a.txt")
}

func TestSyncAsksBeforeDeleting(t *testing.T) {
	t.Parallel()
	b, line := stale(t)
	b.Write("new", "text")
	for _, reply := range []string{"n\n", ""} {
		onTerminal(b, strings.NewReader(reply))
		_, stderr := b.Run(exitcode.OK, append(line, "--quiet")...)
		output.Contains(t, "question", stderr, "  \"old/\\x1b[2J\"\n  old/x\nDelete 2 objects (8 B) from the destination? [y/N] nothing was deleted")
		wantTree(b, "a", "b", "new", "old", "old/\x1b[2J", "old/x")
	}

	// An object that leaves the source while the user reads the list was not shown, so it stays.
	yes := strings.NewReader("y\n")
	onTerminal(b, readerFunc(func(p []byte) (int, error) {
		if err := os.RemoveAll(filepath.Join(b.Src, "b")); err != nil {
			t.Error(err)
		}
		return yes.Read(p)
	}))
	b.Run(exitcode.OK, line...)
	wantTree(b, "a", "b", "new")

	onTerminal(b, strings.NewReader("n\n"))
	b.Run(exitcode.OK, append(line, "--yes")...)
	wantTree(b, "a", "new")
}

func TestSyncAsksAlthoughStandardInputIsAPipe(t *testing.T) {
	t.Parallel()
	b, line := stale(t)
	line = append(line, "--quiet", "--exclude-from", "-")
	run := func(code int, flags ...string) (stderr string) {
		b.App.In, b.App.Terminals = strings.NewReader("yes.pem\n"), term.Terminals{Err: true}
		_, stderr = b.Run(code, append(line, flags...)...)
		return stderr
	}
	answer := func(text string) {
		b.App.OpenTerminal = func() (io.ReadCloser, error) { return io.NopCloser(strings.NewReader(text)), nil }
	}
	output.Contains(t, "error without a controlling terminal", run(exitcode.Fatal), "use --yes")
	answer("n\n")
	output.Contains(t, "question", run(exitcode.OK), "Delete 2 objects", "nothing was deleted")
	wantTree(b, "a", "b", "old", "old/\x1b[2J", "old/x")
	answer("y\n")
	run(exitcode.OK)
	wantTree(b, "a", "b")

	removeFromSource(b, "b")
	b.App.OpenTerminal = nil
	run(exitcode.OK, "--yes")
	wantTree(b, "a")
}

func TestCopyAfterAnInterruptedSyncDeletesNothing(t *testing.T) {
	t.Parallel()
	b, line := stale(t)
	interrupt := readerFunc(func([]byte) (int, error) {
		b.Signals <- os.Interrupt
		<-t.Context().Done()
		return 0, io.EOF
	})
	onTerminal(b, interrupt)
	b.Run(exitcode.Interrupted, line...)
	_, stderr := b.Run(exitcode.Interrupted, line...)
	output.Contains(t, "resumed sync", stderr, "resuming pass 2", "Delete 2 objects")
	b.Run(exitcode.OK, "copy", b.Src, b.Dst)
	wantTree(b, "a", "b", "old", "old/\x1b[2J", "old/x")

	b.Run(exitcode.OK, append(line, "--yes", "--prune-dirs=false")...)
	wantTree(b, "a", "b", "old")
}

func TestSyncKeepsItsLimits(t *testing.T) {
	t.Parallel()
	b, line := stale(t)
	onTerminal(b, strings.NewReader("y\n"))
	report, stderr := b.Run(exitcode.Failed, "sync", b.Src, b.Dst, "--set=delete.max=1")
	if strings.Contains(stderr, "[y/N]") {
		t.Errorf("sync asked about deletions that exceed a limit:\n%s", stderr)
	}
	empty := t.TempDir()
	if out, _ := b.Run(exitcode.Failed, slices.Concat([]string{"sync", empty}, line[2:])...); strings.Contains(out, "this command") {
		t.Errorf("sync suggests raising the limits although the source is empty:\n%s", out)
	}
	b.Run(exitcode.Fatal, "sync", filepath.Join(empty, "missing"), b.Dst)
	b.Run(exitcode.OK, slices.Concat([]string{"sync", filepath.Join(b.Src, "a")}, line[2:])...)
	wantTree(b, "a", "b", "old", "old/\x1b[2J", "old/x")
	b.Run(exitcode.OK, printedCommand(t, report)...)
	wantTree(b, "a", "b")
}
