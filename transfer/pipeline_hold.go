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

const (
	// holdPoll is how often a task checks whether its held keys may start.
	holdPoll = 100 * time.Millisecond
	// troubledRoom multiplies the limit on pending keys while keys are troubled, so that the others
	// can pass them.
	troubledRoom = 4
)

// heldKeys are the keys in the queue that have not started, because their scope is blamed. They
// hold nothing but their place in the queue.
type heldKeys struct {
	mu      sync.Mutex
	keys    []*queuedKey
	running bool // a goroutine is in releaseHeld
}

// holdBack adds a key to the queue without starting it if its scope is blamed, and reports whether
// it did. A job with a quota starts all keys in order.
func (p *pipeline) holdBack(ctx context.Context, s *queuedKey) (held bool, err error) {
	for early := p.quota == nil; early; {
		held, early = p.job.blame.Holds(&s.object.Key)
		if !early {
			break
		}
		// If the trouble is an outage, the keys that follow can still go to other nodes.
		if p.stopping() {
			return false, ErrStopped
		}
		if request.Sleep(ctx, holdPoll) != nil {
			return false, context.Cause(ctx)
		}
	}
	if held {
		p.enqueue(s)
		p.hold(ctx, s)
	}
	return held, nil
}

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

// releaseHeld starts the held keys as their scopes allow, until none is left. The keys run with
// ctx, and releaseHeld waits with the context waiting.
func (p *pipeline) releaseHeld(ctx, waiting context.Context) error {
	for started := 0; ; {
		if request.Sleep(waiting, holdPoll) != nil {
			return context.Cause(waiting)
		}
		if p.requests.Probing() {
			continue // A trial that passed now would hide a short outage, whose requests would hang on.
		}
		free, trials, left := p.held.take(&p.job.blame)
		if !left {
			return nil
		}
		for i, s := range slices.Concat(trials, free) {
			if held, _ := p.job.blame.Holds(&s.object.Key); held && i >= len(trials) {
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
			p.start(s)
		}
	}
}

// take removes and returns the keys that may start. If left is false, there were no keys, and the
// caller must return.
func (h *heldKeys) take(tracker *blame.Tracker) (free, trials []*queuedKey, left bool) {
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

func (h *heldKeys) any() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.running
}

// acquireHeld is awaitSlot for a held key.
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
