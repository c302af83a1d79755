//go:build integration

package localcmd_test

import (
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	fakes3 "github.com/bucketbrigade/brigade/test/fakes/s3"
	"github.com/bucketbrigade/brigade/test/output"
)

const atOnce = "--move-min-age=0s"

// moveBench returns a bench with the real stores.
func moveBench(t *testing.T) *treetest.Bench {
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers()
	return b
}

// filesIn returns the number of files under a directory.
func filesIn(dir string) (n int) {
	_ = filepath.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			n++
		}
		return nil
	})
	return n
}

func wantAtSource(b *treetest.Bench, after string, want int) {
	b.T.Helper()
	if got := filesIn(b.Src); got != want {
		b.T.Fatalf("after %s, the source has %d files, want %d", after, got, want)
	}
}

func TestMoveAsksFirst(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	for _, command := range [][]string{{"move"}, {"move", "--quiet"}, {"move", "--watch"}, {"copy", "--set=move.enabled=true"}} {
		onTerminal(b, strings.NewReader("n\n"))
		_, stderr := b.Run(exitcode.Fatal, append(command, b.Src, b.Dst)...)
		output.Contains(t, "question", stderr, "will be deleted from "+b.Src, "Move? [y/N]", "nothing was copied or deleted")
	}
	b.Run(exitcode.OK, "move", b.Src, b.Dst, "--dry-run")
	if wantAtSource(b, "declining and a dry run", 10); filesIn(b.Dst) > 0 {
		t.Errorf("the destination has %d files, want none", filesIn(b.Dst))
	}

	onTerminal(b, strings.NewReader("y\n"))
	b.Run(exitcode.OK, "move", b.Src, b.Dst, atOnce, "--exclude", "9")
	wantAtSource(b, "a move that excludes one file", 1)

	onTerminal(b, strings.NewReader("n\n"))
	if got := b.Document(exitcode.OK, "move", b.Src, b.Dst, atOnce, "--yes", "--prune-dirs"); got.Objects.Moved != 1 || got.Bytes.Freed != 9 {
		t.Errorf("the last move counts %+v and %+v, want 1 object and 9 bytes moved", got.Objects, got.Bytes)
	}
	b.CheckCopied()
	if left, err := os.ReadDir(b.Src); err != nil || len(left) > 0 {
		t.Errorf("ReadDir(source) = %v, %v, want an empty directory", left, err)
	}
	if stdout, stderr := b.Run(exitcode.OK, "move", b.Src, b.Dst, atOnce, "--yes", "--quiet"); stdout+stderr != "" {
		t.Errorf("a quiet move of an empty source printed %q, want nothing", stdout+stderr)
	}
}

func TestMoveKeepsADirectoryWhoseCopyIsMoreOpen(t *testing.T) {
	t.Parallel()
	b := treetest.NewBench(t)
	b.App.Stores = job.Providers() // The bench's destination does not show its directories.
	b.Write("private/f", "text")
	source, copied := filepath.Join(b.Src, "private"), filepath.Join(b.Dst, "private")
	if err := errors.Join(os.Chmod(source, 0o700), os.MkdirAll(copied, 0o755), os.Chmod(copied, 0o755)); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.OK, "move", b.Src, b.Dst, atOnce, "--yes", "--prune-dirs")
	if left, err := os.ReadDir(source); err != nil || len(left) > 0 {
		t.Errorf("ReadDir(source) = %v, %v, want an empty directory", left, err)
	}
}

func TestMoveRejects(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	for _, flag := range []string{
		"--delete", "--versions=all", "--verify=size", "--set=move.enabled=false", "--move-min-age=1h", "--accept-loss=?", "--settle",
	} {
		b.Run(exitcode.Usage, "move", b.Src, b.Dst, flag)
	}
	wantAtSource(b, "rejected commands", 10)
}

// TestMoveRepeats checks that a repeated move asks once, and is content with an empty source.
func TestMoveRepeats(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	onTerminal(b, strings.NewReader("y\n"))
	code := make(chan int)
	go func() { code <- tree.Run(t.Context(), b.App, []string{"move", b.Src, b.Dst, atOnce, "--every=10ms"}) }()
	for strings.Count(b.Stderr.String(), "the next pass starts") < 3 {
		select {
		case got := <-code:
			t.Fatalf("move --every exited with %d:\n%s", got, b.Stderr.String())
		case <-time.After(5 * time.Millisecond):
		}
	}
	b.Signals <- os.Interrupt
	if got, stderr := <-code, b.Stderr.String(); got == exitcode.Failed || strings.Count(stderr, "Move?") != 1 || strings.Contains(stderr, "mounted") {
		t.Errorf("move --every exited with %d, want one question and no failure:\n%s", got, stderr)
	}
	b.CheckCopied()
	wantAtSource(b, "three passes", 0)
}

func TestLaterJobsKeepTheOnlyCopy(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	b.Write("reused", "old")
	b.Run(exitcode.OK, "move", b.Src, b.Dst, atOnce, "--yes")
	b.Write("reused", "new content")
	if stdout, _ := b.Run(exitcode.OK, "sync", b.Src, b.Dst, "--dry-run", "--exclude=reused"); strings.Contains(stdout, "would delete") {
		t.Errorf("sync --dry-run would delete moved objects, want them kept:\n%s", stdout)
	}
	for _, command := range [][]string{{"copy"}, {"sync", "--yes"}, {"check", "--repair"}} {
		code := tree.Run(t.Context(), b.App, append(command, b.Src, b.Dst))
		if got, _ := os.ReadFile(filepath.Join(b.Dst, "reused")); code == exitcode.OK || string(got) != "old" {
			t.Fatalf("%v exited with %d and left %q, want a failure and the moved object", command, code, got)
		}
	}
	stdout, _ := b.Run(exitcode.Differs, "check", b.Src, b.Dst)
	output.Contains(t, "advice", stdout, "a repair cannot restore")
	before := filesIn(b.Dst)
	b.Run(exitcode.OK, "copy", b.Src, b.Dst, "--backup-dir=saved")
	if got := filesIn(b.Dst); got != before+1 {
		t.Errorf("after a copy with --backup-dir, the destination has %d files, want %d", got, before+1)
	}
}

func TestOppositeMovesDoNotRunTogether(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	b.Run(exitcode.Fatal, "move", b.Src, b.Dst, atOnce, "--yes", "--id", "first", "--set", "stop_after.objects=1")
	lock, err := os.Open(filepath.Join(b.Env["XDG_STATE_HOME"], "brigade", "jobs", "first", job.LockName))
	if err != nil || fsutil.LockFile(lock) != nil {
		t.Fatalf("cannot lock the first move: %v", err)
	}
	stdout, stderr := b.Run(exitcode.Fatal, "move", b.Dst, b.Src, atOnce, "--yes")
	output.Contains(t, "refusal", stdout+stderr, "opposite direction")
	_ = lock.Close()
	b.Run(exitcode.OK, "move", b.Dst, b.Src, atOnce, "--yes")
}

func TestMoveOfAListRecoversAFile(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	b.Write(".brigade-moving-f", "text")
	list := filepath.Join(t.TempDir(), "list")
	if err := os.WriteFile(list, []byte("f\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	b.Run(exitcode.OK, "move", b.Src, b.Dst, atOnce, "--yes", "--files-from", list)
	if _, err := os.Stat(filepath.Join(b.Dst, "f")); err != nil {
		t.Errorf("the file was not moved under its own name: %v", err)
	}
}

func TestMoveWarnsOfUnconditionalDeletions(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	bucket, _ := startBucket(t)
	const warning = "may ignore the condition"
	if _, stderr := b.Run(exitcode.OK, "move", b.Src, bucket, atOnce, "--yes"); strings.Contains(stderr, warning) {
		t.Errorf("a move of files printed %q, want no warning", stderr)
	}
	_, stderr := b.Run(exitcode.OK, "move", bucket, b.Dst, atOnce, "--yes", "--accept-loss=all")
	output.Contains(t, "warning", stderr, warning)
}

// startBucket starts an S3 server, and returns a location in it and the number of requests that may
// have changed something.
func startBucket(t *testing.T) (location string, writes *atomic.Int64) {
	server, writes := fakes3.New(fakes3.Habits{}), new(atomic.Int64)
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			writes.Add(1)
		}
		server.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	return "s3://bucket/?region=us-east-1&anonymous=true&endpoint=" + front.URL, writes
}

// TestOnlyMoveWritesToItsSource runs every other kind of job, also with the state and the job file of
// a move.
func TestOnlyMoveWritesToItsSource(t *testing.T) {
	t.Parallel()
	b := moveBench(t)
	from, writes := startBucket(t)
	b.Run(exitcode.OK, "copy", b.Src, from)
	writes.Store(0)
	file := filepath.Join(b.Dir, "move.yaml")
	text := fmt.Sprintf("source: {url: %q}\ndestination: {url: %q}\nmove: {enabled: true, min_age: 0s, accept_loss: [all]}\n", from, b.Dst)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	// This move is interrupted while its deletions wait for the minimum age.
	code := make(chan int)
	go func() { code <- tree.Run(t.Context(), b.App, []string{"move", file, "--move-min-age=10m"}) }()
	for began := time.Now(); filesIn(b.Dst) < 10 && time.Since(began) < 2*time.Minute; {
		time.Sleep(5 * time.Millisecond)
	}
	b.Signals <- os.Interrupt
	if got := <-code; got != exitcode.Interrupted {
		t.Fatalf("the interrupted move exited with %d:\n%s", got, b.Stderr.String())
	}

	for _, args := range [][]string{
		{"copy", from, b.Dst}, {"sync", from, b.Dst, "--yes"}, {"import", from, b.Dst, "--restart"}, {"migrate", from, b.Dst, "--yes"},
		{"check", from, b.Dst, "--repair"}, {"check", file, "--repair"}, {"import", file, "--type", "verify"}, {"import", from, "--type", "list"},
		{"move", file, "--dry-run"}, {"plan", file}, {"ls", from}, {"size", from},
	} {
		if slices.Contains(args, "--repair") {
			_ = os.Remove(filepath.Join(b.Dst, "d", "3"))
		}
		if b.Run(exitcode.OK, args...); writes.Load() > 0 {
			t.Fatalf("brigade %q sent %d write requests to its source, want none", args, writes.Load())
		}
	}
	if b.Run(exitcode.OK, "move", file); writes.Load() < 10 {
		t.Errorf("brigade move sent %d write requests to its source, want 10 deletions", writes.Load())
	}
}

func startMoveNode(t *testing.T) *treetest.Node {
	n := &treetest.Node{Bench: moveBench(t)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	n.Start()
	return n
}

func TestClusterMovesOnlyIfAllowed(t *testing.T) {
	t.Parallel()
	n := startMoveNode(t)
	token, _ := n.Run(exitcode.OK, "ctl", "token", "add", "op", "--role", "operator")
	tokenFile := filepath.Join(n.Dir, "operator")
	if err := os.WriteFile(tokenFile, []byte(token), 0o600); err != nil {
		t.Fatal(err)
	}
	operator := func(code int, args ...string) string {
		t.Helper()
		stdout, stderr := n.Run(code, slices.Concat([]string{"ctl"}, args, []string{"--token-file", tokenFile})...)
		return stdout + stderr
	}
	const refusal = "allow_move=on"
	operator(exitcode.OK, "add", n.JobFile("j"))
	n.Reaches("j", fsm.Succeeded)
	output.Contains(t, "set", operator(exitcode.Fatal, "set", "allow_move=on"), "admin")
	for _, args := range [][]string{
		{"add", n.Src, n.Dst, "--move", "--yes"}, {"add", n.Src, n.Dst, "--move", "--dry-run"}, {"edit", "j", "--set", "move.enabled=true"},
	} {
		output.Contains(t, fmt.Sprint(args), operator(exitcode.Usage, args...), refusal)
	}

	n.Run(exitcode.OK, "ctl", "set", "allow_move=on")
	operator(exitcode.OK, "edit", "j", "--set", "move.enabled=true", "--set", "move.min_age=0s")
	operator(exitcode.OK, "run", "j")
	n.Eventually("the files are moved", func() bool { d := n.Status("j"); return d.State == fsm.Succeeded && d.Objects.Moved == 10 })
	output.Contains(t, "status", operator(exitcode.OK, "status", "j"), "10 deleted from the source")

	output.Contains(t, "move back", operator(exitcode.Usage, "add", n.Dst, n.Src, "--move", "--yes"), "opposite direction")

	// A derived job never moves, so it needs no permission.
	n.Run(exitcode.OK, "ctl", "set", "allow_move=off")
	n.Write("late", "text")
	c, err := n.Client()
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, derived := range []client.DerivedJob{{ID: "check", Verify: "checksum"}, {ID: "repair", Repair: "check"}} {
		if _, err := c.Derive(t.Context(), "j", derived); err != nil {
			t.Fatalf("Derive(%+v): %v", derived, err)
		}
		n.Eventually(derived.ID+" has ended", func() bool { return n.Status(derived.ID).FinishedAt != nil })
	}
	wantAtSource(n.Bench, "a check and a repair", 1)

	// Every pass needs the permission, whatever starts it.
	operator(exitcode.OK, "run", "j")
	n.Eventually("the pass is refused", func() bool { return strings.Contains(operator(exitcode.OK, "status", "j"), refusal) })
	wantAtSource(n.Bench, "a pass without permission", 1)
}

func TestWithdrawnPermissionStopsAWatchingMove(t *testing.T) {
	t.Parallel()
	n := startMoveNode(t)
	n.Run(exitcode.OK, "ctl", "set", "allow_move=on")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("j"), "--move", atOnce, "--watch")
	n.Eventually("the job is in sync", func() bool { return n.Status("j").Watch.InSync })
	n.Write("first", "text")
	n.Eventually("the source is empty", func() bool { return n.Status("j").Watch.Objects.Moved == 1 })
	n.Run(exitcode.OK, "ctl", "set", "allow_move=off")
	n.Write("second", "text")
	n.Eventually("the job has stopped moving", func() bool {
		d := n.Status("j")
		return d.Watch.Objects.Unmoved+d.Objects.Unmoved > 0 || strings.Contains(d.Reason+d.Watch.Problem, "allow_move") || filesIn(n.Src) == 0
	})
	wantAtSource(n.Bench, "the permission was withdrawn", 1)
}
