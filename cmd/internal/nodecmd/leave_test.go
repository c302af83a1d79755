//go:build integration

package nodecmd_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// TestLeaveThatCannotFinish breaks the spool of the only other node. The leave must say why it
// fails and put the node back to work, and --force must then take the node out.
func TestLeaveThatCannotFinish(t *testing.T) {
	busy.Parallel(t) // it mostly waits
	c := newTeam(t, 2)
	stays, goes := c.nodes[0], c.nodes[1]
	alive(stays, 2)
	alive(goes, 2)
	stays.Run(exitcode.OK, "node", "drain") // so that only the other node can run jobs
	stays.Run(exitcode.OK, "ctl", "add", stays.JobFile("before"))
	succeeded(stays, "before")

	spool := filepath.Join(stays.Data, "spool")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	breakSpool := func() {
		must(os.Rename(spool, spool+".away"))
		must(os.WriteFile(spool, nil, 0o600))
	}
	breakSpool()
	var leaving sync.WaitGroup
	defer leaving.Wait()
	leaving.Go(func() {
		_, errs := goes.Run(exitcode.Fatal, "node", "leave")
		output.Contains(t, "stderr", errs, "handing over: ", "remains in the cluster", "is rejecting segments", "--force")
	})
	stays.Eventually("ctl status --machine shows the hand-over", func() bool {
		out, _ := stays.Run(exitcode.OK, "ctl", "status", "--machine")
		return strings.Count(out, "is leaving, handing over: ") == 1
	})
	leaving.Wait()
	if slices.ContainsFunc(goes.Machines().Nodes, func(m client.Machine) bool { return m.Leave != nil || m.State == client.Left }) {
		t.Errorf("after a cancelled leave the machines are %+v, want none leaving", goes.Machines().Nodes)
	}

	must(os.Remove(spool))
	must(os.Rename(spool+".away", spool))
	stays.Run(exitcode.OK, "ctl", "add", stays.JobFile("after", "compare: always"), "--yes")
	succeeded(stays, "after")

	breakSpool()
	_, errs := goes.Run(exitcode.OK, "node", "leave", "--force")
	output.Contains(t, "stderr", errs, "warning: ", "with no other copy")
	code := <-goes.End
	goes.End <- code
	if code != exitcode.OK {
		t.Errorf("the node exited with %d after a forced leave, want 0:\n%s", code, goes.Log.String())
	}
	output.Contains(t, "log", goes.Log.String(), "some segments were not handed over", "has left the cluster")
}
