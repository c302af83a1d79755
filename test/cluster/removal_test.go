//go:build integration

package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// joinAs starts a node with the given name that joins seed, and waits until it is a member.
func (c *cluster) joinAs(t *testing.T, name string, seed *node) *node {
	t.Helper()
	n := c.addNode(t)
	n.args[slices.Index(n.args, "--join")+1] = fmt.Sprintf("127.0.0.1:%d", seed.ports.Gossip)
	n.args = append(n.args, "--name", name)
	n.start(t)
	n.waitSaid(t, "another node is the leader")
	n.waitSaid(t, "node started")
	c.waitWhole(t)
	return n
}

// waitDown waits until a node lists the member with the given ID as dead or stopped.
func (n *node) waitDown(t *testing.T, id string) {
	t.Helper()
	eventually(t, n.name+" lists "+id+" as dead or stopped", func() bool {
		m, ok := n.machines(t)
		return ok && !m.Stale && (m.Node(id).State == "dead" || m.Node(id).State == "stopped")
	})
}

// wantRefusal runs a command that must fail with all the given words.
func (n *node) wantRefusal(t *testing.T, command string, words ...string) {
	t.Helper()
	if _, err := n.brigade(strings.Fields(command)...); err == nil || !holdsAll(err.Error(), words) {
		t.Errorf("%s at %s: error %v, want one with %q", command, n.name, err, words)
	}
}

// TestLeaderRemovesAMemberItNeverMet replaces a machine twice. The last node joins after the first
// has stopped, and takes the name of the second.
func TestLeaderRemovesAMemberItNeverMet(t *testing.T) {
	parallel(t)
	c := startNamedCluster(t, 1)
	first := c.nodes[0]
	second := c.joinAs(t, "twin", first)
	firstID, secondID := first.id(t), second.id(t)
	first.stop(t)
	second.waitDown(t, firstID)
	last := c.joinAs(t, "twin", second)
	second.stop(t)
	last.waitDown(t, secondID)
	last.waitDown(t, firstID)

	want := []string{"n1 ", "twin (" + secondID[:12] + ")", "twin (" + last.id(t)[:12] + ")"}
	if out := string(last.must(t, "ctl", "status", "--machine")); !holdsAll(out, want) {
		t.Errorf("ctl status --machine printed\n%s\nwant %q in it", out, want)
	}
	last.wantRefusal(t, "node leave", "all other nodes are down (n1, twin)", "start them")
	for name, id := range map[string]string{"n1": firstID, "twin": secondID} {
		last.must(t, "node", "rm", name)
		if m, _ := last.machines(t); m.Node(id).State != "left" {
			t.Errorf("after node rm %s its state is %q, want left", name, m.Node(id).State)
		}
	}
	last.wantRefusal(t, "node leave", "the only node")
	if log := last.said(t); strings.Contains(log, "disabled until this node is upgraded") {
		t.Errorf("the leader waits for an update, although all nodes run the same version:\n%s", log)
	}
}

// TestScaleDownUnderASupervisor stops and removes nodes until one of three is left, after a
// restart has undone a leave.
func TestScaleDownUnderASupervisor(t *testing.T) {
	parallel(t)
	c := startNamedCluster(t, 3)
	stays := c.nodes[0]

	c.nodes[2].leave(t)
	if out := string(stays.must(t, "ctl", "status", "--machine")); strings.Contains(out, "is leaving") {
		t.Errorf("after node leave, ctl status --machine printed\n%s\nwant no leave in progress", out)
	}
	c.nodes[2].waitExit(t, 0)
	c.nodes[2].start(t)
	c.nodes[2].waitSaid(t, "left the cluster and is now rejoining it")
	c.waitWhole(t)
	eventually(t, "all three nodes vote", func() bool { return len(stays.voters(t)) == 3 })

	for _, n := range []*node{c.nodes[2], c.nodes[1]} {
		id := n.id(t)
		n.stop(t)
		stays.waitDown(t, id)
		stays.must(t, "node", "rm", n.name)
	}
	stays.stop(t)
	stays.start(t)
	c.waitWhole(t)
	stays.must(t, "ctl", "set", "limit.requests=5000")
}
