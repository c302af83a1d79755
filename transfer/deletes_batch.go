package transfer

import (
	"context"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/batchdelete"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A deletion task checks each key at the source separately. The keys that pass then join a batch of
// package batchdelete. An object that its batch does not delete goes through all checks again, and
// is deleted or kept individually unless the server throttles.
//
// The source is not checked by a listing, because a listing selected the key. One that omitted the
// key by mistake would probably do so again.

const (
	// batchQuiet is how long a batch waits for another key while none is being checked, and maxBatchWait
	// is how long it waits in all.
	batchQuiet, maxBatchWait = 20 * time.Millisecond, time.Second
	// maxCheckAge is how long after its check at the source an object may be sent in a batch. The
	// listing of the destination is always more recent. A busy server must stay within this time,
	// because individual deletions would burden it further.
	maxCheckAge = 10 * time.Second
)

// deleteBatcher forms the batches of one task. A batch starts when it is full or no more keys arrive.
// The keys keep their slots while they wait, but release their permits, so that the size of a batch does
// not shrink with the concurrency.
type deleteBatcher struct {
	deleter *batchdelete.Deleter
	// prunedAfterTakeover holds the directories for which settleDeletedEarlier has pruned.
	prunedAfterTakeover sync.Map

	mu     sync.Mutex
	open   *deleteBatch    // the batch that new keys join; nil if there is none
	joined int             // the number of keys in batches that have not ended
	trying map[string]bool // the keys that are being checked for a batch, or are in one
}

type deleteBatch struct {
	keys       []*batchedKey
	full, done chan struct{}
}

// batchedKey is an object that has passed all checks except the last one at the destination.
type batchedKey struct {
	batchdelete.Entry
	// prunes is set for one of the deleted objects in each directory. It prunes for all of them.
	prunes bool
}

// newDeleteBatcher returns nil if the task must delete its objects individually.
func (t *taskRun) newDeleteBatcher() *deleteBatcher {
	deleter := batchdelete.New(t.job.Destination)
	switch {
	case deleter == nil, t.task.Spares != "":
	case t.job.Histories != nil, t.job.filtersByRecordedTime(): // a listing does not show enough
	case t.policy.protected: // applications are known to be writing
	default:
		return &deleteBatcher{deleter: deleter, trying: map[string]bool{}}
	}
	return nil
}

// accepts reports whether an object should try a batch. The receiver may be nil.
func (d *deleteBatcher) accepts(o *store.Object) bool {
	return d != nil && d.deleter.Accepts(o)
}

// track counts key as trying until the returned function is called.
func (d *deleteBatcher) track(key string) (done func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.trying[key] = true
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.trying, key)
	}
}

// spanOf returns the size of a listing page that should contain all keys of a batch. It leaves room
// for the keys of other batches among them, and for as many objects that stay.
func (d *deleteBatcher) spanOf(keys []*batchedKey) (size int) {
	first, last := keys[0].Listed.Key, ""
	for _, k := range keys {
		first, last = min(first, k.Listed.Key), max(last, k.Listed.Key)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	for key := range d.trying {
		if first <= key && key <= last {
			size++
		}
	}
	return size + len(keys)
}

// join adds k to a batch, and returns when that has ended. The batch's first key calls run.
func (d *deleteBatcher) join(k *batchedKey, run func([]*batchedKey)) {
	d.mu.Lock()
	b, first := d.open, d.open == nil
	if first {
		b = &deleteBatch{full: make(chan struct{}), done: make(chan struct{})}
		d.open = b
	}
	b.keys = append(b.keys, k)
	d.joined++
	if len(b.keys) == batchdelete.MaxSize {
		d.open = nil
		close(b.full)
	}
	d.mu.Unlock()
	if !first {
		<-b.done
		return
	}
	d.awaitKeys(b)
	defer d.end(b)
	run(b.keys)
}

// awaitKeys returns when b is due, and takes no more keys.
func (d *deleteBatcher) awaitKeys(b *deleteBatch) {
	deadline := time.Now().Add(maxBatchWait)
	for seen, open := 1, true; open; {
		select {
		case <-b.full:
			return
		case <-time.After(batchQuiet):
		}
		d.mu.Lock()
		quiet := len(b.keys) == seen && len(d.trying) <= d.joined
		if d.open == b && (quiet || time.Now().After(deadline)) {
			d.open = nil
		}
		seen, open = len(b.keys), d.open == b
		d.mu.Unlock()
	}
}

func (d *deleteBatcher) end(b *deleteBatch) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.joined -= len(b.keys)
	close(b.done)
}

// tryBatch checks an object at the source, and passes it to a batch if nothing there protects it.
func (t *taskRun) tryBatch(ctx context.Context, listed *store.Object, waits func()) *batchedKey {
	defer t.deletes.track(listed.Key)()
	k := &batchedKey{Entry: batchdelete.Entry{Listed: listed}}
	if t.keepReason(listed) != "" {
		return k
	}
	why, err := t.outsideKeepReason(ctx, listed, true)
	if why != "" || err != nil {
		k.Err = err
		return k
	}
	checked := t.engine.Now()
	k.MayDelete = func(now *store.Object) bool {
		return t.changeReason(now, listed) == "" && t.engine.Now().Sub(checked) <= maxCheckAge
	}
	waits()
	t.deletes.join(k, func(keys []*batchedKey) { t.deleteBatch(ctx, keys) })
	return k
}

// deleteBatch deletes the objects that a new listing shows to be unchanged.
func (t *taskRun) deleteBatch(ctx context.Context, keys []*batchedKey) {
	entries := make([]*batchdelete.Entry, len(keys))
	for i, k := range keys {
		entries[i] = &k.Entry
	}
	t.deletes.deleter.Delete(ctx, t.requests.Destination(), entries, t.deletes.spanOf(keys))
	deleted, pruned := 0, map[string]bool{}
	for _, k := range keys {
		if !k.Deleted {
			continue
		}
		deleted++
		dir := parent(k.Listed.Key)
		k.prunes, pruned[dir] = !pruned[dir], true
	}
	t.engine.Log.Debug("ended a batch of deletions", "job", t.job.ID, "task", t.task.ID, "keys", len(keys), "deleted", deleted)
}
