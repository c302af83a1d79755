package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The previous owner of a deletion task may have deleted thousands of objects without a record. Each of
// them would cost its checks again, and would make its batch fail. A listing finds them instead.

// sweepForDeleted returns the sweep that shows which of a task's keys still exist, or nil if each key
// needs its own checks.
func (t *taskRun) sweepForDeleted(keys []string) *listing.Sweep {
	switch {
	case !t.task.Takeover, t.deletes == nil:
		return nil
	case t.job.trash() != "": // The record of a deleted object names its copy in the trash.
		return nil
	}
	return listing.NewSweep(t.requests.Destination(), keys, listing.ByListing)
}

// isDeletedAlready reports whether the result of sweepForDeleted shows that key no longer exists. It trusts
// the listing only where a batch would.
func (t *taskRun) isDeletedAlready(ctx context.Context, remaining *listing.Sweep, key string) (bool, error) {
	if remaining == nil || !t.deletes.deleter.Supports(key) {
		return false, nil
	}
	listed, known, err := remaining.Find(ctx, key)
	return known && listed == nil, err
}

// settleDeletedEarlier is remove for an object that the destination no longer lists after a takeover.
func (w *keyWorker) settleDeletedEarlier(ctx context.Context, listed *store.Object, cause string) (*keyResult, error) {
	w.noteDeletion(listed.Key)
	// One such object prunes for all in its directory, and is not settled before it has.
	_, pruned := w.deletes.prunedAfterTakeover.LoadOrStore(parent(listed.Key), true)
	return w.settleRemoval(ctx, listed, removal{cause: cause, gone: true, asked: true}, !pruned)
}
