//go:build integration

package ctl_test

import (
	"context"
	"errors"
	"regexp"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestOldFormatCountsFailedTasks: what `console.sh stat` shows of tasks is what the exported files have, before and after a retry.
func TestOldFormatCountsFailedTasks(t *testing.T) {
	t.Parallel()
	n := treetest.StartNode(t)
	n.Put = func(_ context.Context, key string) error {
		return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("no entry")}
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos"))
	n.Reaches("photos", fsm.Failed)
	for range 2 {
		out, _ := n.Run(exitcode.OK, "ctl", "export", "photos", t.TempDir(), "--format", "ossimport")
		tasks := regexp.MustCompile(`(\d+) tasks?, (\d+) failed`).FindStringSubmatch(out)
		if tasks == nil || tasks[1] != tasks[2] || tasks[1] == "0" {
			t.Fatalf("export output = %s, want a nonzero number of tasks, all failed", out)
		}
		out, _ = n.Run(exitcode.OK, "ctl", "stat", "--format", "ossimport")
		output.Contains(t, "stat", out, "SucceedTasks:0\nFailedTasks:"+tasks[2]+"\n")
		ended := n.Status("photos").FinishedAt
		n.Run(exitcode.OK, "ctl", "retry", "photos")
		n.Eventually("the retry ends", func() bool {
			j := n.Status("photos")
			return j.State == fsm.Failed && j.FinishedAt.After(*ended)
		})
	}
}
