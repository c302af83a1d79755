package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	httpShutdownTimeout = 3 * time.Second // how long to wait for API responses in flight
	quorumCheckEvery    = 100 * time.Millisecond
	maxQuorumMisses     = 5                // consecutive checks without a quorum after which draining is aborted
	drainReserve        = 13 * time.Second // the part of --stop-timeout reserved for the steps after draining
)

// ErrAborted is returned by Run if a second signal interrupted the graceful shutdown.
var ErrAborted = errors.New("stopped immediately; unfinished work will be picked up again")

var errStopTimeout = errors.New("graceful shutdown exceeded --stop-timeout; exiting now, no data is lost")

// shutdown stops the node gracefully. It returns early if --stop-timeout expires or a second signal
// arrives. The state is safe no matter when the process exits.
func (n *node) shutdown(s *process.Stopper, err error) error {
	timeout := n.live.Load().StopTimeout
	n.systemd.Stopping(timeout)
	ctx, cancel := context.WithTimeout(s.Hard, timeout)
	defer cancel()
	closed := make(chan error, 1)
	// If shutdown returns first, the process exits right away.
	go func() { closed <- n.drainAndClose(ctx, err) }()
	select {
	case err = <-closed:
	case <-ctx.Done():
		if s.Hard.Err() != nil {
			return ErrAborted
		}
		return errors.Join(err, errStopTimeout)
	}
	if err != nil {
		return err
	}
	n.logger.Info("node stopped", "node", n.dir.NodeID)
	return nil
}

// drainTimeout returns how long tasks may take to settle the objects in flight during a shutdown or
// drain.
func (n *node) drainTimeout() time.Duration {
	if n.cfg.Temporary {
		return min(temporaryDrain, n.stopBudget(drainReserve))
	}
	return n.stopBudget(drainReserve)
}

// stopBudget returns --stop-timeout less a reserve, but at least half of it.
func (n *node) stopBudget(reserve time.Duration) time.Duration {
	timeout := n.live.Load().StopTimeout
	return max(timeout/2, timeout-reserve)
}

// drainAndClose releases the node's tasks, unless the node has failed, and then stops everything.
func (n *node) drainAndClose(ctx context.Context, err error) error {
	select {
	case failed := <-n.failed:
		err = errors.Join(err, failed)
	default:
	}
	if err == nil {
		n.drain(ctx)
	} else if n.replica != nil {
		n.replica.Raft.MarkFailed()
		n.cancel() // The tasks must not keep writing while close waits for API responses.
	}
	return errors.Join(err, n.close())
}

// drain releases the node's tasks, and hands over whatever else the node holds.
func (n *node) drain(ctx context.Context) {
	handOverCtx, cancel := context.WithTimeout(ctx, n.stopBudget(stopReserve))
	defer cancel()
	switch {
	case n.cfg.Temporary: // It has neither a vote nor segments.
		n.worker.stop(handOverCtx)
	case n.cluster == nil:
		drainCtx, cancelDrain := context.WithTimeout(ctx, n.drainTimeout())
		defer cancelDrain()
		n.worker.stop(drainCtx)
	case n.hasLeft(): // The leave has said what it leaves behind.
		n.drainMember(handOverCtx, false)
	default:
		n.report(ctx, n.depart(handOverCtx))
	}
}

// depart drains a node that remains a member, and returns the notes on what it leaves behind. Only an
// operator's command may reduce the voters. A signal may be part of a shutdown of all machines, after
// which any majority must be able to start the cluster.
func (n *node) depart(ctx context.Context) []string {
	commanded := n.stopNotes.awaited.Load()
	takenOut := commanded && !n.keepsVote()
	if takenOut {
		n.replica.Raft.MarkTakenOut()
	}
	before := n.departures.Before(ctx)
	n.drainMember(ctx, takenOut && before.HasWork())
	after := n.departures.After(ctx)
	if warning := signalWarning(before, after, n.dir.NodeID); warning != "" && !commanded {
		n.logger.Warn(warning)
	}
	return departureNotes(before, after, n.dir.NodeID, n.log.names.Display)
}

// drainMember releases the tasks of a permanent member. At the same time it hands the node's vote and
// segments to the remaining nodes, because this one may never return. The segment hand-over need not wait
// for the tasks, because a closed spool stores their last segments on two other nodes.
func (n *node) drainMember(ctx context.Context, yield bool) {
	drainCtx, cancelDrain := context.WithTimeout(ctx, n.drainTimeout())
	var steps sync.WaitGroup
	steps.Go(func() { n.handOverVote(ctx, yield) })
	h := n.replica.Shared.BeginHandOver(false)
	// runHandOver logs its error.
	steps.Go(func() { _ = n.runHandOver(ctx, h, stopStallTimeout) })
	steps.Go(func() { n.watchQuorum(drainCtx, cancelDrain) })
	n.worker.stop(drainCtx)
	cancelDrain()
	steps.Wait()
}

// watchQuorum calls abort if the quorum is lost before ctx ends, for example because all nodes are
// stopping. No leader can record the tasks' progress then, and the next run finds the copied
// objects at the destination.
func (n *node) watchQuorum(ctx context.Context, abort func()) {
	misses := 0
	for range tick.Every(ctx, quorumCheckEvery) {
		misses++
		if n.replica.Raft.Quorate() || n.replica.Raft.Apart() { // A stateless node knows only that there is a leader.
			misses = 0
		}
		if misses == maxQuorumMisses {
			n.logger.Info("cannot release tasks because the cluster has no quorum; stopping anyway")
			abort()
			return
		}
	}
}

// close stops all components, waits for their goroutines and unlocks the data directory.
func (n *node) close() error {
	var errs []error
	if n.server != nil {
		ctx, cancel := context.WithTimeout(context.Background(), httpShutdownTimeout)
		if err := n.server.Shutdown(ctx); err != nil {
			errs = append(errs, n.server.Close())
		}
		cancel()
		errs = append(errs, client.RemoveAddr(n.dir.Path))
	}
	n.cancel()
	n.running.Wait()
	if n.replica != nil {
		ctx, cancel := context.WithTimeout(context.Background(), job.StopTimeout)
		defer cancel()
		errs = append(errs, n.replica.Raft.Shutdown(ctx))
	}
	return errors.Join(append(errs, n.dir.Close())...)
}

// fail makes the node stop with err, unless err is nil or the node has already failed.
func (n *node) fail(err error) {
	if err != nil {
		trySend(n.failed, err)
	}
}

// Stop implements api.Control.
func (n *node) Stop() {
	n.stopNotes.awaited.Store(true)
	trySend(n.stop, struct{}{})
}

// trySend sends v unless the channel is full.
func trySend[T any](c chan<- T, v T) {
	select {
	case c <- v:
	default:
	}
}
