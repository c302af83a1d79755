package transfer

import (
	"context"
	"errors"
	"runtime"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// dispatch starts work on each key as soon as a slot is free.
func (p *pipeline) dispatch(ctx context.Context, next func(context.Context) (item, bool, error)) error {
	for {
		if p.stopping() {
			return ErrStopped
		}
		if err := p.split.serve(ctx); err != nil {
			return err
		}
		// Waiting for room would leave permits unused, while the settler waits for a postponed key.
		hasRoom := p.pending.Load() < int64(p.maxPending)
		if s := p.spread.Next(hasRoom); s != nil {
			if err := p.startPostponed(ctx, s); err != nil {
				return err
			}
			continue
		}
		if err := p.await(ctx, p.hasRoomToPark); err != nil {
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
		if p.parking != nil {
			if err := p.park(&it); err != nil {
				return err
			}
			p.split.queue.report(false)
			continue
		}
		s := p.prepare(&it)
		held, err := p.holdBack(ctx, s)
		if err == nil && !held {
			held = p.postpone(s)
		}
		if held {
			p.split.queue.report(false)
			continue
		}
		if err == nil {
			err = p.awaitSlot(ctx, &s.item, &s.item)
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

// awaitRoom waits until there is room for another pending key, and takes it.
func (p *pipeline) awaitRoom(ctx context.Context) error {
	if err := p.await(ctx, p.hasRoom); err != nil {
		return err
	}
	p.pending.Add(1)
	return p.checkDispatch(ctx)
}

func (p *pipeline) hasRoom() bool {
	room := p.maxPending
	if p.job.blame.Active() {
		room *= failingRoom
	}
	return p.pending.Load() < int64(room)
}

// await waits until hasRoom returns true, which it calls again after each signalRoom. It handles split
// requests in the meantime.
func (p *pipeline) await(ctx context.Context, hasRoom func() bool) error {
	for !hasRoom() {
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
	return nil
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

// prepare returns the queued key for an item that needs requests.
func (p *pipeline) prepare(from *item) *queuedKey {
	both := &struct { // One allocation is cheaper than two.
		key queuedKey
		env keyEnv
	}{key: queuedKey{item: *from, key: from.key(), line: from.line}}
	p.equip(&both.key, &both.env)
	return &both.key
}

// equip gives a key its worker and its claim, which it keeps in all.
func (p *pipeline) equip(s *queuedKey, all *keyEnv) {
	it, shared := &s.item, p.small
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
	all.worker = keyWorker{&all.run, shared.sharer, shared.attempted}
	s.object, it.object, it.worker = &all.object, &all.object, &all.worker
	it.reservation, it.admission = p.reservationFor(it), shared.requests.Admission()
	size := it.knownSize()
	if p.traits.NoContent {
		size = 0
	} else if size < 0 {
		size = p.backlog.TypicalSize()
	}
	if _, divides := p.job.Destination.(store.MultipartUploader); divides && !p.traits.ReadOnly && size >= p.multipartThreshold() {
		size = min(size, p.engine.Tuning.PartSize) // The other parts get claims of their own.
	}
	it.claim = p.backlog.NewClaim(size)
	if it.claim != nil && !p.traits.NoContent && (it.knownSize() >= trackedFrom(&p.engine.Tuning) || it.knownSize() < 0) {
		all.env.requests = all.env.requests.WithClaim(it.claim)
	}
}

// awaitSlot waits for room in the window, bandwidth, a concurrency permit and a slot for an item. In
// the meantime it handles split requests, and returns ErrStopped if the task is asked to stop. The
// argument unqueued is the item if it may still be handed off, and otherwise nil.
func (p *pipeline) awaitSlot(ctx context.Context, it, unqueued *item) error {
	entered, ready := p.tryAcquire(it)
	if ready {
		return nil
	}
	queue := p.split.queue
	queue.waiting = unqueued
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
		if err == nil && queue.waiting != unqueued {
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
