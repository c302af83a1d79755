//go:build integration

package localcmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// oneLine runs a command with --quiet, and returns the only line that it may print.
func oneLine(b *treetest.Bench, code int, args ...string) string {
	b.T.Helper()
	out, log := b.Run(code, append(slices.Clip(args), "--quiet")...)
	if strings.Count(out+log, "\n") != 1 {
		b.T.Fatalf("%q printed %q, want one line", args, out+log)
	}
	return out + log
}

// expire deletes source files, and waits until their copies are old enough to be deleted.
func expire(b *treetest.Bench, names ...string) {
	b.T.Helper()
	removeFromSource(b, names...)
	awaitSelected(b, int64(len(names)), "--delete", "--max-delete", "unlimited", "--state-dir", b.T.TempDir())
}

// addStranger writes a file to the destination, and waits until it is old enough to be deleted.
func addStranger(b *treetest.Bench) string {
	b.T.Helper()
	name := filepath.Join(b.Dst, "stranger")
	mustSucceed(b.T, os.MkdirAll(b.Dst, 0o700), os.WriteFile(name, []byte("text"), 0o600))
	expire(b, "stranger")
	return name
}

func TestAdvisedLimitKeepsWorking(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "1", "2", "3", "4", "5", "6", "7")
	sync := []string{"sync", b.Src, b.Dst}
	expire(b, "1")
	if out, log := b.Run(exitcode.Failed, sync...); strings.Count(out+log, "exceeds") != 1 {
		t.Errorf("sync printed this, want the problem once:\n%s", out+log)
	}
	held := b.Document(exitcode.Failed, sync...)
	if held.Verdict.Proven {
		t.Error("a sync with held deletions is proven")
	}
	_, advised, _ := strings.Cut(oneLine(b, exitcode.Failed, sync...), "this command: brigade ")
	for _, names := range [][]string{{"1"}, {"2", "3"}} {
		expire(b, names...)
		if out, log := b.Run(exitcode.OK, strings.Fields(advised)...); out+log != "" {
			t.Errorf("%s printed %q, want nothing", advised, out+log)
		}
	}
	expire(b, "4", "5")
	b.Run(exitcode.Failed, append(sync, "--max-delete", "1")...)
	b.Run(exitcode.Failed, append(sync, "--max-delete", "49%")...)
	if d := b.Document(exitcode.OK, append(sync, "--max-delete", "50%")...); d.ID != held.ID || d.Pass != held.Pass+6 {
		t.Errorf("other limits ran pass %d of %s, want pass %d of %s", d.Pass, d.ID, held.Pass+6, held.ID)
	}
	removeFromSource(b, "6", "7")
	line := oneLine(b, exitcode.Failed, append(sync, "--max-delete", "unlimited")...)
	output.Contains(t, "an empty source", line, "delete.allow_empty")
	wantTree(b, "6", "7")
	b.Run(exitcode.OK, append(sync, "--max-delete", "unlimited", "--set", "delete.allow_empty=true")...)
	wantTree(b)
}

func TestNodeAdvisesALimit(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "copy", n.Src, n.Dst)
	expire(n.Bench, "d/1", "d/2")
	n.Run(exitcode.OK, "ctl", "add", n.Src, n.Dst, "--id", "s", "--yes", "--delete", "--max-delete", "10%")
	n.Reaches("s", fsm.Failed)
	out, _ := n.Run(exitcode.OK, "ctl", "status", "s")
	output.Contains(t, "the status", out, "limit of 10%", "delete.max=100 ")
	for _, command := range n.Status("s").Remedy.Commands {
		n.Run(exitcode.OK, strings.Fields(command)[1:]...)
	}
	n.Reaches("s", fsm.Succeeded)
	n.Run(exitcode.OK, "check", n.Src, n.Dst)
}

func TestMigrationDeletesItsOwnCopies(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	line := []string{"migrate", b.Src, b.Dst, "--yes"}
	b.Run(exitcode.OK, line...)
	b.Run(exitcode.OK, line...) // This pass only skips the copies.
	expire(b, "d/1")
	if _, log := b.Run(exitcode.OK, line...); strings.Contains(log, "exceed") {
		t.Errorf("the plan warns about the deletion of the job's own copy: %s", log)
	}
	expire(b, "d/2", "d/3")
	final := slices.Concat(line, []string{"--final", "-o", filepath.Join(b.Dir, "report.html")})
	for _, limit := range []string{"--max-delete=1", "--set=delete.max_share=1%"} {
		output.Contains(t, limit, oneLine(b, exitcode.Failed, append(final, limit)...), "do not switch", "--max-delete 1000")
	}
	b.Run(exitcode.OK, final...)
	b.Run(exitcode.OK, "check", b.Src, b.Dst)
}

func TestMigrationAsksAboutOtherObjectsBeforeThePause(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	stranger := addStranger(b)
	b.Run(exitcode.Failed, "migrate", b.Src, b.Dst, "--yes")
	const pause = "Have all writes"
	final := []string{"migrate", b.Src, b.Dst, "--final", "-o", filepath.Join(b.Dir, "report.html")}
	onTerminal(b, strings.NewReader("y\nn\n"))
	if _, log := b.Run(exitcode.Failed, final...); strings.Contains(log, pause) {
		t.Errorf("migrate asked to stop writes although deletions are held:\n%s", log)
	}
	_, err := os.Stat(stranger)
	mustSucceed(t, err)
	onTerminal(b, strings.NewReader("y\ny\ny\n"))
	_, log := b.Run(exitcode.OK, final...)
	if before, _, asked := strings.Cut(log, pause); !asked || !strings.Contains(before, "Delete 1 object") {
		t.Errorf("migrate printed this, want the question about deletions before the pause:\n%s", log)
	}
}

func TestWatchingMigrationDeletesOnlyItsOwnCopies(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("m", "preset: migrate", "watch: {source: webhook}"), "--yes")
	n.Run(exitcode.OK, "ctl", "cutover", "m", "--step", "wait")
	change := func(key string, exists bool) {
		n.App.In = strings.NewReader(key + "\n")
		n.Run(exitcode.OK, "ctl", "changes", "m", "-")
		n.Eventually("the change of "+key+" is applied", func() bool {
			_, err := os.Stat(filepath.Join(n.Dst, key))
			return (err == nil) == exists
		})
	}
	n.Write("lock", "text")
	change("lock", true)
	for _, key := range []string{"lock", "d/1", "d/2"} {
		removeFromSource(n.Bench, key)
		change(key, false)
	}
	mustSucceed(t, os.WriteFile(filepath.Join(n.Dst, "d/3"), []byte("an application's"), 0o600))
	expire(n.Bench, "d/3")
	change("d/3", true)
	n.Eventually("the deletion of a changed copy is held", func() bool { return n.Status("m").Watch.Held == 1 })
	output.Contains(t, "the problem", n.Status("m").Watch.Problem, "own copies, deleting 1 of")
}
