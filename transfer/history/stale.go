package history

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Users restore an object by removing its delete marker, which leaves a stale marker at the destination.
// A marker holds no data, so a job can be allowed to remove it, instead of copying the version again.

// maxStale is the maximum number of stale markers that one history may have.
const maxStale = 10000

// noteStray notes a surplus entry that follows the copy of the source's oldest entry.
func (a *aligner) noteStray(d *store.Version) {
	if a.isRemovable(d) && len(a.stale) < maxStale {
		a.stale = append(a.stale, d.ID)
	} else {
		a.hasStrays = true
	}
}

// isRemovable reports whether d is a marker that can safely be deleted by its ID.
func (a *aligner) isRemovable(d *store.Version) bool {
	switch {
	case !d.Marker:
		return false
	case d.ID != store.NullVersion:
		return true
	case store.SoftwareOf(a.Stores.Destination) == store.SoftwareMinIO:
		return false // It would replace the null marker with a new one, which hides the current version.
	}
	// Without versioning, a write could give the ID "null" to a version before the removal arrives.
	return a.Stores.DestinationState.Enabled
}

// RemoveStale removes the destination's stale markers if Pending.Stale is set, and then aligns the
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
	if err != nil || !pending.Stale {
		return pending, 0, err
	}
	for _, id := range r.stale {
		if err := r.step(ctx); err != nil {
			return pending, removed, err
		}
		if err := r.removeMarker(ctx, remover, id); err != nil {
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

// removeMarker removes one of the destination's markers. If a response is lost, the request is repeated,
// which versitygw rejects because the ID no longer exists. A listing then decides.
func (r *Replay) removeMarker(ctx context.Context, remover store.VersionRemover, id string) error {
	failure := r.Requests.Retry(ctx, func() error {
		return r.Requests.Destination().Call(ctx, request.OpDelete, func(ctx context.Context) error {
			return remover.RemoveVersion(ctx, r.key, id)
		})
	})
	if failure == nil || request.IsAborted(failure) || r.listDestination(ctx) != nil {
		return failure
	}
	for d, err := range r.dst.Oldest(ctx) {
		if err != nil || d.ID == id {
			return failure
		}
	}
	return nil
}
