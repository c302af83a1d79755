package transfer

import (
	"context"
	"errors"
	"runtime"
	"time"

	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/workpool"
)

// dispatch starts work on each key as soon as a slot is free.
func (p *pipeline) dispatch(ctx context.Context, next func(context.Context) (item, bool, error)) error {
	pool := workpool.New(func(s *queuedKey) {
		growStack(0)
		s.item.began = time.Now()
		p.work(ctx, s)
	})
	defer pool.Close()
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
		s := &queuedKey{key: it.key(), line: it.line}
		if done := p.settleWithoutRequests(&it); done != nil {
			p.account(s, &it, done)
			if err := p.job.stopAt(done); err != nil {
				return err
			}
			s.done = done
			p.enqueue(s)
			continue
		}
		s.item = it
		s.item.reservation = p.reservationFor(&it)
		if err := p.awaitSlot(ctx, &s.item); err != nil {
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
		p.workers.Add(1)
		pool.Add(s)
	}
}

// awaitRoom waits until there is room for another pending key. It handles split requests in the
// meantime.
func (p *pipeline) awaitRoom(ctx context.Context) error {
	for {
		var err error
		select {
		case p.room <- struct{}{}:
			return nil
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

// errHandedOff means that a waiting item has gone to another task, along with all later ones.
var errHandedOff = errors.New("the key was handed off")

// prepare chooses an item's worker, and creates its claim.
func (p *pipeline) prepare(it *item) {
	it.worker = p.small
	if it.bytes() > p.engine.Tuning.BufferedMax {
		it.worker = p.large
	}
	it.admission = it.worker.requests.Admission()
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
		w := it.worker
		it.worker = &keyWorker{w.with(w.requests.WithClaim(it.claim)), w.copyCommitter, w.attempted}
	}
}

// awaitSlot waits for room in the window, bandwidth, a concurrency permit and a slot for an item. In
// the meantime it handles split requests, and returns ErrStopped if the task is asked to stop.
func (p *pipeline) awaitSlot(ctx context.Context, it *item) error {
	p.prepare(it)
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
		return err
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
	if !s.item.slotless {
		p.engine.Slots.Release(p.job.ID)
	}
	// Report only small objects to the concurrency limiter. Larger ones are reported per part.
	if size := s.item.bytes(); err == nil && size < p.engine.Tuning.MultipartMin {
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
	p.signalIfFirst(s)
	p.mu.Unlock()
}
