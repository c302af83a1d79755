package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The records of a copy job identify the versions of the source and destination objects that the
// pass saw. A later pass carries the evidence of a copy only if it sees the same two versions.

// ownCtime returns a file's ctime, or the zero time if that is unknown or o is not a file.
func ownCtime(o *store.Object) time.Time {
	if !o.OwnWritten.IsZero() {
		return o.OwnWritten
	}
	return o.Written
}

// storedAt returns when a destination object was last written, by the destination's clock.
func storedAt(o *store.Object) time.Time {
	at := ownCtime(o)
	if at.IsZero() {
		at = o.ModTime
	}
	return record.ValidTime(at).UTC()
}

// lacksCtime reports whether src was read from a list cut, which does not record ctimes.
func (job *Job) lacksCtime(src *store.Object) bool { return src.Written.Equal(job.PassStart) }

// noteVersions records the versions of an object that the pass leaves as it is. dst may be nil.
func (job *Job) noteVersions(r *record.Record, src, dst *store.Object) {
	if job.Type != TypeCopy || dst == nil || src.Kind == store.KindSkipped {
		return
	}
	// A link has a different size in a bucket than on a file system.
	if src.Size != dst.Size && src.Kind == store.KindObject && dst.Kind != store.KindSymlink {
		return
	}
	if dst.ETag != r.Version {
		r.ETag = dst.ETag
	}
	if job.lacksCtime(src) && job.Source.Abilities().Scheme == "file" {
		return // the version of the source is unknown
	}
	r.StoredAt = storedAt(dst)
	noteSourceFile(r, job.listedCtime(src), src.Identity)
}

// noteSourceFile records a source file's ctime and inode number, unless the ctime is zero. Files that
// were changed together share a ctime, and neither repointing a link nor renaming a parent directory
// changes it, so only the inode number shows that a key now names another file.
func noteSourceFile(r *record.Record, ctime time.Time, inode int64) {
	if !ctime.IsZero() {
		r.SourceCtime, r.SourceInode = ctime, uint64(inode) //nolint:gosec // restores the unsigned number
	}
}

// listedCtime returns the ctime that a source file was listed with, or the zero time if it has none.
func (job *Job) listedCtime(src *store.Object) time.Time {
	if job.lacksCtime(src) {
		return time.Time{}
	}
	return record.ValidTime(ownCtime(src)).UTC()
}

// noteCopied records the versions of an object that the pass copied. src is its listing entry.
//
// The ctime of a destination file comes from the write itself. The listing that follows may be much
// later, and would show the ctime of any change that another program has made in the meantime.
func (job *Job) noteCopied(r *record.Record, src *store.Object, res *Result) {
	noteSourceFile(r, record.ValidTime(res.sourceCtime).UTC(), res.sourceIdentity)
	if r.SourceCtime.IsZero() {
		noteSourceFile(r, job.listedCtime(src), src.Identity)
	}
	if job.Destination.Abilities().KeepsModTime() {
		r.StoredAt = storedAt(&res.Destination)
	}
}

// listedStoredAt returns the time to add to the record of a write, given the object's entry in the
// listing that follows. It returns the zero time if the record already has a time, or if nothing
// shows that the entry is the version that was written.
func (job *Job) listedStoredAt(wrote *written, listed *store.Object) time.Time {
	if job.Destination.Abilities().KeepsModTime() {
		return time.Time{}
	}
	if equal, _, _ := wrote.Sums.Match(listed.Sums); !equal && (wrote.ETag == "" || wrote.ETag != listed.ETag) {
		return time.Time{}
	}
	return storedAt(listed)
}

// withCtime returns src with its ctime and inode number, if it is a file that was read from a list
// cut. If the file cannot be examined, withCtime returns src, and its record carries no evidence.
func (w *keyWorker) withCtime(ctx context.Context, src *store.Object) *store.Object {
	if !w.job.lacksCtime(src) || w.job.Source.Abilities().Scheme != "file" {
		return src
	}
	now, err := w.statSource(ctx, src)
	if err != nil {
		return src
	}
	fresh := *src
	fresh.Written, fresh.Identity = now.Written, now.Identity
	return &fresh
}
