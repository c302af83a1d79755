//go:build integration

package ctl_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// watching is a command that watches while the test goes on.
type watching struct {
	*treetest.Bench
	code chan int
	out  output.Buffer
}

// watch starts ctl status --watch beside the test, on a terminal or not.
func watch(t *testing.T, n *treetest.Node, terminal bool, args ...string) *watching {
	t.Helper()
	w := &watching{Bench: n.As(t), code: make(chan int, 1)}
	w.Signals = make(chan os.Signal, 2)
	w.App.Signals, w.App.Out = w.Signals, &w.out
	w.App.Terminals.Out = terminal
	ctx, cancel := context.WithCancel(context.Background())
	go func() { w.code <- tree.Run(ctx, w.App, append([]string{"ctl", "status", "--watch"}, args...)) }()
	t.Cleanup(func() {
		cancel()
		w.code <- <-w.code // where the test has not waited for it
	})
	return w
}

// ends waits for the command and checks its exit code.
func (w *watching) ends(code int) string {
	w.T.Helper()
	got := <-w.code
	w.code <- got
	if got != code {
		w.T.Fatalf("exit %d, want %d\n%s%s", got, code, w.out.String(), w.Stderr.String())
	}
	return w.out.String()
}

// TestWatchEndsWithTheJob watches one job to its end, in lines, in documents, and on a terminal.
func TestWatchEndsWithTheJob(t *testing.T) {
	t.Parallel() // it mostly waits
	n := treetest.StartNode(t)
	open := gated(n)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Running)
	lines := watch(t, n, false, "--jobID", "photos")
	documents := watch(t, n, true, "--jobID", "photos", "--json")
	screen := watch(t, n, true, "--jobID", "photos")
	for _, w := range []*watching{lines, documents, screen} {
		n.Eventually("the first look", func() bool { return strings.Contains(w.out.String(), "running") })
	}
	open()
	text := lines.ends(exitcode.OK)
	if all := strings.Split(strings.TrimSpace(text), "\n"); len(all) < 2 || !strings.HasPrefix(all[0], "photos is running, pass 1") ||
		!strings.HasPrefix(all[len(all)-1], "photos has succeeded, pass 1, 100% processed, 10 copied, 0 failed") {
		t.Errorf("watch output:\n%s\nwant a first line for running pass 1 and a last line for success with 10 copied", text)
	}
	if strings.Contains(text, "\x1b") {
		t.Errorf("not a terminal, but drawn on: %q", text)
	}
	all := strings.Split(strings.TrimSpace(documents.ends(exitcode.OK)), "\n")
	for _, line := range []string{all[0], all[len(all)-1]} {
		var d client.Job
		if err := json.Unmarshal([]byte(line), &d); err != nil || d.ID != "photos" {
			t.Errorf("watch line = %s, %v; want JSON for job photos", line, err)
		}
	}
	drawn := screen.ends(exitcode.OK)
	const clearScreen, toTheTop, clearLine, clearBelow = "\x1b[H\x1b[2J", "\x1b[H", "\x1b[K", "\x1b[J"
	if !strings.HasPrefix(drawn, clearScreen) || strings.Count(drawn, clearScreen) != 1 || !strings.Contains(drawn, toTheTop+"job        photos"+clearLine) ||
		!strings.HasSuffix(drawn, clearBelow) || !strings.Contains(drawn, "phase      finished") {
		t.Errorf(`terminal output = %q, want one initial screen clear, then redraws in place that end with the phase "finished"`, drawn)
	}
}

// TestWatchExitCodes: the end of a job gives the code that import would have.
// The job can end only once the command has asked the node to wait for that.
func TestWatchLetsTheNodeWait(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	open := sync.OnceFunc(gated(n))
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Running)
	addr, err := client.ReadAddr(n.Data)
	if err != nil {
		t.Fatal(err)
	}
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: strings.TrimPrefix(addr, "http://")})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("phase") == "running/1" {
			open()
		}
		node.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	watch(t, n, false, "--jobID", "photos", "--addr", proxy.URL, "--token-file", client.LocalTokenFile(n.Data)).ends(exitcode.OK)
}

func TestWatchExitCodes(t *testing.T) {
	t.Parallel() // it mostly waits
	n := treetest.StartNode(t)
	n.Put = func(_ context.Context, key string) error {
		if strings.HasSuffix(key, "/3") {
			return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("bad name")}
		}
		return nil
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("fails"))
	watch(t, n, false, "--jobID", "fails").ends(exitcode.Failed)

	n.Run(exitcode.OK, "ctl", "add", n.JobFile("differs", "type: verify"))
	watch(t, n, false, "--jobID", "differs").ends(exitcode.Differs)

	keys := filepath.Join(n.Dir, "keys")
	if err := os.WriteFile(keys, []byte("none\nof these\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", "--yes", n.JobFile("names-nothing", fmt.Sprintf("filter: {keys_from: %q}", keys)))
	watch(t, n, false, "--jobID", "names-nothing").ends(exitcode.Failed)

	n.Put = nil
	if err := os.RemoveAll(n.Dst); err != nil {
		t.Fatal(err)
	}
	defer gated(n)()
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("pauses"))
	n.Reaches("pauses", fsm.Running)
	w := watch(t, n, false, "--jobID", "pauses")
	n.Eventually("the first look", func() bool { return strings.Contains(w.out.String(), "running") })
	n.Run(exitcode.OK, "ctl", "pause", "pauses", "--reason", "lunch")
	output.Contains(t, "line", w.ends(exitcode.Fatal), "pauses is paused: lunch")
	watch(t, n, false, "--jobID", "pauses").ends(exitcode.Fatal)
	watch(t, n, false, "--jobID", "nope").ends(exitcode.Fatal)
}

// TestWatchIsInterrupted: to end a watch is no failure, unless the end of a job was waited for.
func TestWatchIsInterrupted(t *testing.T) {
	t.Parallel() // it mostly waits
	n := treetest.StartNode(t)
	defer gated(n)()
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Running)
	for _, test := range []struct {
		args []string
		line string
		code int
	}{
		{nil, "1 job: 1 running; 0 objects failed", exitcode.OK},
		{[]string{"--machine"}, "1 node: 1 alive;", exitcode.OK},
		{[]string{"--ip", "127.0.0.1"}, "slots busy", exitcode.OK},
		{[]string{"--jobID", "photos"}, "photos is running", exitcode.Interrupted},
	} {
		w := watch(t, n, false, test.args...)
		n.Eventually("the first look", func() bool { return strings.Contains(w.out.String(), test.line) })
		w.Signals <- os.Interrupt
		w.ends(test.code)
	}
}

// TestWatchOutlivesANode stops the node that is watched and starts it again.
func TestWatchOutlivesANode(t *testing.T) {
	t.Parallel() // it mostly waits
	addr := treetest.ClosedPort(t)
	n := treetest.StartNode(t, "--http", addr)
	open := gated(n)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Running)
	w := watch(t, n, true, "--jobID", "photos")
	n.Eventually("the first look", func() bool { return strings.Contains(w.out.String(), "running") })
	n.Kill <- os.Interrupt
	if code := <-n.End; code != exitcode.OK {
		t.Fatalf("node exit code = %d, want 0", code)
	}
	n.End <- exitcode.OK
	n.Run(exitcode.Fatal, "ctl", "status", "--addr", addr)
	for !strings.Contains(w.out.String(), "waiting for the node to respond: cannot reach a node at http://"+addr) {
		select {
		case <-w.code:
			t.Fatalf("the watch ended: %s", w.Stderr.String())
		case <-time.After(10 * time.Millisecond):
		}
	}
	open()
	n.Start("--http", addr)
	if drawn := w.ends(exitcode.OK); !strings.Contains(drawn, "phase      finished") {
		t.Errorf(`terminal output = %q, want it to contain the phase "finished"`, drawn)
	}
}
