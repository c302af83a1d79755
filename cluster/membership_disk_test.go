//go:build integration

package cluster

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestLeaderLowOnDiskStepsDown has a leader whose disk fills up make room for another, which gives it a vote back, and
// leadership too where nobody else can lead.
func TestLeaderLowOnDiskStepsDown(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	c.voters(3, 3)
	c.apply("one")
	low := c.leader()
	terms := low.Term()
	if err := low.SetDiskLow(true); err != nil {
		t.Fatal(err)
	}
	eventually(t, "another node leads", func() bool { return c.leader() != low })
	c.voters(3, 3)
	c.apply("two")
	c.everywhere("two")
	if got := c.leader().Term(); got > terms+4 {
		t.Errorf("leadership went about for %d terms", got-terms)
	}
	// The leader's disk fills last: while it knows of a voter with room, it is right to step down.
	second := c.leader()
	for _, n := range c.running() {
		if n == second {
			continue
		}
		if err := n.SetDiskLow(true); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the leader knows that "+n.name+" is low", func() bool {
			m, _ := second.net.table.get(n.name)
			return m.DiskLow
		})
	}
	if err := second.SetDiskLow(true); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		newReconcilerRound(t, second)
	}
	if now := c.leader(); now != second {
		t.Error("the leader stepped down though nobody has more room")
	}
	c.apply("three")
}

// newReconcilerRound has the leader look at the members once more.
func newReconcilerRound(t *testing.T, n *testNode) {
	t.Helper()
	if err := newReconciler(n.Node).round(deadline(t)).err; err != nil && n.IsLeader() {
		t.Error(err)
	}
}

// TestSpareVotesInPlaceOfAFullNode moves the vote to a node that has room.
func TestSpareVotesInPlaceOfAFullNode(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c", "d")
	c.voters(3, 4)
	low := c.leader()
	if err := low.SetDiskLow(true); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the others vote", func() bool {
		leader := c.leader()
		servers, err := leader.Servers()
		if err != nil || leader == low {
			return false
		}
		for _, s := range servers {
			if s.Voter == (s.ID == low.name) {
				return false
			}
		}
		return true
	})
	c.apply("one")
	c.everywhere("one")
}

// A leader's disk fills just after another of three voters has died, before gossip knows. Without its vote there would never be a quorum again.
func TestLeaderKeepsAVoteThatIsNeeded(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	c.voters(3, 3)
	leader, dead := c.leader(), c.nodes[0]
	if dead == leader {
		dead = c.nodes[1]
	}
	c.stop(dead)
	if err := newReconciler(leader.Node).apply(t.Context(), Change{Kind: Demote, ID: leader.net.nodeID}); err == nil {
		t.Error("the leader gave up its vote")
	}
	c.apply("one")
}
