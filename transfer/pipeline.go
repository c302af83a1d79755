package transfer

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/stack"
	"github.com/bucketbrigade/brigade/transfer/internal/spread"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/workpool"
)

// maxPendingKeys limits the keys that are dispatched but not yet settled, and therefore a task's
// memory use.
const maxPendingKeys = advanceKeys + advanceKeys/2

// pipeline processes the keys of one task. The task's goroutine dispatches keys in order, and each
// key in flight runs in a worker goroutine. Another goroutine, the settler, collects the finished
// keys in order and advances.
type pipeline struct {
	*taskRun
	lines   bool // the task's bounds are line numbers rather than keys
	split   *splitter
	backlog *limit.Account // may be nil
	// uploads tracks the open multipart uploads. Their parts are handed off when the task has no
	// keys left to hand off.
	uploads *sharedUploads
	quota   *request.Quota
	// The workers small and large process the keys of the two size classes, which have separate
	// concurrency limits.
	small, large *keyWorker
	pool         *workpool.Pool[*queuedKey]
	held         heldKeys
	parking      *parking                 // nil unless the keys are URLs
	spread       *spread.Order[queuedKey] // nil if the keys start in order
	// recheck, if not nil, must pass again before every sourceCheckEvery held keys that start.
	recheck    func(context.Context) error
	maxPending int // the limit on pending keys while no key is failing

	mu         sync.Mutex
	queue      []*queuedKey // dispatched keys that the settler has not yet taken, in order
	wake       chan struct{}
	freed      chan struct{} // signals that there may be room for another pending key
	err        error         // the first error that ends the task
	ended      bool          // the dispatcher has finished
	reachedEnd bool          // the dispatcher reached the end of the task's keys

	pending     atomic.Int64 // the keys that have room and are not in a batch yet
	acquiring   atomic.Bool  // the dispatcher is waiting for a slot
	interrupted atomic.Bool  // the keys in flight have been canceled, but the task still commits
	workers     sync.WaitGroup
	outer       context.Context // the task's context, used to commit progress after a failure
	cancel      context.CancelCauseFunc
	batch       *batch
	bundles     *workpool.Collector[*queuedKey] // collects the keys whose writes are deferred; may be nil

	attempted sync.Map // the keys of inherited uploads that a copy has handled
}

func (t *taskRun) newPipeline(lines bool, split *splitter) *pipeline {
	p := &pipeline{taskRun: t, lines: lines, split: split, wake: make(chan struct{}, 1), freed: make(chan struct{}, 1)}
	p.maxPending = cmp.Or(t.traits.MaxPending, maxPendingKeys)
	p.batch = newBatch(t.task.From, t.task.Line, t.engine.Now())
	t.job.keepPermissions()
	t.job.keepOwners()
	p.quota = request.NewQuota(t.lease)
	p.spread = p.newSpreader()
	p.uploads = t.newUploads()
	sharer := p.uploads.forCopies()
	p.small = &keyWorker{t.with(t.requests.WithSizeClass(false)), sharer, &p.attempted}
	p.large = &keyWorker{t.with(t.requests.WithSizeClass(true)), sharer, &p.attempted}
	split.fallback = p.uploads.handOut
	p.backlog = split.queue.account
	// After a takeover, a write-only destination would get the task's finished objects a second time.
	p.backlog.Open(t.traits.ReadOnly, t.job.WriteOnly)
	split.queue.idle = func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return len(p.queue) == 0
	}
	return p
}

// run dispatches the items that the function next returns until there are no more, and then waits
// for all work in flight.
func (p *pipeline) run(ctx context.Context, next func(context.Context) (item, bool, error)) error {
	p.outer = ctx
	ctx, cancel := context.WithCancelCause(ctx)
	defer p.split.close()
	defer cancel(nil)
	p.cancel = cancel
	settler := make(chan error, 1)
	go func(ctx context.Context) {
		err := store.CatchPanic(func() error { return p.settleAll(ctx) })
		if isPanic(err) {
			// End the task, or the dispatcher would wait for room in the queue forever.
			p.fail(err)
		}
		settler <- err
	}(ctx)
	ctx = p.untilInterrupted(ctx)
	if _, ok := p.job.Destination.(store.BundleWriter); ok {
		p.bundles = p.newBundles(ctx)
	}
	p.pool = workpool.New(func(s *queuedKey) {
		stack.GrowForCopy()
		s.item.began = time.Now()
		p.work(ctx, s)
	})
	defer p.pool.Close()
	go p.watch(ctx)
	endParking := p.startParking(ctx)
	err := p.endPostponed(ctx, p.dispatch(ctx, next))
	if err != nil && !errors.Is(err, ErrStopped) {
		p.fail(err)
	}
	p.endDispatch()
	p.awaitWorkers(ctx)
	endParking()
	p.leaveSeats()
	p.mu.Lock()
	p.ended, p.reachedEnd = true, err == nil
	p.mu.Unlock()
	p.signal()
	settleErr := <-settler
	if cause := p.failure(); cause != nil {
		return cause
	}
	return errors.Join(err, settleErr)
}

// awaitWorkers waits for all dispatched keys to finish. In the meantime it handles split requests
// by handing off parts of large objects.
func (p *pipeline) awaitWorkers(ctx context.Context) {
	done := make(chan struct{})
	go func() {
		p.workers.Wait()
		close(done)
	}()
	requests := p.split.requests
	handOut := func() error {
		h := p.split.takeRequest()
		err := p.uploads.handOut(ctx, h)
		if h.Work > 0 {
			p.split.reportDeclined()
		}
		return err
	}
	if p.split.wanted > 0 { // a request arrived before the task was ready to split
		if err := handOut(); err != nil {
			p.fail(err)
		}
	}
	for {
		var err error
		select {
		case <-done:
			return
		case <-requests:
			err = handOut()
		case <-p.split.found:
			// No keys are left to split off, so ignore the search result and hand off parts
			// instead.
			err = handOut()
		case <-p.uploads.offered:
			if asks, ok := p.lease.(SplitLease); ok {
				requests = asks.SplitRequests()
			}
			if p.uploads.takeRequest() {
				err = handOut()
			}
		}
		if err != nil {
			p.fail(err)
		}
	}
}

// fail ends the task and keeps the first error. A real failure replaces an earlier halt. Otherwise
// an exhausted quota, which halts immediately, would hide the failures of the objects that it
// admitted.
func (p *pipeline) fail(err error) {
	if p.interrupted.Load() && request.IsAborted(err) && !errors.Is(err, ErrFenced) {
		p.halt()
		return
	}
	p.mu.Lock()
	if p.err == nil || errors.Is(p.err, ErrStopped) && !request.IsAborted(err) {
		p.err = err
	}
	p.mu.Unlock()
	p.cancel(err)
	p.signal()
}

// halt records that a key in flight was abandoned because the task was asked to stop. No key after
// it can be settled.
func (p *pipeline) halt() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil {
		p.err = ErrStopped
	}
}

func (p *pipeline) failure() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

func (p *pipeline) signalRoom() {
	select {
	case p.freed <- struct{}{}:
	default:
	}
}

func (p *pipeline) signal() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}
