package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/spread"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// On a network file system, the writes to one directory take turns. In key order, all permits would go to
// files that wait for the same lock. The dispatcher therefore postpones a small file whose directory is
// busy: it queues the key without starting it, and continues with the next keys. See "Writing to a NAS" in
// DESIGN.md.

const (
	// maxPostponedSize is the size in bytes of the largest file that is postponed. Larger ones spend most of
	// their time on their content.
	maxPostponedSize = 256 << 10
	// catchUpTime is how long a stopping task still starts the keys that later ones have overtaken.
	catchUpTime = 5 * time.Second
)

// newSpreader returns an order if the task's writes need one, and otherwise nil.
func (p *pipeline) newSpreader() *spread.Order[queuedKey] {
	dst, ok := p.job.Destination.(store.DirectoryLocker)
	switch {
	case !ok, p.traits.ReadOnly:
		return nil
	case p.quota != nil: // A quota admits keys in order.
		return nil
	case !dst.LocksDirectories():
		return nil
	}
	return spread.New[queuedKey]()
}

// mayPostpone reports whether an item could gain from starting out of order.
func (p *pipeline) mayPostpone(it *item) bool {
	switch {
	case it.verdict != compare.Absent && it.verdict != compare.Differs: // It may need no write.
		return false
	case it.bytes() > maxPostponedSize:
		return false
	case it.reservation != nil: // The bandwidth limit sets the pace.
		return false
	}
	// A queued key cannot go to another node, which has locks of its own.
	return !p.backlog.Paced()
}

// postpone adds a key to the queue without starting it if its directory is busy, and reports whether it did.
func (p *pipeline) postpone(s *queuedKey) bool {
	if p.spread == nil {
		return false
	}
	s.spread = p.mayPostpone(&s.item)
	if !s.spread {
		p.spread.Skip()
		return false
	}
	if !p.spread.Offer(s, parent(s.key)) {
		return false
	}
	p.enqueue(s)
	return true
}

// startPostponed waits for a permit and a slot for a postponed key, and starts it.
func (p *pipeline) startPostponed(ctx context.Context, s *queuedKey) error {
	if err := p.checkDispatch(ctx); err != nil {
		return err
	}
	held, err := p.mustHold(ctx, &s.object.Key)
	if err == nil && !held {
		err = p.awaitSlot(ctx, &s.item, nil)
	}
	if err != nil {
		return err
	}
	p.spread.Take(parent(s.key))
	if held {
		p.hold(ctx, s)
	} else {
		p.start(s)
	}
	return nil
}

// endPostponed starts the remaining postponed keys after the dispatcher has taken its last key, or has
// ended with the error ended. It returns the error that ends the task, if any.
func (p *pipeline) endPostponed(ctx context.Context, ended error) error {
	for ended == nil && p.spread.Any() {
		if p.stopping() {
			ended = ErrStopped
		} else {
			ended = p.startPostponed(ctx, p.spread.Next(false))
		}
	}
	if !p.spread.Any() {
		return ended
	}
	if errors.Is(ended, ErrStopped) {
		p.catchUp(ctx)
		p.halt()
	}
	for s := p.spread.Next(false); s != nil; s = p.spread.Next(false) {
		p.spread.Take(parent(s.key))
		s.item.claim.End(false)
	}
	return ended
}

// catchUp starts the postponed keys that later ones have overtaken. Keys are settled in order, so the
// task's next owner would otherwise have to examine the copies of those later keys.
func (p *pipeline) catchUp(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	for s := p.spread.Overtaken(); s != nil && p.acquireHeld(limited, &s.item) == nil; s = p.spread.Overtaken() {
		p.spread.Take(parent(s.key))
		p.start(s)
	}
}
