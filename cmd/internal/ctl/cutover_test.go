//go:build integration

package ctl_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/ctl"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// watchBench is a node with the job photos, which learns of changes only through the API. A file
// that a test does not report is therefore a lost event.
type watchBench struct {
	*treetest.Node
	denied atomic.Bool // makes writes to the destination fail
}

func newWatchBench(t *testing.T) *watchBench {
	t.Helper()
	t.Parallel()
	b := &watchBench{Node: treetest.StartNode(t)}
	b.Put = func(_ context.Context, key string) error {
		if b.denied.Load() {
			return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("denied by the test")}
		}
		return nil
	}
	b.Run(exitcode.OK, "ctl", "add", b.JobFile("photos", "watch: {source: webhook}"))
	b.cutover(exitcode.OK, "stop all writes", "--step", "wait")
	return b
}

// cutover runs `ctl cutover`, checks its exit code and that it prints want, and returns its output.
func (b *watchBench) cutover(code int, want string, args ...string) string {
	b.T.Helper()
	common := []string{"ctl", "cutover", "photos", "--timeout", treetest.Patience.String(), "-o", filepath.Join(b.Dir, "report.csv")}
	out, errs := b.Run(code, append(common, args...)...)
	b.T.Logf("%s\n%s%s", args, errs, out)
	if !strings.Contains(out+errs, want) {
		b.T.Errorf("ctl cutover %s did not print %q", args, want)
	}
	return out
}

func (b *watchBench) wantStage(want string) {
	b.T.Helper()
	if got := b.Status("photos").Watch.Stage(); got != want {
		b.T.Fatalf("the cutover's stage is %q, want %q", got, want)
	}
}

func (b *watchBench) wantContent(key, want string) {
	b.T.Helper()
	if got, err := os.ReadFile(filepath.Join(b.Dst, key)); string(got) != want {
		b.T.Errorf("%s at the destination = %q, %v; want %q", key, got, err, want)
	}
}

func TestCutoverAsksAndResumes(t *testing.T) {
	b := newWatchBench(t)
	b.cutover(exitcode.Usage, "without a terminal")
	b.cutover(exitcode.Usage, "requires --step abort", "--yes")
	b.cutover(exitcode.Fatal, "is not under way", "--step", "switched")
	b.App.Terminals.In, b.App.Terminals.Err = true, true
	b.cutover(exitcode.Fatal, "Have all writes") // The input ends without an answer.
	b.wantStage("")
	b.App.In = strings.NewReader("y\nn\n")
	b.cutover(exitcode.Fatal, "safe to switch")
	b.wantStage(client.CutoverReady)

	b.Kill <- os.Interrupt
	b.End <- <-b.End
	b.Start()
	b.App.In = strings.NewReader("y\n")
	b.cutover(exitcode.OK, "no conflicts")
	b.cutover(exitcode.OK, "signed by")
	b.cutover(exitcode.Fatal, "the switch has been confirmed", "--step", "abort")
	b.Run(exitcode.OK, "ctl", "status", "--watch", "photos")
}

func TestCutoverListsConflicts(t *testing.T) {
	b := newWatchBench(t)
	b.Write("lost", "event")
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	if err := errors.Join(os.WriteFile(filepath.Join(b.Dst, "d/1"), []byte("new"), 0o600), os.Remove(filepath.Join(b.Dst, "d/2"))); err != nil {
		t.Fatal(err)
	}
	out := b.cutover(exitcode.Differs, "2 conflicts", "--step", "switched", "--json")
	var r ctl.CutoverResult
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Conflicts) != 2 || r.Conflicts[0].Key != "d/1" || r.Report == nil {
		t.Fatalf("ctl cutover --json printed %s (%v), want the conflicts d/1 and d/2, and a report", out, err)
	}
	b.wantContent("lost", "event")
	b.wantContent("d/1", "new")
	if _, err := os.Stat(filepath.Join(b.Dst, "d/2")); err == nil {
		t.Error("the final comparison brought back d/2, which an application had deleted")
	}
	b.Run(exitcode.OK, "verify-report", r.Report.File)
	b.Run(exitcode.Differs, "ctl", "status", "--watch", "photos")
}

func TestFailedComparisonCanBeRepeated(t *testing.T) {
	b := newWatchBench(t)
	b.Write("lost", "event")
	b.denied.Store(true)
	b.cutover(exitcode.Failed, "do not switch yet", "--step", "stopped", "--strict")
	b.cutover(exitcode.Failed, "do not switch yet", "--step", "stopped")
	b.denied.Store(false)
	b.cutover(exitcode.OK, "neither copied nor reported", "--step", "stopped")
	b.wantContent("lost", "event")
	b.cutover(exitcode.OK, "is complete", "--step", "switched")
}

func TestCutoverTimeoutAndAbort(t *testing.T) {
	b := newWatchBench(t)
	b.Run(exitcode.OK, "ctl", "pause", "photos")
	// On a busy machine, the time may run out before the node has responded.
	for timeout := time.Second; ; timeout *= 2 {
		_, errs := b.Run(exitcode.Fatal, "ctl", "cutover", "photos", "--step", "wait", "--timeout", timeout.String(),
			"-o", filepath.Join(b.Dir, "report.csv"))
		want := "timed out after " + timeout.String() + ": the job is paused"
		if strings.Contains(errs, want) {
			break
		}
		if timeout > time.Minute {
			t.Fatalf("ctl cutover printed %q, want %q", errs, want)
		}
	}
	b.Run(exitcode.OK, "ctl", "continue", "photos")
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.cutover(exitcode.Fatal, "ends this cutover's protection", "--step", "abort")
	b.wantStage(client.CutoverReady)
	b.cutover(exitcode.OK, "ends this cutover's protection", "--step", "abort", "--yes")
	b.Eventually("the job is in sync again", func() bool { return b.Status("photos").Watch.InSync })
}

func TestChangesWithEventsToken(t *testing.T) {
	b := newWatchBench(t)
	token := filepath.Join(b.Dir, "hook.token")
	b.Run(exitcode.Usage, "ctl", "token", "add", "hook", "--role", "events")
	b.Run(exitcode.OK, "ctl", "token", "add", "hook", "--role", "events", "--job", "photos", "--out", token)
	b.Run(exitcode.Fatal, "ctl", "--token-file", token, "status", "photos")
	send := func(code int, input string, args ...string) {
		t.Helper()
		b.App.In = strings.NewReader(input)
		b.Run(code, append([]string{"ctl", "--token-file", token, "changes", "photos", "-"}, args...)...)
	}
	keys := []string{"# a b", "last", "two\nlines"}
	for _, key := range keys {
		b.Write(key, "new")
	}
	send(exitcode.OK, strings.Repeat("# a b\r\n\n", 12_000)+"last")
	send(exitcode.OK, "two\nlines\x00", "--null")
	send(exitcode.Failed, strings.Repeat("k", 5000))
	send(exitcode.Fatal, strings.Repeat("k", 50_000))
	// Keys that no file can have must not keep the job out of sync.
	send(exitcode.Failed, "./d/1\n/d/1\nd\nd/\nd/../d/1\n")
	defer func() { t.Log(b.Run(exitcode.OK, "ctl", "status", "photos")) }()
	b.Eventually("the changes are applied", func() bool {
		w := b.Status("photos").Watch
		if w.Failing > 0 {
			t.Fatalf("%d keys are failing, want none: %s", w.Failing, w.Problem)
		}
		return w.InSync && w.Dropped == 4
	})
	for _, key := range keys {
		b.wantContent(key, "new")
	}
}

func TestCutoverRefillsARemovedDestination(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("an open directory cannot be renamed")
	}
	b := newWatchBench(t)
	if err := os.Rename(b.Dst, b.Dst+".old"); err != nil {
		t.Fatal(err)
	}
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.CheckCopied()
}

// A directory that the first write created could be filled and removed before the feed has seen it.
func TestWatchCreatesItsDestinationBeforeWriting(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	if err := os.Chmod(n.Src, 0o750); err != nil {
		t.Fatal(err)
	}
	n.Put = func(_ context.Context, key string) error {
		if info, err := os.Stat(n.Dst); err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o750 {
			t.Errorf("before the write of %s, Stat(destination) = %v, %v; want the mode of the source, 0750", key, info, err)
		}
		return nil
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "watch: {source: webhook}"))
	n.Eventually("the job is in sync", func() bool { return n.Status("photos").Watch.InSync })
	n.CheckCopied()
}

func TestWatchCreatesNothingInItsSource(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("an open directory cannot be removed")
	}
	t.Parallel()
	b := &watchBench{Node: treetest.StartNode(t)}
	parent := b.Dst
	b.Dst = filepath.Join(parent, "copy")
	b.Run(exitcode.OK, "ctl", "add", b.JobFile("photos", "watch: {source: webhook}"))
	b.cutover(exitcode.OK, "stop all writes", "--step", "wait")
	b.Eventually("the parent is a link", func() bool { return errors.Join(os.RemoveAll(parent), os.Symlink(b.Src, parent)) == nil })
	b.Eventually("the feed has tried again", func() bool {
		w := b.Status("photos").Watch
		return strings.Contains(w.Detail, "inside the source") || w.State != client.WatchDown && w.Gap != nil
	})
	if _, err := os.Stat(filepath.Join(b.Src, "copy")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Stat() of the destination's name in the source = %v, want %v", err, os.ErrNotExist)
	}
}

// wantOutput runs a ctl command, and checks its exit code and that it prints want.
func (b *watchBench) wantOutput(code int, want string, args ...string) {
	b.T.Helper()
	if out, errs := b.Run(code, append([]string{"ctl"}, args...)...); !strings.Contains(out+errs, want) {
		b.T.Errorf("ctl %s printed %q, want %q", args, out+errs, want)
	}
}

func TestErrorsListsFailingChanges(t *testing.T) {
	b := newWatchBench(t)
	b.denied.Store(true)
	keys := strings.Split("efghijklmnopqrstuvwxyz", "")
	for _, key := range keys {
		b.Write(key, "new")
	}
	b.App.In = strings.NewReader(strings.Join(keys, "\n"))
	b.Run(exitcode.OK, "ctl", "changes", "photos", "-")
	b.Eventually("all keys are failing", func() bool { return b.Status("photos").Watch.Failing == int64(len(keys)) })
	b.wantOutput(exitcode.OK, "permanent error  e  ", "errors", "photos")
	b.wantOutput(exitcode.OK, "omits 2 failing changes", "errors", "photos")
}

func TestCutoverExplainsRejections(t *testing.T) {
	b := newWatchBench(t)
	for want, lines := range map[string]string{
		"--strict": "compare: always",
		"behind":   "filter: {min_age: 1h}\nschedule: {every: 1h}",
	} {
		id, _, _ := strings.Cut(lines, ":")
		b.Run(exitcode.OK, "ctl", "add", b.JobFile(id, lines), "--watch", "--yes", "--set", "destination.url="+filepath.Join(b.Dir, id))
		b.wantOutput(exitcode.Fatal, want, "cutover", id, "--step", "stopped")
	}
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.Run(exitcode.OK, "ctl", "pause", "photos")
	b.wantOutput(exitcode.Fatal, "abort or finish", "redo", "photos")
	b.wantOutput(exitcode.Fatal, "abort or finish", "edit", "photos", "--set", "filter.max_size=1MB")
}

func TestCutoverWarnsOfExtras(t *testing.T) {
	b := newWatchBench(t)
	if err := os.Remove(filepath.Join(b.Src, "d/1")); err != nil {
		t.Fatal(err)
	}
	b.cutover(exitcode.OK, "safe to switch", "--step", "stopped")
	b.cutover(exitcode.OK, "1 object exists only at the destination", "--step", "switched")
}

func TestRaisingADeleteLimitNeedsNoRedo(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"), "--watch", "--delete", "--yes")
	n.Eventually("a pass has begun", func() bool { return n.Status("photos").Pass > 0 })
	if _, errs := n.Run(exitcode.OK, "ctl", "edit", "photos", "--set", "delete.max=77777"); strings.Contains(errs, "redo") {
		t.Errorf("ctl edit printed %q, want no advice to redo the job", errs)
	}
}

func TestRestoreWarnsOfALaterCutover(t *testing.T) {
	b := newWatchBench(t)
	file := filepath.Join(b.Dir, "backup.snap")
	b.Run(exitcode.OK, "ctl", "snapshot", "save", file)
	out, _ := b.Run(exitcode.OK, "raft", "restore", file, "--data", filepath.Join(b.Dir, "restored"), "--cluster-key-file", b.Data+".key", "--yes")
	if want := "overwrite newer data: photos"; !strings.Contains(out, want) {
		t.Errorf("raft restore printed %q, want %q", out, want)
	}
}

func TestWatchRefillsAReplacedDestination(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports changes to files")
	}
	t.Parallel()
	n := treetest.StartNode(t)
	if err := os.MkdirAll(n.Dst, 0o755); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"), "--watch")
	n.Eventually("the job is in sync", func() bool { return n.Status("photos").Watch.InSync })
	if err := errors.Join(os.RemoveAll(n.Dst), os.Mkdir(n.Dst, 0o755)); err != nil {
		t.Fatal(err)
	}
	n.Write("new", "change") // its task finds a directory that the job has not accepted
	n.Eventually("a second pass has caught up", func() bool {
		j := n.Status("photos")
		return j.Pass > 1 && j.Watch.InSync
	})
	n.CheckCopied()
}
