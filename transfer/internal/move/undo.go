package move

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// maxNewerEntries is how far below a delete marker the moved version is searched for.
const maxNewerEntries = 20

// checkDeletion returns an error if a server has ignored the condition of the deletion of src, and
// hidden a newer version. It undoes that if it can.
func (m *mover) checkDeletion(ctx context.Context, src *store.Object) error {
	source, ok := m.source.Raw.(store.VersionSource)
	if !ok || !store.MayIgnoreHeaders(m.source.Raw) {
		return nil
	}
	if src.Features&store.FeatureVersions == 0 && !m.env.SourceKeepsVersions(ctx) {
		return nil
	}
	marker, err := m.findMarker(ctx, source, src)
	if request.IsAborted(err) {
		return err
	}
	if marker == "" {
		return nil // If the versions cannot be listed, the bucket still has them.
	}
	const problem = "the source object was overwritten just as it was deleted"
	err = errors.ErrUnsupported
	if remover, ok := source.(store.VersionRemover); ok {
		err = m.callSource(ctx, func(ctx context.Context) error { return remover.RemoveVersion(ctx, m.key, marker) })
	}
	if err != nil {
		return fmt.Errorf("%s; remove the delete marker %s to restore it: %w", problem, marker, err)
	}
	return &refusal{store.Changed, problem + ", so the deletion was undone"}
}

// findMarker returns the ID of the delete marker that hides both src and a newer version, or "".
func (m *mover) findMarker(ctx context.Context, source store.VersionSource, src *store.Object) (id string, err error) {
	history, err := versions.Read(ctx, source, m.key, versions.Options{Call: versions.Through(m.source)})
	if err != nil {
		return "", err
	}
	since, seen := storedAt(src).Truncate(time.Second), 0
	for v, err := range history.Newest(ctx) {
		seen++
		switch {
		case err != nil:
			return "", err
		case seen == 1 && v.Marker:
			id = v.ID
		case seen == 1, seen > maxNewerEntries, v.Marker: // Another client has had the last word.
			return "", nil
		case v.ETag == src.ETag && seen > 2:
			return id, nil
		case v.ETag == src.ETag, v.ModTime.Before(since): // With versioning suspended, the marker has replaced src.
			return "", nil
		}
	}
	return "", nil
}
