//go:build integration

package ctl_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
)

// startBlockedJob submits the job "photos", and returns once it is in the middle of a write. Writes
// block until unblock is called.
func startBlockedJob(t *testing.T) (n *treetest.Node, unblock func()) {
	n = treetest.StartNode(t)
	writing, unblocked := make(chan struct{}, 100), make(chan struct{})
	n.Put = func(ctx context.Context, _ string) error {
		writing <- struct{}{}
		return await(ctx, unblocked)
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	<-writing
	return n, func() { close(unblocked) }
}

func TestRunningJobNeedsConfirmation(t *testing.T) {
	t.Parallel()
	n, _ := startBlockedJob(t)
	before := n.Status("photos")
	_, errs := n.Run(exitcode.Fatal, "ctl", "rm", "job", "photos")
	output.Contains(t, "rm in a script", errs, "which is running", "brigade ctl rm photos --yes")
	_, errs = n.Run(exitcode.Fatal, "ctl", "redo", "job", "photos", "--paused")
	output.Contains(t, "redo in a script", errs, "which is running", "brigade ctl redo photos --paused --yes")
	answers(n, "n")
	_, errs = n.Run(exitcode.Fatal, "ctl", "rm", "job", "photos")
	output.Contains(t, "rm on a terminal", errs, "Job photos is running. Stop and remove it?", "photos was not removed")
	_, errs = n.Run(exitcode.Fatal, "ctl", "redo", "job", "photos")
	output.Contains(t, "redo on a terminal", errs, "Stop it and restart it from scratch?", "photos was not restarted")
	_, errs = n.Run(exitcode.Fatal, "ctl", "rm", "job", "photos", "--json")
	if strings.Contains(errs, "[y/N]") {
		t.Errorf("rm --json asked a question: %s", errs)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "rm", "--ended", "--yes")
	output.Contains(t, "rm --ended", out, "no finished jobs to remove")
	if after := n.Status("photos"); after.State != fsm.Running || after.Instance != before.Instance {
		t.Errorf("the job is %s with instance %s, want it running with instance %s", after.State, after.Instance, before.Instance)
	}
}

func TestRunningJobIsRemovedOrRestarted(t *testing.T) {
	t.Parallel()
	for name, confirm := range map[string]func(*treetest.Node) []string{
		"script":   func(*treetest.Node) []string { return []string{"job", "photos", "--yes"} },
		"terminal": func(n *treetest.Node) []string { answers(n, "y"); return []string{"job", "photos"} },
	} {
		t.Run(name+"/rm", func(t *testing.T) {
			t.Parallel()
			n, _ := startBlockedJob(t)
			out, _ := n.Run(exitcode.OK, append([]string{"ctl", "rm"}, confirm(n)...)...)
			output.Contains(t, "rm", out, "photos removed")
			_, errs := n.Run(exitcode.Fatal, "ctl", "status", "photos")
			output.Contains(t, "status", errs, `job "photos" not found`)
		})
		t.Run(name+"/redo", func(t *testing.T) {
			t.Parallel()
			n, unblock := startBlockedJob(t)
			before := n.Status("photos").Instance
			n.Run(exitcode.OK, append([]string{"ctl", "redo"}, confirm(n)...)...)
			unblock()
			n.Reaches("photos", fsm.Succeeded)
			n.CheckCopied()
			if after := n.Status("photos").Instance; after == before {
				t.Errorf("the job still has instance %s, want a new one", after)
			}
		})
	}
}

func TestRedoSaysWhatItDidOnATerminal(t *testing.T) {
	t.Parallel()
	n, _ := startBlockedJob(t)
	for _, test := range []struct {
		terminal   bool
		flag, want string
	}{
		{true, "--paused=false", "photos restarted from scratch\n"},
		{true, "--paused", "photos was reset and is paused\n"},
		{false, "--paused", "photos is paused\n"},
	} {
		n.App.Terminals.Out = test.terminal
		if out, _ := n.Run(exitcode.OK, "ctl", "redo", "job", "photos", "--yes", test.flag); out != test.want {
			t.Errorf("redo %s (terminal: %v) printed %q, want %q", test.flag, test.terminal, out, test.want)
		}
	}
}

// failingAfterPause returns the address of a proxy for the node. Once a job has been paused through
// it, the proxy rejects the requests whose path ends with one of the suffixes. If applied is set, they
// reach the node all the same.
func failingAfterPause(t *testing.T, n *treetest.Node, applied bool, suffixes ...string) string {
	address, err := client.ReadAddr(n.Env["BRIGADE_DATA"])
	if err != nil {
		t.Fatal(err)
	}
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	var paused atomic.Bool
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		matches := func(suffix string) bool { return strings.HasSuffix(r.URL.Path, suffix) }
		if paused.Load() && slices.ContainsFunc(suffixes, matches) {
			if applied {
				node.ServeHTTP(httptest.NewRecorder(), r)
			}
			http.Error(w, "rejected", http.StatusForbidden)
			return
		}
		if matches("/pause") {
			paused.Store(true)
		}
		node.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestFailedRedoResumesTheJob(t *testing.T) {
	t.Parallel()
	n, _ := startBlockedJob(t)
	n.Run(exitcode.Fatal, "ctl", "redo", "photos", "--yes", "--addr", failingAfterPause(t, n, false, "/redo"))
	if got := n.Status("photos").State; got != fsm.Running {
		t.Errorf("the job is %s after a failed redo, want running", got)
	}

	address := failingAfterPause(t, n, false, "/redo", "/continue")
	_, errs := n.Run(exitcode.Fatal, "ctl", "redo", "photos", "--yes", "--addr", address)
	output.Contains(t, "redo", errs, "may have been left paused; to resume it, run brigade ctl continue photos")
	if got := n.Status("photos").Reason; got != "paused by an operator, to be restarted" {
		t.Errorf("the job's reason is %q, want one that explains the pause", got)
	}
	out, _ := n.Run(exitcode.OK, "ctl", "continue", "photos")
	output.Contains(t, "continue", out, "photos is running")
}

func TestRedoThatOnlySeemsToFailStaysPaused(t *testing.T) {
	t.Parallel()
	n, _ := startBlockedJob(t)
	n.Run(exitcode.Fatal, "ctl", "redo", "photos", "--yes", "--paused", "--addr", failingAfterPause(t, n, true, "/redo"))
	if got := n.Status("photos").State; got != fsm.Paused {
		t.Errorf("the job is %s after redo --paused, want paused", got)
	}
}

func TestRedoOfAPendingJob(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"), "--set", "placement.nodes=elsewhere", "--yes")
	_, errs := n.Run(exitcode.Fatal, "ctl", "redo", "photos")
	output.Contains(t, "redo", errs, "which is pending", "brigade ctl redo photos --yes")
	out, _ := n.Run(exitcode.OK, "ctl", "redo", "photos", "--yes", "--paused")
	output.Contains(t, "redo --yes", out, "photos is paused")
}
