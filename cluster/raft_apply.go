package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bucketbrigade/brigade/cluster/rpc"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// MaxEntry is the maximum size of a log entry in bytes. Larger entries would delay heartbeats.
const MaxEntry = 512 << 10

// Errors returned by Apply and Barrier.
var (
	// ErrNotLeader means that nothing was written because this node is not the leader.
	ErrNotLeader = errors.New("not the leader")
	// ErrUnknownOutcome means that the entry may have been applied, may be applied later, or may
	// never be. Entries must therefore be safe to propose again.
	ErrUnknownOutcome = errors.New("outcome unknown")
	// ErrShutdown means that nothing was written because the node is shutting down.
	ErrShutdown = errors.New("the node is shutting down")
	// ErrTooLarge means that an entry, a segment or a response exceeds its size limit.
	ErrTooLarge = rpc.ErrTooLarge
)

// Apply proposes an entry, waits until it has been applied on this node, and returns the state
// machine's result. It always returns when ctx ends, even if Raft is blocked. Errors wrap
// ErrTooLarge, ErrNotLeader, ErrShutdown or ErrUnknownOutcome.
func (n *Node) Apply(ctx context.Context, entry []byte) (any, error) {
	if len(entry) > MaxEntry {
		return nil, fmt.Errorf("apply: %w: %d bytes, the limit is %d", ErrTooLarge, len(entry), MaxEntry)
	}
	began, proof := time.Now(), n.proofs.take(nil)
	f, err := await(ctx, n, "apply", func() raft.ApplyFuture { return n.raft.Apply(entry, 0) })
	switch {
	case proof != nil && err == nil:
		proof.end(nil)
	case proof != nil:
		go proof.commit(n.Barrier) // The goroutine ends when the node stops; see await.
	}
	if n.watcher != nil {
		n.watcher.Committed(time.Since(began), err)
	}
	if err != nil {
		return nil, fmt.Errorf("apply: %w", err)
	}
	return f.Response(), nil
}

// Barrier waits until all previously committed entries have been applied on this node. A new leader
// calls it first.
func (n *Node) Barrier(ctx context.Context) error {
	if _, err := await(ctx, n, "barrier", func() raft.Future { return n.raft.Barrier(0) }); err != nil {
		return fmt.Errorf("barrier: %w", err)
	}
	return nil
}

// await runs a Raft operation in a separate goroutine and waits for it or for ctx. Neither Raft's
// queue nor its futures take a context, and both can block forever without a quorum.
func await[F raft.Future](ctx context.Context, n *Node, what string, start func() F) (f F, err error) {
	if err := ctx.Err(); err != nil {
		return f, err // Nothing was sent, so the outcome is known.
	}
	op, err := n.pending.begin(what)
	if err != nil {
		return f, err
	}
	type outcome struct {
		f   F
		err error
	}
	done := make(chan outcome, 1)
	go func() {
		defer n.pending.end(op)
		f := start()
		done <- outcome{f, f.Error()}
	}()
	select {
	case o := <-done:
		return o.f, classifyRaftError(o.err)
	case <-ctx.Done():
		return f, fmt.Errorf("%w: %w", ErrUnknownOutcome, ctx.Err())
	}
}

// classifyRaftError wraps a Raft error in ErrNotLeader if the entry was certainly not written, and
// otherwise in ErrUnknownOutcome.
func classifyRaftError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrNotLeader), errors.Is(err, raft.ErrLeadershipTransferInProgress):
		return fmt.Errorf("%w: %w", ErrNotLeader, err)
	default: // ErrLeadershipLost, ErrRaftShutdown and disk errors
		return fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
	}
}

// operation is a call into Raft that has not returned yet.
type operation struct {
	name     string
	since    time.Time
	reported bool
}

// pendingOps tracks the Raft operations in flight. The zero value is ready to use.
type pendingOps struct {
	mu     sync.Mutex
	ops    map[*operation]struct{}
	closed bool
	idle   chan struct{} // closed when close has been called and the last operation has ended
}

func (p *pendingOps) begin(what string) (*operation, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, ErrShutdown
	}
	if p.ops == nil {
		p.ops = map[*operation]struct{}{}
	}
	op := &operation{name: what, since: time.Now()}
	p.ops[op] = struct{}{}
	return op, nil
}

func (p *pendingOps) end(op *operation) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.ops, op)
	if p.closed && len(p.ops) == 0 {
		close(p.idle)
	}
}

// close makes begin reject new operations.
func (p *pendingOps) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return
	}
	p.closed, p.idle = true, make(chan struct{})
	if len(p.ops) == 0 {
		close(p.idle)
	}
}

// wait blocks until no operation is in flight, or for at most d. The caller must call close first.
func (p *pendingOps) wait(d time.Duration) {
	p.mu.Lock()
	idle := p.idle
	p.mu.Unlock()
	select {
	case <-idle:
	case <-time.After(d):
	}
}

// stuck returns an error for each operation that has been running longer than limit. It reports
// each operation only once.
func (p *pendingOps) stuck(now time.Time, limit time.Duration) []error {
	p.mu.Lock()
	defer p.mu.Unlock()
	var errs []error
	for op := range p.ops {
		if took := now.Sub(op.since); took > limit && !op.reported {
			op.reported = true
			errs = append(errs, fmt.Errorf("%s has been pending for %v: the disk or the quorum is not responding", op.name, took.Round(time.Millisecond)))
		}
	}
	return errs
}

// resetTimers makes stuck measure the operations in flight from now.
func (p *pendingOps) resetTimers(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for op := range p.ops {
		op.since = now
	}
}

// waitsForQuorum reports whether this node is a working leader whose followers have not accepted
// the entry that it stored at index. The verification writes nothing, but it passes through Raft's
// main loop, so it times out if this node's own disk blocks that loop.
func (n *Node) waitsForQuorum(ctx context.Context, index uint64, timeout time.Duration) bool {
	if n.raft.CommitIndex() >= index {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := await(ctx, n, "verification", n.raft.VerifyLeader)
	return err == nil
}

// startWatchdog starts a goroutine that reports hung operations to OnStuck. Time spent waiting for
// other voters does not count, because exiting would only cost the cluster a healthy voter.
func (n *Node) startWatchdog(c Config) {
	ctx, stop := context.WithCancel(context.Background())
	n.stop = stop
	if c.OnStuck == nil {
		return
	}
	limit := c.StuckAfter
	if limit <= 0 {
		limit = defaultStuckAfter
	}
	n.watchdog.Go(func() {
		interval := max(limit/8, time.Millisecond)
		var stored uint64 // the log's last index at the previous tick
		for now := range tick.Every(ctx, interval) {
			if n.IsLeader() && n.waitsForQuorum(ctx, stored, interval) {
				n.pending.resetTimers(time.Now())
			}
			stored = n.raft.LastIndex()
			for _, err := range n.pending.stuck(now, limit) {
				c.OnStuck(err)
			}
		}
	})
}
