package cluster

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// copyOf prepares a node on a copy of another's data directory. The counter of starts is the original's, as a copy has it.
func (c *testCluster) copyOf(original *testNode, join ...string) *testNode {
	c.t.Helper()
	twin := c.prepare("copy", 1, join...)
	twin.conf.NodeID = original.conf.NodeID
	twin.dir = filepath.Join(twin.dir, "data")
	var err error
	eventually(c.t, "a copy during which the original renames no temporary file", func() bool {
		err = errors.Join(os.RemoveAll(twin.dir), os.CopyFS(twin.dir, os.DirFS(original.dir)))
		return !errors.Is(err, os.ErrNotExist)
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return twin
}

// try starts a prepared node that may refuse to.
func (c *testCluster) try(n *testNode, ended chan<- error) error {
	c.t.Helper()
	n.machine = &founded{}
	conf, network := n.conf, *n.conf.Network
	conf.Dir, conf.Machine, conf.Network = filepath.Join(n.dir, "raft"), n.machine, &network
	conf.Logger, conf.OnStuck = slog.New(slog.DiscardHandler), func(err error) { ended <- err }
	network.Dir, network.ClusterID = n.dir, n.machine.id
	network.Found = func(id string) ([]byte, error) { return []byte(foundPrefix + id), nil }
	node, err := Start(deadline(c.t), conf)
	if err == nil {
		c.t.Cleanup(func() { stop(c.t, node) })
		n.Node = node
	}
	return err
}

// TestCopyOfTheOnlyVoter starts a copy of the data directory of a cluster's only voter, which needs no other to lead.
func TestCopyOfTheOnlyVoter(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	c.apply("one")
	original := c.nodes[0]
	eventually(t, "the address in the file", func() bool { _, err := os.Stat(original.net.membersPath()); return err == nil })
	twin := c.copyOf(original)
	if err := c.try(twin, nil); !errors.Is(err, ErrCopied) {
		t.Fatalf("starting the duplicate node returned %v, want ErrCopied", err)
	}
	c.apply("two")
	if !original.IsLeader() {
		t.Error("the original does not lead on")
	}
}

// TestCopyFoundLater has original and copy run, each in a part of the network that does not reach the other.
func TestCopyFoundLater(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	original := c.nodes[0]
	eventually(t, "the address in the file", func() bool { _, err := os.Stat(original.net.membersPath()); return err == nil })
	twin := c.copyOf(original)
	c.wires.isolate("copy", true)
	ended := make(chan error, 1)
	if err := c.try(twin, ended); err != nil {
		t.Fatal(err)
	}
	c.wires.isolate("copy", false)
	select {
	case err := <-ended:
		if !errors.Is(err, ErrCopied) {
			t.Errorf("node exited with %v, want ErrCopied", err)
		}
	case <-deadline(t).Done():
		t.Fatal("both run on")
	}
}

func TestYields(t *testing.T) {
	started, votes := instance{Token: "b", Start: 5}, instance{Token: "b", Start: 5, Votes: true}
	tests := []struct {
		name       string
		own, other instance
		want       bool
	}{
		{"itself", started, started, false},
		{"a program of the first release", started, instance{Start: 9, Votes: true}, false},
		{"one that votes", started, instance{Token: "a", Start: 9, Votes: true}, true},
		{"one that does not vote yet", votes, instance{Token: "a", Start: 1}, false},
		{"both vote, this one is the copy", votes, instance{Token: "a", Start: 4, Votes: true}, true},
		{"both vote, the other is the copy", votes, instance{Token: "a", Start: 6, Votes: true}, false},
		{"nothing tells them apart", started, instance{Token: "a", Start: 5}, true},
		{"nothing tells them apart, the other side", instance{Token: "a", Start: 5}, started, false},
	}
	for _, test := range tests {
		if got := test.own.yields(test.other); got != test.want {
			t.Errorf("%s: yields() = %v, want %v", test.name, got, test.want)
		}
	}
}

// TestNewsOfThisNode hears of lives of this node that are past, and of a program of the first release, which tells no token.
func TestNewsOfThisNode(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b")
	n := c.nodes[0]
	for _, m := range []Member{
		{ID: "a", Start: 99, Peer: "127.0.0.1:1"},                                       // the first release
		{ID: "a", Start: 1, Peer: "127.0.0.1:1", Token: "a past life"},                  // nobody there
		{ID: "a", Start: 1, Peer: c.nodes[1].PeerAddr().String(), Token: "a past life"}, // another node there
	} {
		if err := n.net.accept(m); err != nil {
			t.Error(err)
		}
	}
	eventually(t, "all are looked at", func() bool { return len(n.net.duplicates.suspects) == 0 })
	c.apply("one")
	c.everywhere("one")
}
