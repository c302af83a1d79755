package transfer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// While the requests below a prefix fail, more keys from that prefix would only occupy slots. The
// dispatcher therefore holds them back: it queues them without starting them, and continues with the next
// keys. One goroutine per task starts each held key once package blame releases it, or chooses it as a
// trial. See "Failing prefixes" in DESIGN.md.

const (
	// holdPoll is how often a task checks whether its held keys may start.
	holdPoll = 100 * time.Millisecond
	// failingRoom multiplies the limit on pending keys while any key is failing. Keys are settled in
	// order, so those that overtake a held key stay in the queue.
	failingRoom = 4
)

// heldKeys are the keys in the queue that have not started, because their prefix is failing. They
// have no slot, permit or buffer.
type heldKeys struct {
	mu      sync.Mutex
	keys    []*queuedKey
	running bool // a goroutine is in releaseHeld
}

// holdBack adds a key to the queue without starting it if its prefix is failing, and reports whether
// it did.
func (p *pipeline) holdBack(ctx context.Context, s *queuedKey) (held bool, err error) {
	if p.quota != nil { // A quota admits keys in order, so none may overtake another.
		return false, nil
	}
	held, err = p.mustHold(ctx, &s.object.Key)
	if held {
		p.enqueue(s)
		p.hold(ctx, s)
	}
	return held, err
}

// mustHold reports whether a key must be held back. It blocks the dispatcher while the failures may still
// turn out to be an outage of the bucket, because keys that are not yet queued can go to other nodes.
func (p *pipeline) mustHold(ctx context.Context, key *blame.Key) (bool, error) {
	for {
		held, mayBeOutage := p.job.blame.Holds(key)
		if !mayBeOutage {
			return held, nil
		}
		if p.stopping() {
			return false, ErrStopped
		}
		if request.Sleep(ctx, holdPoll) != nil {
			return false, context.Cause(ctx)
		}
	}
}

// hold adds a queued key to the held keys, and starts the goroutine that releases them if necessary.
func (p *pipeline) hold(ctx context.Context, s *queuedKey) {
	h := &p.held
	h.mu.Lock()
	defer h.mu.Unlock()
	h.keys = append(h.keys, s)
	if h.running {
		return
	}
	h.running = true
	p.workers.Go(func() {
		err := store.CatchPanic(func() error {
			return limit.UntilStopping(ctx, p.lease, func(waiting context.Context) error { return p.releaseHeld(ctx, waiting) })
		})
		if errors.Is(err, ErrStopped) {
			p.halt()
		} else if err != nil {
			p.fail(err)
		}
	})
}

// releaseHeld starts the held keys as their scopes allow, until none is left. ctx is the task's
// context. The context waiting also ends when the task is asked to stop.
func (p *pipeline) releaseHeld(ctx, waiting context.Context) error {
	for started := 0; ; {
		if request.Sleep(waiting, holdPoll) != nil {
			return context.Cause(waiting)
		}
		if p.requests.Probing() {
			// A breaker is probing the bucket. A successful trial would hide a short outage from it,
			// and the requests that began during that outage would keep hanging.
			continue
		}
		free, trials, running := p.held.take(&p.job.blame)
		if !running {
			return nil
		}
		for i, s := range slices.Concat(trials, free) {
			// The keys before this one may have failed meanwhile, and created a new scope.
			isTrial := i < len(trials)
			if held, _ := p.job.blame.Holds(&s.object.Key); held && !isTrial {
				p.hold(ctx, s)
				continue
			}
			if p.recheck != nil && started%sourceCheckEvery == 0 {
				if err := p.recheck(ctx); err != nil {
					return err
				}
			}
			if err := p.acquireHeld(waiting, &s.item); err != nil {
				return err
			}
			started++
			s.item.seat.Resume()
			p.start(s)
		}
	}
}

// take removes and returns the keys that may start: those that no scope covers any longer, and the
// trials. If no key was held, running is false, and the releasing goroutine must exit.
func (h *heldKeys) take(tracker *blame.Tracker) (free, trials []*queuedKey, running bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.running = len(h.keys) > 0
	keys := make([]*blame.Key, len(h.keys))
	for i, s := range h.keys {
		keys[i] = &s.object.Key
	}
	pick := func(indexes []int) (picked []*queuedKey) {
		for _, i := range indexes {
			picked, h.keys[i] = append(picked, h.keys[i]), nil
		}
		return picked
	}
	freeAt, trialsAt := tracker.Release(keys)
	free, trials = pick(freeAt), pick(trialsAt)
	h.keys = slices.DeleteFunc(h.keys, func(s *queuedKey) bool { return s == nil })
	return free, trials, h.running
}

// any reports whether keys are held back, or are just being released.
func (h *heldKeys) any() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.running
}

// acquireHeld waits for a permit and a slot for a held key. Unlike awaitSlot, it handles no split
// requests, because a queued key cannot be handed off.
func (p *pipeline) acquireHeld(ctx context.Context, it *item) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	err := p.acquire(ctx, it, false)
	if err != nil {
		it.reservation.Release()
		it.claim.End(false)
	}
	return err
}
