//go:build integration

package nodecmd_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cmd/internal/tree/treetest"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/output"
)

// team is a cluster of nodes in this process, on one machine: they see the same files.
type team struct {
	t     *testing.T
	key   string
	nodes []*treetest.Node
}

func newTeam(t *testing.T, size int) *team {
	t.Helper()
	c := &team{t: t, key: filepath.Join(t.TempDir(), "cluster.key")}
	if _, err := keyring.NewKeyFile(c.key); err != nil {
		t.Fatal(err)
	}
	for range size {
		c.grow()
	}
	return c
}

// grow adds a node, which joins the first and has its writes watched as that has.
func (c *team) grow() *treetest.Node {
	c.t.Helper()
	n := &treetest.Node{Bench: treetest.NewBench(c.t)}
	n.Data = filepath.Join(n.Dir, "data")
	n.Env["BRIGADE_DATA"] = n.Data
	if len(c.nodes) > 0 {
		n.Src, n.Dst, n.Dir = c.nodes[0].Src, c.nodes[0].Dst, c.nodes[0].Dir
		n.Put = c.nodes[0].Put // before it starts: it may get work at once
	}
	c.start(n)
	c.nodes = append(c.nodes, n)
	return n
}

// start starts a node with the same command line each time.
func (c *team) start(n *treetest.Node) {
	c.t.Helper()
	args := []string{"--cluster-key-file", c.key, "--bind", "127.0.0.1", "--peer-port", "0", "--gossip-port", "0"}
	for _, other := range c.nodes {
		if other != n {
			args = append(args, "--join", other.Gossip())
			break
		}
	}
	n.Start(args...)
}

// alive waits until a node sees as many members alive.
func alive(n *treetest.Node, count int) {
	n.T.Helper()
	n.Eventually(fmt.Sprintf("%d nodes are alive", count), func() bool {
		alive := 0
		for _, machine := range n.Machines().Nodes {
			if machine.State == client.Alive {
				alive++
			}
		}
		return alive == count
	})
}

// self is the ID of a node.
func self(n *treetest.Node) string {
	n.T.Helper()
	c, err := n.Client()
	if err != nil {
		n.T.Fatal(err)
	}
	defer c.Close()
	self, err := c.Self(n.T.Context())
	if err != nil {
		n.T.Fatal(err)
	}
	return self.ID
}

// succeeded waits until a node tells that a job has succeeded, and not as stale. During an election it answers from its own state, which may lack the job.
func succeeded(n *treetest.Node, id string) (d *client.Job) {
	n.T.Helper()
	c, err := n.Client()
	if err != nil {
		n.T.Fatal(err)
	}
	defer c.Close()
	n.Eventually(id+" has succeeded", func() bool {
		d, err = c.Job(n.T.Context(), id)
		return err == nil && d.State == fsm.Succeeded && !d.Stale
	})
	return d
}

// TestClusterOfThree drives jobs from nodes that do not lead, and stops the one that does.
func TestClusterOfThree(t *testing.T) {
	busy.Parallel(t) // it mostly waits
	c := newTeam(t, 3)
	first := c.nodes[0]
	alive(first, 3)
	first.Eventually("three nodes vote", func() bool {
		voters := 0
		for _, m := range first.Machines().Nodes {
			if m.Role != "nonvoter" {
				voters++
			}
		}
		return voters == 3
	})
	follower := c.nodes[slices.IndexFunc(c.nodes, func(n *treetest.Node) bool { return self(n) != first.Machines().Leader })]
	follower.Run(exitcode.OK, "ctl", "add", follower.JobFile("photos", "task: {objects: 1}"))
	for _, n := range c.nodes {
		if d := succeeded(n, "photos"); d.Objects.Copied != 10 {
			t.Errorf("status = %+v, want 10 copied", d)
		}
	}
	first.CheckCopied()

	var leaderID string
	first.Eventually("a node leads", func() bool { leaderID = first.Machines().Leader; return leaderID != "" })
	leader := c.nodes[slices.IndexFunc(c.nodes, func(n *treetest.Node) bool { return self(n) == leaderID })]
	leader.Kill <- os.Interrupt
	if code := <-leader.End; code != exitcode.OK {
		t.Errorf("the leader ended with %d:\n%s", code, leader.Log.String())
	}
	leader.End <- exitcode.OK
	rest := slices.DeleteFunc(slices.Clone(c.nodes), func(n *treetest.Node) bool { return n == leader })
	rest[0].Eventually("another node leads", func() bool { m := rest[0].Machines(); return m.Leader != "" && m.Leader != leaderID && !m.Stale })
	rest[0].Run(exitcode.OK, "ctl", "add", rest[0].JobFile("again", "compare: always"), "--yes")
	succeeded(rest[1], "again")
	c.start(leader)
	succeeded(leader, "again")
}

// TestNodeJoinsAndLeaves adds a node in the middle of a job, drains it and takes it out again.
func TestNodeJoinsAndLeaves(t *testing.T) {
	busy.Parallel(t)
	c := newTeam(t, 1)
	first := c.nodes[0]
	gate := make(chan struct{})
	blocked := func(ctx context.Context, _ string) error {
		select {
		case <-gate:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	first.Put = blocked
	for i := range 40 {
		first.Write(fmt.Sprintf("more/%02d", i), "x")
	}
	first.Run(exitcode.OK, "ctl", "add", first.JobFile("photos", "task: {objects: 1}"))
	second := c.grow()
	id := self(second)
	first.Eventually("the new node works", func() bool {
		return slices.ContainsFunc(first.Machines().Nodes, func(m client.Machine) bool { return m.ID == id && m.Busy > 0 && m.Slots == job.NodeSlots() })
	})
	close(gate)
	first.Reaches("photos", fsm.Succeeded)
	if d := first.Status("photos"); d.Objects.Copied != 50 {
		t.Errorf("object counts = %+v, want 50 copied", d.Objects)
	}
	second.Run(exitcode.OK, "node", "drain")
	if !strings.Contains(second.Log.String(), "node is draining") {
		first.Eventually("it drains", func() bool { return strings.Contains(second.Log.String(), "node is draining") })
	}
	second.Run(exitcode.OK, "node", "leave")
	if code := <-second.End; code != exitcode.OK {
		t.Errorf("node exit code = %d, want 0; log:\n%s", code, second.Log.String())
	}
	second.End <- exitcode.OK
	first.Eventually("the node is out", func() bool {
		return !slices.ContainsFunc(first.Machines().Nodes, func(m client.Machine) bool { return m.ID == id && m.State == client.Alive })
	})
	_, errs := first.Run(exitcode.Fatal, "node", "leave")
	output.Contains(t, "stderr", errs, "only node")
}
