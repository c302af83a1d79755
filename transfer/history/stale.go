package history

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Users restore an object by removing its delete marker, which leaves a stale marker at the destination.
// A marker holds no data, so this is the one difference that a job can be allowed to repair.

// maxStale is the maximum number of stale markers that one history may have.
const maxStale = 10000

// skipStale advances dst if its entry, which has no counterpart at the source, is a marker that could be
// removed. It reports whether it did.
func (a *aligner) skipStale(dst *cursor) bool {
	d := dst.entry
	// Without versioning, a write could give the ID "null" to a version before the removal arrives.
	if !d.Marker || d.ID == store.NullVersion && !a.Stores.DestinationState.Enabled {
		return false
	}
	if a.stale == nil {
		a.stale = &Difference{Reason: fmt.Sprintf("%sits %s is not at the source", differsPrefix, describe(d)), stale: new([]string)}
	}
	if len(*a.stale.stale) == maxStale {
		return false
	}
	*a.stale.stale = append(*a.stale.stale, d.ID)
	dst.next()
	return true
}

// StaleMarkers returns the IDs of the markers whose removal would resolve an error from Align, or nil.
func StaleMarkers(err error) []string {
	if difference, ok := errors.AsType[*Difference](err); ok && difference.stale != nil {
		return *difference.stale
	}
	return nil
}

// RemoveStale removes the destination's stale markers after Align has found some, and then aligns the
// histories again. It also returns the number of markers that it removed.
func (r *Replay) RemoveStale(ctx context.Context) (pending Pending, removed int, err error) {
	remover, ok := r.Stores.Destination.(store.VersionRemover)
	if !ok {
		return pending, 0, differs("it has delete markers that the source lacks, and the store cannot remove them")
	}
	// The source is listed last, so that it has every marker that another task has copied.
	if err := r.listDestination(ctx); err != nil {
		return pending, 0, err
	}
	if err := r.readSource(ctx); err != nil {
		return pending, 0, r.Engine.SourceError(err)
	}
	pending, err = r.align(ctx)
	stale := StaleMarkers(err)
	if stale == nil {
		return pending, 0, err
	}
	for _, id := range stale {
		if err := r.step(ctx); err != nil {
			return pending, removed, err
		}
		err := r.Requests.Retry(ctx, func() error {
			return r.Requests.Destination().Call(ctx, request.OpDelete, func(ctx context.Context) error {
				return remover.RemoveVersion(ctx, r.key, id)
			})
		})
		if err != nil {
			return pending, removed, err
		}
		removed++
	}
	if err := r.listDestination(ctx); err != nil {
		return pending, removed, err
	}
	pending, err = r.align(ctx)
	return pending, removed, err
}
