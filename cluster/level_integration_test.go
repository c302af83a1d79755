//go:build integration

package cluster

import (
	"errors"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/test/busy"
)

// TestOldNodesAreKeptOut has a node come that does not know the level which the state was raised to, and come again updated.
func TestOldNodesAreKeptOut(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	first := c.prepare("a", 1)
	first.conf.Level = 1
	c.start(first)
	c.leader()
	old := c.prepare("old", 0, first.GossipAddr())
	c.start(old)
	eventually(t, "the old node holds the level down", func() bool {
		level, held := first.Level()
		return level == 0 && held == "old"
	})
	c.voters(1, 2)
	c.stop(old)
	old.conf.Level = 1
	c.start(old)
	eventually(t, "every node knows level 1", func() bool {
		level, held := first.Level()
		return level == 1 && held == ""
	})
	c.apply("level 1")

	late := c.prepare("late", 0, first.GossipAddr())
	c.start(late)
	const words = "too old for this cluster: it supports feature level 0, but the cluster is at level 1"
	eventually(t, "the others say why they keep it out", func() bool { return strings.Contains(first.log.String(), words) })
	var remote *rpc.Error
	eventually(t, "it is told why", func() bool {
		return errors.As(late.Call(deadline(t), "a", statusPath, struct{}{}, nil), &remote)
	})
	if remote.Code != codeOutdated || !strings.Contains(remote.Message, words) {
		t.Errorf("remote error = %v, want codeOutdated and %q", remote, words)
	}
	if n := len(first.Members()); n != 2 {
		t.Errorf("got %d members, want 2", n)
	}
	c.stop(late)
	late.conf.Level = 1
	c.start(late)
	c.voters(3, 3)
}

// TestNodesBelowMinLevelAreKeptOut has an upgraded node return to a cluster that is still at level 0. It
// must not follow that cluster's leader, which can reach it.
func TestNodesBelowMinLevelAreKeptOut(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	upgraded := c.nodes[2]
	c.stop(upgraded)
	upgraded.conf.Level, upgraded.conf.MinLevel = 2, 1
	c.start(upgraded)
	const words = "it supports feature level 0, but a rolling upgrade needs level 1"
	eventually(t, "the node says why it rejects the others", func() bool { return strings.Count(upgraded.log.String(), words) >= 2 })
	for _, id := range []string{"a", "b"} {
		if err := upgraded.net.admitRaft(id); err == nil {
			t.Errorf("admitRaft(%s) = nil, want an error", id)
		}
	}
	if level, _ := upgraded.Level(); level != 1 {
		t.Errorf("Level() = %d, want 1", level)
	}

	old := c.nodes[0]
	c.stop(old)
	old.conf.Level = 1
	c.start(old)
	eventually(t, "a node is admitted after its upgrade", func() bool { return upgraded.net.admitRaft("a") == nil })
}
