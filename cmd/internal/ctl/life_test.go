//go:build integration

package ctl_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestCtlLife drives a job through its life.
func TestCtlLife(t *testing.T) {
	t.Parallel()
	n := &treetest.Node{Bench: treetest.NewBench(t)}
	n.Env["BRIGADE_DATA"] = filepath.Join(n.Dir, "data")
	var redoing atomic.Bool
	answered, disks := make(chan struct{}), n.App.Stores["file"]
	disks.Open = func(ctx context.Context, cfg store.Config) (store.Destination, error) {
		if redoing.Load() { // the answer tells the job as it is by then, so the pass must not begin before
			if err := await(ctx, answered); err != nil {
				return nil, err
			}
		}
		return n.Open(ctx, cfg)
	}
	n.App.Stores["file"] = disks
	n.Start()
	out, _ := n.Run(exitcode.OK, "ctl", "status")
	output.Contains(t, "status", out, "no jobs; submit one")
	out, _ = n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	output.Contains(t, "add", out, "photos submitted")
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
	if d := n.Status("photos"); d.Objects.Copied != 10 || !d.ListingDone || d.Pass != 1 || d.Index == 0 || d.Stale || d.FinishedAt == nil {
		t.Errorf("status = %+v, want a current status of finished pass 1, with the listing complete and 10 copied", d)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "stat")
	output.Contains(t, "status", out, "JOB ", "photos ", "succeeded", "100%")
	out, _ = n.Run(exitcode.OK, "ctl", "status", "--jobID=photos")
	output.Contains(t, "status of the job", out, "10 found: 10 copied")
	out, _ = n.Run(exitcode.OK, "ctl", "look", "photos")
	output.Contains(t, "look", out, "id: photos", "url: file://"+n.Src)
	redoing.Store(true)
	out, _ = n.Run(exitcode.OK, "ctl", "redo", "photos")
	close(answered)
	output.Contains(t, "redo", out, "photos is pending")
	n.Eventually("the job is redone", func() bool { d := n.Status("photos"); return d.State == fsm.Succeeded && d.Objects.Skipped == 10 })
	if d := n.Status("photos"); d.Pass != 1 {
		t.Errorf("pass %d after redo", d.Pass)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "clean", "photos", "--json")
	output.Contains(t, "rm", out, `{"id":"photos"}`)
	n.CheckCopied()
	_, errs := n.Run(exitcode.Fatal, "ctl", "status", "--jobID", "photos")
	output.Contains(t, "stderr", errs, `job "photos" not found`)
}

// TestCtlPause stops a job in the middle of a write, and lets it go on.
func TestCtlPause(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	writing, goOn := make(chan struct{}, 100), make(chan struct{})
	n.Put = func(ctx context.Context, _ string) error {
		writing <- struct{}{}
		select {
		case <-goOn:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	n.Run(exitcode.OK, "ctl", "submit", n.JobFile("photos"))
	<-writing
	_, errs := n.Run(exitcode.Fatal, "ctl", "rm", "photos")
	output.Contains(t, "rm of a running job", errs, "which is running", "pending, paused, waiting, succeeded, failed or canceled")
	out, _ := n.Run(exitcode.OK, "ctl", "rm", "--ended")
	output.Contains(t, "rm of what ended", out, "no finished jobs to remove")
	out, _ = n.Run(exitcode.OK, "ctl", "pause", "photos", "--reason", "lunch")
	output.Contains(t, "pause", out, "photos is paused")
	if d := n.Status("photos"); d.Reason != "lunch" || d.Tasks.Running != 0 {
		t.Errorf(`status = %+v, want reason "lunch" and no running tasks`, d)
	}
	close(goOn)
	n.Run(exitcode.OK, "ctl", "continue", "photos")
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
	_, errs = n.Run(exitcode.Usage, "ctl", "rm", "--ended", "photos")
	output.Contains(t, "rm of both", errs, "either job IDs or --ended")
	out, _ = n.Run(exitcode.OK, "ctl", "rm", "--ended")
	output.Contains(t, "rm of what ended", out, "photos removed")
}

// TestCtlFailures has objects fail, lists them, and retries.
func TestCtlFailures(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	var mended atomic.Bool
	answered := make(chan struct{})
	n.Put = func(ctx context.Context, key string) error {
		if mended.Load() {
			return await(ctx, answered) // else the job may be done before the retry is answered
		}
		if key == "d/3" || key == "d/7" {
			return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("no entry")}
		}
		return nil
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Failed)
	out, _ := n.Run(exitcode.OK, "ctl", "errors", "photos")
	output.Contains(t, "errors", out, "d/3", "d/7", "no entry")
	out, _ = n.Run(exitcode.OK, "ctl", "errors", "photos", "--list")
	if out != "d/3\nd/7\n" {
		t.Errorf("key list %q", out)
	}
	out, _ = n.Run(exitcode.OK, "ctl", "errors", "photos", "--json")
	output.Contains(t, "errors as JSON", out, `{"key":"d/3","class":"permanent"`)
	if d := n.Status("photos"); len(d.Errors) != 2 || d.Objects.Failed != 2 {
		t.Errorf("status = %+v, want 2 failed objects and 2 errors", d)
	}
	mended.Store(true)
	out, _ = n.Run(exitcode.OK, "ctl", "retry")
	close(answered)
	output.Contains(t, "retry", out, "photos is running")
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
	out, _ = n.Run(exitcode.OK, "ctl", "retry")
	output.Contains(t, "retry of nothing", out, "no job has failures")
}

func TestCtlBadInput(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Succeeded)
	relative := filepath.Join(n.Dir, "relative.yaml")
	for name, text := range map[string]string{
		relative:                             "id: r\nsource: {url: \"s3://b/?endpoint=http://127.0.0.1:1\"}\ndestination: {url: /d}\nsorce: x\n",
		filepath.Join(n.Dir, "unset.yaml"):   "id: r\nsource: {url: \"s3://b/\", access_key: \"env:BRIGADE_NOT_SET\", secret_key: x}\ndestination: {url: /d}\n",
		filepath.Join(n.Dir, "overlap.yaml"): "id: r\nsource: {url: /a}\ndestination: {url: /a/b}\n",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	token := filepath.Join(n.Dir, "token")
	if err := os.WriteFile(token, []byte("a-token-that-is-not-the-nodes\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		code  int
		args  []string
		wants []string
	}{
		"unknown job":          {1, []string{"ctl", "pause", "nope"}, []string{`job "nope" not found`}},
		"not allowed":          {1, []string{"ctl", "continue", "photos"}, []string{"which is succeeded", "the job's state must be paused"}},
		"pause of done":        {1, []string{"ctl", "pause", "photos"}, []string{"pending, running, paused or waiting"}},
		"no job named":         {2, []string{"ctl", "pause"}, []string{"see brigade ctl pause --help"}},
		"no such file":         {2, []string{"ctl", "add", filepath.Join(n.Dir, "none.yaml")}, []string{"none.yaml"}},
		"unknown key":          {2, []string{"ctl", "add", relative}, []string{"sorce", "did you mean"}},
		"shell variable unset": {2, []string{"ctl", "add", filepath.Join(n.Dir, "unset.yaml")}, []string{"source.access_key", "BRIGADE_NOT_SET"}},
		"overlap":              {2, []string{"ctl", "add", filepath.Join(n.Dir, "overlap.yaml")}, []string{"destination"}},
		"unknown setting":      {1, []string{"ctl", "set", "max-workers=3"}, []string{"max-worker-num"}},
		"bad value":            {1, []string{"ctl", "set", "--max-worker-num", "0"}, []string{"1 to 1024"}},
		"no assignment":        {2, []string{"ctl", "set", "max-worker-num"}, []string{"KEY=VALUE"}},
		"wrong token":          {1, []string{"ctl", "status", "--token-file", token}, []string{"token"}},
		"no token":             {1, []string{"ctl", "status", "--token-file", token + ".none"}, []string{"token.none"}},
		"bad address":          {2, []string{"ctl", "status", "--addr", "nowhere"}, []string{`"nowhere" has no port`}},
		"nobody there":         {1, []string{"ctl", "status", "--addr", treetest.ClosedPort(t)}, []string{"cannot reach a node at http://127.0.0.1:"}},
		"no node here":         {1, []string{"ctl", "status", "--data", n.Dir}, []string{"no node is running", "brigade ctl start"}},
		"unknown verb":         {2, []string{"ctl", "puase", "x"}, []string{`unknown command "puase"`, "pause"}},
		"only node leaves":     {1, []string{"node", "leave"}, []string{"only node"}},
		"data dir in use":      {1, []string{"node", "start", "--http", "127.0.0.1:0"}, []string{"in use by another process", fmt.Sprint(os.Getpid())}},
		"status of both":       {2, []string{"ctl", "status", "--jobID", "x", "--machine"}, []string{"machine"}},
		"errors of unknown":    {1, []string{"ctl", "errors", "nope"}, []string{`"nope"`}},
		"look at unknown":      {1, []string{"ctl", "look", "nope"}, []string{`"nope"`}},
		"path in ID":           {2, []string{"ctl", "look", "../settings"}, []string{`invalid job ID "../settings"`, "a-z A-Z 0-9"}},
		"dots as ID":           {2, []string{"ctl", "pause", "photos", ".."}, []string{`invalid job ID ".."`}},
		"slash in an ID":       {2, []string{"ctl", "rm", "a/b"}, []string{`"a/b"`}},
		"escape in an ID":      {2, []string{"ctl", "redo", "%2e%2e"}, []string{`"%2e%2e"`}},
		"no ID":                {2, []string{"ctl", "errors", ""}, []string{`invalid job ID ""`}},
		"status of a path":     {2, []string{"ctl", "status", "--jobID", "../x"}, []string{`"../x"`}},
		"status of nothing":    {2, []string{"ctl", "status", "--jobID="}, []string{`invalid job ID ""`}},
		"ID taken":             {1, []string{"ctl", "add", n.JobFile("photos"), "--set", "compare=size"}, []string{`"photos" already exists`, "remove"}},
		"ID taken, --yes":      {1, []string{"ctl", "add", n.JobFile("photos"), "--set", "compare=size", "--yes"}, []string{`"photos" already exists`, "remove"}},
		"ID is a path":         {2, []string{"ctl", "add", n.JobFile("photos"), "--set", "id=../photos"}, []string{"id", "../photos"}},
		"ID is a folder":       {2, []string{"ctl", "add", n.JobFile("photos"), "--set", "id=.."}, []string{"id", `".."`}},
	} {
		t.Run(name, func(t *testing.T) {
			_, errs := n.As(t).Run(test.code, test.args...)
			output.Contains(t, "stderr", errs, test.wants...)
			if strings.Count(errs, "\n") != 1 {
				t.Errorf("more than one line: %s", errs)
			}
		})
	}
}
