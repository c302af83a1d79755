package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/cluster/rpc"
)

// Default ports of a node.
const (
	DefaultPeerPort   = 7461
	DefaultGossipPort = 7462
)

// Network configures a node as a member of a multi-node cluster. Keys, Dir, ClusterID and Found are
// required.
type Network struct {
	// Keys are the initially valid cluster keys. The first is used, and all are accepted. SetKeys
	// changes them.
	Keys  []keyring.Key
	Dir   string // the data directory, where membership files are stored
	Label string // gossip label that separates clusters on one network; "" means "brigade"
	// Bind is the IP address that the ports listen on; "" means all interfaces. Advertise is the
	// host name or IP address that other nodes use to reach this one; "" means Bind, or one of the
	// machine's private addresses if Bind is all interfaces.
	Bind, Advertise string
	// PeerPort is a TCP port, and GossipPort is a TCP and UDP port. 0 picks a free port.
	PeerPort, GossipPort int
	// Join lists the gossip or peer addresses of seed nodes, as HOST[:PORT]. Seeds that do not
	// respond are retried indefinitely.
	Join []string
	// FindPeerPort returns the peer address of the node whose API listens at an address, or "". A
	// node without a cluster calls it for the seeds that do not speak gossip. It may be nil.
	FindPeerPort func(ctx context.Context, address string) string
	// Expect is the number of nodes that form a new cluster together. All of them must use the same
	// value. With 1, the node forms a cluster alone unless Join is set. With 0, it never forms one.
	Expect     int
	API        string // host:port of the HTTP API, announced to other nodes
	Version    string // Brigade version, announced to other nodes
	Name       string // the node's display name
	WorkerOnly bool   // if set, the node never holds a copy of the state
	// Temporary marks a node that may vanish at any moment, together with its disk. It implies
	// WorkerOnly.
	Temporary bool
	// ClusterID returns the cluster ID in the replicated state, or "" if there is none yet. It is
	// called as soon as the node starts.
	//
	// Found returns a log entry that sets the cluster ID. The first leader applies it when the
	// cluster is founded. Only the first such entry takes effect.
	ClusterID func() string
	Found     func(id string) ([]byte, error)
	// Outdated is called for each request from a node whose version is too old, and reports whether
	// it wrote a response. If it is nil or returns false, the request is rejected with an error
	// that gives the reason.
	Outdated func(w http.ResponseWriter, r *http.Request, reason error) bool
	// StoppedCleanly reports whether the replicated state records a clean stop of a node. It is called
	// for the nodes that this process has never seen running, and may be nil.
	StoppedCleanly func(nodeID string) bool

	Timing Timing
	// Dial opens all TCP connections to other nodes; nil means net.Dialer. Drop reports whether
	// datagrams to an address should be discarded; nil discards none. Tests use both to inject
	// faults.
	Dial rpc.DialFunc
	Drop func(address string) bool

	address func(context.Context) (string, error) // overrides the machine's address in tests
}

// Timing holds a cluster's intervals and timeouts. A zero field means the default.
type Timing struct {
	// Probe is the interval between gossip probes (default 1 s). A node is declared dead after
	// about five.
	Probe time.Duration
	// Rejoin is the interval between attempts to reach dead nodes (default 15 s). A node with no
	// live peers uses a tenth of it.
	Rejoin time.Duration
	// Plan is the interval between the leader's membership checks (default 1 s).
	Plan        time.Duration
	Stable      time.Duration // see Policy.Stable; default 10 s
	FailedVoter time.Duration // see Policy.FailedVoter; default 2 min
	Forget      time.Duration // see Policy.Forget; default 72 h
	// Replenish is the interval between routine checks for segments that lack a second copy
	// (default 10 min). Follow-up checks come after a tenth of it.
	Replenish time.Duration

	ReplaceVoter time.Duration // see Policy.ReplaceVoter; default 5 s
}

func (t Timing) withDefaults() Timing {
	for _, d := range []struct {
		value *time.Duration
		is    time.Duration
	}{
		{&t.Probe, time.Second}, {&t.Rejoin, 15 * time.Second}, {&t.Plan, time.Second}, {&t.Stable, 10 * time.Second},
		{&t.FailedVoter, 2 * time.Minute}, {&t.Forget, 72 * time.Hour}, {&t.Replenish, 10 * time.Minute},
		{&t.ReplaceVoter, 5 * time.Second},
	} {
		if *d.value <= 0 {
			*d.value = d.is
		}
	}
	return t
}

// PortError reports that a node could not listen on one of its ports.
type PortError struct {
	Port   string // "peer" or "gossip"
	Number int
	Err    error
}

// Error implements error.
func (e *PortError) Error() string { return "listen on " + e.Port + " port: " + e.Err.Error() }

// Unwrap returns the cause.
func (e *PortError) Unwrap() error { return e.Err }

// network holds a node's cluster ports and its information about the other nodes.
type network struct {
	conf   Network
	nodeID string
	log    *slog.Logger

	// waitReason holds a string, the most recently logged reason why the node has no cluster yet.
	waitReason atomic.Value

	table      *memberTable
	identity   *clusterIdentity
	rpc        *rpc.Transport
	gossip     *gossip
	streams    chan net.Conn // see gossipConfig.streams
	duplicates *duplicateDetector
	replaced   replacement
	processes  sync.Map // every process that gossip considers alive: Member by gossip name

	address func(context.Context) (string, error) // returns the advertised IP address

	level          int        // highest feature level that this binary supports
	minLevel       int        // see Config.MinLevel
	stateLevel     func() int // returns the state's current feature level
	loggedOutdated sync.Map   // start counter of each outdated node that was logged, by node ID

	unknownCaller unknownCaller

	ports     portResults
	reachable atomic.Bool // see Node.Reachable
	lockedOut atomic.Bool // see Node.LockedOut
	wrongKey  atomic.Bool // the last attempt to join reached only nodes with another key

	draining, leaving, diskLow atomic.Bool // flags that this node announces through gossip

	ctx     context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
}

func (c *Network) check() error {
	switch {
	case len(c.Keys) == 0:
		return errors.New("no cluster key")
	case c.ClusterID == nil || c.Found == nil:
		return errors.New("ClusterID and Found are required")
	case c.Expect < 0 || c.Expect > MaxServers:
		return fmt.Errorf("expected node count %d is out of range 0 to %d", c.Expect, MaxServers)
	case c.Dir == "":
		return errors.New("no data directory")
	}
	c.Bind, c.Label = cmp.Or(c.Bind, "0.0.0.0"), cmp.Or(c.Label, "brigade")
	if net.ParseIP(c.Bind) == nil {
		return fmt.Errorf("bind address %q is not an IP address", c.Bind)
	}
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	c.WorkerOnly = c.WorkerOnly || c.Temporary
	c.Timing = c.Timing.withDefaults()
	return nil
}

// openNetwork opens the peer port. The node does not contact other nodes until start is called.
func openNetwork(node Config) (*network, error) {
	c, nodeID, log := *node.Network, node.NodeID, node.Logger
	if err := c.check(); err != nil {
		return nil, err
	}
	if err := checkNotReplaced(c.Dir); err != nil {
		return nil, err
	}
	id, err := keyring.NewPeerIdentity(c.Keys, nodeID)
	if err != nil {
		return nil, err
	}
	n := &network{
		conf: c, nodeID: nodeID, log: log, table: newMemberTable(),
		level: node.Level, minLevel: node.MinLevel, stateLevel: node.Machine.Level,
	}
	n.address = func(ctx context.Context) (string, error) { return advertisedIP(ctx, c.Bind, c.Advertise) }
	if c.address != nil {
		n.address = c.address
	}
	n.ctx, n.stop = context.WithCancel(context.Background())
	n.streams = make(chan net.Conn)
	n.duplicates = newDuplicateDetector(n)
	n.replaced.found = make(chan struct{})
	if n.identity, err = openClusterIdentity(filepath.Join(c.Dir, identityName)); err != nil {
		return nil, err
	}
	if err := n.loadMembers(); err != nil {
		return nil, err
	}
	n.clearFormerCluster()
	l, err := net.Listen("tcp", net.JoinHostPort(c.Bind, strconv.Itoa(c.PeerPort)))
	if err != nil {
		return nil, &PortError{Port: "peer", Number: c.PeerPort, Err: err}
	}
	n.rpc = rpc.New(l, rpc.Config{
		NodeID: nodeID, Identity: id, Dial: c.Dial, Address: n.peerAddress, Members: n.table.count,
		Level: node.Level, Guard: n.guardLevel, Observer: node.Watcher, Logger: log,
		Gossip: func(conn net.Conn) { sendStream(n.ctx, n.streams, conn) },
	})
	return n, nil
}

// start starts gossip, and checks that no other process is running with this node's ID.
func (n *network) start(ctx context.Context, hasState bool) (err error) {
	first := n.meta(hasState, 0)
	if first.Peer, err = n.peerAdvertised(ctx); err != nil {
		return err
	}
	n.identity.noteState(hasState)
	n.gossip, err = startGossip(ctx, gossipConfig{
		nodeID: n.nodeID, label: n.conf.Label, keys: keyring.GossipKeys(n.conf.Keys),
		bind: n.conf.Bind, port: n.conf.GossipPort, advertise: n.address,
		probe: n.conf.Timing.Probe, dial: n.conf.Dial, drop: n.conf.Drop, accept: n.accept,
		streams: n.streams, toPeerPort: n.rpc.Adopt,
		newStart: func() (uint64, error) { return countStart(filepath.Join(n.conf.Dir, "starts")) },
	}, first, n.log)
	if err != nil {
		return err
	}
	n.table.put(Member{ID: n.nodeID, Start: n.gossip.currentStart(), Peer: first.Peer, Alive: true, Self: true}, time.Now())
	n.rpc.Handle("GET "+instancePath, http.HandlerFunc(n.duplicates.serve))
	n.run(n.followGossip)
	if err := n.duplicates.checkAtStart(ctx); err != nil {
		return err
	}
	n.duplicates.votes.Store(true)
	return nil
}

// run calls f in a new goroutine, with a context that ends when the network is disconnected.
func (n *network) run(f func(ctx context.Context)) { n.running.Go(func() { f(n.ctx) }) }

// disconnect stops all communication with other nodes, so that Raft has no peer to wait for when it
// shuts down. The caller must call rpc.Close after Raft has stopped.
func (n *network) disconnect() error {
	n.stop()
	var err error
	if n.gossip != nil {
		err = n.gossip.stop()
	}
	n.running.Wait()
	return errors.Join(err, n.rpc.Disconnect())
}

// transport returns the transport that Raft uses to reach other nodes.
func (n *network) transport(conf *raft.Config) *raft.NetworkTransport {
	return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: n.rpc.RaftStream(n.admitRaft), MaxPool: rpc.RaftConns, Logger: conf.Logger,
		// With pipelined requests, a follower whose disk stalls can block its replication until the
		// leader restarts.
		MaxRPCsInFlight: 1,
		// This timeout limits how long Raft keeps using a dead connection that was never reset,
		// which can happen after a partition.
		Timeout:                 max(10*conf.HeartbeatTimeout, time.Second),
		MsgpackUseNewTimeFormat: true,
	})
}

// admitRaft returns an error if Raft must not talk to a node.
func (n *network) admitRaft(nodeID string) error {
	if n.isOutdated(nodeID) { // Its cluster may have a quorum without this node, and so a leader.
		return fmt.Errorf("node %s runs a version of Brigade that is too old for this cluster", nodeID)
	}
	m, _ := n.table.get(nodeID)
	return n.identity.admitRaft(m.Cluster)
}

// peerAddress returns the last known peer address of a node.
func (n *network) peerAddress(nodeID string) (string, bool) {
	m, ok := n.table.get(nodeID)
	return m.Peer, ok && m.Peer != ""
}

// peerAdvertised returns the peer address that this node announces. A host name is not resolved, so
// that other nodes look it up each time they dial.
func (n *network) peerAdvertised(ctx context.Context) (string, error) {
	_, port, err := net.SplitHostPort(n.rpc.Addr().String())
	if err != nil {
		return "", fmt.Errorf("determine the peer port: %w", err)
	}
	if n.conf.Advertise != "" {
		return net.JoinHostPort(n.conf.Advertise, port), nil
	}
	host, err := n.address(ctx)
	if err != nil {
		return "", err
	}
	return net.JoinHostPort(host, port), nil
}

func (n *network) meta(hasState bool, term uint64) nodeMeta {
	self, _ := n.table.get(n.nodeID)
	return nodeMeta{
		Peer: self.Peer, API: n.conf.API, Version: n.conf.Version, Cluster: n.identity.cluster(), Expect: n.conf.Expect,
		HasState: hasState, WorkerOnly: n.conf.WorkerOnly, Temporary: n.conf.Temporary,
		Draining: n.draining.Load(), Leaving: n.leaving.Load(), DiskLow: n.diskLow.Load(),
		Term: term, Level: n.level, Token: n.duplicates.token, Name: n.conf.Name, Stopping: self.Stopping,
		Former: n.identity.recoveredFrom(), Restored: n.identity.restoredFrom(),
	}
}

// accept returns an error if gossip must not accept m as a member.
func (n *network) accept(m Member) error {
	if m.ID == n.nodeID {
		n.duplicates.noteSuspect(m)
		return nil
	}
	if err := n.checkLevel(m.ID, m.Level); err != nil {
		n.rejectOutdated(m, err)
		return err
	}
	first, err := n.identity.accept(m)
	if err != nil {
		n.table.remove(m.ID) // It may have been accepted before both nodes had a cluster ID.
	}
	if err != nil && n.isReplacedBy(m) {
		n.markReplaced(m)
		return err
	}
	if err != nil && first {
		n.log.Warn("rejected a node from another cluster; "+n.keptOutAdvice(m),
			"node", m.ID, "address", m.Gossip, "its_cluster", m.Cluster, "this_cluster", n.identity.cluster())
	}
	return err
}

// keptOutAdvice explains why a member belongs to another cluster, and what to do about it.
func (n *network) keptOutAdvice(m Member) string {
	if m.Cluster == n.identity.recoveredFrom() {
		return "it predates brigade raft recover: if it has a Raft log, stop it and restart it with an empty data directory"
	}
	return "one of the two was started without --join on an empty data directory, as after a wipe; " +
		"run brigade ctl status --machine for the remedy"
}

// Handle registers a handler for calls from other nodes. The handler can identify the calling node
// with rpc.Caller. Request bodies are limited to 8 MiB. Handle panics if the node has no network or
// the pattern is already registered.
func (n *Node) Handle(pattern string, h http.Handler) { n.net.rpc.Handle(pattern, h) }

// ServeGuests starts to serve the clients of the peer port that have no cluster key.
func (n *Node) ServeGuests(g rpc.Guests) { n.net.rpc.ServeGuests(g) }

// PeerClient returns an HTTP client that sends every request to the given node, regardless of the
// host in the URL. Connections are pooled. GET, HEAD, PUT and DELETE requests, and requests with an
// Idempotency-Key, are retried once on a new connection.
func (n *Node) PeerClient(nodeID string) *http.Client { return n.net.rpc.Client(nodeID) }

// Call posts in as JSON to a path on another node, and decodes the response into out unless out is
// nil. It never retries. An error response is returned as an *rpc.Error.
func (n *Node) Call(ctx context.Context, nodeID, path string, in, out any) error {
	return n.net.rpc.CallJSON(ctx, nodeID, path, in, out)
}

// PeerAddr returns the listen address of the peer port.
func (n *Node) PeerAddr() net.Addr { return n.net.rpc.Addr() }

// GossipAddr returns the address that other nodes use to join this one.
func (n *Node) GossipAddr() string { return n.net.gossip.address() }

// Members returns all known nodes, alive or dead, sorted by ID. It returns nil on a standalone
// node.
func (n *Node) Members() []Member {
	if n.net == nil {
		return nil
	}
	return n.net.table.all()
}

// Quorate reports whether a majority of the voters is alive according to gossip. Nothing can be
// committed without one. A standalone node is always quorate.
func (n *Node) Quorate() bool {
	servers, err := n.Servers()
	if err != nil || n.net == nil {
		return err == nil
	}
	voters, alive := 0, 0
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voters++
		if m, _ := n.net.table.get(s.ID); m.Alive {
			alive++
		}
	}
	return alive >= voters/2+1
}

// Servers returns the members in this node's Raft configuration, which are the nodes that hold the
// state.
func (n *Node) Servers() ([]Server, error) {
	servers, _, err := n.configuration()
	return servers, err
}
