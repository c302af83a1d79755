package transfer

import (
	"cmp"
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// VersionOrigin describes a job's own copy of a version.
type VersionOrigin = history.Origin

// keyOrigins implements history.Origins.
type keyOrigins struct {
	records  EntryRecords
	key      string
	reversed history.Switch // see Job.Switch
	// sourceRules is set if the source decides which versions of the key should exist.
	sourceRules bool
	// keepsNull is set if no write or deletion replaces the destination's version with the null ID.
	keepsNull bool
}

// originsOf returns nil unless the job is a migration with records.
func (t *taskRun) originsOf(key string) history.Origins {
	job := t.job
	if job.Entries == nil || !job.Migrates {
		return nil
	}
	versioned := job.Histories.DestinationState.Enabled && !job.Histories.Unversioned(key)
	return keyOrigins{
		records: job.Entries, key: key, reversed: job.Switch, keepsNull: versioned && !strings.HasSuffix(key, "/"),
		// After a switch, the old server may be cleared out. A move removes versions that are still wanted.
		sourceRules: !t.protectsKey(key) && job.MovedObjects == nil,
	}
}

// MayBeErased implements history.Origins.
func (o keyOrigins) MayBeErased() bool { return o.sourceRules }

// OriginOf implements history.Origins. A version whose records cannot be read has no known origin, and stays.
// If those of a reversed switch cannot be read, the key fails, because the version could be revived unnoticed.
func (o keyOrigins) OriginOf(ctx context.Context, id, etag string) (history.Origin, error) {
	copyID, err := o.copyAtSwitch(ctx, id, etag)
	if err != nil || copyID == "" && id == store.NullVersion { // Another write may get the null ID.
		return history.Origin{}, err
	}
	origin, err := o.records.OriginOf(ctx, o.key, id)
	if err != nil && !request.IsAborted(err) {
		origin, err = history.Origin{}, context.Cause(ctx)
	}
	origin.SourceID = cmp.Or(origin.SourceID, copyID)
	return origin, err
}

// copyAtSwitch returns the ID of the source's copy of a version, if the job goes back and the version is an
// original. Otherwise it returns "".
func (o keyOrigins) copyAtSwitch(ctx context.Context, id, etag string) (string, error) {
	if o.reversed == nil || id == store.NullVersion && !o.keepsNull {
		return "", nil
	}
	return o.reversed.CopyOf(ctx, &store.Version{Object: store.Object{Key: o.key, ETag: etag}, ID: id})
}

// countsRevived reports whether the erased versions of a key keep the job from going back.
func (e *taskEnv) countsRevived(key string) bool {
	return e.job.Switch != nil && !e.job.Revives && !e.protectsKey(key)
}

// checkRemoved returns history.ErrRemovedSince if the job goes back, and src is an unchanged copy of an object
// that the destination no longer has. The job must not copy histories.
func (e *taskEnv) checkRemoved(ctx context.Context, src *store.Object) error {
	job := e.job
	switch {
	case job.Switch == nil, job.Revives, e.protectsKey(src.Key):
		return nil
	case job.hasDirectories(), strings.HasSuffix(src.Key, "/"): // Only objects in buckets count.
		return nil
	}
	written := storedAt(src)
	if job.lacksCtime(src) {
		written = src.ModTime
	}
	was, err := job.Switch.Find(ctx, &store.Version{Object: *src}, written)
	if was.Copied {
		return history.ErrRemovedSince
	}
	return err
}
