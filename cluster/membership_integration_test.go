//go:build integration

package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/busy"
)

// TestRecover loses two of three nodes for good and goes on with the third.
func TestRecover(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	c.voters(3, 3)
	tries := c.apply("one")
	c.everywhere("one")
	id := c.leader().machine.id()
	for _, n := range c.nodes {
		c.stop(n)
	}
	left := c.nodes[1]
	dir := &Dir{Path: left.dir, NodeID: left.name}
	log := slog.New(slog.NewTextHandler(io.Discard, nil))
	if err := Recover(deadline(t), dir, &recorder{}, []string{"a"}, log); err == nil {
		t.Error("recovered without itself")
	}
	empty := &Dir{Path: t.TempDir(), NodeID: "x"}
	if err := Recover(deadline(t), empty, &recorder{}, []string{"x"}, log); !errors.Is(err, ErrNoState) {
		t.Errorf("Recover() = %v, want ErrNoState", err)
	}
	if err := Recover(deadline(t), dir, &founded{}, []string{"b", "b"}, log); err != nil {
		t.Fatal(err)
	}
	left.conf.Network.Join = nil
	c.start(left)
	c.voters(1, 1)
	tries += c.apply("two")
	if got := left.machine.commands(); len(got) > tries || !slices.Equal(slices.Compact(slices.Clone(got)), []string{"one", "two"}) {
		t.Errorf("after %d proposals the state has %q", tries, got)
	}
	if got := left.machine.id(); got == id || got == "" {
		t.Errorf("the cluster's ID after Recover is %q, want a new one", got)
	}
	c.start(c.prepare("d", 0, left.GossipAddr()))
	c.voters(1, 2)
	c.everywhere("two")
}

// TestChangedAddress moves a machine to another address while its node runs.
func TestChangedAddress(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b")
	var moved atomic.Bool
	n := c.prepare("m", 2, c.nodes[0].GossipAddr())
	n.conf.Network.Bind = "0.0.0.0"
	n.conf.Network.address = func(context.Context) (string, error) {
		if moved.Load() {
			return "127.0.0.2", nil
		}
		return "127.0.0.1", nil
	}
	c.start(n)
	c.voters(3, 3)
	c.everybodySeesAll()
	// Nobody is at the old address any more, so that only the node itself can tell of the new one.
	c.wires.own(n.GossipAddr(), "nobody")
	c.wires.own(fmt.Sprintf("127.0.0.1:%d", n.PeerAddr().(*net.TCPAddr).Port), "nobody")
	c.wires.isolate("nobody", true)
	moved.Store(true)
	for _, other := range c.nodes[:2] {
		eventually(t, other.name+" knows the new address", func() bool {
			m, _ := other.net.table.get("m")
			return m.Alive && strings.HasPrefix(m.Peer, "127.0.0.2:") && strings.HasPrefix(m.Gossip, "127.0.0.2:")
		})
	}
	c.apply("moved")
	c.everywhere("moved")
}

func TestDraining(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b")
	for _, on := range []bool{true, false} {
		if err := c.nodes[0].SetDraining(on); err != nil {
			t.Fatal(err)
		}
		eventually(t, "the other knows", func() bool {
			m, _ := c.nodes[1].net.table.get("a")
			return m.Draining == on
		})
	}
}

// TestWorkerOnly is never a server, and still knows the leader.
func TestWorkerOnly(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b")
	w := c.prepare("w", 0, c.nodes[0].GossipAddr())
	w.conf.Network.WorkerOnly = true
	c.start(w)
	eventually(t, "the worker knows the leader", func() bool { return w.LeaderID() == c.leader().name })
	c.apply("one")
	c.voters(1, 2)
	if w.raft.LastIndex() != 0 {
		t.Error("the worker has a log")
	}
}
