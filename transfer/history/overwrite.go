package history

import (
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// Even a bucket with versioning keeps only the latest write of some keys: MinIO and SeaweedFS keep no
// versions of folder markers, and MinIO none under the prefixes that its versioning excludes.

// isDirectory reports whether key names a folder marker.
func isDirectory(key string) bool { return key == "" || strings.HasSuffix(key, "/") }

// mayOverwrite reports whether a write may replace the destination's null version.
func (r *Replay) mayOverwrite() bool {
	return isDirectory(r.key) || matches(r.Stores.DestinationExcludes, r.key)
}

// isFlatFolder reports whether the key is a folder marker without data, of which the destination may keep
// no versions. Only its current state counts then.
func (r *Replay) isFlatFolder() bool {
	return isDirectory(r.key) && r.src.Bytes == 0 && !r.tail.hasVersions
}

// hasFolderState reports whether a folder marker is current in both stores, or in neither.
func (r *Replay) hasFolderState(ctx context.Context) (bool, error) {
	if r.src.Latest.Marker || r.tail.visible || r.dst.Len == 0 {
		return r.tail.visible != r.src.Latest.Marker, nil
	}
	// SeaweedFS keeps listing a delete marker as current after the folder has been created again.
	return versions.HasFolder(ctx, r.Stores.Destination, r.key, versions.Options{Call: versions.Through(r.Requests.Destination())})
}

// realign takes the place of confirm if the writes may have replaced entries. It builds a new log from
// what the destination lists now.
func (r *Replay) realign(ctx context.Context) error {
	if err := r.listDestination(ctx); err != nil {
		return err
	}
	pending, err := r.align(ctx)
	switch {
	case err != nil:
		return err
	case pending.Any() && !pending.Optional:
		return differs("it does not list the entries that were written")
	}
	if err := r.omitPending(ctx); err != nil || r.written == nil {
		return err
	}
	return r.log.update(ctx, func(entry *record.Record) error {
		if e, etag := entry.Entry, entry.ETag; e.State == record.EntryPresent && e.SourceID == r.written.Entry.SourceID {
			*entry = *r.written
			e.State, entry.Entry, entry.ETag, entry.Listed = record.EntryCopied, e, etag, true
		}
		return nil
	})
}
