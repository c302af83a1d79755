package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cluster/rpc"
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

// freePort returns a port that no other process gets, even while its node is stopped.
func (c *testCluster) freePort() int {
	c.t.Helper()
	port, err := ports.Reserve()
	if err != nil {
		c.t.Fatal(err)
	}
	return port
}

func makeKey(t testing.TB) keyring.Key {
	t.Helper()
	k, err := keyring.NewKeyFile(t.TempDir() + "/key")
	if err != nil {
		t.Fatal(err)
	}
	return k
}
