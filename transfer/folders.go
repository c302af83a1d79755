package transfer

import (
	"context"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A folder object is an empty object whose key ends in a slash. Most jobs only create those that are
// missing. Clients such as s3fs keep a directory's mode and owner there, so a migration between buckets
// also updates and deletes them.

// mirrorsFolders reports whether the job treats folder objects like other objects.
func (job *Job) mirrorsFolders() bool {
	betweenBuckets := !job.hasDirectories() && !job.Source.Abilities().HasDirectories()
	return job.Same.AllKinds && betweenBuckets
}

// isMirroredFolder reports whether the destination entry o is a folder object that the job may delete.
func (job *Job) isMirroredFolder(o *store.Object) bool {
	return isFolderObject(o) && job.mirrorsFolders()
}

// isStaleFolder reports whether a directory entry that only the destination lists is a difference. A real
// directory is one only if the job has copied it while it was empty. Pruning removes the others.
func (job *Job) isStaleFolder(p listing.Pair) bool {
	switch {
	case !job.Same.AllKinds, job.Filter != nil && job.Filter.NoDirMarkers:
		return false
	case job.hasDirectories():
		return p.EmptyDir && job.authorOf(p.Dst) != AuthorUnknown
	}
	return job.isMirroredFolder(p.Dst)
}

// mayHideExtras reports whether a directory that only the destination has cannot be read, and so may hold
// objects that the job covers.
func (job *Job) mayHideExtras(dir *store.Object) bool {
	return dir.Err != nil && job.Filter.FolderReason(dir.Key) == ""
}

const reasonUnreadableDir = "the directory cannot be read; make it readable, or exclude it"

// failsToEmpty reports whether dir is an unreadable directory whose objects the pass would have to delete.
func (e *taskEnv) failsToEmpty(dir *store.Object) bool {
	switch job := e.job; {
	case dir.Kind != store.KindDir, !job.Deletes.applied(), !job.mayHideExtras(dir):
		return false
	case job.Filter.SkipsDirectory(strings.TrimSuffix(dir.Key, "/")): // No include pattern can match in it.
		return false
	case job.Deletes.isShared(dir.Key), e.protectsKey(dir.Key): // It may be another job's, or an application's.
		return false
	}
	return !e.isRetired(dir.Key)
}

// unlistedPair returns the pair that listings would yield for an entry that only the destination has.
// dst may be nil.
func (t *taskRun) unlistedPair(ctx context.Context, dst *store.Object) (p listing.Pair, err error) {
	p.Dst = dst
	isDirectory := dst != nil && dst.Kind == store.KindDir && t.job.hasDirectories()
	if isDirectory && t.job.Same.AllKinds {
		p.EmptyDir, err = t.isEmptied(ctx, dst.Key)
	}
	return p, err
}

// isFolderObject reports whether a client has written the directory entry o, which is not the root. A server
// with real directories may also list those that it has created itself, but without a proper ETag.
func isFolderObject(o *store.Object) bool {
	if o.Kind != store.KindDir || o.Key == "" || strings.HasSuffix(o.ETag, "-0") {
		return false
	}
	return o.ETag != "" || o.Meta != nil // A Stat of an encrypted folder has no ETag on MinIO.
}

// refreshesFolder reports whether src is a folder object whose headers the job keeps up to date.
func (e *taskEnv) refreshesFolder(src *store.Object) bool {
	return src.Kind == store.KindDir && e.policy.refreshesHeaders && e.job.mirrorsFolders()
}

// folderMayDiffer reports whether two folder objects, or their histories, need a comparison of headers.
func (e *taskEnv) folderMayDiffer(src, dst *store.Object) bool {
	job := e.job
	switch {
	case !e.policy.auditsCopies || job.isOfUpload(src, dst):
		return false
	case e.protectsKey(src.Key): // Only a late write counts, because applications change the copy.
		return src.ModTime.After(dst.ModTime.Add(max(-job.Skew-skewNoise, 0)))
	}
	return job.writtenSinceLastPass(src) || e.lacksHeaderEvidence(src, dst)
}

// compareFolders is compareByStat for a folder object.
func (t *taskRun) compareFolders(ctx context.Context, src *store.Object) (compare.Result, contentCheck, *store.Object, error) {
	var check contentCheck
	now, err := t.statDestination(ctx, src.Key)
	switch {
	case err != nil:
		return compare.Undecided, check, nil, err
	case now == nil:
		return compare.Absent, check, nil, nil
	case now.Kind != store.KindDir, t.job.hasOldStamp(src, now):
		return compare.Differs, check, now, nil
	}
	v, err := t.compareHeaders(ctx, src, now, &check)
	return v, check, now, err
}

// retagReplacedFolder updates the tags of a folder object that has just been written over an older one.
// versitygw keeps the old tags if the write has none.
func (w *keyWorker) retagReplacedFolder(ctx context.Context, it *item, r *record.Record) error {
	replaced := it.dst != nil && w.refreshesFolder(it.src)
	if !replaced || !w.policy.refreshesTags || w.protectsKey(it.key()) {
		return nil
	}
	refresher := w.newTagRefresher(it)
	refresher.dst = nil // The listing is older than the write.
	_, err := refresher.refresh(ctx, r)
	return err
}

// trashFor returns the trash directory for o, or "" if o is deleted without a copy.
func (job *Job) trashFor(o *store.Object) string {
	if proof.IsFolderKey(o) {
		return ""
	}
	return job.trash()
}
