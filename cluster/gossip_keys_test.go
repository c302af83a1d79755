//go:build integration

package cluster

import (
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/test/busy"
)

// setKeys gives keys to nodes.
func setKeys(t *testing.T, keys []keyring.Key, nodes ...*testNode) {
	t.Helper()
	for _, n := range nodes {
		if err := n.SetKeys(keys); err != nil {
			t.Fatal(err)
		}
	}
}

// TestChangeOfKeys changes the key of three nodes, each at another time, while one after the other starts again.
func TestChangeOfKeys(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	c.voters(3, 3)
	before, after := c.key, makeKey(t)
	both, swapped := []keyring.Key{before, after}, []keyring.Key{after, before}
	a, b, last := c.nodes[0], c.nodes[1], c.nodes[2]

	setKeys(t, both, a, b, last)
	c.apply("two keys")
	setKeys(t, swapped, a)
	c.apply("one has switched")
	c.everywhere("one has switched")
	c.stop(b) // and comes back among nodes that use different keys
	b.conf.Network.Keys = both
	c.start(b)
	c.everywhere("one has switched")
	setKeys(t, swapped, b, last)
	c.voters(3, 3)

	c.stop(last) // is away when the change ends
	for _, n := range []*testNode{a, b} {
		eventually(t, n.name+" knows that it has stopped", func() bool { m, _ := n.net.table.get(last.name); return !m.Alive })
	}
	setKeys(t, []keyring.Key{after}, a, b)
	c.apply("changed")
	for _, n := range []*testNode{a, b} { // those of the old key are closed by now, and forgotten by whoever used them
		eventually(t, n.name+" has no connections of the old key", func() bool {
			return !n.net.rpc.UsesKey(before.ID())
		})
	}

	last.conf.Network.Keys = []keyring.Key{before}
	c.start(last)
	eventually(t, "it is told that its key is the old one", func() bool {
		return strings.Contains(last.log.String(), "the cluster key has been rotated") && strings.Contains(last.log.String(), "this_node_has="+before.ID())
	})
	eventually(t, "the others refuse it", func() bool {
		return strings.Contains(a.log.String()+b.log.String(), "does not have this cluster's key")
	})
	for _, n := range []*testNode{a, b} {
		if m, _ := n.net.table.get(last.name); m.Alive {
			t.Errorf("%s takes the node with the old key in", n.name)
		}
	}
	c.stop(last)
	last.conf.Network.Keys = both // the old one first, which it takes for the one in use
	c.start(last)
	c.everywhere("changed")
	setKeys(t, []keyring.Key{after}, last)
	c.apply("over")
	c.everywhere("over")
	c.voters(3, 3)
}

// TestFreshNodeWithTwoKeys starts a node that knows nobody with the wrong key first.
func TestFreshNodeWithTwoKeys(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	c.apply("one")
	n := c.prepare("b", 1, c.nodes[0].GossipAddr())
	n.conf.Network.Keys = []keyring.Key{makeKey(t), c.key}
	c.start(n)
	c.everywhere("one")
}
