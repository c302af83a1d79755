// Package batchdelete deletes neighboring objects with two requests: a listing that shows them to be
// unchanged, and the deletion. A batch makes one attempt and decides nothing else. Its caller
// handles the objects that it leaves.
package batchdelete

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// MaxSize is the maximum number of objects in a batch. Servers accept 1,000, but MinIO deletes
	// them one after another. Small batches run in parallel, and end soon after their checks.
	MaxSize = 64
	// pageSlack is the number of extra entries in a batch's listing, which may start a little early.
	pageSlack = 16
	// missPenalty is the number of keys that bypass the batches for each key that a failed batch has
	// left. It limits the wasted requests if the keys are far apart, or if the server refuses.
	missPenalty = 20
)

// Deleter sends the batches of one store. It is safe for concurrent use.
type Deleter struct {
	store store.BatchDeleter

	mu     sync.Mutex
	bypass int // the number of further keys that Accepts turns down
}

// New returns nil if s cannot delete in batches, or cannot check a batch with one page of a listing.
func New(s store.Source) *Deleter {
	batches, ok := s.(store.BatchDeleter)
	if !ok {
		return nil
	}
	if a := s.Abilities(); !a.ListsByKeys || a.Order != store.OrderBytes {
		return nil
	}
	return &Deleter{store: batches}
}

// Supports reports whether a batch, and therefore its listing, can be trusted with key.
func (d *Deleter) Supports(key string) bool { return d.store.CanBatchDelete(key) }

// Accepts reports whether an object should try a batch. It must be called once for each object.
func (d *Deleter) Accepts(o *store.Object) bool {
	if o.ETag == "" || !d.Supports(o.Key) {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bypass > 0 {
		d.bypass--
		return false
	}
	return true
}

// Entry is an object in a batch, with its result.
type Entry struct {
	Listed *store.Object // the object as the caller has seen it
	// MayDelete reports whether the object may be deleted, given its entry in the new listing.
	MayDelete func(now *store.Object) bool

	Sent    bool // a request may have deleted the object
	Deleted bool
	Err     error // the error of a request, or the server's error for this object
}

// Delete lists the entries again, and deletes those that their MayDelete allows. via makes the
// requests to the Deleter's store. span is the number of keys that the store is expected to have
// from the lowest key of the entries to the highest.
func (d *Deleter) Delete(ctx context.Context, via request.Store, entries []*Entry, span int) {
	defer d.noteMisses(entries)
	passed := relist(ctx, via, entries, span)
	if len(passed) == 0 || via.Client().CheckLease(ctx) != nil {
		return
	}
	objects := make([]*store.Object, len(passed))
	for i, e := range passed {
		objects[i], e.Sent = e.Listed, true
	}
	var errs []error
	err := via.Call(ctx, request.OpDelete, func(ctx context.Context) error {
		results, err := d.store.DeleteBatch(ctx, objects)
		if err != nil {
			return err
		}
		errs = results
		if i := slices.IndexFunc(errs, isThrottled); i >= 0 { // The endpoint's breaker must see it.
			return errs[i]
		}
		return nil
	})
	for i, e := range passed {
		e.Err = err
		if errs != nil {
			e.Deleted, e.Err = errs[i] == nil, errs[i]
		}
	}
}

// relist returns those of the entries that may be deleted now. It reads only one page, because each
// further request would make the first page older.
func relist(ctx context.Context, via request.Store, entries []*Entry, span int) (passed []*Entry) {
	first := slices.MinFunc(entries, func(a, b *Entry) int { return strings.Compare(a.Listed.Key, b.Listed.Key) })
	page, err := listing.PageAt(ctx, via, first.Listed.Key, span+pageSlack)
	for _, e := range entries {
		e.Err = err
		i, found := slices.BinarySearchFunc(page, e.Listed.Key, func(o store.Object, key string) int {
			return strings.Compare(o.Key, key)
		})
		if found && e.MayDelete(&page[i]) {
			passed = append(passed, e)
		}
	}
	return passed
}

// noteMisses makes the next keys bypass the batches if a batch has left most of its entries.
func (d *Deleter) noteMisses(entries []*Entry) {
	missed := 0
	for _, e := range entries {
		if !e.Deleted && !e.IsThrottled() {
			missed++
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if 2*missed > len(entries) {
		d.bypass += missed * missPenalty
	}
}

// IsThrottled reports whether the entry should try another batch. Individual deletions would only
// add to the load of a server that throttles.
func (e *Entry) IsThrottled() bool { return isThrottled(e.Err) }

func isThrottled(err error) bool { return store.ClassOf(err) == store.Throttled }
