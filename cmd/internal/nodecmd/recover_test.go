//go:build integration

package nodecmd_test

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestRaftRecover loses two of three nodes for good: the third goes on alone with the jobs.
func TestRaftRecover(t *testing.T) {
	busy.Parallel(t) // it mostly waits
	c := newTeam(t, 3)
	left := c.nodes[2]
	left.Eventually("three nodes vote", func() bool {
		return len(slices.DeleteFunc(left.Machines().Nodes, func(m client.Machine) bool { return m.Role == "nonvoter" })) == 3
	})
	left.Run(exitcode.OK, "ctl", "add", left.JobFile("photos"))
	left.Reaches("photos", fsm.Succeeded)
	_, errs := left.Run(exitcode.Fatal, "raft", "recover", "--yes")
	output.Contains(t, "recover of a running node", errs, "in use by another process")
	_, errs = left.Run(exitcode.Usage, "raft", "recover")
	output.Contains(t, "recover without a yes", errs, "--yes")
	var ids []string
	for _, n := range c.nodes {
		n.Kill <- os.Interrupt
		if code := <-n.End; code != exitcode.OK {
			t.Fatalf("node exit code = %d, want 0; log:\n%s", code, n.Log.String())
		}
		n.End <- exitcode.OK
		id, _, err := cluster.Inspect(n.Data, fsm.NewMachine())
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, id)
	}
	_, errs = left.Run(exitcode.Fatal, "raft", "recover", "--yes", "--keep", ids[2]+",typo")
	output.Contains(t, "recover with an unknown ID", errs, `cannot keep "typo"`)
	for _, id := range ids {
		output.Contains(t, "recover with an unknown ID", errs, id)
	}
	out, _ := left.Run(exitcode.OK, "raft", "recover", "--yes")
	output.Contains(t, "recover", out, "recovered node")
	c.nodes = []*treetest.Node{left}
	c.start(left)
	if d := left.Status("photos"); d.State != fsm.Succeeded || d.Objects.Copied != 10 {
		t.Errorf("status = %+v, want succeeded with 10 copied", d)
	}
	left.Run(exitcode.OK, "ctl", "redo", "photos")
	left.Reaches("photos", fsm.Succeeded)
}

// TestWorkerFollowsRaftRecover keeps a node without the state running through a recovery.
func TestWorkerFollowsRaftRecover(t *testing.T) {
	busy.Parallel(t) // it mostly waits
	c := newTeam(t, 1)
	first, worker := c.nodes[0], &treetest.Node{Bench: treetest.NewBench(t)}
	worker.Data = filepath.Join(worker.Dir, "data")
	worker.Env["BRIGADE_DATA"], worker.App.WorksOnly = worker.Data, true
	worker.Src, worker.Dst, worker.Dir = first.Src, first.Dst, first.Dir
	c.start(worker)
	file := filepath.Join(t.TempDir(), "viewer.token")
	first.Run(exitcode.OK, "ctl", "token", "add", "viewer", "--role", "viewer", "--expires", "30d", "--out", file)
	worker.Eventually("the worker is ready", func() bool {
		resp := get(worker, "/readyz")
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
	alive(first, 2)

	first.Run(exitcode.OK, "node", "stop")
	first.End <- <-first.End
	first.Run(exitcode.OK, "raft", "recover", "--yes")
	c.nodes = append(c.nodes, worker)
	c.start(first)
	alive(first, 2)
	first.Run(exitcode.OK, "ctl", "set", "log.level=debug")
	worker.Eventually("the worker has the setting", func() bool { return strings.Contains(worker.Log.String(), "level=DEBUG") })
	visitor(t, worker, file).Run(exitcode.OK, "ctl", "status")
}
