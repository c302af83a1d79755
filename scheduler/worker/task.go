package worker

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// leasedTask is a task that this worker is running. It implements the lease and committer
// interfaces that the engine uses.
type leasedTask struct {
	w      *Worker
	lease  fsm.TaskEpoch
	task   fsm.Task
	job    fsm.Job
	ctx    context.Context // canceled when the task ends or loses its lease
	cancel context.CancelCauseFunc
	lost   atomic.Bool  // set once the task is dropped by the leader or fenced; never cleared
	lostAt atomic.Int64 // the monotonic time at which lost was set
	yield  atomic.Bool
	moved  atomic.Int64
	splits atomic.Bool   // whether the engine has indicated that the task can be split
	split  chan struct{} // split requests that the engine has not received yet
	left   atomic.Int64  // the engine's estimate of the remaining listing requests
	// reportedLeft is the estimate of remaining listing requests that was last sent to the leader
	// between polls. Only the engine's goroutine uses it.
	reportedLeft int64
	stop         context.Context // canceled when the task should settle its in-flight objects and stop
	end          context.CancelFunc
	interrupted  chan struct{} // closed when the task must give up its in-flight objects
	interrupting sync.Once

	account *limit.Account   // set before the task runs; may be nil
	limits  *taskLimits      // set before the task runs
	created store.Identifier // see createdDirectory; set before the task runs

	confirmsDirs bool           // see protocol.Assignment
	markers      fsm.MarkerRule // see protocol.Assignment

	shares sharedUploads
	quota  reservation

	mu       sync.Mutex
	from     []byte // lower bound that the leader last confirmed
	line     int64
	progress fsm.Counts // work done since the last confirmed Advance
	inFlight transfer.InFlight
	done     bool       // whether an Advance with Done has been confirmed
	ahead    *fsm.Ahead // sent with the task's release; may be nil
}

func newTaskRun(w *Worker, a *protocol.Assignment, cancel context.CancelCauseFunc) *leasedTask {
	t := &leasedTask{
		w: w, lease: protocol.TaskEpochOf(&a.Task), task: a.Task, job: a.Job, ctx: context.Background(), cancel: cancel, from: a.Task.From, line: a.Task.Line,
		split: make(chan struct{}, protocol.MaxSplitParts), confirmsDirs: a.ConfirmsDirs, markers: a.Markers,
		interrupted: make(chan struct{}),
	}
	t.stop, t.end = context.WithCancel(w.stopCtx)
	t.shares.start(&a.Task)
	return t
}

// status returns the task's status for a poll.
func (t *leasedTask) status() protocol.RunningTask {
	backlog := t.account.Backlog()
	t.mu.Lock()
	defer t.mu.Unlock()
	status := protocol.RunningTask{
		Task: t.lease.Task, Epoch: t.lease.Epoch, From: t.from, Line: t.line, Progress: t.progress,
		Moved: t.moved.Load(), InFlight: t.inFlight, Splits: t.splits.Load(), Left: t.left.Load(), Lost: t.lost.Load(),
		Backlog: backlog,
	}
	if status.Lost {
		status.Job = t.job.ID
	}
	return status
}

// Stopping implements transfer.Lease.
func (t *leasedTask) Stopping() <-chan struct{} { return t.stop.Done() }

// Account implements limit.PacedLease.
func (t *leasedTask) Account() *limit.Account { return t.account }

// SplitRequests implements transfer.SplitLease.
func (t *leasedTask) SplitRequests() <-chan struct{} {
	t.splits.Store(true)
	if t.task.Kind == fsm.ScanTask {
		t.sendUpdate(false) // idle nodes may be waiting for this scan to split
	}
	return t.split
}

// requestYield asks the task to stop early. A scan stops at its next Advance, by which time it has
// produced work for others. Any other task stops in the same way as during a shutdown.
func (t *leasedTask) requestYield() {
	t.yield.Store(true)
	if t.task.Kind != fsm.ScanTask {
		t.end()
	}
}

// interrupt stops the task, whatever its kind, and soon makes it give up its objects in flight.
func (t *leasedTask) interrupt() {
	t.interrupting.Do(func() {
		t.end()
		time.AfterFunc(protocol.InterruptGrace, func() { close(t.interrupted) })
	})
}

// Interrupted implements transfer.InterruptibleLease.
func (t *leasedTask) Interrupted() <-chan struct{} { return t.interrupted }

// Left implements transfer.LeftLease. The estimate normally goes out with the next poll. It is sent
// immediately if it has grown a lot, because the leader may have considered the task too small to
// split.
func (t *leasedTask) Left(requests int64) {
	before := t.left.Swap(requests)
	if requests > 2*t.reportedLeft+protocol.MinSplitLeft {
		if before > 0 {
			t.sendUpdate(false)
		}
		t.reportedLeft = requests
	}
}

// Declined implements transfer.LeftLease.
func (t *leasedTask) Declined() { t.sendUpdate(true) }

// sendUpdate sends the task's status to the leader without waiting for the next poll. A failure is
// harmless, because the poll will carry the status too.
func (t *leasedTask) sendUpdate(declined bool) {
	h := t.status()
	h.Declined = declined
	t.w.workers.Go(func() {
		if _, err := t.w.sync(t.ctx, protocol.SyncRequest{News: []protocol.RunningTask{h}}); err != nil {
			t.w.cfg.Logger.Debug("cannot send a task update to the leader", "job", t.job.ID, "task", h.Task, "error", err)
		}
	})
}

// requestSplit forwards a split request to the engine. The request is dropped if the channel is
// full.
func (t *leasedTask) requestSplit() {
	select {
	case t.split <- struct{}{}:
	default:
	}
}

// Moved implements limit.MovedLease.
func (t *leasedTask) Moved(n int64) { t.moved.Add(n) }

// Underway implements transfer.InFlightCommitter.
func (t *leasedTask) Underway(d transfer.InFlight) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.inFlight = t.inFlight.Add(d)
}
