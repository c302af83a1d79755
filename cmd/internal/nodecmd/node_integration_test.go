//go:build integration

package nodecmd_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestNodeSurvivesKill kills a node's process in the middle of a job; the same command line brings job and node back.
func TestNodeSurvivesKill(t *testing.T) {
	busy.Parallel(t)
	n := &treetest.Node{Bench: treetest.NewBench(t), End: make(chan int, 1)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	for i := range 3000 {
		n.Write(fmt.Sprintf("many/%04d", i), "x")
	}
	first := n.Process()
	n.WaitForNode()
	n.Run(exitcode.OK, "ctl", "add", n.JobFile("photos", "task: {objects: 100}"))
	n.Eventually("objects arrive", func() bool { return n.Status("photos").Objects.Copied > 0 })
	if err := errors.Join(first.Process.Kill(), treetest.IgnoreExit(first.Wait())); err != nil {
		t.Fatal(err)
	}
	_, errs := n.Run(exitcode.Fatal, "ctl", "status")
	output.Contains(t, "ctl without a node", errs, "cannot reach a node")
	if err := os.Remove(filepath.Join(n.Data, "api.addr")); err != nil { // to see the new one
		t.Fatal(err)
	}
	n.Process()
	n.WaitForNode()
	n.Reaches("photos", fsm.Succeeded)
	n.CheckCopied()
	if d := n.Status("photos"); d.Objects.Found != 3010 || d.Objects.Failed != 0 {
		t.Errorf("object counts = %+v, want 3010 found and none failed", d.Objects)
	}
}
