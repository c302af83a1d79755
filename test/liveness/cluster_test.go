//go:build integration

package liveness

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/node/notices"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/scheduler/worker"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

const (
	maxNodes     = 4
	commitTime   = 5 * time.Millisecond
	electionTime = 2 * time.Second
	drainTimeout = 30 * time.Second
)

// nodeSize holds the numbers of slots that each node has.
type nodeSize struct{ tasks, requests int }

// node is a member of the cluster. Only the test's goroutine changes it, with cluster.mu held.
type node struct {
	id      string
	state   string // client.Alive, client.Dead or client.Left
	working bool   // the node is alive and not draining
	stopped bool   // the node is dead after a clean stop
	diskLow bool
	alerter *notices.NoLeaderAlerter // of its current process
	worker  *worker.Worker
	kill    context.CancelFunc
}

// cluster runs the product's components, and stands in for Raft and gossip.
type cluster struct {
	clock   *clock
	stores  *stores
	logger  *slog.Logger
	size    nodeSize
	machine *fsm.Machine
	spool   spool
	mailbox mailbox

	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu    sync.Mutex
	nodes []*node

	logMu sync.Mutex
	index uint64 // of the last log entry

	term     atomic.Pointer[term] // nil before the first election
	noQuorum bool                 // no node can be elected; only the test's goroutine uses it
}

func newCluster(clock *clock, stores *stores, logger *slog.Logger, size nodeSize) *cluster {
	c := &cluster{clock: clock, stores: stores, logger: logger, size: size, machine: fsm.NewMachine()}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

func (c *cluster) close() {
	c.cancel()
	c.running.Wait()
	time.Sleep(time.Minute) // Abandoned calls may outlive their workers.
}

// add returns a new member, which has yet to be started.
func (c *cluster) add() *node {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := &node{id: fmt.Sprint("n", len(c.nodes)+1), state: client.Alive}
	c.nodes = append(c.nodes, n)
	return n
}

// change runs f, which changes a node.
func (c *cluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *cluster) setState(n *node, state string, working bool) {
	c.mu.Lock()
	n.state, n.working = state, working
	n.stopped = n.stopped && state == client.Dead
	c.mu.Unlock()
	if t := c.term.Load(); t == nil || t.ctx.Err() != nil || t.node.state != client.Alive {
		c.elect()
	}
}

// start starts a new process on a node.
func (c *cluster) start(n *node) {
	ctx, kill := context.WithCancel(c.ctx)
	logger, from := c.logger.With("on", n.id), &host{stores: c.stores, node: n.id, process: ctx}
	engine := transfer.NewEngine(n.id, &c.spool, logger, c.size.requests, limit.MinMemory)
	engine.Now = c.clock.Now
	w := worker.New(worker.Config{
		Node: n.id, Name: n.id, Runner: engine, Leader: link{c, ctx}, Spool: &c.spool, Slots: c.size.tasks,
		Open: from.open, ListBuckets: from.listBuckets, Watch: from.watch, Clock: c.clock, Logger: logger,
	})
	n.worker, n.kill = w, kill
	c.startAlerter(n)
	c.running.Go(func() {
		defer kill()
		_ = w.Run(ctx) // It fails only if the node's next process has superseded this one.
	})
	c.setState(n, client.Alive, true)
}

// crash kills a node's process. Its goroutines may linger in hung calls, but have no more effects.
func (c *cluster) crash(n *node) {
	n.kill()
	c.setState(n, client.Dead, false)
}

// stop lets a node's worker release its tasks, and gives the node a new state.
func (c *cluster) stop(n *node, state string) {
	w := n.worker
	c.change(func() { n.stopped = true })
	c.running.Go(func() {
		ctx, cancel := context.WithTimeout(c.ctx, drainTimeout)
		defer cancel()
		w.Stop(ctx)
	})
	c.setState(n, state, false)
}

// working returns the nodes that accept tasks.
func (c *cluster) working() []*node {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *node) bool { return !n.working })
}

func (c *cluster) members() (members []peers.Node) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, n := range c.nodes {
		members = append(members, peers.Node{
			ID: n.id, Name: n.id, Address: n.id, State: n.state, Stopped: n.stopped, DiskLow: n.diskLow,
			Voter: n.state != client.Left,
		})
	}
	return members
}

// inState returns the IDs of the members in the given state.
func (c *cluster) inState(state string) (ids []string) {
	for _, n := range c.members() {
		if n.State == state {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// term is one node's time as the leader. It implements scheduler.Log.
type term struct {
	cluster *cluster
	number  uint64
	node    *node
	leader  *scheduler.Leader
	elected chan bool
	ctx     context.Context // canceled at the end of the term
	end     context.CancelFunc
}

// elect ends the current term. After electionTime, the next node that is alive leads, if there is one.
func (c *cluster) elect() {
	t, first := &term{cluster: c, number: 1, elected: make(chan bool, 1)}, 0
	if last := c.term.Load(); last != nil {
		last.end()
		t.number, first = last.number+1, slices.Index(c.nodes, last.node)+1
	}
	candidates := slices.Concat(c.nodes[first:], c.nodes[:first])
	i := slices.IndexFunc(candidates, func(n *node) bool { return n.state == client.Alive })
	if i < 0 || c.noQuorum {
		return
	}
	t.node = candidates[i]
	t.ctx, t.end = context.WithCancel(c.ctx)
	id, logger := t.node.id, c.logger.With("on", t.node.id)
	t.leader = scheduler.NewLeader(scheduler.LeaderConfig{
		Log: t, Machine: c.machine, Spool: &c.spool, Logger: logger, Clock: c.clock, Jitter: rand.Float64, Node: id,
		Alive:    func() []string { return c.inState(client.Alive) },
		Departed: func(id string) bool { return slices.Contains(c.inState(client.Left), id) },
		Called:   func(id string) string { return id },
		Retries:  scheduler.DefaultRetries, Notifier: &c.mailbox, Critical: notices.IsCritical,
	})
	c.term.Store(t)
	c.running.Go(func() { _ = t.leader.Run(t.ctx) })
	c.running.Go(func() {
		if !tick.Sleep(t.ctx, electionTime) {
			return
		}
		t.elected <- true
		notices.WatchWith(t.ctx, notices.Sources{
			Self: id, Machine: c.machine, Now: c.clock.Now, Leader: func() string { return id }, Ready: t.leader.Ready,
			Nodes: c.members, Status: t.leader.Status, Logger: logger,
			Post: func(ctx context.Context, n fsm.PostNotice) error { return t.propose(ctx, n) },
		})
	})
}

// leader returns the established leader, or nil.
func (c *cluster) leader() *scheduler.Leader {
	if t := c.term.Load(); t.ctx.Err() == nil && t.leader.Established() {
		return t.leader
	}
	return nil
}

// propose commits an operator's command, if there is a leader.
func (c *cluster) propose(cmd fsm.Command) error { return c.term.Load().propose(c.ctx, cmd) }

func (t *term) propose(ctx context.Context, cmd fsm.Command) error {
	result, err := t.leader.Propose(ctx, cmd)
	return errors.Join(err, result.Err)
}

func (t *term) Apply(ctx context.Context, entry []byte) (any, error) {
	if !tick.Sleep(ctx, commitTime) {
		return nil, context.Cause(ctx)
	}
	c := t.cluster
	c.logMu.Lock()
	defer c.logMu.Unlock()
	if t.ctx.Err() != nil {
		return nil, protocol.ErrNotLeader
	}
	c.index++
	if c.logger.Enabled(ctx, slog.LevelDebug) {
		c.logger.Debug("log entry", "index", c.index, "entry", strings.ReplaceAll(string(entry), `"`, ""))
	}
	return c.machine.Apply(c.index, entry), nil
}

func (t *term) Barrier(context.Context) error   { return nil }
func (t *term) LeaderCh() <-chan bool           { return t.elected }
func (t *term) Verify(context.Context) error    { return nil }
func (t *term) Term() uint64                    { return t.number }
func (t *term) Level() (level int, held string) { return fsm.MaxLevel, "" }

// link connects a process to the current leader.
type link struct {
	cluster *cluster
	process context.Context // canceled when the process ends
}

func (l link) Sync(ctx context.Context, req protocol.SyncRequest) (protocol.SyncResponse, error) {
	t := l.cluster.term.Load()
	if t == nil || t.ctx.Err() != nil || l.process.Err() != nil {
		return protocol.SyncResponse{}, protocol.ErrNotLeader
	}
	return t.leader.Sync(ctx, req)
}

// spool keeps the segments of all nodes in memory.
type spool struct{ segments sync.Map }

func (s *spool) Put(_ context.Context, data []byte) ([32]byte, error) {
	name := sha256.Sum256(data)
	s.segments.Store(name, slices.Clone(data))
	return name, nil
}

func (s *spool) Get(_ context.Context, name [32]byte) ([]byte, error) {
	data, ok := s.segments.Load(name)
	if !ok {
		return nil, fmt.Errorf("no segment %x", name)
	}
	return data.([]byte), nil
}

// mailbox receives the outbox's deliveries. Each job has its own recipient, so that the hourly cap
// on messages delays none.
type mailbox struct {
	mu     sync.Mutex
	seen   map[uint64]bool // by notice ID; a new leader may repeat a delivery
	unread []*fsm.Notice
}

func (*mailbox) Receivers(n *fsm.Notice) []string { return []string{"owner-" + n.Job} }
func (*mailbox) Window(*fsm.Notice) time.Duration { return 0 }

func (*mailbox) Quota(string) (int, time.Duration) { return 0, 0 }

func (m *mailbox) Notify(_ context.Context, _ string, delivered []*fsm.Notice) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.seen == nil {
		m.seen = map[uint64]bool{}
	}
	for _, n := range delivered {
		if !m.seen[n.ID] {
			m.seen[n.ID], m.unread = true, append(m.unread, n)
		}
	}
	return nil
}

// add receives a notice that bypasses the outbox.
func (m *mailbox) add(n *fsm.Notice) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unread = append(m.unread, n)
}

// read returns the notices that have arrived since the last call.
func (m *mailbox) read() []*fsm.Notice {
	m.mu.Lock()
	defer m.mu.Unlock()
	unread := m.unread
	m.unread = nil
	return unread
}
