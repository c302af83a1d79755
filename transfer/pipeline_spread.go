package transfer

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// On a network file system, the writes to one directory take turns. In key order, all permits would go to
// files that wait for the same lock. The dispatcher therefore postpones a small file whose directory is
// busy: it queues the key without starting it, and continues with the next keys. See "Writing to a NAS" in
// DESIGN.md.

const (
	// busyWriters is the number of files in flight that keep a directory's lock taken, because about a
	// quarter of a file's calls hold it.
	busyWriters = 4
	// maxPostponed limits the postponed keys of a task, and so how far it searches for another directory.
	maxPostponed = 1000
	// maxPostponedSize is the size in bytes of the largest file that is postponed. Larger ones spend most of
	// their time on their content.
	maxPostponedSize = 256 << 10
	// catchUpTime is how long a stopping task still starts the keys that later ones have overtaken.
	catchUpTime = 5 * time.Second
)

// spreader chooses the order in which a task's keys start, so that they are written to many directories
// at once. It never leaves a permit unused. A nil spreader keeps the key order. Only the dispatcher may
// call its methods, apart from finished and any.
type spreader struct {
	mu        sync.Mutex
	dirs      map[string]*spreadDir // the directories with keys in flight or postponed, by prefix
	waiting   []*spreadDir          // those with postponed keys, oldest first
	postponed int                   // the number of postponed keys
	offered   int64                 // the position of the latest key that was offered
	furthest  int64                 // the highest position of a key that has started
}

// spreadDir holds the unfinished small files of one directory.
type spreadDir struct {
	prefix    string
	inFlight  int
	postponed []*queuedKey // in key order
}

// newSpreader returns a spreader if the task's writes need one, and otherwise nil.
func (p *pipeline) newSpreader() *spreader {
	dst, ok := p.job.Destination.(store.DirectoryLocker)
	switch {
	case !ok, p.traits.ReadOnly:
		return nil
	case p.quota != nil: // A quota admits keys in order.
		return nil
	case !dst.LocksDirectories():
		return nil
	}
	return &spreader{dirs: map[string]*spreadDir{}}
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
	if p.spread == nil || !p.spread.offer(s, p.mayPostpone(&s.item)) {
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
	p.spread.take(s)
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
	for ended == nil && p.spread.any() {
		if p.stopping() {
			ended = ErrStopped
		} else {
			ended = p.startPostponed(ctx, p.spread.next(false))
		}
	}
	if !p.spread.any() {
		return ended
	}
	if errors.Is(ended, ErrStopped) {
		p.catchUp(ctx)
		p.halt()
	}
	for s := p.spread.next(false); s != nil; s = p.spread.next(false) {
		p.spread.take(s)
		s.item.claim.End(false)
	}
	return ended
}

// catchUp starts the postponed keys that later ones have overtaken. Keys are settled in order, so the
// task's next owner would otherwise have to examine the copies of those later keys.
func (p *pipeline) catchUp(ctx context.Context) {
	limited, cancel := context.WithTimeout(ctx, catchUpTime)
	defer cancel()
	for s := p.spread.overtaken(); s != nil && p.acquireHeld(limited, &s.item) == nil; s = p.spread.overtaken() {
		p.spread.take(s)
		p.start(s)
	}
}

// offer takes the task's next key, and reports whether it is postponed. Otherwise it counts as started.
func (r *spreader) offer(s *queuedKey, mayWait bool) (postponed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.offered++
	s.position = r.offered
	if !mayWait {
		r.furthest = s.position
		return false
	}
	prefix := parent(s.key)
	if r.dirs[prefix] == nil {
		r.dirs[prefix] = &spreadDir{prefix: prefix}
	}
	dir := r.dirs[prefix]
	s.dir = dir
	if len(dir.postponed) == 0 {
		if dir.inFlight < busyWriters {
			dir.inFlight++
			r.furthest = s.position
			return false
		}
		r.waiting = append(r.waiting, dir)
	}
	dir.postponed = append(dir.postponed, s)
	r.postponed++
	return true
}

// next returns the postponed key to start next. It returns nil if there is none, or if all their
// directories are busy and the dispatcher can take another key instead.
func (r *spreader) next(hasMore bool) *queuedKey {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.postponed == 0 {
		return nil
	}
	if i := slices.IndexFunc(r.waiting, func(dir *spreadDir) bool { return dir.inFlight < busyWriters }); i >= 0 {
		return r.waiting[i].postponed[0]
	}
	if hasMore && r.postponed < maxPostponed {
		return nil
	}
	return slices.MinFunc(r.waiting, func(a, b *spreadDir) int { return a.inFlight - b.inFlight }).postponed[0]
}

// overtaken returns a postponed key that precedes a key that has started, or nil if there is none.
func (r *spreader) overtaken() *queuedKey {
	r.mu.Lock()
	defer r.mu.Unlock()
	var least *spreadDir
	for _, dir := range r.waiting {
		if dir.postponed[0].position > r.furthest {
			continue
		}
		if least == nil || dir.inFlight < least.inFlight {
			least = dir
		}
	}
	if least == nil {
		return nil
	}
	return least.postponed[0]
}

// take counts a key that next or overtaken has returned as started.
func (r *spreader) take(s *queuedKey) {
	r.mu.Lock()
	defer r.mu.Unlock()
	dir := s.dir
	dir.postponed = slices.Delete(dir.postponed, 0, 1)
	if len(dir.postponed) == 0 {
		r.waiting = slices.DeleteFunc(r.waiting, func(other *spreadDir) bool { return other == dir })
	}
	dir.inFlight++
	r.postponed--
	r.furthest = max(r.furthest, s.position)
}

// finished records that a key is no longer in flight.
func (r *spreader) finished(s *queuedKey) {
	if s.dir == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	s.dir.inFlight--
	if s.dir.inFlight == 0 && len(s.dir.postponed) == 0 {
		delete(r.dirs, s.dir.prefix)
	}
}

// any reports whether keys are postponed.
func (r *spreader) any() bool {
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.postponed > 0
}
