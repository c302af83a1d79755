package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/node/peers"
)

const (
	// leaveStallTimeout is how long a leave may make no progress before it is canceled. It is
	// longer than a peer's restart, and than the time that gossip needs to detect a dead peer.
	leaveStallTimeout = 15 * time.Second
	// leaveLinger is how long a node that has left waits for a detached caller to read the result.
	leaveLinger = 2 * time.Second
	// leftFile is the name of a file that exists in the data directory from the end of a leave
	// until the next start.
	leftFile = "left"
)

// A leaveAttempt is one attempt to take this node out of the cluster.
type leaveAttempt struct {
	force    atomic.Bool
	detached atomic.Bool   // a caller polls for the result
	polled   chan struct{} // signaled once a caller has seen client.LeaveDone; capacity 1
	ended    chan struct{} // closed when the attempt is done or canceled

	mu       sync.Mutex
	phase    string
	handOver *spool.HandOver // nil until the node has released its tasks
	reason   string          // why the attempt was canceled
}

func (a *leaveAttempt) set(phase string, change func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.phase = phase
	if change != nil {
		change()
	}
}

// progress returns the attempt's progress, or nil if a is nil.
func (a *leaveAttempt) progress() *client.LeaveProgress {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	p := &client.LeaveProgress{Phase: a.phase, Problem: a.reason}
	if a.handOver == nil {
		return p
	}
	left, problem := a.handOver.Progress()
	p.Segments, p.Bytes, p.Sole = left.Segments, left.Bytes, left.Sole
	if problem != nil && p.Problem == "" {
		p.Problem = problem.Error()
	}
	return p
}

// LeaveProgress returns the progress of the latest leave for the API, or nil if there was none.
func (n *node) LeaveProgress() *client.LeaveProgress {
	a := n.leaving.Load()
	p := a.progress()
	if p != nil && p.Phase == client.LeaveDone {
		trySend(a.polled, struct{}{})
	}
	return p
}

// activeLeave returns the progress of the leave that is under way, or nil.
func (n *node) activeLeave() *client.LeaveProgress {
	if p := n.leaving.Load().progress(); p != nil && p.Phase != client.LeaveCancelled && p.Phase != client.LeaveDone {
		return p
	}
	return nil
}

// hasLeft reports whether a leave has succeeded.
func (n *node) hasLeft() bool {
	p := n.leaving.Load().progress()
	return p != nil && p.Phase == client.LeaveDone
}

// MayLeave returns the error with which a leave would be rejected, so that the API can check in
// advance.
func (n *node) MayLeave(ctx context.Context, opts client.LeaveOptions) error {
	if err := n.members.MayLeave(); err != nil {
		return err
	}
	accepted := opts.AcceptSingleDisk || opts.Force || n.activeLeave() != nil
	if accepted || n.cfg.Temporary {
		return nil
	}
	return peers.CheckRemainingDisks(n.members.Machines(ctx), n.dir.NodeID)
}

// Leave starts a leave, or joins the one under way. Unless opts.Detach is set, it waits for the
// result. If ctx ends first, it returns nil and the leave continues.
func (n *node) Leave(ctx context.Context, opts client.LeaveOptions) error {
	if err := n.members.MayLeave(); err != nil {
		return err
	}
	a, isNew := n.currentLeave()
	if opts.Force {
		a.force.Store(true)
	}
	if opts.Detach {
		a.detached.Store(true)
	}
	if isNew {
		n.running.Go(func() { n.leave(a) })
	}
	if opts.Detach {
		return nil
	}
	select {
	case <-a.ended:
	case <-ctx.Done():
	}
	if p := a.progress(); p.Phase == client.LeaveCancelled {
		return peers.Conflict("the node cannot leave", p.Problem)
	}
	return nil
}

// currentLeave returns the attempt under way, or a new one that the caller must run.
func (n *node) currentLeave() (a *leaveAttempt, isNew bool) {
	last := n.leaving.Load()
	if last != nil && last.progress().Phase != client.LeaveCancelled {
		return last, false
	}
	a = &leaveAttempt{phase: client.LeaveDraining, polled: make(chan struct{}, 1), ended: make(chan struct{})}
	isNew = n.leaving.CompareAndSwap(last, a)
	return n.leaving.Load(), isNew
}

// leave releases the node's tasks, hands over its segments, removes it from the cluster and stops
// it. If the hand-over fails, the node returns to service.
func (n *node) leave(a *leaveAttempt) {
	defer close(a.ended)
	if err := n.prepareToLeave(a); err != nil {
		n.logger.Warn("leave canceled; the node remains a member", "reason", err)
		n.worker.resume()
		a.set(client.LeaveCancelled, func() { a.reason = "the node remains in the cluster: " + err.Error() })
		return
	}
	a.set(client.LeaveRemoving, nil)
	before := n.departures.Before(n.life)
	if err := n.replica.Raft.Leave(n.life); err != nil {
		n.fail(fmt.Errorf("leave the cluster: %w", err))
		return
	}
	n.logger.Info("the node has left the cluster")
	if err := cluster.WriteFile(filepath.Join(n.dir.Path, leftFile), nil); err != nil {
		n.logger.Warn("cannot record the leave in the data directory", "error", err)
	}
	if !n.cfg.Temporary {
		n.stopNotes.awaited.Store(a.detached.Load())
		n.report(n.life, departureNotes(before, n.departures.After(n.life), n.dir.NodeID, n.log.names.Display))
	}
	a.set(client.LeaveDone, nil)
	if a.detached.Load() {
		select {
		case <-a.polled:
		case <-time.After(leaveLinger):
		case <-n.life.Done():
		}
	}
	trySend(n.stop, struct{}{})
}

// warnIfLeft logs a warning on the first start after a leave. A supervisor that restarts the process
// undoes the leave, which the operator may not expect.
func (n *node) warnIfLeft() {
	if os.Remove(filepath.Join(n.dir.Path, leftFile)) == nil {
		n.logger.Warn("this node left the cluster and is now rejoining it; " +
			"if that is not intended, stop it permanently and run brigade node rm on another node")
	}
}

// prepareToLeave pauses the worker and hands over the segments. If it succeeds, the spool stays
// closed to new segments.
func (n *node) prepareToLeave(a *leaveAttempt) error {
	// A shutdown interrupts the leave and runs its own hand-over.
	ctx, cancel := context.WithCancel(n.life)
	defer cancel()
	defer context.AfterFunc(n.worker.leaving, cancel)()

	drainCtx, cancelDrain := context.WithTimeout(ctx, n.drainTimeout())
	n.worker.pause(drainCtx)
	cancelDrain()
	if n.cfg.Temporary {
		return nil // Its segments are only a cache.
	}

	h := n.replica.Shared.BeginHandOver(true)
	a.set(client.LeaveHandingOver, func() { a.handOver = h })
	stallTimeout := leaveStallTimeout
	if a.force.Load() {
		stallTimeout = stopStallTimeout
	}
	err := n.runHandOver(ctx, h, stallTimeout)
	left, _ := h.Progress()
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		err = errors.New("it was stopped while handing over its segments; start it and run brigade node leave again")
	case errors.Is(err, spool.ErrNoSuccessor):
		err = fmt.Errorf("%w; start another node first, or stop this one with brigade node stop", err)
	case a.force.Load():
		return nil
	default:
		err = fmt.Errorf("%s could not be handed over (%d with no other copy): %w; "+
			"fix the problem or add a node and try again, or accept the loss with brigade node leave --force",
			display.Plural(int64(left.Segments), "segment", "segments"), left.Sole, err)
	}
	h.Cancel()
	return err
}
