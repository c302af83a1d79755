// Package worker runs the tasks that the leader grants to a node. A Worker polls the leader, keeps
// each job's stores open, passes each task to the transfer engine, commits its progress, and fences
// it if the lease expires. See ../DESIGN.md.
//
// This package is not a supported API; only api/client is.
package worker

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	syncTimeout   = 5 * time.Second // timeout for one call, in addition to the requested wait
	fenceTick     = 250 * time.Millisecond
	firstRetry    = 20 * time.Millisecond
	maxRetry      = time.Second
	instanceBytes = 16

	// stalledAfter is how long a job may make no progress on this node before polls report it as
	// stalled. Its tasks then take no slots from other jobs.
	stalledAfter = 5 * time.Second
	// abandonAfter is how long the worker waits for work that it has canceled. Work that takes longer is
	// stuck in the kernel, for example on a hung mount.
	abandonAfter = protocol.LeaseTTL - protocol.WorkerTTL
	// maxPreflights is the number of concurrent preflights of one job. Each may be stuck, and keep a thread.
	maxPreflights = 4
)

// Worker runs the tasks that the leader grants to this node.
type Worker struct {
	cfg         Config
	instance    string
	started     int64
	deadline    atomic.Int64 // end of the lease, in monotonic nanoseconds; no write may start after it
	term        atomic.Uint64
	level       atomic.Uint64 // highest state level that a leader has reported
	seq         uint64        // sequence number of the last poll; used only by the poll loop
	openedAcked uint64        // OpenedVersion in the last response; used only by the poll loop
	jobs        *openJobs
	limits      *jobLimits
	windows     jobWindows
	doubts      mountDoubts
	retrying    request.Retrying
	feeds       map[protocol.FeedID]*feed // used only by the poll loop

	stopCtx  context.Context // canceled when Stop is called
	stop     context.CancelFunc
	drainCtx context.Context // canceled once Stop has been called and no task is left
	drained  context.CancelFunc
	ended    chan struct{} // closed when Run returns

	mu         sync.Mutex
	abort      context.CancelCauseFunc // cancels Run's context; nil before Run is called
	tasks      map[fsm.TaskEpoch]*leasedTask
	preflights map[string]int // the number of running preflights, by job ID
	workers    sync.WaitGroup
}

// New returns a Worker, which is inactive until Run is called.
func New(cfg Config) *Worker {
	if cfg.Clock == nil {
		cfg.Clock = protocol.SystemClock{}
	}
	if cfg.Unable == nil {
		cfg.Unable = func(error) Blame { return BlameTask }
	}
	if cfg.Memory == nil {
		cfg.Memory = func() int64 { return 0 }
	}
	protocol.RequireFields(cfg, "Renew", "ListBuckets", "SetUpBucket", "Watch", "Ledger", "ListingNode", "Name", "Labels", "TimeScale", "Temporary")
	cfg.catchPanics()
	var random [instanceBytes]byte
	rand.Read(random[:]) // never fails
	w := &Worker{
		cfg: cfg, instance: hex.EncodeToString(random[:]), started: cfg.Clock.Now().UnixNano(), tasks: map[fsm.TaskEpoch]*leasedTask{},
		jobs: newOpenJobs(cfg.Open, cfg.Renew, cfg.Logger), limits: &jobLimits{held: map[protocol.LimitID]*heldLimit{}}, ended: make(chan struct{}),
		feeds: map[protocol.FeedID]*feed{}, windows: jobWindows{}, preflights: map[string]int{},
	}
	w.stopCtx, w.stop = context.WithCancel(context.Background())
	w.drainCtx, w.drained = context.WithCancel(context.Background())
	return w
}

// Run polls the leader and runs the tasks that it grants. It continues until ctx is canceled, which
// cancels the tasks, or until Stop is called, which ends them gracefully. All of its goroutines
// have exited when it returns, except those that are stuck in the kernel. They stay fenced.
//
// It returns protocol.ErrSuperseded if another process is running with this node's ID, and
// otherwise nil. Run may be called only once.
func (w *Worker) Run(parent context.Context) error {
	ctx, cancel := context.WithCancelCause(parent)
	w.mu.Lock()
	w.abort = cancel
	w.mu.Unlock()
	defer close(w.ended)
	var fence sync.WaitGroup
	fence.Go(func() { w.watchLease(ctx) })
	w.pollUntil(ctx)
	w.deregister(ctx)
	superseded := errors.Is(context.Cause(ctx), protocol.ErrSuperseded)
	aborted := ctx.Err() != nil && !superseded
	cancel(nil)
	fence.Wait()
	if aborted && w.cfg.Temporary {
		w.handBack(parent)
	}
	if !returnsInTime(w.workers.Wait) {
		w.cfg.Logger.Warn("abandoning work that is stuck in a system call; check for a hung mount", "tasks", w.loseAll())
	}
	returnsInTime(w.jobs.closeAll)
	if superseded {
		return protocol.ErrSuperseded
	}
	return nil
}

// returnsInTime calls wait, and reports whether it returned within abandonAfter.
func returnsInTime(wait func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait()
	}()
	select {
	case <-done:
		return true
	case <-time.After(abandonAfter):
		return false
	}
}

// Stop shuts the worker down gracefully: tasks finish their in-flight objects, commit their
// progress and are released. If ctx is canceled first, the remaining tasks are canceled. Stop
// returns after Run has returned.
func (w *Worker) Stop(ctx context.Context) {
	w.stop()
	w.checkDrained()
	w.mu.Lock()
	abort := w.abort
	w.mu.Unlock()
	if abort == nil {
		return
	}
	select {
	case <-w.ended:
		return
	case <-ctx.Done():
	}
	abort(context.Cause(ctx))
	<-w.ended
}

// deregister notifies the leader that this process is exiting, so that its tasks can be reassigned
// without waiting for the lease to expire.
func (w *Worker) deregister(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	w.seq++
	if _, err := w.sync(ctx, protocol.SyncRequest{Seq: w.seq, Level: fsm.MaxLevel, Slots: w.cfg.Slots}); err != nil {
		w.cfg.Logger.Warn("cannot notify the leader of the shutdown", "error", err)
	}
}

// handBack returns the tasks that Stop has canceled, without waiting for their lease to expire. Their
// requests in flight get as long to complete as they do after a lease has been lost.
func (w *Worker) handBack(ctx context.Context) {
	w.loseAll()
	if tick.Sleep(ctx, w.cfg.TimeScale.Of(protocol.LeaseTTL-protocol.WorkerTTL)) {
		w.deregister(ctx)
	}
}

// checkDrained cancels drainCtx if the worker is stopping and has no tasks left to wait for.
func (w *Worker) checkDrained() {
	if w.stopCtx.Err() == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.tasks {
		if !t.isAbandoned() {
			return
		}
	}
	w.drained()
}

// leaderBackoff returns the delays between attempts to reach the leader.
func leaderBackoff() backoff.ExponentialBackOff {
	return backoff.ExponentialBackOff{InitialInterval: firstRetry, Multiplier: 2, MaxInterval: maxRetry}
}

// pollUntil polls the leader until ctx is canceled or the worker is drained.
func (w *Worker) pollUntil(ctx context.Context) {
	delays := leaderBackoff()
	silent, heard, waiting := false, false, false
	for ctx.Err() == nil && w.drainCtx.Err() == nil {
		resp, err := w.poll(ctx)
		if err == nil {
			if silent {
				w.cfg.Logger.Info("connected to the leader")
			}
			silent, heard = false, true
			delays.Reset()
			w.handleResponse(ctx, &resp)
			continue
		}
		if ctx.Err() != nil || w.drainCtx.Err() != nil {
			return
		}
		if w.stopCtx.Err() != nil && errors.Is(err, context.Canceled) {
			continue // Stop interrupted the poll
		}
		if !silent || waiting && errors.Is(err, protocol.ErrRefused) {
			waiting = w.logNoLeader(err, heard)
			silent = true
		}
		if !w.sleep(ctx, delays.NextBackOff()) {
			return
		}
	}
}

// logNoLeader logs that the leader is unreachable. It returns true if the worker is still waiting
// for its first leader, which is normal at startup.
func (w *Worker) logNoLeader(err error, heard bool) (waiting bool) {
	if !heard && errors.Is(err, protocol.ErrNotLeader) {
		w.cfg.Logger.Info("waiting for a leader")
		return true
	}
	w.cfg.Logger.Warn("cannot reach the leader, will retry", "error", err)
	return false
}

// sleep waits for d. It returns false if ctx is canceled or the worker is drained first.
func (w *Worker) sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
	case <-w.drainCtx.Done():
	}
	return false
}

// poll sends one poll. Stop interrupts it, so that the leader promptly learns that the worker wants
// no more tasks.
func (w *Worker) poll(parent context.Context) (protocol.SyncResponse, error) {
	ctx, cancel := context.WithCancel(parent)
	defer cancel()
	defer context.AfterFunc(w.drainCtx, cancel)()
	w.seq++
	req := protocol.SyncRequest{Seq: w.seq, Level: fsm.MaxLevel, Slots: w.cfg.Slots, Wait: w.cfg.TimeScale.Of(protocol.MaxWait)}
	req.Memory = w.cfg.Memory()
	w.jobs.describe(&req, w.openedAcked)
	if w.stopCtx.Err() == nil {
		req.Want = w.cfg.Slots
		defer context.AfterFunc(w.stopCtx, cancel)()
	}
	w.mu.Lock()
	for _, t := range w.tasks {
		req.Running = append(req.Running, t.status())
	}
	req.Speeds = w.windows.speeds(w.tasks, w.cfg.Clock.Monotonic())
	w.mu.Unlock()
	req.Busy = len(req.Running)
	req.Shares = w.Shares()
	w.describeEngine(&req)
	req.Flows = w.jobs.flows()
	for _, f := range w.feeds {
		req.Feeds = append(req.Feeds, f.buffer.status())
	}
	resp, err := w.sync(ctx, req)
	w.openedAcked = resp.OpenedVersion
	return resp, err
}

// troubles returns the requests that hang or fail, by job ID. Those for an object take precedence over
// others, such as those that open a store or list it.
func (w *Worker) troubles() map[string]transfer.Trouble {
	all := map[string]transfer.Trouble{}
	for id, err := range w.retrying.Errors() {
		all[id] = transfer.Trouble{Error: protocol.ErrorLine(store.Brief(err))}
	}
	if r, ok := w.cfg.Runner.(interface {
		Troubles() map[string]transfer.Trouble
	}); ok {
		for id, t := range r.Troubles() {
			all[id] = transfer.Trouble{Side: t.Side, Key: protocol.OneLine(t.Key), Error: protocol.ErrorLine(t.Error)}
		}
	}
	return all
}

// describeEngine adds the Runner's observations to a poll. Each of them is optional.
func (w *Worker) describeEngine(req *protocol.SyncRequest) {
	if r, ok := w.cfg.Runner.(interface{ Outages() []breaker.Outage }); ok {
		req.Outages = r.Outages()
	}
	if r, ok := w.cfg.Runner.(interface {
		Bottlenecks() map[string]request.Bottleneck
	}); ok {
		req.Bottlenecks = r.Bottlenecks()
	}
	if r, ok := w.cfg.Runner.(interface{ Stalled(time.Duration) []string }); ok {
		req.Stalled = r.Stalled(stalledAfter)
	}
	req.Troubles = w.troubles()
	if r, ok := w.cfg.Runner.(interface {
		FailingJobs() map[string]transfer.Failing
	}); ok {
		req.Failing = r.FailingJobs()
		for id, f := range req.Failing {
			f.Reason = protocol.ErrorLine(f.Reason)
			req.Failing[id] = f
		}
	}
}

func (w *Worker) markYields(ids []uint64) {
	if len(ids) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.tasks {
		if slices.Contains(ids, t.lease.Task) {
			t.requestYield()
		}
	}
}

// handleResponse acts on the response to a poll.
func (w *Worker) handleResponse(ctx context.Context, resp *protocol.SyncResponse) {
	w.windows.setPaces(resp)
	w.mu.Lock()
	for _, t := range w.tasks {
		if slices.Contains(resp.Abandon, t.lease.Task) {
			t.account.Abandon()
		}
		if slices.Contains(resp.Interrupt, t.lease.Task) {
			t.interrupt()
		}
	}
	for _, te := range resp.Drop {
		if t := w.tasks[te]; t != nil {
			t.lose()
		}
	}
	for _, te := range resp.Split {
		if t := w.tasks[te]; t != nil {
			t.account.RequestHandOff(resp.HandOffs[te.Task])
			t.requestSplit()
		}
	}
	for i := range resp.Shared {
		s := &resp.Shared[i]
		if t := w.tasks[fsm.TaskEpoch{Task: s.Task, Epoch: s.Epoch}]; t != nil {
			t.shares.update(s)
		}
	}
	w.mu.Unlock()
	w.updateFeeds(ctx, resp)
	w.jobs.retire(resp.Close)
	for i := range resp.Renew {
		w.updateJob(&resp.Renew[i])
	}
	for _, p := range resp.Preflight {
		w.startPreflight(ctx, p)
	}
	var unwanted []*protocol.Assignment
	for i := range resp.Assignments {
		if a := &resp.Assignments[i]; !w.start(ctx, a, resp.Shares) {
			unwanted = append(unwanted, a)
		}
	}
	w.limits.set(resp.Shares)
	if len(unwanted) > 0 {
		w.workers.Go(func() { w.releaseUnwanted(ctx, unwanted) })
	}
}

// updateJob applies a new spec to a job that is open on this node.
func (w *Worker) updateJob(job *fsm.Job) {
	key := protocol.KeyOf(job, job.Pass)
	switch outdated, taken := w.jobs.update(key, job); {
	case taken:
		w.cfg.Logger.Info("the job was edited; the change applies to new requests", "job", job.ID, "revision", job.Revision)
	case outdated:
		w.cfg.Logger.Info("the job was edited; the change applies to new tasks", "job", job.ID, "revision", job.Revision)
	}
}

// start starts a task, using the shares of rate limits that arrived with it. It returns false if
// the worker is stopping.
func (w *Worker) start(parent context.Context, a *protocol.Assignment, shares []protocol.Share) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.stopCtx.Err() != nil {
		return false
	}
	if w.tasks[protocol.TaskEpochOf(&a.Task)] != nil {
		return true // duplicate assignment
	}
	ctx, cancel := context.WithCancelCause(parent)
	t := newTaskRun(w, a, cancel)
	t.ctx, t.account = ctx, w.windows.account(&a.Job)
	w.tasks[t.lease] = t
	t.limits = w.limits.acquire(&a.Job, protocol.EndpointsOf(&a.Job), shares)
	w.workers.Go(func() {
		defer cancel(nil)
		defer t.end()
		w.run(ctx, t)
		w.limits.release(t.limits)
		w.mu.Lock()
		delete(w.tasks, t.lease)
		w.mu.Unlock()
		w.checkDrained()
	})
	return true
}

// releaseUnwanted releases tasks that were assigned while the worker was stopping. A failure is
// harmless, because the leader finds out at the next poll or when the lease expires.
func (w *Worker) releaseUnwanted(ctx context.Context, unwanted []*protocol.Assignment) {
	tasks := make([]fsm.TaskEpoch, len(unwanted))
	for i, a := range unwanted {
		tasks[i] = protocol.TaskEpochOf(&a.Task)
	}
	data, err := fsm.Encode(fsm.ReleaseTasks{Tasks: tasks})
	if err == nil {
		_, err = w.sync(ctx, protocol.SyncRequest{Commands: [][]byte{data}})
	}
	if err == nil {
		return
	}
	for _, a := range unwanted {
		w.cfg.Logger.Warn("cannot return a task to the leader", "job", a.Job.ID, "task", a.Task.ID, "error", err)
	}
}
