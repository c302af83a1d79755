package released

import (
	"encoding/json"
	"path/filepath"
	"syscall"

	"github.com/bucketbrigade/brigade/api/client"
)

// recordedStages holds the stage of each watching job's cutover.
var recordedStages = map[string]string{
	"following": "", "draining": client.CutoverDraining, "strict": client.CutoverComparing,
	"ready": client.CutoverReady, "comparing": client.CutoverComparing, "done": client.CutoverDone,
}

// checkStoredMigration checks the parts of the scenario migration that need no server: the stages of
// the cutovers, the signed report and the snapshot.
func (o *opened) checkStoredMigration(n *Node) {
	o.t.Helper()
	for id, want := range recordedStages {
		if got := o.status(n, id).Watch.Stage(); got != want {
			o.t.Errorf("the cutover of job %s has the stage %q, want %q", id, got, want)
		}
	}
	o.must(o.program.Run(0, "verify-report", "done.csv"))
	o.restoreSnapshot()
}

func (o *opened) status(n *Node, id string) (j client.Job) {
	o.t.Helper()
	o.must("", json.Unmarshal([]byte(o.must(n.Ctl(0, "status", id, "--json"))), &j))
	return j
}

// restoreSnapshot starts a new node from the snapshot, and checks its jobs and records.
func (o *opened) restoreSnapshot() {
	o.t.Helper()
	data, key := filepath.Join(o.t.TempDir(), "node"), filepath.Join(o.dir, "node.key")
	o.must(o.program.Run(0, "raft", "restore", "cluster.snap", "--data", data, "--cluster-key-file", key, "--yes"))
	nodes, err := o.program.clusterWithKey(key, data)
	for _, n := range nodes {
		defer n.End(syscall.SIGTERM)
	}
	o.must("", err)
	for id, want := range map[string]string{"server": "succeeded", "check": "failed", "repair": "paused"} {
		if got := nodes[0].Job(id).State; got != want {
			o.t.Errorf("after the restore, job %s is %s, want %s", id, got, want)
		}
	}
	if got := o.status(nodes[0], "ready").Watch.Stage(); got != client.CutoverReady {
		o.t.Errorf("after the restore, the cutover of job ready has the stage %q, want %q", got, client.CutoverReady)
	}
	report := filepath.Join(o.t.TempDir(), "report.csv")
	o.must(nodes[0].Ctl(0, "report", "damaged", "-o", report))
	o.must(o.program.Run(0, "verify-report", report))
}
