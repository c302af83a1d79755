//go:build integration

package nodecmd_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestRetryOfFoldedFailures retries a job whose failed keys are in so many segments that these are listed in a manifest.
func TestRetryOfFoldedFailures(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	const files = 320
	for i := range files {
		n.Write(fmt.Sprintf("many/%03d", i), "x")
	}
	var mended atomic.Bool
	n.Put = func(_ context.Context, key string) error {
		if !mended.Load() {
			return &store.Error{Op: "put", Key: key, Class: store.Permanent, Err: errors.New("no entry")}
		}
		return nil
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "task: {objects: 1}"))
	n.Reaches("photos", fsm.Failed)
	mended.Store(true)
	n.Run(exitcode.OK, "ctl", "retry", "photos")
	n.Reaches("photos", fsm.Succeeded)
	if d := n.Status("photos"); d.Objects.Failed != 0 || d.Objects.Copied != files+10 {
		t.Errorf("object counts = %+v, want %d copied and none failed", d.Objects, files+10)
	}
}

// TestPanicFailsItsTaskOnly has the code that writes an object panic.
func TestPanicFailsItsTaskOnly(t *testing.T) {
	busy.Parallel(t)
	n := treetest.StartNode(t)
	n.Put = func(_ context.Context, key string) error {
		if key == "d/3" {
			panic("a bug in a provider")
		}
		return nil
	}
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "task: {objects: 1}"))
	n.Eventually("the log has the stack", func() bool {
		log := n.Log.String()
		return strings.Contains(log, "a bug in a provider") && strings.Contains(log, "tasks_test.go") && strings.Contains(log, "job=photos")
	})
	n.Eventually("the other tasks are done", func() bool { return n.Status("photos").Objects.Copied == 9 })
}
