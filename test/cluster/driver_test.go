//go:build integration

package cluster_test

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
)

// cluster is some nodes with one key.
type cluster struct {
	dir     string
	keyFile string
	expect  int
	nodes   []*node
	env     []string // the environment of new nodes
}

// newCluster describes a cluster of n nodes, which are not started.
func newCluster(t *testing.T, n int) *cluster {
	t.Helper()
	c := &cluster{dir: t.TempDir(), expect: n, env: []string{binary.ShortLeases}}
	c.keyFile = c.newKey(t, "cluster.key")
	for range n {
		c.addNode(t)
	}
	return c
}

// useRealTime gives all nodes the lease and election times of a release. None may have started.
func (c *cluster) useRealTime() {
	c.env = nil
	for _, n := range c.nodes {
		n.env = nil
	}
}

// startCluster runs a cluster of n nodes and waits for its leader.
func startCluster(t *testing.T, n int) *cluster {
	t.Helper()
	c := newCluster(t, n)
	c.start(t)
	return c
}

// start runs all nodes and waits for their leader.
func (c *cluster) start(t *testing.T) {
	t.Helper()
	for _, n := range c.nodes {
		n.start(t)
	}
	c.waitWhole(t)
}

// newKey makes a cluster key.
func (c *cluster) newKey(t *testing.T, name string) string {
	t.Helper()
	path := filepath.Join(c.dir, name)
	if _, err := (driver.Program{Path: shared.binary}).Output(t.Context(), "keygen", path); err != nil {
		t.Fatal(err)
	}
	return path
}

// addNode describes one node more, which joins those before it.
func (c *cluster) addNode(t *testing.T) *node {
	t.Helper()
	name := fmt.Sprintf("n%d", len(c.nodes)+1)
	n := &node{
		name: name, data: filepath.Join(c.dir, name), log: filepath.Join(c.dir, name+".log"),
		ports: driver.Ports{HTTP: freePort(t), Peer: freePort(t), Gossip: freePort(t)}, env: c.env,
	}
	c.nodes = append(c.nodes, n)
	for _, n := range c.nodes[:min(len(c.nodes), c.expect)] {
		n.args = c.line(n)
	}
	n.args = c.line(n)
	t.Cleanup(func() { n.cleanUp(t) })
	return n
}

// line is the command line of a node.
func (c *cluster) line(n *node) []string {
	var join []driver.Ports
	if c.expect > 1 || n != c.nodes[0] { // The first node of a cluster of one waits for nobody.
		for _, other := range c.nodes[:min(len(c.nodes), c.expect)] {
			join = append(join, other.ports)
		}
	}
	return slices.Concat(n.ports.NodeArgs(n.data), driver.ClusterArgs(c.keyFile, c.expect, join), []string{"--concurrency", "8"})
}

// cleanUp ends the process, if there is one, and shows the end of its log if the test failed.
func (n *node) cleanUp(t *testing.T) {
	n.proc.Kill()
	if t.Failed() && n.proc != nil {
		said := n.said(t)
		t.Logf("%s said:\n%s", n.name, said[max(0, len(said)-4000):])
	}
}

// machines asks a node; false if it does not answer now.
func (n *node) machines(t *testing.T) (m driver.Machines, ok bool) {
	t.Helper()
	out, err := n.poll("--machine", "/v1/machines", func(ctx context.Context, c *client.Client) (any, error) { return c.Machines(ctx) })
	if err != nil {
		return m, false
	}
	if err := json.Unmarshal(out, &m); err != nil {
		t.Fatalf("read machines: %v: %s", err, out)
	}
	return m, true
}

// waitWhole waits until every running node sees a leader and all of them alive.
func (c *cluster) waitWhole(t *testing.T) {
	t.Helper()
	var running []*node
	for _, n := range c.nodes {
		if n.proc.Running() {
			running = append(running, n)
		}
	}
	eventually(t, "every node sees a leader and all others", func() bool {
		for _, n := range running {
			m, ok := n.machines(t)
			if !ok || m.Leader == "" || m.Stale {
				return false
			}
			for _, other := range running {
				if m.Node(other.id(t)).State != "alive" {
					return false
				}
			}
		}
		return true
	})
}

// leader returns the node that leads and the others that run.
func (c *cluster) leader(t *testing.T) (leader *node, others []*node) {
	t.Helper()
	var id string
	eventually(t, "there is a leader", func() bool {
		for _, n := range c.nodes {
			if !n.proc.Running() {
				continue
			}
			if m, ok := n.machines(t); ok && m.Leader != "" && !m.Stale {
				id = m.Leader
				return true
			}
		}
		return false
	})
	for _, n := range c.nodes {
		switch {
		case !n.proc.Running():
		case n.id(t) == id:
			leader = n
		default:
			others = append(others, n)
		}
	}
	if leader == nil {
		t.Fatalf("the leader %s is none of the nodes that run", id)
	}
	return leader, others
}
