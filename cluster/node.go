package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
)

// StateMachine is the replicated state that log entries are applied to.
type StateMachine interface {
	// Level returns the state's feature level, which never decreases. A binary that supports only
	// lower levels cannot read the log.
	Level() int
	// Apply applies a committed entry. It is called once for each index, in order, and its result
	// is returned to the proposer. A Halt result means that this binary cannot apply the entry;
	// OnStuck is then called and the process must exit.
	Apply(index uint64, entry []byte) any
	// Snapshot captures the state and must return quickly. The returned function writes the
	// captured state, and runs concurrently with later calls to Apply.
	Snapshot() func(io.Writer) error
	// Restore replaces the state.
	Restore(r io.Reader) error
}

// Halt is the result that a state machine returns when it cannot continue.
type Halt interface {
	error
	Halt()
}

// Config describes a node.
type Config struct {
	// Dir holds the Raft log and its snapshots, and is created on first use. The caller must hold
	// the data directory's lock.
	Dir    string
	NodeID string // the value of Dir.NodeID
	// Multiplier scales Raft's timers, such as the 1 s election timeout. It ranges from 0.05 to 10;
	// 0 means 1.
	Multiplier float64
	Machine    StateMachine
	Logger     *slog.Logger
	// MinLevel is the lowest feature level that another node must support, even if the state is below it.
	MinLevel int
	// Level is the highest feature level that this binary supports. Raised, if not nil, is called
	// after the first entry and whenever the state's level changes, before the next entry is
	// applied.
	Level  int
	Raised func(level int) error
	// OnStuck is called when an operation takes longer than StuckAfter, or when the state machine
	// halts. The process must then exit, because a leader with a hung disk would otherwise remain
	// leader. OnStuck must not wait for Shutdown.
	OnStuck    func(error)
	StuckAfter time.Duration // 0 means 30 s
	// Network makes the node a member of a multi-node cluster. If it is nil, the node is standalone
	// for as long as it runs.
	Network *Network
	// Watcher is notified of commits and peer calls. It may be nil.
	Watcher Watcher
}

// Raft settings. Entries are limited to MaxEntry bytes, so the log retained after a snapshot stays
// small.
const (
	logCacheEntries   = 512
	snapshotsKept     = 2
	snapshotThreshold = 4096
	snapshotInterval  = 60 * time.Second
	trailingLogs      = 4096
	boltTimeout       = 5 * time.Second
	defaultStuckAfter = 30 * time.Second
	drainTimeout      = time.Second // time to wait for pending operations, before and after Raft stops
	// Keys that Raft uses in its stable store.
	termName      = "CurrentTerm"
	candidateName = "LastVoteCand"
	votedName     = "LastVoteTerm"
)

// Node is this process's member of the Raft cluster.
type Node struct {
	raft    *raft.Raft
	store   *raftboltdb.BoltStore
	pending pendingOps
	proofs  proofs
	level   int // highest feature level that this binary supports
	stuck   func(error)
	watcher Watcher // may be nil
	started time.Time
	net     *network // nil on a standalone node

	reconciler *reconciler // nil on a standalone node

	stop     context.CancelFunc // stops the watchdog
	watchdog sync.WaitGroup
	once     sync.Once
	down     chan struct{} // closed when the node has shut down
	downErr  error
}

// Start opens the Raft log, restores the state and starts Raft. Without a Network, it bootstraps a
// single-node cluster on first use. ctx limits only the startup; the node runs until Shutdown is
// called.
func Start(ctx context.Context, c Config) (*Node, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("start node: %w", err)
	}
	conf, err := raftConfig(c)
	if err != nil {
		return nil, fmt.Errorf("start node: %w", err)
	}
	if err := fsutil.MakeDir(c.Dir); err != nil {
		return nil, fmt.Errorf("start node: %w", err)
	}
	n := &Node{level: c.Level, stuck: c.OnStuck, watcher: c.Watcher, started: time.Now(), down: make(chan struct{})}
	if n.stuck == nil {
		n.stuck = func(error) {}
	}
	if err := n.open(ctx, c, conf); err != nil {
		return nil, fmt.Errorf("start node: %w", err)
	}
	n.startWatchdog(c)
	return n, nil
}

// open opens the log and the ports, and starts Raft. If it fails, it closes everything that it
// opened.
func (n *Node) open(ctx context.Context, c Config, conf *raft.Config) (err error) {
	if n.store, err = openLog(filepath.Join(c.Dir, logName)); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, n.closeParts())
		}
	}()
	if c.Network == nil {
		_, transport := raft.NewInmemTransport(raft.ServerAddress(c.NodeID))
		n.raft, err = startRaft(c, conf, n.store, transport)
		return err
	}
	if n.net, err = openNetwork(c); err != nil {
		return err
	}
	transport := n.net.transport(conf)
	last, err := n.store.LastIndex()
	if err == nil {
		err = n.net.start(ctx, last > 0 || len(storedSnapshots(c.Dir)) > 0)
	}
	if err == nil {
		n.raft, err = startRaft(c, conf, n.store, transport)
	}
	if err != nil {
		return errors.Join(err, transport.Close())
	}
	if err := n.join(); err != nil {
		return err
	}
	return n.confirmNotReplaced(ctx)
}

// join registers the peer handlers and starts the background loops of a multi-node cluster.
func (n *Node) join() error {
	if err := n.refreshSelf(); err != nil {
		return err
	}
	n.reconciler = newReconciler(n)
	b := newBootstrap(n.net, n.net.gossip.currentStart() > 1)
	rpc.HandleJSON(n.net.rpc, bootstrapPath, func(_ context.Context, in pledgeRequest) (struct{}, error) {
		return struct{}{}, b.pledge(in.Founders)
	})
	rpc.HandleJSON(n.net.rpc, statusPath, n.status)
	rpc.HandleJSON(n.net.rpc, leavePath, n.serveLeave)
	rpc.HandleJSON(n.net.rpc, stoppingPath, n.serveStopping)
	rpc.HandleJSON(n.net.rpc, removePath, n.serveRemove)
	rpc.HandleJSON(n.net.rpc, portCheckPath, n.net.servePortCheck)
	n.net.run(func(ctx context.Context) { n.net.duplicates.watch(ctx, n.stuck) })
	n.net.run(n.refreshLoop)
	n.net.run(n.net.rejoin)
	n.net.run(n.net.repairAnnouncements)
	n.net.run(n.net.restoreDisplaced)
	n.net.run(func(ctx context.Context) { b.run(ctx, n) })
	n.net.run(n.reconciler.run)
	n.net.run((&portCheck{node: n, net: n.net}).run)
	n.net.run(n.watchLockout)
	return nil
}

// closeParts closes everything that is open, in an order that leaves no component waiting for one
// that is already closed.
func (n *Node) closeParts() error {
	n.pending.close()
	var err error
	if n.net != nil {
		err = n.net.disconnect()
	}
	if n.raft != nil {
		err = errors.Join(err, n.raft.Shutdown().Error())
	}
	if n.net != nil {
		n.net.rpc.Close()
	}
	n.pending.wait(drainTimeout) // Raft completes the operations it has accepted when it stops.
	return errors.Join(err, n.store.Close())
}

func raftConfig(c Config) (*raft.Config, error) {
	m := cmp.Or(c.Multiplier, 1)
	if m < 0.05 || m > 10 {
		return nil, fmt.Errorf("timer multiplier %v is out of range 0.05 to 10", m)
	}
	scale := func(d time.Duration) time.Duration { return time.Duration(float64(d) * m) }
	conf := raft.DefaultConfig()
	conf.LocalID = raft.ServerID(c.NodeID)
	conf.HeartbeatTimeout = scale(conf.HeartbeatTimeout)
	conf.ElectionTimeout = scale(conf.ElectionTimeout)
	// A shorter lease speeds nothing up, and makes a leader on a busy machine step down. Raft needs
	// it to be no longer than the heartbeat timeout, which ElectNow reduces.
	conf.LeaderLeaseTimeout = min(max(conf.LeaderLeaseTimeout, scale(conf.LeaderLeaseTimeout)), conf.HeartbeatTimeout*9/10)
	conf.SnapshotThreshold = snapshotThreshold
	conf.SnapshotInterval = snapshotInterval
	conf.TrailingLogs = trailingLogs
	// Batching gives up to ten times the throughput. The callers' contexts limit the length of the
	// queue.
	conf.BatchApplyCh = true
	conf.ShutdownOnRemove = false // A leader that loses its vote continues as a follower.
	conf.NoLegacyTelemetry = true
	conf.Logger = raftLogger(c.Logger)
	return conf, nil
}

func openLog(path string) (store *raftboltdb.BoltStore, err error) {
	if err := checkLog(path); err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	err = catchDamage(path, func() error {
		store, err = newLog(path)
		return err
	})
	return store, err
}

func newLog(path string) (*raftboltdb.BoltStore, error) {
	store, err := raftboltdb.New(raftboltdb.Options{
		Path: path,
		// Without a timeout, a second process would wait forever for the lock. The freelist is
		// rebuilt at startup instead of being written on every commit.
		BoltOptions:             &bbolt.Options{Timeout: boltTimeout, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType},
		MsgpackUseNewTimeFormat: true,
	})
	if err != nil {
		return nil, fmt.Errorf("open log %s: %w", path, err)
	}
	return store, nil
}

func startRaft(c Config, conf *raft.Config, store logStore, transport raft.Transport) (*raft.Raft, error) {
	snapshots, err := raft.NewFileSnapshotStoreWithLogger(c.Dir, snapshotsKept, conf.Logger)
	if err != nil {
		return nil, fmt.Errorf("open snapshots: %w", err)
	}
	if err := checkSnapshots(c.Dir, store, store, snapshots); err != nil {
		return nil, err
	}
	if err := resetPartialBootstrap(store, store, snapshots); err != nil {
		return nil, err
	}
	superseding, err := withSurvivorSnapshots(c, snapshots)
	if err != nil {
		return nil, err
	}
	if c.Network == nil {
		startup := &startupLog{logStore: store}
		store, superseding = startup, flushingSnapshots{superseding, startup}
		if err := bootstrapStandalone(conf, store, store, snapshots, transport); err != nil {
			return nil, err
		}
	}
	logs, err := raft.NewLogCache(logCacheEntries, store)
	if err != nil {
		return nil, fmt.Errorf("create log cache: %w", err)
	}
	logger := &memberLogger{Logger: conf.Logger}
	conf.Logger = logger
	var r *raft.Raft
	err = catchDamage(c.Dir, func() error {
		r, err = raft.NewRaft(conf, newRaftFSM(c), logs, store, superseding, transport)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("start raft: %w", err)
	}
	logger.follow(func() []raft.Server { return r.GetConfiguration().Configuration().Servers })
	if c.Network != nil {
		return r, nil // The node may not have been added yet, or may have been removed.
	}
	if err := checkMember(r, conf.LocalID); err != nil {
		return nil, errors.Join(err, r.Shutdown().Error())
	}
	return r, nil
}

// bootstrapStandalone creates a single-node cluster, unless a state already exists.
func bootstrapStandalone(conf *raft.Config, logs raft.LogStore, store raft.StableStore, snapshots raft.SnapshotStore, transport raft.Transport) error {
	alone := raft.Configuration{Servers: []raft.Server{{ID: conf.LocalID, Address: transport.LocalAddr()}}}
	err := raft.BootstrapCluster(conf, logs, store, snapshots, transport, alone)
	if err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return fmt.Errorf("bootstrap: %w", err)
	}
	return nil
}

// resetPartialBootstrap repairs the effect of a crash during the first bootstrap. Raft sets the
// term before it writes the first entry, and a term without an entry would prevent a single node
// from ever electing itself. If the node has voted, a cluster exists and the term is kept.
func resetPartialBootstrap(logs raft.LogStore, store raft.StableStore, snapshots raft.SnapshotStore) error {
	term, err := store.GetUint64([]byte(termName))
	if errors.Is(err, raftboltdb.ErrKeyNotFound) || err == nil && term == 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read term: %w", err)
	}
	voted, err := store.GetUint64([]byte(votedName))
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return fmt.Errorf("read vote: %w", err)
	}
	last, err := logs.LastIndex()
	if err != nil {
		return fmt.Errorf("read log: %w", err)
	}
	kept, err := snapshots.List()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	if last > 0 || len(kept) > 0 || voted > 0 {
		return nil
	}
	if err := store.SetUint64([]byte(termName), 0); err != nil {
		return fmt.Errorf("reset term: %w", err)
	}
	return nil
}

// checkMember rejects a log that belongs to another node, because this node would wait forever to
// become its leader.
func checkMember(r *raft.Raft, id raft.ServerID) error {
	f := r.GetConfiguration()
	if err := f.Error(); err != nil {
		return fmt.Errorf("read members: %w", err)
	}
	servers := f.Configuration().Servers
	if !slices.ContainsFunc(servers, func(s raft.Server) bool { return s.ID == id }) {
		return fmt.Errorf("the Raft log does not belong to node %s; its members are %v", id, servers)
	}
	return nil
}

// LeaderCh returns a channel that receives true when this node becomes the leader and false when it
// loses leadership. Only the newest value is kept, so on any value the receiver must stop all
// leader work and then check the current role.
func (n *Node) LeaderCh() <-chan bool { return n.raft.LeaderCh() }

// IsLeader reports whether this node believes that it is the leader.
func (n *Node) IsLeader() bool { return n.raft.State() == raft.Leader }

// apartAfter is how long a node with a log must have no leader contact before it assumes that it
// was removed from the Raft configuration.
const apartAfter = 10 * time.Second

// LeaderID returns the ID of the leader, or "" if none is known. A node that has no log, or that
// was removed from the Raft configuration while it was down, relies on the terms that leaders
// announce through gossip.
func (n *Node) LeaderID() string {
	if _, id := n.raft.LeaderWithID(); id != "" || n.net == nil {
		return string(id)
	}
	leaving := n.net.leaving.Load() // A leaving node may be removed before it is notified.
	if n.raft.LastIndex() > 0 && !leaving && time.Since(n.raft.LastContact()) < apartAfter {
		return ""
	}
	if n.raft.LastIndex() > 0 && n.net.identity.cluster() == "" {
		// The log may be from a run as a standalone node. If this node followed the leader of an
		// unrelated cluster, it would adopt that cluster's ID and be added to it.
		return ""
	}
	var leader Member
	for _, m := range n.net.table.alive() {
		if m.Term > leader.Term {
			leader = m
		}
	}
	return leader.ID
}

// Apart reports whether there is a leader that does not replicate the log to this node. That
// happens in large clusters, because at most MaxServers nodes hold the state.
func (n *Node) Apart() bool {
	_, id := n.raft.LeaderWithID()
	return id == "" && n.net != nil && n.LeaderID() != ""
}

// LacksLog reports whether this node knows its cluster ID but has not received any log entries.
func (n *Node) LacksLog() bool {
	return n.net != nil && n.raft.LastIndex() == 0 && n.net.identity.cluster() != ""
}

// Term returns the current Raft term.
func (n *Node) Term() uint64 { return n.raft.CurrentTerm() }

// Shutdown stops the node and closes its log. If ctx ends first, the shutdown continues in the
// background, and Shutdown may be called again to wait for it.
func (n *Node) Shutdown(ctx context.Context) error {
	n.once.Do(func() {
		if n.net == nil {
			n.pending.close()
		}
		go n.shutdown() // This goroutine closes n.down when it finishes.
	})
	select {
	case <-n.down:
		return n.downErr
	case <-ctx.Done():
		return fmt.Errorf("shut down node: %w", ctx.Err())
	}
}

func (n *Node) shutdown() {
	defer close(n.down)
	if n.net != nil && n.IsLeader() {
		// Without a transfer, the other nodes would wait for an election timeout. It is fine if no
		// node can take over.
		if err := n.transferLeadership(context.Background()); err != nil {
			n.net.log.Debug("leadership not transferred", "reason", err)
		}
	}
	n.pending.close()
	// Operations that are still queued when Raft stops never complete (hashicorp/raft#498), so wait
	// for them first. They finish unless there is no quorum. Any that remain hold nothing but
	// memory.
	n.pending.wait(drainTimeout)
	err := n.closeParts()
	n.stop()
	n.watchdog.Wait()
	if err != nil {
		n.downErr = fmt.Errorf("shut down node: %w", err)
	}
}
