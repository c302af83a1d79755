//go:build integration

package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/figure"
)

// elsewhereLimit is how soon after a worker died its tasks must run on other nodes: its lease ends 15 s after its last call.
const elsewhereLimit = 20 * time.Second

// TestKilledWorkersTasksMoveOn: a worker that dies costs its tasks no more than its lease, and nothing that it did.
// TestKilledWorkersTasksMoveOn waits for a lease of the real length. Most other tests shorten it.
func TestKilledWorkersTasksMoveOn(t *testing.T) {
	parallel(t)
	j := newJob(t)
	j.files(t, newRandom(t), 1200)
	c := newCluster(t, 3)
	c.useRealTime()
	c.start(t)
	j.prolong(750 * time.Millisecond)
	// So few tasks that the others take all that comes free, and the job cannot end without those of the dead.
	j.add(t, c.nodes[0], 60)
	j.waitWrites(t, 30)
	leader, others := c.leader(t)
	dead := others[0]
	id := dead.id(t)
	var held int
	eventually(t, "the worker holds tasks", func() bool {
		m, ok := leader.machines(t)
		held = m.Node(id).Busy
		return ok && held > 0
	})
	dead.proc.Kill()
	begin := time.Now()
	eventually(t, "the dead worker holds nothing", func() bool {
		m, ok := leader.machines(t)
		return ok && !m.Stale && m.Node(id).Busy == 0
	})
	figure.AtMost(t, fmt.Sprintf("reassigning %d tasks of a dead worker", held), time.Since(begin), elsewhereLimit)
	if d, ok := j.status(t, leader); !ok || d.State != "running" {
		t.Errorf("the job is %q before the tasks moved on: it was too short", d.State)
	}
	j.proxy.Clear()
	j.finish(t, leader)
}
