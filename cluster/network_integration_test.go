//go:build integration

package cluster

import (
	"bytes"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/test/busy"
)

// newSettledCluster is a cluster whose nodes start again on the ports that they had.
func newSettledCluster(t *testing.T) *testCluster {
	t.Helper()
	c := newTestCluster(t)
	c.fixedPorts = true
	return c
}

func TestThreeNodes(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	c.voters(3, 3)
	c.apply("one")
	c.everywhere("one")

	old := c.leader()
	c.stop(old)
	c.apply("two")
	c.everywhere("two")
	if now := c.leader(); now.name == old.name {
		t.Errorf("%s leads on", now.name)
	}

	c.start(old) // with another port, for it takes any that is free
	c.everywhere("two")
	c.voters(3, 3)
	for _, n := range c.running() {
		eventually(t, n.name+" knows the leader", func() bool { return n.LeaderID() == c.leader().name })
	}
}

func TestFiveNodesAndGrowth(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c", "d", "e")
	c.voters(5, 5)
	c.apply("one")
	c.everywhere("one")
	c.start(c.prepare("f", 5, c.nodes[1].GossipAddr()))
	c.voters(5, 6)
	c.everywhere("one")
}

func TestGrowFromOne(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	c.apply("one")
	c.voters(1, 1)
	seed := c.nodes[0].GossipAddr()
	c.start(c.prepare("b", 1, seed))
	c.voters(1, 2)
	c.start(c.prepare("c", 1, seed))
	c.voters(3, 3)
	c.everywhere("one")
	c.stop(c.nodes[0])
	c.apply("two")
	c.everywhere("two")
}

func TestLeave(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c", "d")
	c.voters(3, 4)
	c.apply("one")
	for _, want := range []struct{ voters, servers int }{{3, 3}, {1, 2}, {1, 1}} {
		gone := c.leader()
		if err := gone.Leave(deadline(t)); err != nil {
			t.Fatal(err)
		}
		c.stop(gone)
		c.voters(want.voters, want.servers)
		c.apply("after " + gone.name)
		c.everywhere("after " + gone.name)
	}
	if err := c.leader().Leave(deadline(t)); err != nil {
		t.Errorf("the last node cannot leave: %v", err)
	}
}

func TestFollowerLeaves(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a", "b", "c")
	c.voters(3, 3)
	gone := c.running()[slices.IndexFunc(c.running(), func(n *testNode) bool { return !n.IsLeader() })]
	if err := gone.Leave(deadline(t)); err != nil {
		t.Fatal(err)
	}
	c.stop(gone)
	c.voters(1, 2)
	c.apply("one")
	c.everywhere("one")
}

// TestWipedNode starts a node with an empty directory, hence another ID, on the ports of one that is gone.
func TestWipedNode(t *testing.T) {
	c := newSettledCluster(t)
	c.form("a", "b", "c")
	c.apply("one")
	c.voters(3, 3)
	gone := c.nodes[2]
	c.stop(gone)
	fresh := c.prepare("z", 3, c.nodes[0].GossipAddr())
	fresh.conf.Network.PeerPort, fresh.conf.Network.GossipPort = gone.conf.Network.PeerPort, gone.conf.Network.GossipPort
	c.start(fresh)
	eventually(t, "z in the place of c", func() bool {
		servers, err := c.leader().Servers()
		return err == nil && len(servers) == 3 && slices.Contains(servers, Server{"z", true})
	})
	c.everywhere("one")
}

// TestIsolation cuts a node off for long enough to be forgotten, and to forget everybody.
func TestIsolation(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.probe = 150 * time.Millisecond // The test waits for 60 probes.
	c.form("a", "b", "c")
	c.voters(3, 3)
	lost := c.leader()
	c.wires.isolate(lost.name, true)
	others := slices.DeleteFunc(c.running(), func(n *testNode) bool { return n == lost })
	forgotten := func(n *testNode, who string) bool {
		m, ok := n.net.table.get(who)
		return ok && !m.Alive
	}
	eventually(t, "the others have given the node up", func() bool {
		return forgotten(others[0], lost.name) && forgotten(others[1], lost.name)
	})
	eventually(t, "the node has given the others up", func() bool {
		return forgotten(lost, others[0].name) && forgotten(lost, others[1].name) && !lost.IsLeader()
	})
	if _, err := lost.Apply(deadline(t), []byte("lost")); !errors.Is(err, ErrNotLeader) {
		t.Errorf("the minority wrote: %v", err)
	}
	c.apply("meanwhile")
	// Memberlist forgets a dead node after 30 probe intervals: from then on only the join loop can bring them together.
	m, _ := lost.net.table.get(others[0].name)
	eventually(t, "both sides have forgotten the other", func() bool {
		return time.Since(m.Since) > 2*deadAfterProbe*lost.conf.Network.Timing.Probe
	})
	c.wires.isolate(lost.name, false)
	c.everywhere("meanwhile")
	for _, n := range c.running() {
		eventually(t, n.name+" sees all", func() bool { return len(n.net.table.alive()) == 2 })
	}
}

func TestRestartOfAll(t *testing.T) {
	c := newSettledCluster(t)
	c.form("a", "b", "c")
	c.apply("one")
	c.everywhere("one")
	id := c.leader().machine.id()
	for _, n := range c.nodes {
		n.conf.Network.Join = nil // the file of the last members has to do
		c.stop(n)
	}
	for _, n := range c.nodes {
		c.start(n)
	}
	c.voters(3, 3)
	c.apply("two")
	c.everywhere("two")
	if got := c.leader().machine.id(); got != id {
		t.Errorf("the cluster was %s and is %s", id, got)
	}
}

func TestOtherKey(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	stranger := c.prepare("s", 0, c.nodes[0].GossipAddr())
	stranger.conf.Network.Keys = []keyring.Key{makeKey(t)}
	c.start(stranger)
	const line = "does not have this cluster's key"
	for _, n := range c.nodes {
		eventually(t, n.name+" says that the key is another", func() bool { return strings.Contains(n.log.String(), line) })
	}
	if got := c.nodes[0].Members(); len(got) != 1 {
		t.Errorf("the stranger is in: %v", got)
	}
	// The peer port, which a stranger would have to guess.
	stranger.net.table.put(Member{ID: "a", Peer: c.nodes[0].PeerAddr().String()}, time.Now())
	if err := stranger.Call(deadline(t), "a", statusPath, struct{}{}, nil); !errors.Is(err, keyring.ErrNoKey) {
		t.Errorf("Call() = %v, want ErrNoKey", err)
	}
	eventually(t, "the peer port says so, too", func() bool {
		return strings.Contains(c.nodes[0].log.String(), "msg=\"peer 127.0.0.1:") // with its port, unlike gossip's line
	})
}

func TestTwoClustersNeverMerge(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	first := c.nodes[0]
	second := &testCluster{t: t, wires: c.wires, key: c.key}
	second.form("z")
	// A third node names both, and one node of a cluster names the other's.
	between := c.prepare("m", 0, first.GossipAddr(), second.nodes[0].GossipAddr())
	c.start(between)
	eventually(t, "one cluster has the node between", func() bool {
		return between.machine.id() != ""
	})
	if err := second.nodes[0].net.gossip.join(first.GossipAddr()); err != nil {
		t.Log(err) // refused already by memberlist, or its members one by one
	}
	for _, n := range []*testNode{first, second.nodes[0]} {
		eventually(t, n.name+" keeps the other out", func() bool { return strings.Contains(n.log.String(), "rejected a node from another cluster") })
	}
	// The line in the log may be about the node between.
	eventually(t, "a names z as kept out", func() bool { return slices.Contains(first.KeptOut(), second.nodes[0].GossipAddr()) })
	has := func(n *testNode, id string) bool {
		servers, err := n.Servers()
		return err != nil || slices.ContainsFunc(servers, func(s Server) bool { return s.ID == id })
	}
	if has(first, "z") || has(second.nodes[0], "a") || has(first, "m") == has(second.nodes[0], "m") {
		t.Error("the clusters have merged")
	}
	if first.machine.id() == second.nodes[0].machine.id() {
		t.Error("the clusters have one ID")
	}
}

// TestForeignerIsForgotten: nodes that were alone hear of each other before their states tell them that they are of two clusters.
func TestForeignerIsForgotten(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.form("a")
	net := c.nodes[0].net
	early := Member{ID: "z", Peer: "127.0.0.1:1", Alive: true}
	net.table.put(early, time.Now())
	early.Cluster = "another"
	if err := net.accept(early); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("it is taken: %v", err)
	}
	if _, is := net.table.get("z"); is {
		t.Error("it is still a member")
	}
}

func TestPortInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c := newTestCluster(t)
	n := c.prepare("a", 1)
	n.conf.Logger = slog.New(slog.DiscardHandler)
	n.conf.Dir, n.conf.Machine = filepath.Join(n.dir, "raft"), &recorder{}
	n.conf.Network.Dir, n.conf.Network.ClusterID = n.dir, func() string { return "" }
	n.conf.Network.Found = func(string) ([]byte, error) { return nil, nil }
	port := l.Addr().(*net.TCPAddr).Port
	for what, set := range map[string]func(*Network){
		"peer port":   func(w *Network) { w.PeerPort, w.GossipPort = port, 0 },
		"gossip port": func(w *Network) { w.PeerPort, w.GossipPort = 0, port },
	} {
		set(n.conf.Network)
		node, err := Start(deadline(t), n.conf)
		if err == nil {
			stop(t, node)
			t.Fatalf("%s: Start() succeeded, want an error", what)
		}
		if !strings.Contains(err.Error(), what) || !strings.Contains(err.Error(), "address already in use") {
			t.Errorf("%s: Start() error = %v, want its name and \"address already in use\"", what, err)
		}
	}
	if _, err := os.Stat(filepath.Join(n.dir, "raft", "raft.db")); err != nil {
		t.Error(err)
	}
}

// memberlist drops an update that races with a refutation, and then keeps the earlier metadata.
func TestDroppedMetadataIsAnnouncedAgain(t *testing.T) {
	busy.Parallel(t)
	c := newSteadyCluster(t)
	c.form("a")
	g := c.nodes[0].net.gossip
	g.mu.Lock()
	list, current, earlier := g.list, g.meta.Load(), g.announced
	earlier.Cluster = ""
	text, err := earlier.encode()
	g.meta.Store(&text)
	g.broadcast(list, "")
	g.meta.Store(current)
	g.mu.Unlock()
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "memberlist has the current metadata", func() bool {
		g.updateMu.Lock()
		defer g.updateMu.Unlock()
		return !bytes.Equal(list.LocalNode().Meta, text)
	})
}

func TestLostAnnouncementOfTheClusterIsRepaired(t *testing.T) {
	busy.Parallel(t)
	c := newTestCluster(t)
	c.probe = time.Hour // Nothing is gossiped, and there is no regular exchange of state.
	c.form("a")
	a := c.nodes[0]
	b := c.prepare("b", 1, a.GossipAddr())
	c.start(b)
	isEligible := func() bool {
		peers := spoolCluster{a.Node}.Peers()
		return len(peers) == 1 && peers[0].Eligible
	}
	eventually(t, "a may store segments on b", isEligible)

	func() { // The last that a hears of b is that it has no cluster.
		g := b.net.gossip
		g.mu.Lock()
		defer g.mu.Unlock()
		defer g.meta.Store(g.meta.Load())
		earlier := g.announced
		earlier.Cluster = ""
		text, err := earlier.encode()
		if err != nil {
			t.Fatal(err)
		}
		g.meta.Store(&text)
		eventually(t, "a takes b for a node without a cluster", func() bool {
			g.broadcast(g.list, "")
			_, err := g.list.Join([]string{a.GossipAddr()})
			return err == nil && !isEligible()
		})
	}()
	eventually(t, "a may store segments on b again", isEligible)
}
