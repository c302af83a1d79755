package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/shortlived"
	"github.com/bucketbrigade/brigade/transfer/bundle"
	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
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
	// recheck, if not nil, must pass again before every sourceCheckEvery held keys that start.
	recheck    func(context.Context) error
	maxPending int // the limit on pending keys while no key is troubled

	mu         sync.Mutex
	queue      []*queuedKey // dispatched keys that the settler has not yet taken, in order
	wake       chan struct{}
	freed      chan struct{} // signals that there may be room for another pending key
	err        error         // the first error that ends the task
	ended      bool          // the dispatcher has finished
	reachedEnd bool          // the dispatcher reached the end of the task's keys

	pending   atomic.Int64 // the keys that have room and are not in a batch yet
	acquiring atomic.Bool  // the dispatcher is waiting for a slot
	workers   sync.WaitGroup
	outer     context.Context // the task's context, used to commit progress after a failure
	cancel    context.CancelCauseFunc
	batch     *batch
	bundles   *bundle.Collector[*queuedKey] // collects the keys whose writes are deferred; may be nil

	attempted sync.Map // the keys of inherited uploads that a copy has handled
}

// queuedKey is one key in the queue. When the key is finished, the field done is set and the field
// item is cleared to save memory, because thousands of keys may be queued behind a slow one.
type queuedKey struct {
	item item
	key  string
	line int64 // in a list task, the key's line number
	done *keyResult

	object *request.Object // nil if the key needs no request
	denied time.Time       // when the key ended with the class auth; zero if it did not

	listed      bool   // the key came from the task's own source listing
	entry       Digest // the digest of the entry in that listing
	failedClass string // in a retry, the class of the earlier failure; otherwise ""
	failedBytes int64  // the bytes that were counted for the earlier failure
}

// item holds the state of one key in a copy task.
type item struct {
	src         *store.Object // nil if only the destination has the key
	dst         *store.Object
	verdict     compare.Result
	reason      string        // why the key is filtered or marked for deletion; otherwise ""
	listed      bool          // src came from the task's own source listing
	line        int64         // in a list task, the key's line number
	failedClass string        // in a retry, the class of the earlier failure
	sampled     bool          // the key is in a task for changes, but is not known to have changed
	failedBytes int64         // the bytes that were counted for the earlier failure
	gone        bool          // a retry found that the key no longer exists at the source
	listEntry   *listEntry    // set if the key comes from a key list and has not been looked up
	nominee     *move.Nominee // set in a move task
	toDelete    bool          // dst is marked for deletion
	childless   bool          // classifyNext found the key to be new, and to hide no other

	worker      *keyWorker             // the item's view of the worker for its size class
	object      *request.Object        // follows the item's requests
	progress    *objectProgress        // nil if progress is not tracked
	reservation *request.Reservation   // bandwidth reserved for the item; nil if the job has no limit
	claim       *limit.Claim           // the item's place in the node's window; may be nil
	admission   *concurrency.Admission // the concurrency limiter whose permit the item holds
	began       time.Time              // when a worker started on the item
	slotless    bool                   // the item has released its slot
	turn        *request.Turn          // nil if the job has no quota
	kept        *Result                // set if the item used no quota because the destination object is kept
	attempted   bool                   // a copy of the item was attempted
	resumed     bool                   // see Result.resumed
	damage      string                 // in a retry, the damageNote of the failed attempt
	rewrite     *keptValues            // nil unless the item is copied only to get the requested values
	deferred    *deferredWrite         // nil unless the item's write was left to a bundle
}

// key returns the item's key.
func (it *item) key() string {
	if it.src != nil {
		return it.src.Key
	}
	return it.dst.Key
}

// size returns the object's size in bytes.
func (it *item) size() int64 {
	if it.src != nil {
		return it.src.Size
	}
	return it.dst.Size
}

// bytes returns the number of bytes that the item may transfer, or 0 if that is unknown.
func (it *item) bytes() int64 {
	if it.src == nil {
		return 0
	}
	return max(it.src.Size, 0)
}

// knownSize is like bytes, but returns -1 if the size has to be looked up.
func (it *item) knownSize() int64 {
	if it.listEntry != nil && it.listEntry.size < 0 {
		return -1
	}
	return it.bytes()
}

// Source implements handler.Key.
func (it *item) Source() *store.Object { return it.src }

// Destination implements handler.Key.
func (it *item) Destination() *store.Object { return it.dst }

// Verdict implements handler.Key.
func (it *item) Verdict() compare.Result { return it.verdict }

// Env implements handler.Key.
func (it *item) Env() handler.Env { return it.worker }

func (t *taskRun) newPipeline(lines bool, split *splitter) *pipeline {
	p := &pipeline{taskRun: t, lines: lines, split: split, wake: make(chan struct{}, 1), freed: make(chan struct{}, 1)}
	p.maxPending = cmp.Or(t.traits.MaxPending, maxPendingKeys)
	p.batch = newBatch(t.task.From, t.task.Line, t.engine.Now())
	t.job.keepPermissions()
	t.job.keepOwners()
	p.quota = request.NewQuota(t.lease)
	p.uploads = t.newUploads()
	committer := p.uploads.wrap(t.committer)
	p.small = &keyWorker{t.with(t.requests.WithSizeClass(false)), committer, &p.attempted}
	p.large = &keyWorker{t.with(t.requests.WithSizeClass(true)), committer, &p.attempted}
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
	if _, ok := p.job.Destination.(store.BundleWriter); ok {
		p.bundles = p.newBundles(ctx)
	}
	p.pool = workpool.New(func(s *queuedKey) {
		growStack(0)
		s.item.began = time.Now()
		p.work(ctx, s)
	})
	defer p.pool.Close()
	go p.watch(ctx)
	settler := make(chan error, 1)
	go func() {
		err := store.CatchPanic(func() error { return p.settleAll(ctx) })
		if isPanic(err) {
			// End the task, or the dispatcher would wait for room in the queue forever.
			p.fail(err)
		}
		settler <- err
	}()
	err := p.dispatch(ctx, next)
	if err != nil && !errors.Is(err, ErrStopped) {
		p.fail(err)
	}
	p.backlog.SetQueued(0, 0)
	p.awaitWorkers(ctx)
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

// dispatch starts work on each key as soon as a slot is free.
func (p *pipeline) dispatch(ctx context.Context, next func(context.Context) (item, bool, error)) error {
	for {
		if p.stopping() {
			return ErrStopped
		}
		if err := p.split.serve(ctx); err != nil {
			return err
		}
		it, ok, err := next(ctx)
		if err != nil || !ok {
			return err
		}
		if err := p.awaitRoom(ctx); err != nil {
			return err
		}
		if done := p.settleWithoutRequests(&it); done != nil {
			s := &queuedKey{key: it.key(), line: it.line}
			p.account(s, &it, done)
			if err := p.job.stopAt(done); err != nil {
				return err
			}
			s.done = done
			p.enqueue(s)
			continue
		}
		s := p.prepare(&it)
		held, err := p.holdBack(ctx, s)
		if held {
			p.split.queue.report(false)
			continue
		}
		if err == nil {
			err = p.awaitSlot(ctx, &s.item)
		}
		if err != nil {
			s.item.reservation.Release()
			s.item.claim.End(false)
			if errors.Is(err, errHandedOff) {
				p.countRetryBacklog(-1, it.size())
				return nil
			}
			return err
		}
		p.split.queue.report(false)
		p.enqueue(s)
		s.item.turn = p.quota.Next()
		p.start(s)
	}
}

// start passes a key that is in the queue and holds a slot to a worker.
func (p *pipeline) start(s *queuedKey) {
	s.object.Start(s.item.bytes(), s.item.admission, s.item.claim)
	p.workers.Add(1)
	p.pool.Add(s)
}

// awaitRoom waits until there is room for another pending key. It handles split requests in the
// meantime.
func (p *pipeline) awaitRoom(ctx context.Context) error {
	for {
		room := p.maxPending
		if p.job.blame.Active() {
			room *= troubledRoom
		}
		if p.pending.Load() < int64(room) {
			p.pending.Add(1)
			return p.checkDispatch(ctx)
		}
		var err error
		select {
		case <-p.freed:
		case <-p.split.requests:
			err = p.split.handleRequest(ctx)
		case found := <-p.split.found:
			err = p.split.take(ctx, found)
		case <-p.lease.Stopping():
			// Stop waiting, because room may only become free when an object that takes hours has
			// finished.
			return ErrStopped
		case <-p.quota.Spent():
			return ErrStopped
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// checkDispatch returns an error if no more keys may be dispatched.
func (p *pipeline) checkDispatch(ctx context.Context) error {
	select {
	case <-p.quota.Spent():
		return ErrStopped
	case <-ctx.Done():
		return context.Cause(ctx)
	default:
		return nil
	}
}

// errHandedOff means that a waiting item has gone to another task, along with all later ones.
var errHandedOff = errors.New("the key was handed off")

// prepare returns the queued key for an item that needs requests, with its worker and its claim.
func (p *pipeline) prepare(from *item) *queuedKey {
	all := &keyEnv{queued: queuedKey{item: *from, key: from.key(), line: from.line}}
	s, it, shared := &all.queued, &all.queued.item, p.small
	if it.bytes() > p.engine.Tuning.BufferedMax {
		shared = p.large
	}
	all.object.Key.Name = s.key
	if it.src != nil {
		all.object.Key.Origin = it.src.Origin
	}
	all.env = *shared.taskEnv
	all.env.requests = shared.requests.WithObject(&all.object)
	all.run = taskRun{&all.env, shared.taskState}
	all.worker = keyWorker{&all.run, shared.copyCommitter, shared.attempted}
	s.object, it.object, it.worker = &all.object, &all.object, &all.worker
	it.reservation, it.admission = p.reservationFor(it), shared.requests.Admission()
	size := it.knownSize()
	if p.traits.NoContent {
		size = 0
	} else if size < 0 {
		size = p.backlog.TypicalSize()
	}
	if _, divides := p.job.Destination.(store.MultipartUploader); divides && !p.traits.ReadOnly && size >= p.job.multipartThreshold(&p.engine.Tuning) {
		size = min(size, p.engine.Tuning.PartSize) // The other parts get claims of their own.
	}
	it.claim = p.backlog.NewClaim(size)
	if it.claim != nil && !p.traits.NoContent && (it.knownSize() >= trackedFrom(&p.engine.Tuning) || it.knownSize() < 0) {
		all.env.requests = all.env.requests.WithClaim(it.claim)
	}
	return s
}

// awaitSlot waits for room in the window, bandwidth, a concurrency permit and a slot for an item. In
// the meantime it handles split requests, and returns ErrStopped if the task is asked to stop.
func (p *pipeline) awaitSlot(ctx context.Context, it *item) error {
	entered, ready := p.tryAcquire(it)
	if ready {
		return nil
	}
	queue := p.split.queue
	queue.waiting = it
	defer func() { queue.waiting = nil }()
	p.acquiring.Store(true)
	defer p.acquiring.Store(false)
	// splits use ctx, because their searches outlive this wait
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	acquired := make(chan error, 1)
	go func() {
		acquired <- store.CatchPanic(func() error { return p.acquire(waiting, it, entered) })
	}()
	var err error
	if n, all := queue.unread.count(); !all && n < stretchKeys/2 && p.backlog.Paced() {
		err = queue.unread.readAhead(ctx) // The leader needs to know how much work is waiting.
		queue.report(true)
	}
	for queue.report(false); err == nil; {
		select {
		case err := <-acquired:
			return err
		case <-p.split.requests:
			err = p.split.handleRequest(ctx)
		case found := <-p.split.found:
			err = p.split.take(ctx, found)
		case <-p.lease.Stopping():
			err = ErrStopped
		}
		if err == nil && queue.waiting == nil {
			err = errHandedOff
		}
	}
	if !errors.Is(err, ErrStopped) && !errors.Is(err, errHandedOff) {
		p.fail(err)
	}
	cancel() // also ends the wait
	if <-acquired == nil {
		p.engine.Slots.Release(p.job.ID)
		it.admission.Leave()
	}
	return err
}

// tryAcquire takes a permit and a slot for an item if they are free. The result entered is true if
// it got the permit, and ready if it got both.
//
// It yields before its second attempt. If the processors are busy, many objects finish meanwhile, and
// their successors start without the cost of waiting for each permit.
func (p *pipeline) tryAcquire(it *item) (entered, ready bool) {
	if !it.claim.TryStart() || it.reservation != nil {
		return false, false
	}
	entered = it.admission.TryEnter()
	if entered && p.engine.Slots.TryAcquire(p.job.ID) {
		return true, true
	}
	runtime.Gosched()
	entered = entered || it.admission.TryEnter()
	return entered, entered && p.engine.Slots.TryAcquire(p.job.ID)
}

// acquire does the blocking part of awaitSlot. If it fails, the item holds neither a permit nor a
// slot.
func (p *pipeline) acquire(ctx context.Context, it *item, entered bool) error {
	if !entered {
		if err := it.claim.Start(ctx); err != nil {
			return err
		}
		if err := p.reserve(ctx, it); err != nil {
			return err
		}
		if err := it.admission.Enter(ctx, false); err != nil {
			return err
		}
	}
	err := p.engine.Slots.Acquire(ctx, p.job.ID)
	if err != nil {
		it.admission.Leave()
	}
	return err
}

func (p *pipeline) enqueue(s *queuedKey) {
	p.mu.Lock()
	p.queue = append(p.queue, s)
	p.signalIfFirst(s)
	p.mu.Unlock()
}

// signalIfFirst wakes the settler if s is the next key that it can take. The caller must hold p.mu.
func (p *pipeline) signalIfFirst(s *queuedKey) {
	if s.done != nil && p.queue[0] == s {
		p.signal()
	}
}

// growStack makes the goroutine's stack large enough for copying an object. Growing a stack is cheap
// while it has few frames, whereas the runtime would otherwise do so several times in the middle of
// a copy, at a cost of about 3% of the CPU time for 4 KiB files. The index must be 0; it keeps the
// compiler from removing the large frame.
//
//go:noinline
func growStack(index int) byte { //nolint:unparam // the result keeps the frame in use
	if index == 0 {
		return 0
	}
	var frame [20 << 10]byte
	return frame[index]
}

// maxEarlyRelease is the size in bytes of the largest object that releases its concurrency permit
// while it waits for a flush. It keeps its slot and its buffer, so this size limits the extra memory.
const maxEarlyRelease = 64 << 10

// AwaitsFlush implements store.FlushWaiter.
func (it *item) AwaitsFlush() { it.releasePermit() }

// releasePermit releases the item's concurrency permit before its copy has finished.
func (it *item) releasePermit() {
	it.object.DropPermit()
	it.admission.Completed(it.began, it.bytes()+concurrency.RequestWork)
	it.admission.Leave()
	it.admission = nil
}

// work processes one key. It is called with one slot held, and releases it. If the key's write is
// deferred, the key keeps its slot but not its permit, and its bundle calls work again.
func (p *pipeline) work(ctx context.Context, s *queuedKey) {
	var done *keyResult
	err := store.CatchPanic(func() (err error) {
		done, err = s.item.worker.process(ctx, &s.item)
		if err != nil {
			return err
		}
		return p.blameJob(ctx, &s.item, done)
	})
	if errors.Is(err, errDeferred) {
		s.item.releasePermit()
		p.bundles.Add(s, int64(len(s.item.deferred.file.Content)))
		return
	}
	defer p.workers.Done()
	defer s.item.turn.Pass()
	switch { // record errors before releasing the slot, or the next key would start
	case errors.Is(err, ErrStopped):
		p.halt() // other keys in flight may still finish
	case err != nil:
		p.fail(err)
	}
	s.object.End(s.item.began, err == nil && done.Wrote != nil)
	if !s.item.slotless {
		p.engine.Slots.Release(p.job.ID)
	}
	// Report only small objects to the concurrency limiter. Larger ones are reported per part.
	if size := s.item.bytes(); err == nil && size < p.engine.Tuning.MultipartMin && !s.object.WasAside() {
		s.item.admission.Completed(s.item.began, size+concurrency.RequestWork)
	}
	s.item.admission.Leave()
	s.item.reservation.Release()
	s.item.claim.End(err == nil && done.Counts.Failed == 0)
	// This must precede account, so that the bytes are never counted twice.
	s.item.progress.end()
	if err != nil {
		return
	}
	p.account(s, &s.item, done)
	s.item = item{}
	p.mu.Lock()
	s.done = done
	if done.Record.Class == string(store.Auth) {
		s.denied = time.Now()
	}
	p.signalIfFirst(s)
	p.mu.Unlock()
}

// reservationFor returns a bandwidth reservation for an item whose content passes through this
// node, or nil if it needs none.
func (p *pipeline) reservationFor(it *item) *request.Reservation {
	if it.src == nil || it.src.Kind != store.KindObject || p.traits.NoContent {
		return nil
	}
	// A copy of unknown size reserves bandwidth once its size has been looked up. A verification
	// would reserve before the lookup and delay other lookups, so it gets no reservation.
	unsized := p.traits.Scattered || it.listEntry != nil && it.listEntry.size < 0 && !p.traits.ReadOnly
	if it.src.Size == 0 && !unsized {
		return nil
	}
	return p.requests.NewReservation()
}

// reserve fills an item's reservation before the item takes a slot. If the comparison is still
// undecided, the reservation is filled after the decision instead.
func (p *pipeline) reserve(ctx context.Context, it *item) error {
	switch {
	case it.reservation == nil:
		return nil
	case p.traits.ReadOnly:
		return it.reservation.Fill(ctx, it.src.Size, false)
	case it.verdict == compare.Undecided, it.verdict == compare.Equal:
		return nil
	}
	return p.fillReservation(ctx, it)
}

// fillReservation reserves bandwidth for an item that will be copied.
func (e *taskEnv) fillReservation(ctx context.Context, it *item) error {
	return it.reservation.Fill(ctx, it.src.Size, it.src.Size <= e.engine.Tuning.BufferedMax)
}

// reserveInSlot reserves bandwidth for an item that already holds a slot. It releases the slot
// while it waits. After an error, the item may no longer hold a slot; see item.slotless.
func (w *keyWorker) reserveInSlot(ctx context.Context, it *item) error {
	// Admit the item first. Later items in the quota queue hold slots, and could keep this one from
	// getting a slot back.
	if err := w.admit(ctx, it); err != nil {
		return err
	}
	if it.reservation == nil || it.kept != nil {
		return nil
	}
	it.object.Pin()
	w.engine.Slots.Release(w.job.ID)
	at := it.admission
	// Release the permit, because a stream that the rate limiter has admitted may need it.
	at.Leave()
	it.slotless, it.admission = true, nil
	// Thousands of items may be waiting here, and a stopping task must not copy them all.
	if err := limit.UntilStopping(ctx, w.lease, func(ctx context.Context) error { return w.fillReservation(ctx, it) }); err != nil {
		return err
	}
	at.Reenter()
	it.admission = at
	if err := w.engine.Slots.AcquireFor(ctx, w.lease, w.job.ID); err != nil {
		return err
	}
	it.slotless = false
	it.object.Unpin()
	return nil
}

// admit counts an item that is about to be copied against the job's quota, unless the job keeps
// the destination object.
func (w *keyWorker) admit(ctx context.Context, it *item) error {
	if !it.turn.Pending() {
		return nil
	}
	if it.kept = w.keptResult(ctx, it); it.kept != nil {
		it.turn.Pass()
		return nil
	}
	return it.turn.Admit(ctx, it.size())
}

// keptResult returns the result for an item whose destination object is kept, or nil otherwise.
// It ignores errors, because the copy repeats the check.
func (w *keyWorker) keptResult(ctx context.Context, it *item) *Result {
	if !w.policy.mayKeep || it.dst == nil || w.policy.protected {
		return nil
	}
	now, err := w.statDestination(ctx, it.key())
	if now != nil {
		err = w.checkKept(ctx, it.src, now, it.failedClass)
	}
	switch {
	case keptError(err) != nil:
		return &Result{Outcome: record.Filtered, Err: keptError(err), Source: *it.src, Destination: *now}
	case errors.Is(err, errNewerEqual):
		return &Result{Outcome: record.Skipped, Source: *it.src, Destination: *now}
	}
	return nil
}

// settleWithoutRequests settles a key if that takes no request, and returns nil otherwise.
func (p *pipeline) settleWithoutRequests(it *item) *keyResult {
	switch {
	case it.toDelete, it.src == nil && (p.needsStat(it.dst) || p.job.followsSwitch()):
		return nil
	case it.src == nil:
		return p.extraRecord(it.dst, "")
	case it.src.Err != nil:
		return p.failUnreadable(it.src)
	case it.gone:
		return nil // confirmVanished has to check the source's listing
	case it.reason != "":
		done := p.settle(it.src, record.Filtered, it.reason)
		if it.listed { // otherwise it.dst is not a complete listing entry
			p.selectExcluded(done, it.src, it.dst)
		}
		if !p.traits.ReadOnly {
			p.job.noteVersions(&done.Record, it.src, it.dst)
		}
		return done
	case p.handler.NeedsWork(it.verdict):
		return nil
	}
	return p.handler.SettleListed(it.src, it.dst, it.verdict)
}

// account adjusts a key's result to reflect the task's own listing and any earlier failure of the
// key. It then adds the key to the live counts in the same way that its batch will count it.
func (p *pipeline) account(s *queuedKey, it *item, done *keyResult) {
	s.failedClass, s.failedBytes = it.failedClass, it.failedBytes
	done.Counts.Held = p.countHeld(it.dst, it.verdict, done)
	if it.listEntry != nil {
		it.listEntry.note(&done.Record, it.src)
	}
	switch {
	case it.failedClass != "": // the object's size may have changed
		done.Counts.BytesListed = done.Counts.BytesFound - it.failedBytes
		// Subtract the earlier failure first, because the leader keeps the highest total that it sees.
		p.addLive(Counts{Failed: -1, BytesFound: -it.failedBytes})
	case it.listEntry != nil: // the list may not have given the size
		done.Counts.BytesListed = done.Counts.BytesFound - max(0, it.listEntry.size)
	}
	if it.listed && it.src != nil {
		s.listed, s.entry = true, checksum.DigestOf(it.src)
	}
	p.addLive(done.Counts)
	p.announce(settledOf(&done.Record))
	p.countRetryBacklog(-1, it.failedBytes)
}

// liveCounts holds the counts for the work that a task has done since its last advance.
type liveCounts struct {
	mu     sync.Mutex
	counts Counts
}

// addLive adds c to the live counts and reports the new totals.
func (t *taskRun) addLive(c Counts) {
	if t.job.Traffic != nil {
		t.job.Traffic.Objects.Add(max(0, c.Copied+c.Skipped+c.Filtered+c.Vanished+c.Changed+c.Failed))
	}
	t.live.mu.Lock()
	defer t.live.mu.Unlock() // held during Progress, so that totals are reported in order
	t.live.counts = t.live.counts.Add(c)
	t.committer.Progress(t.live.counts)
}

// subtractLive removes the counts that an advance has committed from the live counts.
func (t *taskRun) subtractLive(c Counts) {
	t.live.mu.Lock()
	defer t.live.mu.Unlock()
	t.live.counts = t.live.counts.Sub(c)
	t.committer.Progress(t.live.counts)
}

// countHeld returns 1 if a settled object existed at the destination before this pass, and 0
// otherwise. The limit delete.max_share is a fraction of the objects that existed before the pass.
// If newly copied objects counted too, a job with the wrong source could copy enough objects to be
// allowed to delete all the original ones.
func (e *taskEnv) countHeld(dst *store.Object, v compare.Result, done *keyResult) int64 {
	switch {
	case e.job.Deletes == nil || done.Counts.Copied+done.Counts.Skipped == 0:
		return 0
	case done.Record.Recovered && done.Record.SavedIn() != "":
		// There is a backup, so the task's previous owner overwrote an existing object.
		return 1
	case dst == nil && v != compare.Equal && v != compare.Differs:
		// An entry of a list cut has no dst, but Equal or Differs still shows that the object
		// existed.
		return 0
	case dst != nil && !e.policy.heldIfRecent && (e.job.writtenThisPass(dst) || done.Record.Recovered):
		return 0
	}
	return 1
}

// advanceStopping is how often a stopping task advances while it waits for objects in flight. The
// task may be killed before they finish, and the next owner would have to verify any uncommitted
// keys again.
const advanceStopping = 3 * time.Second

// settleAll takes finished keys from the front of the queue and advances whenever a batch is due.
// After a failure it still advances the settled keys, so that the next attempt starts after them.
func (p *pipeline) settleAll(ctx context.Context) error {
	ticker := time.NewTicker(advanceEvery)
	defer ticker.Stop()
	stopping := p.lease.Stopping()
	for {
		taken, over, full := p.takeFront()
		for i, s := range taken {
			taken[i] = nil // clear the shared array so that the key can be garbage collected
			// A full batch is committed only when the next key arrives, so that the last batch and
			// the end of the task take a single advance.
			if p.batch.due(advanceKeys, p.engine.Now()) {
				if err := p.commit(ctx, false); err != nil {
					p.fail(err)
					return err
				}
			}
			p.addItem(s)
			if s.done.Entries != nil {
				p.batch.note(p.addEntries(p.outer, s.done))
			}
			if p.mayBeUnflushed(s.done) {
				p.batch.inherited = append(p.batch.inherited, s.key)
			}
			p.pending.Add(-1)
			p.signalRoom()
		}
		switch {
		case over:
			return p.commitRest(full)
		case len(taken) > 0:
			continue
		}
		select {
		case <-p.wake:
		case <-stopping:
			stopping = nil
			ticker.Reset(advanceStopping)
		case <-ticker.C:
			p.reportQueued()
			if p.batch.due(advanceKeys, p.engine.Now()) || p.stopping() && !p.batch.empty() {
				if err := p.commit(ctx, false); err != nil {
					p.fail(err)
					return err
				}
			}
		}
	}
}

// takeFront removes and returns the finished keys at the front of the queue. The result over is
// true if no more keys will follow. The result full is true if the task reached its end without an
// error.
func (p *pipeline) takeFront() (taken []*queuedKey, over, full bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for n < len(p.queue) && p.queue[n].done != nil && !p.awaitsVerdict(p.queue[n]) {
		n++
	}
	taken = p.queue[:n:n]
	p.queue = p.queue[n:]
	return taken, p.ended && (len(p.queue) == 0 || p.err != nil), p.reachedEnd && p.err == nil
}

// commitRest advances the last batch. The argument done is true if the task processed all its keys.
// A failure inside the task cancels its work, but the settled keys are still committed. Nothing is
// committed if the task's own context was canceled.
func (p *pipeline) commitRest(done bool) error {
	if err := p.outer.Err(); err != nil {
		return context.Cause(p.outer)
	}
	if !done && p.batch.empty() {
		return nil
	}
	return p.commit(p.outer, done)
}

// commit makes the batch's writes durable, confirms that they exist at the destination, and
// advances.
func (p *pipeline) commit(ctx context.Context, done bool) error {
	if err := p.lease.Check(); err != nil {
		return err
	}
	b := p.batch
	if done {
		b.to, b.toLine = p.task.To, p.task.EndLine
		if len(p.task.Uploads) > 0 {
			if err := p.dropUnusedUploads(ctx); err != nil {
				return err
			}
		}
		if err := p.checkDestinationPlace(ctx); err != nil {
			return err
		}
	}
	if err := p.flush(ctx, b); err != nil {
		return err
	}
	if err := p.checkWritten(ctx, b); err != nil {
		return err
	}
	for _, s := range b.demoted {
		p.announce(s)
	}
	b.demoted = nil
	if _, err := p.advance(ctx, b, done, nil); err != nil {
		return err
	}
	p.subtractLive(b.counts)
	p.batch = b.next(p.engine.Now())
	return nil
}

// checkDestinationPlace returns an error if the destination's path no longer leads to the directory
// that the task wrote to. The path is also checked before each task, but a pass has no further task
// after its last one.
func (p *pipeline) checkDestinationPlace(ctx context.Context) error {
	if dst, ok := p.job.Destination.(store.Identifier); ok {
		return dst.SamePlace(ctx)
	}
	return nil
}

// mayBeUnflushed reports whether a key was found at the destination by a task whose previous owner
// may have written it and been killed before the flush. That includes skipped keys, because not
// every file system shows when a file was written.
func (p *pipeline) mayBeUnflushed(done *keyResult) bool {
	if !p.task.Takeover || p.traits.ReadOnly || done.Wrote != nil {
		return false
	}
	return done.Record.Outcome == record.Copied || done.Record.Outcome == record.Skipped
}

// flush makes the batch's writes durable if the destination needs an explicit flush.
func (p *pipeline) flush(ctx context.Context, b *batch) error {
	_, ok := p.job.Destination.(store.Flusher)
	if !ok || len(b.wrote)+len(b.inherited) == 0 {
		return nil
	}
	keys := append(make([]string, 0, len(b.wrote)+len(b.inherited)), b.inherited...)
	for i := range b.wrote {
		keys = append(keys, b.wrote[i].Key)
	}
	err := p.requests.Destination().Flush(ctx, keys)
	if store.ClassOf(err) == store.NotFound && p.job.handsOff() {
		err = p.flushUntaken(ctx, keys)
	}
	if err != nil {
		return fmt.Errorf("destination: %w", err)
	}
	return nil
}

// addItem adds a finished key to the batch and moves the batch's upper bound past it.
func (p *pipeline) addItem(s *queuedKey) {
	b := p.batch
	p.addResult(b, s.done)
	if s.listed {
		b.objects++
		// Count the size in the listing, not the record's size, which is the size actually read.
		b.bytes += s.done.Counts.BytesFound
		b.digest = b.digest.Add(s.entry)
	}
	if s.failedClass != "" {
		b.classes[s.failedClass]--
		b.counts.Failed--
		b.counts.BytesFound -= s.failedBytes
	}
	if s.line > 0 {
		b.toLine = s.line
		return
	}
	b.to = store.Next(s.key)
}

// reportQueued keeps a waiting task from being treated as stalled. It reports progress if the task
// waits for permits or holds keys back, while its job is making progress.
func (p *pipeline) reportQueued() {
	p.mu.Lock()
	queued := len(p.queue) == 0 && p.acquiring.Load()
	p.mu.Unlock()
	if (queued || p.held.any()) && p.requests.JobActive(advanceEvery) {
		limit.ReportProgress(p.lease, 1)
	}
}

// listingTries is the number of times a listing is read before a key counts as missing. Listings
// may lag behind writes.
const listingTries = 3

// checkWritten looks for every object that the batch wrote in a fresh listing of the destination.
// An object that is missing or different becomes a failed key. This detects stores that hide,
// rename, alter or lose keys.
func (p *pipeline) checkWritten(ctx context.Context, b *batch) error {
	if p.job.Verify == "none" || p.job.WriteOnly || len(b.wrote) == 0 {
		return nil
	}
	missing := b.wrote
	if p.job.Move != nil {
		missing = slices.DeleteFunc(slices.Clone(missing), func(w written) bool {
			return w.renames || p.job.Move.Handoff && (w.verified || w.Kind == store.KindDir)
		})
	}
	for try := 1; len(missing) > 0 && try <= listingTries; try++ {
		if try > 1 && !p.job.Order.SwitchIfKnown() {
			if err := p.engine.Sleep(ctx, time.Duration(try-1)*listing.LagPause); err != nil {
				return err
			}
		}
		if try == listingTries {
			p.job.Order.Probe(ctx, p.requests.Destination())
		}
		var err error
		if missing, err = p.findWritten(ctx, b, missing); err != nil {
			return err
		}
	}
	for i := range missing {
		if err := p.demoteUnlisted(ctx, b, &missing[i]); err != nil {
			return err
		}
	}
	return nil
}

// findWritten looks up the written keys and returns those that were not found. It marks keys that
// were found but differ as failed.
func (p *pipeline) findWritten(ctx context.Context, b *batch, wrote []written) (missing []written, err error) {
	keys := make([]string, len(wrote))
	for i := range wrote {
		keys[i] = wrote[i].Key
	}
	// A listing of scattered keys would return mostly other keys.
	mayList := p.job.SingleKey == nil && !p.traits.Scattered && !p.job.Order.ConfirmsByStat()
	l := listing.NewLookup(p.requests.Destination(), keys, mayList)
	defer func() { l.Close() }()
	for i := range wrote {
		w := &wrote[i]
		o, err := l.Find(ctx, keys[i])
		if err != nil && p.job.Order.SwitchToStat(err) {
			l.Close()
			l = listing.NewLookup(p.requests.Destination(), keys[i:], false)
			o, err = l.Find(ctx, keys[i])
		}
		if listing.IsObjectError(err) {
			b.demote(w.index, store.ClassOf(err), "written, but the follow-up check failed: "+err.Error())
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("destination: check the written objects: %w", err)
		}
		if o == nil {
			missing = append(missing, *w)
			continue
		}
		if reason := p.alteredReason(w, o); reason != "" {
			if p.policy.protected { // an application has replaced the copy
				reason = record.ReasonConflict
			}
			b.demote(w.index, store.Mismatch, reason)
			continue
		}
		if b.newest.Before(o.ModTime) && !p.job.Destination.Abilities().KeepsModTime() {
			b.newest = o.ModTime
		}
		b.records.MarkStored(w.index, p.job.listedStoredAt(w, o))
	}
	return missing, nil
}

// demoteUnlisted marks a key that is missing from the destination's listing as failed. It stats the
// key to give a precise reason.
func (p *pipeline) demoteUnlisted(ctx context.Context, b *batch, w *written) error {
	_, err := p.requests.Destination().Stat(ctx, w.Key)
	err = listing.AsObjectError(ctx, p.requests.Destination(), err)
	switch {
	case err == nil:
		b.demote(w.index, store.Mismatch, "written, but missing from the destination's listing"+listing.UnlistedHint(w.Key))
	case store.ClassOf(err) == store.NotFound:
		b.demote(w.index, store.Mismatch, p.job.withHandoffHint("the destination acknowledged the write, but the object does not exist"))
	case listing.IsObjectError(err):
		b.demote(w.index, store.ClassOf(err), "written, but missing from the destination's listing, and a direct lookup failed: "+err.Error())
	default:
		return fmt.Errorf("destination: check the written objects: %w", err)
	}
	return nil
}

// alteredReason describes how the destination's listing entry differs from the write that it
// acknowledged, or returns "" if they agree.
func (p *pipeline) alteredReason(wrote *written, now *store.Object) string {
	if wrote.Kind == store.KindDir && now.Kind == store.KindDir {
		return ""
	}
	if wrote.Size != now.Size {
		return fmt.Sprintf("size mismatch: wrote %d B, but the destination lists %d B", wrote.Size, now.Size)
	}
	if p.job.Verify == "size" {
		return ""
	}
	if equal, known, by := wrote.Sums.Match(now.Sums); known && !equal {
		return fmt.Sprintf("the %s in the destination's listing differs from the one it returned for the write", by)
	}
	if wrote.ETag != "" && now.ETag != "" && wrote.ETag != now.ETag {
		return "the ETag in the destination's listing differs from the one it returned for the write"
	}
	return ""
}

// A task advances after this many keys or this much time, whichever comes first.
const (
	advanceKeys     = 5000
	advanceScanKeys = 20000
	advanceEvery    = 30 * time.Second
)

// batch accumulates the keys in [from, to) that are settled but not yet advanced.
type batch struct {
	from, to         string
	fromLine, toLine int64
	counts           Counts
	objects, bytes   int64
	digest           Digest
	classes          map[string]int64
	lost             map[string]int64 // see Advance.Lost; nil until an object has a loss
	replaced         map[string]int64 // see Advance.Replaced
	unread           bool             // see Advance.Unread
	joined           record.Record    // a buffer for addResult
	records          record.Buffer
	unanswered       record.Buffer // see Advance.Unanswered
	overflow         []Segment     // see Advance.Overflow
	wrote            []written
	inherited        []string  // the keys that the task's previous owner may have written but not flushed
	demoted          []Settled // the copies that failed the check against the destination's listing
	newest           time.Time // the latest listed time of an object that the batch wrote
	newestFound      int64     // see Advance.NewestFound
	err              error     // the first error from records; if set, the batch cannot advance
	started          time.Time
}

// written is a write in a batch, which is later compared with the destination's listing.
type written struct {
	handler.Write
	index    int   // the index in batch.records
	counted  int64 // the bytes counted for the object
	held     int64 // the object's contribution to Counts.Held
	verified bool  // the record has a Fingerprint
	renames  bool  // only the directory exists yet; see copier.planRename
}

func newBatch(from string, line int64, now time.Time) *batch {
	return &batch{from: from, to: from, fromLine: line, toLine: line, classes: map[string]int64{}, started: now}
}

// next returns the batch that follows b, reusing its memory. It must be called only after b has
// been advanced.
func (b *batch) next(now time.Time) *batch {
	next := newBatch(b.to, b.toLine, now)
	next.records, next.wrote = b.records.Emptied(), b.wrote[:0]
	return next
}

// add adds the result of one key to the batch.
func (b *batch) add(s *keyResult) {
	b.counts = b.counts.Add(s.Counts)
	if s.Class != "" {
		b.classes[s.Class]++
	}
	b.lost = countLosses(b.lost, s.Record.Lost, 1)
	if s.Wrote != nil {
		b.wrote = append(b.wrote, written{
			*s.Wrote, b.records.Len(), s.Counts.BytesFound, s.Counts.Held,
			s.Record.Fingerprint != "", s.Record.How == move.HowRenamed,
		})
	}
	if r := &s.Record; r.Outcome == record.Skipped && !r.StoredAt.IsZero() && !strings.HasSuffix(r.Key, "/") {
		b.newestFound = max(b.newestFound, r.StoredAt.UnixNano())
	}
	b.note(b.records.Add(&s.Record))
	if s.Unanswered != nil {
		b.note(b.unanswered.Add(s.Unanswered))
	}
	if s.Excluded != nil {
		b.note(b.records.Add(s.Excluded))
	}
}

// countLosses adds n to the count of each kind of loss among the lines of a record. counts may be nil.
func countLosses(counts map[string]int64, lines []string, n int64) map[string]int64 {
	for _, kind := range record.LossKinds(lines) {
		if counts == nil {
			counts = map[string]int64{}
		}
		counts[kind] += n
		if counts[kind] == 0 {
			delete(counts, kind)
		}
	}
	return counts
}

// note saves err if it is the first error from b.records.
func (b *batch) note(err error) {
	if b.err == nil {
		b.err = err
	}
}

// demote changes the outcome of record i from copied to failed. It is called when the destination
// turns out not to have stored the object correctly. With record.ReasonConflict, the outcome is
// filtered instead.
func (b *batch) demote(i int, class store.Class, reason string) {
	at, _ := slices.BinarySearchFunc(b.wrote, i, func(w written, i int) int { return cmp.Compare(w.index, i) })
	counted, held := b.wrote[at].counted, b.wrote[at].held
	b.note(b.records.Change(i, func(r *record.Record) {
		r.Outcome, r.Class, r.Reason, r.Size, r.Grew = record.Failed, string(class), record.WithSaved(reason, r.SavedIn()), counted, false
		b.counts.Copied--
		b.counts.Held -= held
		b.counts.BytesCopied -= counted
		if r.Recovered {
			b.counts.Recovered--
		}
		if r.Source != "" || r.Sent != "" {
			b.counts.Verified--
		}
		if len(r.Lost) > 0 {
			b.counts.Lossy--
			b.lost = countLosses(b.lost, r.Lost, -1)
			r.Lost = nil
		}
		if record.CodeConflict.In(reason) {
			r.Outcome, r.Class, r.Reason, r.Recovered = record.Filtered, "", reason, false
			b.counts = b.counts.Add(Counts{Filtered: 1, Conflicts: 1})
		} else {
			b.counts.Failed++
			b.classes[string(class)]++
		}
		b.demoted = append(b.demoted, settledOf(r))
	}))
}

func (b *batch) empty() bool {
	return b.from == b.to && b.fromLine == b.toLine && b.records.Len() == 0 && b.objects == 0
}

// due reports whether the batch should be advanced now.
func (b *batch) due(keys int, now time.Time) bool {
	return b.records.Len() >= keys || b.records.Size() >= record.MaxText || (!b.empty() && now.Sub(b.started) >= advanceEvery)
}

// advance writes the batch's segments and commits it.
func (t *taskRun) advance(ctx context.Context, b *batch, done bool, cuts []Cut) (yield bool, err error) {
	a := Advance{
		From: b.from, To: b.to, FromLine: b.fromLine, ToLine: b.toLine, Done: done, Counts: b.counts,
		Objects: b.objects, Bytes: b.bytes, Digest: b.digest, Cuts: cuts, Newest: b.newest,
		Unordered: t.job.Order.ConfirmsByStat(), Overflow: b.overflow, Lost: b.lost, Replaced: b.replaced, Unread: b.unread,
	}
	if t.policy.keepsNewer {
		a.NewestFound = b.newestFound
	}
	for class, n := range b.classes {
		if n != 0 {
			if a.Classes == nil {
				a.Classes = map[string]int64{}
			}
			a.Classes[class] = n
		}
	}
	if b.err != nil {
		return false, b.err
	}
	if a.Audit, err = b.records.Spool(ctx, t.recordSpool(), record.AnyLine); err != nil {
		return false, err
	}
	if a.Failed, err = b.records.Spool(ctx, t.recordSpool(), record.FailedLine); err != nil {
		return false, err
	}
	if t.job.Deletes != nil { // planned deletions may be approved later
		if a.ToDelete, err = b.records.Spool(ctx, t.recordSpool(), record.DeletionLine); err != nil {
			return false, err
		}
	}
	if err := t.spoolForMove(ctx, b, &a); err != nil {
		return false, err
	}
	return t.committer.Advance(ctx, a)
}

// recordSpool returns the spool for the task's records.
func (t *taskRun) recordSpool() Spool {
	if t.traits.ShortLived {
		return shortlived.Marking{Spool: t.engine.Spool}
	}
	return t.engine.Spool
}
