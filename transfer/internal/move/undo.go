package move

import (
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// maxNewerEntries is how far below a delete marker the moved version is searched for.
const maxNewerEntries = 20

// checkDeletion returns an error if the deletion of src from a bucket turns out to have been wrong,
// because it hit a newer version, or the copy under another name. It undoes the deletion if it can.
func (m *mover) checkDeletion(ctx context.Context, src *store.Object) error {
	copyGone := false
	if m.mayOverlap {
		_, err := m.destination.Stat(ctx, m.key)
		if request.IsAborted(err) {
			return err
		}
		copyGone = store.ClassOf(err) == store.NotFound
	}
	if !copyGone && !store.MayIgnoreHeaders(m.source.Raw) {
		return nil
	}
	marker, overwritten, err := m.findMarker(ctx, src)
	var problem string
	switch {
	case request.IsAborted(err):
		return err
	case overwritten:
		problem = "the source object was overwritten just as it was deleted"
	case copyGone:
		problem = "the copy disappeared from the destination just as the source object was deleted"
	default:
		return nil // If the versions cannot be listed, the bucket still has them.
	}
	remover, ok := m.source.Raw.(store.VersionRemover)
	if !ok || marker == "" {
		return &refusal{text: problem + "; neither side had it after the deletion, so check both sides and their older versions"}
	}
	err = m.callSource(ctx, func(ctx context.Context) error { return remover.RemoveVersion(ctx, m.key, marker) })
	if err != nil {
		return fmt.Errorf("%s; remove the delete marker %s to restore it: %w", problem, marker, err)
	}
	return &refusal{store.Changed, problem + ", so the deletion was undone"}
}

// findMarker returns the ID of the delete marker that hides src, or "" if the source has none or no
// longer has src. overwritten reports whether the marker also hides a newer version.
func (m *mover) findMarker(ctx context.Context, src *store.Object) (id string, overwritten bool, err error) {
	source, ok := m.source.Raw.(store.VersionSource)
	if !ok || src.Features&store.FeatureVersions == 0 && !m.env.SourceKeepsVersions(ctx) {
		return "", false, nil
	}
	history, err := versions.Read(ctx, source, m.key, versions.Options{Call: versions.Through(m.source)})
	if err != nil {
		return "", false, err
	}
	since, seen := storedAt(src).Truncate(time.Second), 0
	for v, err := range history.Newest(ctx) {
		seen++
		switch {
		case err != nil:
			return "", false, err
		case seen == 1 && v.Marker:
			id = v.ID
		case seen == 1, seen > maxNewerEntries, v.Marker: // Another client has had the last word.
			return "", false, nil
		case v.ETag == src.ETag:
			return id, seen > 2, nil
		case v.ModTime.Before(since): // With versioning suspended, the marker has replaced src.
			return "", false, nil
		}
	}
	return "", false, nil
}
