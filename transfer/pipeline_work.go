package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxEarlyRelease is the size in bytes of the largest object that releases its concurrency permit
// while it waits for a flush. It keeps its slot and its buffer, so this size limits the extra memory.
const maxEarlyRelease = 64 << 10

// AwaitsFlush implements store.FlushWaiter.
func (it *item) AwaitsFlush() { it.releasePermit() }

// releasePermit releases the item's concurrency permit before its copy has finished.
func (it *item) releasePermit() {
	it.seat.Leave()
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
		p.bundles.Add(s, int64(len(s.item.deferred.File.Content)))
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
	if s.spread {
		p.spread.Finished(parent(s.key))
	}
	s.item.seat.Leave()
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
	s.done, s.object = done, nil
	if done.Record.Class == string(store.Auth) {
		s.denied = time.Now()
	}
	p.signalIfFirst(s)
	p.mu.Unlock()
}

// watchInterval is how often a task checks for keys whose requests hang.
const watchInterval = 500 * time.Millisecond

// watch passes the keys in flight to request.Client.Watch until ctx is done.
func (p *pipeline) watch(ctx context.Context) {
	var objects []*request.Object
	for request.Sleep(ctx, watchInterval) == nil {
		if p.requests.AwaitClosed(ctx) != nil {
			return
		}
		p.mu.Lock()
		for _, s := range p.queue {
			if s.done == nil && s.object != nil {
				objects = append(objects, s.object)
			}
		}
		if len(p.queue) > 0 {
			p.signalIfFirst(p.queue[0]) // It may have been left for denialDelay.
		}
		p.mu.Unlock()
		p.requests.Watch(objects)
		p.signalRoom() // The limit may have grown.
		clear(objects)
		objects = objects[:0]
	}
}
