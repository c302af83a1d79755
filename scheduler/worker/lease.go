package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
)

// This file renews the worker's lease, and fences its tasks. See "Leases" in ../DESIGN.md.

// leaseExpired reports whether the leader may be about to give this worker's tasks to another node.
func (w *Worker) leaseExpired() bool { return int64(w.cfg.Clock.Monotonic()) >= w.deadline.Load() }

// lose cancels the task because its lease has ended or may have ended.
func (t *leasedTask) lose() {
	t.lostAt.CompareAndSwap(0, int64(t.w.cfg.Clock.Monotonic()))
	t.lost.Store(true)
	t.cancel(transfer.ErrFenced)
}

// isAbandoned reports whether the task has not exited within abandonAfter of losing its lease.
func (t *leasedTask) isAbandoned() bool {
	return t.lost.Load() && t.w.cfg.Clock.Monotonic()-time.Duration(t.lostAt.Load()) >= abandonAfter
}

// Check implements transfer.Lease. It costs only two atomic loads and a clock read.
func (t *leasedTask) Check() error {
	if t.lost.Load() || t.w.leaseExpired() {
		return transfer.ErrFenced
	}
	return nil
}

// loseAll fences all tasks, and returns their number.
func (w *Worker) loseAll() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.tasks {
		t.lose()
	}
	return len(w.tasks)
}

// watchLease cancels all tasks when the lease expires. Fencing itself relies on the checks inside
// each task; this only unblocks tasks that are waiting for something.
func (w *Worker) watchLease(ctx context.Context) {
	for range tick.Every(ctx, fenceTick) {
		if w.leaseExpired() {
			w.loseAll()
		}
		w.checkDrained()
	}
}

// sync makes one call to the leader. If it succeeds, the leases are extended from the time at which
// the call was sent.
func (w *Worker) sync(ctx context.Context, req protocol.SyncRequest) (protocol.SyncResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, req.Wait+syncTimeout)
	defer cancel()
	req.Node, req.Instance, req.Term = w.cfg.Node, w.instance, w.term.Load()
	req.Started, req.Stopping = w.started, w.stopCtx.Err() != nil
	req.Name, req.Labels, req.Temporary = w.cfg.Name, w.cfg.Labels, w.cfg.Temporary
	sent := w.cfg.Clock.Monotonic()
	resp, err := w.cfg.Leader.Sync(ctx, req)
	switch {
	case errors.Is(err, protocol.ErrSuperseded):
		w.abort(protocol.ErrSuperseded)
		return protocol.SyncResponse{}, err
	case err != nil:
		return protocol.SyncResponse{}, err
	case len(resp.Results) != len(req.Commands):
		return protocol.SyncResponse{}, fmt.Errorf("the number of results (%d) does not match the number of commands (%d)", len(resp.Results), len(req.Commands))
	case !raise(&w.term, resp.Term):
		return protocol.SyncResponse{}, fmt.Errorf("%w: the response is from term %d, but this node has seen term %d", protocol.ErrNotLeader, resp.Term, w.term.Load())
	}
	raise(&w.level, uint64(max(resp.Level, 0)))
	raise(&w.deadline, int64(sent+w.cfg.TimeScale.Of(protocol.WorkerTTL)))
	w.markYields(resp.Yield)
	return resp, nil
}

// atomicInt is an *atomic.Int64 or an *atomic.Uint64.
type atomicInt[T any] interface {
	Load() T
	CompareAndSwap(old, next T) bool
}

// raise atomically sets v to n unless n is lower than the current value. It reports whether it set
// v.
func raise[T int64 | uint64](v atomicInt[T], n T) bool {
	for {
		seen := v.Load()
		if n < seen {
			return false
		}
		if v.CompareAndSwap(seen, n) {
			return true
		}
	}
}
