//go:build integration

package localcmd_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// watcher is a command with --watch that runs beside a test.
type watcher struct {
	*treetest.Bench
	shown output.Buffer // standard output and standard error
	done  chan struct{}
	code  int
}

func startWatch(b *treetest.Bench, command string, flags ...string) *watcher {
	w := &watcher{Bench: b, done: make(chan struct{})}
	app := b.App.With(func(a *term.App) { a.Out, a.Err = &w.shown, &w.shown })
	app.TimeScale = cmp.Or(app.TimeScale, patientStop)
	go func() {
		defer close(w.done)
		w.code = tree.Run(b.T.Context(), app, append([]string{command, b.Src, b.Dst, "--watch"}, flags...))
	}()
	b.T.Cleanup(func() {
		<-w.done
		b.T.Logf("%s --watch %q printed:\n%s", command, flags, w.shown.String())
	})
	return w
}

func (w *watcher) await(what string, holds func() bool) {
	w.T.Helper()
	for timeout := time.After(treetest.Patience); !holds(); {
		select {
		case <-time.After(20 * time.Millisecond):
		case <-w.done:
			w.T.Fatalf("the command exited with %d before %s", w.code, what)
		case <-timeout:
			w.T.Fatalf("timed out waiting until %s", what)
		}
	}
}

func (w *watcher) awaitText(text string) {
	w.T.Helper()
	w.await("it printed "+text, func() bool { return strings.Contains(w.shown.String(), text) })
}

func (w *watcher) has(key string) bool {
	_, err := os.Stat(filepath.Join(w.Dst, key))
	return err == nil
}

// interrupt stops the command, checks its exit code and returns all that it printed.
func (w *watcher) interrupt(want int) string {
	w.T.Helper()
	w.Signals <- os.Interrupt
	<-w.done
	if w.code != want {
		w.T.Errorf("exit code = %d, want %d", w.code, want)
	}
	return w.shown.String()
}

func TestWatchAppliesChangesAndSharesItsState(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a")
	w := startWatch(b, "copy", "-v", "--every", "1h", "--exclude", "*.tmp")
	w.awaitText("in sync")
	b.Write("x.tmp", "text")
	b.Write("last", "written just before the signal")
	removeFromSource(b, "a")
	output.Contains(t, "output", w.interrupt(exitcode.OK), "pass 2 finished", "copied    last", "stopped in sync", "1 copied")
	wantTree(b, "a", "last")

	b.Write("missed", "written while nothing watches")
	w = startWatch(b, "copy", "--json", "--every", "1h", "--exclude", "*.tmp")
	w.awaitText(`"in_sync":true`)
	var d client.Job
	for line := range strings.Lines(w.interrupt(exitcode.OK)) {
		if err := json.Unmarshal([]byte(line), &d); err != nil || d.Objects.Copied != 1 || d.Watch.Received != 0 || d.NextPassAt == nil {
			t.Fatalf("line %s (error %v), want a scheduled job whose pass copied one object, and no changes", line, err)
		}
	}
	if out, _ := b.Run(exitcode.OK, "ctl", "report", d.ID, "--local", "--json"); strings.Contains(out, "in_sync") {
		t.Errorf("ctl report printed %s, want no status of a watch that has exited", out)
	}
	report := filepath.Join(b.Dir, "report.csv")
	b.Run(exitcode.OK, "ctl", "report", d.ID, "--local", "-o", report)
	b.Run(exitcode.OK, "verify-report", report)

	plain := b.Document(exitcode.OK, "copy", b.Src, b.Dst, "--exclude", "*.tmp")
	if plain.Pass != d.Pass+1 || plain.State != "succeeded" || plain.Watch != nil {
		t.Errorf("copy without --watch returned %+v, want that pass %d succeeded without a watch", plain, d.Pass+1)
	}
	removeFromSource(b, ".")
	b.Run(exitcode.Fatal, "copy", b.Src, b.Dst, "--watch")
}

func TestWatchSurvivesFailures(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	var broken atomic.Value
	broken.Store("d/3")
	b.Put = func(_ context.Context, key string) error {
		if key == broken.Load() {
			return &store.Error{Op: "put", Class: store.Permanent, Err: errors.New("rejected by the test")}
		}
		return nil
	}
	b.App.TimeScale = 1 // The failing key stays pending, so the stop takes all of its time.
	w := startWatch(b, "copy")
	w.awaitText("at a full pass failed")
	broken.Store("late")
	w.awaitText("in sync")
	b.CheckCopied()
	b.Write("late", "text")
	w.awaitText("1 key is failing")
	output.Contains(t, "output", w.interrupt(exitcode.Failed), "stopped; ", "1 key pending (1 failing)")

	broken.Store("")
	b.Run(exitcode.OK, "copy", b.Src, b.Dst)
	if !w.has("late") {
		t.Error("copy without --watch did not copy the pending key")
	}
}

func TestInterruptedWatchResumesItsPass(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	closed := time.Now().UTC().AddDate(0, 0, 3).Format("Mon") + " UTC"
	w := startWatch(b, "copy", "--window", closed)
	w.awaitText("time window")
	output.Contains(t, "output", w.interrupt(exitcode.Interrupted), "no full pass has succeeded")
	if d := b.Document(exitcode.OK, "copy", b.Src, b.Dst); d.Pass != 1 {
		t.Errorf("copy without --watch ran pass %d, want 1", d.Pass)
	}
	b.CheckCopied()
}

func TestSyncWatchAsksOnceBeforeItDeletes(t *testing.T) {
	t.Parallel()
	b, line := stale(t)
	_, stderr := b.Run(exitcode.Usage, append(line, "--watch")...)
	output.Contains(t, "error", stderr, "use --yes")
	onTerminal(b, strings.NewReader("n\n"))
	_, stderr = b.Run(exitcode.Fatal, append(line, "--watch", "--quiet")...)
	output.Contains(t, "question", stderr, "in 24 hours. Start? [y/N]", "nothing was copied or deleted")
	wantTree(b, "a", "b", "old", "old/\x1b[2J", "old/x")

	b.Write("c", "text")
	onTerminal(b, strings.NewReader("y\n"))
	w := startWatch(b, "sync", "--set", "delete.max_share=100%", "--set", "delete.max=3")
	w.awaitText("in sync")
	removeFromSource(b, "a")
	w.await("a was deleted", func() bool { return !w.has("a") })
	removeFromSource(b, "b")
	w.awaitText("1 deletion is held")
	w.interrupt(exitcode.Failed)

	// The held deletion must not be carried out by a command that does not delete.
	w = startWatch(b, "copy")
	w.awaitText("in sync")
	w.interrupt(exitcode.OK)
	wantTree(b, "b", "c")
}

func TestWatchSinceIncludesOldFilesThatArrive(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.Write("../arrival", "text")
	outside, old := filepath.Join(b.Dir, "arrival"), time.Now().AddDate(-1, 0, 0)
	w := startWatch(b, "copy", "--since", "1h", "--quiet")
	w.await("the pass copied d/9", func() bool { return w.has("d/9") })
	if err := errors.Join(os.Chtimes(outside, old, old), os.Rename(outside, filepath.Join(b.Src, "arrival"))); err != nil {
		t.Fatal(err)
	}
	w.await("the old file was copied", func() bool { return w.has("arrival") })
	if got := w.shown.String(); got != "" {
		t.Errorf("--quiet printed %q, want nothing", got)
	}
}

func TestWatchExplainsMistakes(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	for flags, want := range map[string]string{
		"--settle":                             "--settle cannot be used with watch",
		"--every 1s":                           "at least 1 minute apart",
		"--type verify":                        "only a job of type copy",
		"--set watch.source=webhook":           "requires a node",
		"--set watch.source=minio":             "requires an S3 bucket",
		"--set watch.queue=http://127.0.0.1/q": "requires an S3 bucket",
	} {
		_, stderr := b.Run(exitcode.Usage, append([]string{"import", b.Src, b.Dst, "--watch"}, strings.Fields(flags)...)...)
		output.Contains(t, flags, stderr, want)
	}
	_, stderr := b.Run(exitcode.Fatal, "copy", filepath.Join(b.Src, "d", "1"), b.Dst, "--watch")
	output.Contains(t, "error", stderr, "single object")
}

func TestWatchKeepsCredentialsFromOtherQueues(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	server, queue := "http://"+treetest.ClosedPort(t), "watch.queue=http://"+treetest.ClosedPort(t)+"/1/events"
	n.Write("../key", "not-a-real-key")
	key := "file:" + filepath.Join(n.Dir, "key")
	n.Run(exitcode.OK, "ctl", "remote", "add", "old", "--endpoint", server, "--access-key", key, "--secret-key", key)
	_, stderr := n.Run(exitcode.Usage, "ctl", "add", "old:bucket/", n.Dst, "--set", queue)
	output.Contains(t, "error", stderr, "credentials of remote old")

	n.Run(exitcode.OK, "ctl", "add", "s3://bucket/?endpoint="+server, n.Dst, "--id", "j",
		"--set", "source.access_key="+key, "--set", "source.secret_key="+key)
	_, stderr = n.Run(exitcode.Usage, "ctl", "edit", "j", "--set", queue)
	output.Contains(t, "error", stderr, "because watch.queue changes")
}

func TestJobsDerivedFromAWatchRunOnce(t *testing.T) {
	t.Parallel()
	b := mirrored(t, "a")
	b.Write("b", "text")
	b.Write("../job.yaml", "source: {url: "+b.Src+"}\ndestination: {url: "+b.Dst+"}\nwatch: true\n")
	for _, line := range []string{"plan", "sync --dry-run", "check --repair", "import --type verify", "copy --watch=false"} {
		b.Run(exitcode.OK, append(strings.Fields(line), filepath.Join(b.Dir, "job.yaml"))...)
	}
	wantTree(b, "a", "b")
}

func TestEditTurnsWatchOnAndOff(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", "succeeded")
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "watch=true")
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "watch.max_lag=90s")
	n.Eventually("the job is in sync", func() bool { return n.Status("photos").Watch.InSync })
	out, _ := n.Run(exitcode.OK, "ctl", "look", "photos")
	output.Contains(t, "configuration", out, "source: auto", "max_lag: 1m30s")
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "watch=false")
	n.Reaches("photos", "succeeded")
}

func TestDeleteLimitsOfAWatchCanBeEditedDuringAPass(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Write("large", strings.Repeat("x", 4<<20))
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"), "--watch", "--delete", "--bandwidth", "10K", "--yes")
	n.Reaches("photos", "running")
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "delete.max=5", "--set", "delete.max_share=50%")
	_, stderr := n.Run(exitcode.Fatal, "ctl", "edit", "photos", "--set", "delete.mode=plan")
	output.Contains(t, "error", stderr, "delete.mode")
	n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "limits.bandwidth=")
	n.Reaches("photos", "waiting")
}
