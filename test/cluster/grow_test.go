//go:build integration

package cluster_test

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/figure"
)

const (
	joinLimit  = 5 * time.Second // from the start of a node to its first task
	leaveLimit = 2 * time.Second // from leaving to holding nothing
)

func TestNodesJoinAndLeaveMidJob(t *testing.T) {
	parallel(t)
	rounds, files := 1, 2500
	if shared.long {
		rounds, files = 5, 10000
	}
	j := newJob(t)
	j.files(t, newRandom(t), files)
	c := startCluster(t, 3)
	j.prolong(300 * time.Millisecond)
	j.add(t, c.nodes[0], 10)
	j.waitWrites(t, 30)
	for range rounds {
		_, others := c.leader(t)
		j.join(t, c, others[0])
		j.leave(t, c)
	}
	d, ok := j.status(t, c.nodes[0])
	if ok && d.State != "running" {
		t.Errorf("the job is %q before all nodes came and went: it was too short", d.State)
	}
	j.proxy.Clear()
	leader, _ := c.leader(t)
	j.finish(t, leader)
}

// join adds a node and waits until it works.
func (j *job) join(t *testing.T, c *cluster, witness *node) {
	t.Helper()
	n := c.addNode(t)
	begin := time.Now()
	n.start(t)
	eventually(t, "the new node holds tasks", func() bool {
		m, ok := n.machines(t)
		if !ok {
			return false
		}
		seen, ok := witness.machines(t)
		return ok && m.Node(n.id(t)).Busy > 0 && seen.Node(n.id(t)).Busy > 0
	})
	figure.AtMost(t, "getting tasks after a start", time.Since(begin), joinLimit)
}

// leave takes a node out that works and does not lead.
func (j *job) leave(t *testing.T, c *cluster) {
	t.Helper()
	leader, others := c.leader(t)
	gone := others[0]
	id := gone.id(t)
	eventually(t, "the node that is to leave works", func() bool {
		m, ok := leader.machines(t)
		return ok && m.Node(id).Busy > 0
	})
	begin := time.Now()
	gone.must(t, "node", "leave")
	eventually(t, "the node that left holds nothing", func() bool {
		m, ok := leader.machines(t)
		return ok && !m.Stale && m.Node(id).Busy == 0
	})
	figure.AtMost(t, "releasing the tasks of a leaving node", time.Since(begin), leaveLimit)
	gone.waitExit(t, 0)
	eventually(t, "the others know that it left", func() bool {
		m, ok := leader.machines(t)
		return ok && (m.Node(id).State == "left" || m.Node(id).State == "")
	})
}
