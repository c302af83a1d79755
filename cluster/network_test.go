package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/test/busy"
	"github.com/bucketbrigade/brigade/test/ports"
)

// founded is a recorder whose first entry is the cluster's ID.
type founded struct{ recorder }

const foundPrefix = "cluster "

func (f *founded) id() string {
	for _, e := range f.seen() {
		if id, ok := strings.CutPrefix(e, foundPrefix); ok {
			return id
		}
	}
	return ""
}

// commands are the entries besides the cluster's ID.
func (f *founded) commands() []string {
	return slices.DeleteFunc(f.seen(), func(e string) bool { return strings.HasPrefix(e, foundPrefix) })
}

// wires is the network of a test: every TCP connection and every datagram passes it.
type wires struct {
	mu    sync.Mutex
	owner map[string]string // address → machine
	cut   map[string]bool   // machines cut off
	open  map[*wire]struct{}
}

type wire struct {
	net.Conn
	from, address string // whose that is may be known later
}

// touches reports whether a connection is one of a machine's; the caller holds the lock.
func (w *wires) touches(c *wire, machine string) bool {
	to := w.owner[c.address]
	return c.from != to && (c.from == machine || to == machine)
}

func newWires() *wires {
	return &wires{owner: map[string]string{}, cut: map[string]bool{}, open: map[*wire]struct{}{}}
}

func (w *wires) blocked(from, address string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	to := w.owner[address]
	return from != to && (w.cut[from] || w.cut[to])
}

func (w *wires) dialer(from string) rpc.DialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if w.blocked(from, address) {
			return nil, errors.New("no route to " + address)
		}
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		c, to := &wire{conn, from, address}, w.owner[address]
		if from != to && (w.cut[from] || w.cut[to]) { // meanwhile
			conn.Close()
			return nil, errors.New("no route to " + address)
		}
		w.open[c] = struct{}{}
		return c, nil
	}
}

// isolate cuts a machine off, or takes it back.
func (w *wires) isolate(machine string, yes bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut[machine] = yes
	for c := range w.open {
		if yes && w.touches(c, machine) {
			c.Close()
			delete(w.open, c)
		}
	}
}

func (w *wires) own(address, machine string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.owner[address] = machine
}

// testCluster is a cluster in one process.
type testCluster struct {
	t          *testing.T
	wires      *wires
	key        keyring.Key
	nodes      []*testNode
	probe      time.Duration // the interval between gossip probes; a node is dead after about five
	fixedPorts bool          // a node keeps its ports when it restarts
	ended      bool
}

type testNode struct {
	*Node
	name    string
	dir     string
	machine *founded
	conf    Config
	log     *logBuffer
}

// logBuffer keeps what is logged.
type logBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.Write(p)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// newTestCluster returns a cluster with the real Raft timers and the real probe interval, from
// which the timeouts of gossip and of the bootstrap follow.
//
// Running nodes need CPU time at a fixed rate. If the process gets less, messages queue up until
// every call times out, and no cluster recovers. Tests must therefore call busy.Parallel, not
// t.Parallel.
func newTestCluster(t *testing.T) *testCluster {
	t.Helper()
	return &testCluster{t: t, wires: newWires(), key: makeKey(t), probe: time.Second}
}

// newSteadyCluster returns a cluster for tests in which no node crashes. Gossip is slow to declare a
// node dead there, so that a stalled test process does not change the membership.
func newSteadyCluster(t *testing.T) *testCluster {
	t.Helper()
	c := newTestCluster(t)
	c.probe = 2 * time.Second
	return c
}

// newSettledCluster is a cluster whose nodes start again on the ports that they had.
func newSettledCluster(t *testing.T) *testCluster {
	t.Helper()
	c := newTestCluster(t)
	c.fixedPorts = true
	return c
}

// prepare makes a node that is not started.
func (c *testCluster) prepare(name string, expect int, join ...string) *testNode {
	n := &testNode{name: name, dir: c.t.TempDir()}
	n.conf = Config{
		NodeID: name,
		Network: &Network{
			Keys: []keyring.Key{c.key}, Bind: "127.0.0.1", Join: join, Expect: expect, Version: "test",
			Dial: c.wires.dialer(name), Drop: func(a string) bool { return c.wires.blocked(name, a) },
			Timing: Timing{
				Probe: c.probe, Rejoin: time.Second, Plan: 100 * time.Millisecond, Stable: 300 * time.Millisecond,
				FailedVoter: time.Hour,
			},
		},
	}
	if c.fixedPorts {
		n.conf.Network.PeerPort, n.conf.Network.GossipPort = c.freePort(), c.freePort()
	}
	c.nodes = append(c.nodes, n)
	return n
}

// start starts a prepared or stopped node.
func (c *testCluster) start(n *testNode) {
	c.t.Helper()
	n.machine, n.log = &founded{}, &logBuffer{}
	conf, network := n.conf, *n.conf.Network
	conf.Dir, conf.Machine, conf.Network = filepath.Join(n.dir, "raft"), n.machine, &network
	conf.Logger = slog.New(slog.NewTextHandler(n.log, &slog.HandlerOptions{Level: slog.LevelDebug})).With("at", n.name)
	network.Dir, network.ClusterID = n.dir, n.machine.id
	network.Found = func(id string) ([]byte, error) { return []byte(foundPrefix + id), nil }
	node, err := Start(deadline(c.t), conf)
	if err != nil {
		c.t.Fatal(err)
	}
	n.Node = node
	c.wires.own(node.PeerAddr().String(), n.name)
	c.wires.own(node.GossipAddr(), n.name)
	c.t.Cleanup(func() {
		c.end()
		stop(c.t, node)
	})
}

// end prints the logs of a failed test, and stops all nodes at once. It cuts them off first, so
// that they spend no time on elections.
func (c *testCluster) end() {
	if c.ended {
		return
	}
	c.ended = true
	for _, n := range c.nodes {
		if c.t.Failed() && n.log != nil {
			text := n.log.String()
			c.t.Logf("log of %s, its end:\n%s", n.name, text[max(0, len(text)-6000):])
		}
		c.wires.isolate(n.name, true)
	}
	var stops sync.WaitGroup
	for _, n := range c.running() {
		stops.Go(func() { stop(c.t, n.Node) })
	}
	stops.Wait()
}

// form starts nodes that make a cluster together. It returns when each knows the cluster's ID, which is a moment after one leads.
func (c *testCluster) form(names ...string) {
	c.t.Helper()
	var seeds []string
	before := len(c.nodes)
	for _, name := range names {
		n := c.prepare(name, len(names), seeds...)
		c.start(n)
		seeds = append(seeds, n.GossipAddr())
	}
	c.leader()
	for _, n := range c.nodes[before:] {
		eventually(c.t, n.name+" announces its cluster", func() bool {
			self, _ := n.net.table.get(n.net.nodeID)
			return self.Cluster != ""
		})
	}
}

// running are the nodes that have been started and not stopped.
func (c *testCluster) running() []*testNode {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *testNode) bool { return n.Node == nil })
}

func (c *testCluster) stop(n *testNode) {
	c.t.Helper()
	stop(c.t, n.Node)
	n.Node = nil
}

// eventually waits for a condition. It polls less and less often, because many conditions commit an
// entry, which takes CPU time from a cluster that is already slow.
func eventually(t testing.TB, what string, condition func() bool) {
	t.Helper()
	began, end := time.Now(), time.After(patience)
	for !condition() {
		select {
		case <-time.After(20*time.Millisecond + time.Since(began)/20):
		case <-end:
			t.Fatalf("timed out waiting: %s", what)
		}
	}
}

// attemptTimeout limits one call to a leader. It can be long, because the call fails as soon as a
// leader without a quorum steps down.
const attemptTimeout = patience / 4

// leader waits until a node leads a founded cluster.
func (c *testCluster) leader() (leader *testNode) {
	c.t.Helper()
	eventually(c.t, "a leader", func() bool {
		for _, n := range c.running() {
			ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
			ok := n.IsLeader() && n.machine.id() != "" && n.Verify(ctx) == nil
			if cancel(); ok {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// apply commits a command on whoever leads, again and again until it is known to be done. Each try may have been committed.
func (c *testCluster) apply(command string) (tries int) {
	c.t.Helper()
	eventually(c.t, "apply "+command, func() bool {
		leader := c.leader()
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		defer cancel()
		tries++
		_, err := leader.Apply(ctx, []byte(command))
		return err == nil
	})
	return tries
}

// everywhere waits until all nodes that run have seen a command.
func (c *testCluster) everywhere(command string) {
	c.t.Helper()
	for _, n := range c.running() {
		eventually(c.t, n.name+" has "+command, func() bool { return slices.Contains(n.machine.commands(), command) })
	}
}

// voters waits until the leader's configuration has voters and servers in such numbers.
func (c *testCluster) voters(voters, servers int) {
	c.t.Helper()
	var got []Server
	eventually(c.t, fmt.Sprintf("%d voters of %d servers", voters, servers), func() bool {
		var err error
		got, err = c.leader().Servers()
		count := 0
		for _, s := range got {
			if s.Voter {
				count++
			}
		}
		return err == nil && count == voters && len(got) == servers
	})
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

// freePort returns a port that no other process gets, even while its node is stopped.
func (c *testCluster) freePort() int {
	c.t.Helper()
	port, err := ports.Reserve()
	if err != nil {
		c.t.Fatal(err)
	}
	return port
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

func makeKey(t testing.TB) keyring.Key {
	t.Helper()
	k, err := keyring.NewKeyFile(t.TempDir() + "/key")
	if err != nil {
		t.Fatal(err)
	}
	return k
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
