package transfer

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/hosts"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The dispatcher does not start the keys of a URL list. It parks them: it queues them, and leaves the
// choice of the next one to the job's hosts.Gate. See "Hosts of a URL list" in DESIGN.md.

// minParked is the number of keys that a task keeps parked if they all have one host. The
// gate would otherwise give the permits of a fast host to a slow one whenever the dispatcher is late.
const minParked = 128

// parking is the state of a pipeline whose keys are URLs.
type parking struct {
	queue *hosts.Queue
	lines *taskLines
	began time.Time
	// ctx is the context of the keys. The context waiting also ends when the task is asked to stop.
	ctx, waiting context.Context

	parked     atomic.Int64 // the keys that are parked, or are just being started
	dispatched atomic.Bool  // the dispatcher has ended, and no longer reports the task's queued work

	// The following fields are guarded by pipeline.mu.
	stopped  bool      // no more keys may be parked
	deferral time.Time // when the task began to defer its keys; zero if it starts them
	resumed  time.Time // when the task last gave up deferring them
}

// parkedKey is what a queuedKey needs to be parked, or to be deferred.
type parkedKey struct {
	text string      // the key's line in the task's list
	seat *hosts.Seat // nil unless the key is parked
}

// useParking makes the pipeline park the keys in lines. It must be called before run, and the caller must
// close the queue afterward.
func (p *pipeline) useParking(lines *taskLines) {
	broker, _ := p.lease.(hosts.Broker)
	queue := p.engine.gates.Open(hosts.Task{
		Job: p.job.ID, Memory: &p.job.hostMemory, Settings: p.job.HostLimits, Broker: broker, NewRoom: p.newRoom,
	})
	p.parking = &parking{queue: queue, lines: lines, began: time.Now()}
	p.split.queue.parking = p.parking
	p.maxPending = max(p.maxPending, len(lines.sizes)) // The last key may be the only one of its host.
}

// startParking starts the goroutine that looks after the parked keys. The caller must call end once all
// workers have finished.
func (p *pipeline) startParking(ctx context.Context) (end func()) {
	k := p.parking
	if k == nil {
		return func() {}
	}
	waiting, cancel := context.WithCancelCause(ctx)
	k.ctx, k.waiting = ctx, waiting
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.superviseParking()
		cancel(ErrStopped)
		p.withdrawParked()
	}()
	return func() {
		cancel(nil)
		<-ended
	}
}

// superviseParking returns when the task must start no more keys.
func (p *pipeline) superviseParking() {
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for {
		select {
		case <-p.parking.waiting.Done():
			return
		case <-p.lease.Stopping():
			return
		case <-p.quota.Spent():
			return
		case <-ticker.C:
		}
		if queue := p.parking.queue; queue.Blocked() {
			p.requests.WaitsForHosts(queue.HasLimits())
		}
		if p.parking.dispatched.Load() {
			p.backlog.SetQueued(p.parking.work(p.backlog))
		}
		p.reconsiderDeferral()
	}
}

// hasRoomToPark reports whether the dispatcher should take another key. Parked keys cannot be handed off
// to other nodes, so it reads ahead only to find other hosts.
func (p *pipeline) hasRoomToPark() bool {
	k := p.parking
	if k == nil {
		return true
	}
	parked := k.parked.Load()
	switch {
	case parked == 0:
		return true
	case p.quota != nil: // A quota admits keys in order.
		return false
	case p.held.any(): // A distant key may show that only some of the host's URLs fail.
		return true
	case p.mayNeedOtherNodes():
		return k.lines.severalHosts && k.queue.Blocked()
	}
	return parked < minParked || k.lines.severalHosts
}

// mayNeedOtherNodes reports whether the task's objects may be so large that other nodes should share them.
func (p *pipeline) mayNeedOtherNodes() bool {
	if !p.backlog.Paced() {
		return false
	}
	sizeIsKnown := time.Since(p.parking.began) >= watchInterval
	return !sizeIsKnown || max(p.backlog.TypicalSize(), p.parking.lines.meanSize) > p.engine.Tuning.BufferedMax
}

// park adds the key that the dispatcher has just taken to the queue, without starting it.
func (p *pipeline) park(it *item) error {
	k := p.parking
	s := &queuedKey{item: *it, key: it.key(), line: it.line, parked: parkedKey{text: k.lines.latest}}
	p.mu.Lock()
	defer p.mu.Unlock()
	if k.stopped {
		return ErrStopped
	}
	p.queue = append(p.queue, s)
	if k.deferral.IsZero() {
		p.addSeat(s)
	} else {
		p.deferKey(s)
	}
	return nil
}

// addSeat passes a key in the queue to the gate. The caller must hold p.mu.
func (p *pipeline) addSeat(s *queuedKey) {
	k := p.parking
	seat := k.queue.NewSeat()
	s.parked.seat, s.done = seat, nil
	k.parked.Add(1)
	p.workers.Add(1)
	k.queue.Add(seat, s.item.host(), func(r hosts.Room) {
		defer p.workers.Done()
		err := store.CatchPanic(func() error { return p.startParked(s, seat, r.(*room)) })
		if err != nil {
			seat.Leave()
			p.abandonParked(s, err)
		}
		if left := k.parked.Add(-1); left <= minParked/2 {
			p.signalRoom()
		}
	})
}

// startParked starts a key that the gate has chosen.
func (p *pipeline) startParked(s *queuedKey, seat *hosts.Seat, r *room) error {
	k := p.parking
	p.mu.Lock()
	p.equip(s, new(keyEnv))
	s.parked.seat = nil
	p.mu.Unlock()
	s.item.seat = seat
	s.object.SetSeat(seat)
	held := false
	if p.quota == nil {
		var err error
		held, err = p.mustHold(k.waiting, &s.object.Key)
		if err != nil {
			return err
		}
	}
	if held {
		seat.Stall()
		p.hold(k.ctx, s)
		return nil
	}
	if k.waiting.Err() != nil || !r.give(&s.item) {
		r.release()
		if err := p.acquireHeld(k.waiting, &s.item); err != nil {
			return err
		}
	}
	s.item.turn = p.quota.Next()
	p.start(s)
	return nil
}

// abandonParked gives up a key that could not be started.
func (p *pipeline) abandonParked(s *queuedKey, err error) {
	if !errors.Is(err, ErrStopped) {
		p.fail(err)
		return
	}
	p.halt()
	p.mu.Lock()
	defer p.mu.Unlock()
	p.deferIfOvertaken(s, p.lastStartedLine())
}

// withdrawParked takes all keys back from the gate, because the task ends.
func (p *pipeline) withdrawParked() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.parking.stopped = true
	last := p.lastStartedLine()
	for _, s := range p.queue {
		if s.parked.seat == nil {
			continue
		}
		if p.err == nil { // This must precede withdraw, which may let the task end.
			p.err = ErrStopped
		}
		if p.withdraw(s) {
			p.deferIfOvertaken(s, last)
		}
	}
	p.signalRoom()
}

// withdraw takes a key back from the gate. It returns false if the key is not parked. The caller must
// hold p.mu.
func (p *pipeline) withdraw(s *queuedKey) bool {
	k := p.parking
	if s.parked.seat == nil || !k.queue.Withdraw(s.parked.seat) {
		return false
	}
	s.parked.seat = nil
	k.parked.Add(-1)
	p.workers.Done()
	return true
}

// leaveSeats frees the seats of the keys that a task which ends early has held back.
func (p *pipeline) leaveSeats() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.queue {
		if s.done == nil {
			s.item.seat.Leave()
		}
	}
}

// work returns the number of parked keys, and their estimated work. The receiver may be nil.
func (k *parking) work(account *limit.Account) (keys, work int64) {
	if k == nil {
		return 0, 0
	}
	keys = k.parked.Load()
	return keys, keys * workOf(cmp.Or(k.lines.meanSize, account.TypicalSize()))
}

// endDispatch records that the dispatcher has no more keys, apart from those that it has parked.
func (p *pipeline) endDispatch() {
	p.backlog.SetQueued(p.parking.work(p.backlog))
	if p.parking != nil {
		p.parking.dispatched.Store(true)
	}
}

// any reports whether keys are parked. The receiver may be nil.
func (k *parking) any() bool { return k != nil && k.parked.Load() > 0 }
