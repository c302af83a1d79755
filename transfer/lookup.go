package transfer

import (
	"context"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// listEntry holds the information that a key list gives about one key.
type listEntry struct {
	size    int64  // in bytes; -1 if not given
	digest  string // as in keylist.Line; "" if not given
	problem string // why the line is invalid; "" for a line that names an object
	found   bool   // the object has been found at the source

	// The entries that a listSweeper has found. source is nil unless it has found one. copy is nil if the
	// destination lacks the key, and counts only with copyKnown.
	source, copy *store.Object
	copyKnown    bool
}

// listEntryOf recovers a listEntry from the record of a failed key.
func listEntryOf(r *record.Record) *listEntry {
	n := &listEntry{size: -1, digest: string(r.WantMD5)}
	if r.Class == record.ClassInvalidLine {
		n.problem = r.Reason
	}
	if r.WantSize != nil {
		n.size = *r.WantSize
	}
	return n
}

// note saves in r the information that a retry needs.
func (n *listEntry) note(r *record.Record, o *store.Object) {
	r.Origin = o.Origin
	if n.size >= 0 {
		r.WantSize = &n.size
	}
	if n.digest != "" {
		r.WantMD5 = []byte(n.digest)
	}
}

// statListEntry looks up a key from a key list at the source and the destination. It returns a result
// if that settles the key. Otherwise it fills in the item as a scan of the listings would have.
func (w *keyWorker) statListEntry(ctx context.Context, it *item) (*keyResult, error) {
	if it.listEntry.problem != "" {
		return w.fail(it.src, record.ClassInvalidLine, it.listEntry.problem), nil
	}
	destination := destinationLookup{worker: w, item: it}
	var now store.Object
	var err error
	switch listed := it.listEntry.listedSource(); {
	case listed != nil:
		now = *listed
	case w.mayFetch(it) && destination.isAbsent(ctx):
		now, it.fetched, err = objectcopy.Fetch(ctx, w.copyEnv(), it.src)
	default:
		now, err = w.statSource(ctx, it.src)
	}
	if err != nil {
		return w.settleError(ctx, it.src, sourceErr(err))
	}
	it.listEntry.found = true
	now.Key, now.Origin = it.src.Key, it.src.Origin
	if reason := it.listEntry.differs(&now); reason != "" {
		return w.fail(it.src, string(store.Mismatch), reason), nil
	}
	now.Sums = it.listEntry.expectedSums(now.Sums)
	it.src = &now
	if reason := w.job.excludeReason(&now); reason != "" {
		return w.settle(&now, record.Filtered, reason), nil
	}
	dst, err := destination.result(ctx)
	switch {
	case store.ClassOf(err) == store.NotFound:
		it.verdict = compare.Absent
		return nil, w.reserveListed(ctx, it)
	case err != nil:
		return w.settleError(ctx, it.src, err)
	}
	dst.Key = now.Key
	it.dst, it.verdict = &dst, w.objects.compareListed(&now, &dst, it.failedClass)
	return nil, w.reserveListed(ctx, it)
}

// destinationLookup looks up an item's key at the destination when that is first needed.
type destinationLookup struct {
	worker *keyWorker
	item   *item

	done   bool
	object store.Object
	err    error
}

func (l *destinationLookup) result(ctx context.Context) (store.Object, error) {
	switch entry := l.item.listEntry; {
	case l.done:
		return l.object, l.err
	case entry.copyKnown && entry.copy == nil:
		return store.Object{}, errNotLookedUp
	case entry.copyKnown:
		return *entry.copy, nil
	}
	w, key := l.worker, l.item.key()
	l.done = true
	l.object, l.err = w.lookUp(ctx, key, l.item.failedClass != "" || w.task.Takeover)
	if l.err == nil {
		l.err = objectcopy.CheckSpelling(ctx, w.copyEnv(), key) // The object may be that of another key.
	}
	return l.object, l.err
}

func (l *destinationLookup) isAbsent(ctx context.Context) bool {
	_, err := l.result(ctx)
	return store.ClassOf(err) == store.NotFound
}

// mayFetch reports whether one request may both look up and read an item that the destination lacks.
// Its content must be wanted whatever the response says, and the copy must not wait with the response open.
func (w *keyWorker) mayFetch(it *item) bool {
	_, fetches := w.job.Source.(store.Fetcher)
	switch {
	case !fetches, !w.readsNewObjects():
		return false
	case w.job.Filter.LimitsTime(), w.job.Filter.LimitsSize():
		return false
	case it.turn.Pending(): // The quota may have no room for it.
		return false
	case it.listEntry.size < 0: // Bandwidth can be reserved only for a known size.
		return it.reservation == nil
	}
	return it.listEntry.size < w.multipartThreshold()
}

// checkDestinationOnly checks the destination for a key that is in a verify job's list but not at
// the source. If the key exists there, it counts as a difference.
func (w *keyWorker) checkDestinationOnly(ctx context.Context, it *item, gone *keyResult) (*keyResult, error) {
	if !w.traits.ReadOnly || it.listEntry == nil {
		return gone, nil
	}
	_, err := w.requests.Destination().Stat(ctx, it.src.Key)
	if store.ClassOf(err) == store.NotFound {
		return gone, nil
	}
	if done, err := w.settleError(ctx, it.src, err); done != nil || err != nil {
		return done, err
	}
	return w.fail(it.src, classDiffers, "exists only at the destination"), nil
}

// reserveListed reserves bandwidth for an item that will be copied. An undecided item reserves it
// after the comparison instead.
func (w *keyWorker) reserveListed(ctx context.Context, it *item) error {
	if w.traits.ReadOnly || it.verdict == compare.Undecided || it.verdict == compare.Equal {
		return nil
	}
	if it.fetched != nil { // Any reservation was filled for the size in the list.
		return nil
	}
	return w.reserveInSlot(ctx, it)
}

// differs describes how o differs from the list entry, or returns "" if it matches.
func (n *listEntry) differs(o *store.Object) string {
	if n.size >= 0 && n.size != o.Size {
		return fmt.Sprintf("the list gives a size of %d B, but the source reports %d B; correct the size in the list or omit it", n.size, o.Size)
	}
	sums := keylist.SumsOfDigest(n.digest)
	if equal, known, by := sums.Match(o.Sums); known && !equal {
		return fmt.Sprintf("the list gives the MD5 %s, but the source reports %s", sums.Hex()[by], o.Sums.Hex()[by])
	}
	return ""
}

// expectedSums returns the checksums that the content must have, given those that the source reports.
// A copy checks only one, so a digest in the list replaces the others.
func (n *listEntry) expectedSums(reported store.Checksums) store.Checksums {
	if n.digest == "" {
		return reported
	}
	return keylist.SumsOfDigest(n.digest)
}

// reasonRecreated is the reason recorded for a key that vanished and then existed again.
const reasonRecreated = "the object was deleted and created again while it was being copied"

// confirmVanished settles a key that appeared in a listing or key list but was not found by Stat or
// Open. If the source still lists the key, it has not vanished, and it fails instead. Either the
// listing shows a name under which the object cannot be read, for example because characters were
// replaced, or the "not found" response was wrong.
func (w *keyWorker) confirmVanished(ctx context.Context, it *item, gone *keyResult) (*keyResult, error) {
	const reason = "the source lists this key, but reports that the object does not exist"
	src, a := it.src, w.job.Source.Abilities()
	switch {
	case w.job.SingleKey != nil || a.Order != store.OrderBytes:
		return gone, nil
	case strings.ContainsRune(src.Key, utf8.RuneError) && it.listEntry == nil && !a.ListsExactNames():
		// The listing replaced characters in the name, so the real key cannot be looked up in it.
		return w.fail(src, string(store.Mismatch), reason+
			"; the listing appears to substitute U+FFFD for characters that it cannot represent, so copy the object "+
			"under a different name"), nil
	case !a.ListsByKeys: // the source cannot list a single key
		return gone, nil
	}
	for try := 1; try <= listingTries; try++ {
		if try > 1 {
			if err := w.engine.Sleep(ctx, time.Duration(try-1)*listing.LagPause); err != nil {
				return nil, err
			}
		}
		listed, err := listing.ContainsName(ctx, w.requests.Source(), src.Key)
		switch {
		case ctx.Err() != nil:
			return nil, context.Cause(ctx)
		case err != nil && request.IsAborted(err), w.job.Order.Side(err) != "" && it.listEntry == nil:
			return nil, err
		case it.listEntry != nil && (store.ClassOf(err) == store.Auth || w.job.Order.Side(err) != ""):
			// a job with a key list does not depend on a usable listing
			return gone, nil
		case err != nil:
			return w.fail(src, string(store.ClassOf(err)), "cannot confirm that the object was deleted from the source: "+sourceErr(err).Error()), nil
		case !listed:
			return gone, nil
		case w.policy.expectsChanges && w.existsAtSource(ctx, src.Key):
			return w.fail(src, string(store.Changed), reasonRecreated), nil
		}
	}
	return w.fail(src, string(store.Mismatch), reason), nil
}

// existsAtSource reports whether a single Stat finds key at the source.
func (t *taskRun) existsAtSource(ctx context.Context, key string) bool {
	_, err := t.requests.Source().StatOnce(ctx, key)
	return err == nil
}
