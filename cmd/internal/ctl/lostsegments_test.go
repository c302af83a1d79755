//go:build integration

package ctl_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// damageSpool overwrites every segment in a data directory, and returns a function that restores them.
func damageSpool(t *testing.T, data string) (restore func()) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(data, "spool", "*", "*"))
	if err != nil || len(files) == 0 {
		t.Errorf("%s has %d segments, %v; want some", data, len(files), err)
	}
	saved := map[string][]byte{}
	for _, file := range files {
		saved[file], _ = os.ReadFile(file)
		if err := os.WriteFile(file, []byte("damaged"), 0o600); err != nil {
			t.Error(err)
		}
	}
	return func() {
		for file, content := range saved {
			if err := os.WriteFile(file, content, 0o600); err != nil {
				t.Error(err)
			}
		}
	}
}

// refuseUntil makes writes of one key fail with the given class until the result is set.
func refuseUntil(b *treetest.Bench, key string, class store.Class) *atomic.Bool {
	var allowed atomic.Bool
	b.Put = func(_ context.Context, k string) error {
		if k == key && !allowed.Load() {
			return &store.Error{Op: "put", Key: k, Class: class}
		}
		return nil
	}
	return &allowed
}

func TestReportNamesMissingRecords(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("j"))
	n.Reaches("j", fsm.Succeeded)
	restore := damageSpool(t, n.Data)
	const keys, remedy = `"d/0" to "d/9" (10)`, "brigade ctl run JOB"
	out, errs := n.Run(exitcode.Fatal, "ctl", "report", "j")
	output.Contains(t, "report", out, "pass 1 finished, but 10 records are missing", keys, remedy)
	output.Contains(t, "its error", errs, keys, remedy)
	out, _ = n.Run(exitcode.Fatal, "ctl", "report", "j", "--json")
	output.Contains(t, "JSON report", out, `"ranges":[{"first":"d/0","last":"d/9","records":10}]`)
	out, _ = n.Run(exitcode.Fatal, "ctl", "export", "j", t.TempDir(), "--format", "ossimport")
	output.Contains(t, "export", out, keys)
	for _, name := range []string{"j.csv", "j.html", "j.parquet"} {
		file := filepath.Join(t.TempDir(), name)
		n.Run(exitcode.Fatal, "ctl", "report", "j", "-o", file)
		out, _ = n.Run(exitcode.Failed, "verify-report", file)
		output.Contains(t, "verify-report "+name, out, keys, remedy)
	}
	file := filepath.Join(t.TempDir(), "j.csv")
	n.Run(exitcode.Fatal, "ctl", "report", "j", "-o", file)
	out, _ = n.Run(exitcode.Failed, "verify-report", file, "--against", n.Dst)
	output.Contains(t, "verify-report --against", out, "origin unknown")

	restore()
	n.Run(exitcode.OK, "ctl", "report", "j")
	damageSpool(t, n.Data)
	n.Run(exitcode.OK, "ctl", "run", "j")
	n.Eventually("pass 2 succeeds", func() bool { d := n.Status("j"); return d.Pass == 2 && d.State == fsm.Succeeded })
	n.Run(exitcode.OK, "ctl", "report", "j", "-o", filepath.Join(t.TempDir(), "j.csv"))
}

func TestVerifyJobKeepsItsExitCodeWithoutRecords(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	if err := os.MkdirAll(n.Dst, 0o755); err != nil {
		t.Fatal(err)
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("j"), "--type", "verify")
	n.Run(exitcode.Differs, "ctl", "status", "--watch", "--jobID", "j")
	damageSpool(t, n.Data)
	n.Run(exitcode.Differs, "ctl", "status", "--watch", "--jobID", "j")
}

func TestRetryAfterFailedKeysAreLost(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	allowed := refuseUntil(n.Bench, "d/3", store.Permanent)
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("j"))
	n.Reaches("j", fsm.Failed)
	damageSpool(t, n.Data)
	allowed.Store(true)
	n.Run(exitcode.OK, "ctl", "retry", "j")
	n.Eventually("the job ends", func() bool { return n.Status("j").State != fsm.Running })
	if d := n.Status("j"); d.State != fsm.Succeeded || d.Objects.Found != 10 || d.Objects.Copied != 1 || d.Relisted != 1 {
		t.Errorf("status = %+v, want a new pass that succeeded with 10 objects, 1 of them copied", d)
	}
	n.CheckCopied()
	out, _ := n.Run(exitcode.OK, "ctl", "report", "j")
	output.Contains(t, "report", out, "key lists from pass 1 were lost")
}

func TestLostDeleteListIsDecidedAgain(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	for _, name := range []string{"stale", "returns"} {
		if err := os.MkdirAll(n.Dst, 0o755); err != nil {
			t.Fatal(err)
		}
		treetest.Rewrite(t, filepath.Join(n.Dst, name), "old")
	}
	var lost atomic.Bool
	n.Put = func(context.Context, string) error { // The scan has stored its lists by now.
		if !lost.Swap(true) {
			damageSpool(t, n.Data)
			n.Write("returns", "new")
		}
		return nil
	}
	n.Eventually("the extra files are older than the pass", func() bool { return olderThanAPass(t, n.Dst) })
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("j", "delete: {mode: apply, max: 10, max_share: 100%}"), "--yes")
	n.Eventually("the job ends", func() bool { return n.Status("j").State.Ended(false) })
	if d := n.Status("j"); d.State != fsm.Succeeded || d.Pass != 2 || d.Objects.Deleted != 1 || d.Objects.Found != 11 {
		t.Errorf("status = %+v, want pass 2 succeeded with 11 objects and 1 deletion", d)
	}
	if got, err := os.ReadFile(filepath.Join(n.Dst, "returns")); string(got) != "new" {
		t.Errorf("the file that returned to the source holds %q, %v; want %q", got, err, "new")
	}
}

// olderThanAPass reports whether a pass that starts now may delete the files of dir.
func olderThanAPass(t *testing.T, dir string) bool {
	info, err := os.Stat(dir)
	if err != nil {
		t.Fatal(err)
	}
	return time.Since(info.ModTime()) > time.Second
}

func TestLostUploadedListPausesUntilItIsUploadedAgain(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	list := n.List("d/1\nd/2")
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("j", "filter: {keys_from: "+list+"}"))
	n.Reaches("j", fsm.Succeeded)
	damageSpool(t, n.Data)
	n.Run(exitcode.OK, "ctl", "run", "j")
	n.Reaches("j", fsm.Paused)
	output.Contains(t, "reason", n.Status("j").Reason, "has been lost", "ctl edit JOB --set filter.keys_from=FILE", "ctl continue")
	n.Run(exitcode.OK, "ctl", "edit", "j", "--set", "filter.keys_from="+list)
	n.Run(exitcode.OK, "ctl", "continue", "j")
	n.Reaches("j", fsm.Succeeded)
	n.Run(exitcode.OK, "ctl", "report", "j")
}

func TestImportWithoutItsSpool(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		class store.Class
		code  int
	}{"failed": {store.Permanent, exitcode.Failed}, "paused": {store.Full, exitcode.Fatal}} {
		for _, byList := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, list %v", name, byList), func(t *testing.T) {
				b := treetest.NewBench(t)
				args := []string{"import", b.Src, b.Dst, "--id", "x", "--set", "task.objects=2"}
				if byList {
					list := filepath.Join(b.Dir, "keys")
					treetest.Rewrite(t, list, "d/0\nd/1\nd/2\nd/3\nd/4\nd/5\nd/6\nd/7\nd/8\nd/9\n")
					args = append(args, "--set", "filter.keys_from="+list)
				}
				allowed := refuseUntil(b, "d/9", c.class)
				b.Run(c.code, args...)
				if err := os.RemoveAll(filepath.Join(b.Env["XDG_STATE_HOME"], "brigade", "jobs", "x", "spool")); err != nil {
					t.Fatal(err)
				}
				allowed.Store(true)
				var d client.Job
				out, errs := b.Run(exitcode.OK, append(args, "--json")...)
				if err := json.Unmarshal([]byte(out), &d); err != nil || d.Objects.Found != 10 {
					t.Errorf("the second run found %d objects (%v), want 10", d.Objects.Found, err)
				}
				if errs != "" || name == "failed" { // A paused pass may have stored no records.
					output.Contains(t, "stderr", errs, "the report lacks their evidence")
				}
				b.CheckCopied()
				b.Run(exitcode.OK, "ctl", "report", "x", "-o", filepath.Join(b.Dir, "x.csv"))
			})
		}
	}
}
