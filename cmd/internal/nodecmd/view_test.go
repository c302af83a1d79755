//go:build integration

package nodecmd_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestNodeWithoutTheState has a node that only works, as those beyond the 32nd do: it is ready, knows tokens and settings, and goes along with a
// change of the cluster key.
func TestNodeWithoutTheState(t *testing.T) {
	busy.Parallel(t) // it mostly waits
	c := newTeam(t, 1)
	first, worker := c.nodes[0], &treetest.Node{Bench: treetest.NewBench(t)}
	worker.Data = filepath.Join(worker.Dir, "data")
	worker.Env["BRIGADE_DATA"], worker.App.WorksOnly = worker.Data, true
	worker.Src, worker.Dst, worker.Dir = first.Src, first.Dst, first.Dir
	c.start(worker)
	alive(first, 2)

	file := filepath.Join(t.TempDir(), "viewer.token")
	first.Run(exitcode.OK, "ctl", "token", "add", "viewer", "--role", "viewer", "--expires", "30d", "--out", file)
	worker.Eventually("the worker is ready", func() bool {
		resp := get(worker, "/readyz")
		defer resp.Body.Close()
		return resp.StatusCode == http.StatusOK
	})
	first.Run(exitcode.OK, "ctl", "set", "log.level=debug")
	worker.Eventually("the worker has the setting", func() bool { return strings.Contains(worker.Log.String(), "level=DEBUG") })
	// The view that brought the setting also has the token, which is older.
	visitor(t, worker, file).Run(exitcode.OK, "ctl", "status")

	first.Run(exitcode.OK, "keygen", "--add", c.key)
	ids := strings.Fields(keygen(first, "--show", c.key))
	out := first.RotateKey("--switch")
	output.Contains(t, "--switch", out, "old key:     "+ids[0])
	out = first.RotateKey("--finish")
	output.Contains(t, "--finish", out, "current key: "+ids[1])

	first.Run(exitcode.OK, "ctl", "add", first.JobFile("photos"))
	worker.Reaches("photos", fsm.Succeeded)
	worker.Run(exitcode.OK, "ctl", "errors", "photos")
	worker.Run(exitcode.OK, "ctl", "report", "photos")
	out, _ = worker.Run(exitcode.OK, "ctl", "status", "--machine")
	output.Contains(t, "machines", out, " leader ", " worker ")
	for _, m := range worker.Machines().Nodes {
		if m.Stateless != (m.Role == "nonvoter") {
			t.Errorf("node = %+v, want Stateless set only for non-voters, and for all of them", m)
		}
	}

	first.Run(exitcode.OK, "node", "stop")
	first.End <- <-first.End
	_, errs := worker.Run(exitcode.Fatal, "ctl", "status")
	output.Contains(t, "without a leader", errs, "cannot reach the leader")
}
