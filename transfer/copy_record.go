package transfer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// whySkipped returns why a fresh listing would now filter out an object that was due to be copied,
// or "" if it would not.
func whySkipped(res *Result) string {
	switch {
	case res.Err == nil:
		return ""
	case res.Source.Kind == store.KindSkipped && res.Source.Err == nil:
		return res.Source.Reason
	case isSourceErr(res.Err):
		return store.WhySkipped(res.Err)
	}
	return ""
}

// settleCopy converts the result of a copy into counts and a record.
func (w *keyWorker) settleCopy(src *store.Object, res *Result) *keyResult {
	reason := ""
	if res.Err != nil {
		reason = res.Err.Error()
	}
	if why := whySkipped(res); why != "" {
		done := w.settle(src, record.Filtered, why)
		done.Counts.BytesMoved, done.Record.Attempts = res.Moved, res.Attempts
		return done
	}
	// An object that changed during every attempt was not copied. It counts as failed, with its own
	// class, and is retried like any other failure.
	if res.Outcome == record.Failed || res.Outcome == record.Changed {
		failed := *src
		failed.Identity = cmp.Or(src.Identity, res.SourceIdentity) // The line of a list task lacks it.
		done := w.fail(&failed, string(store.ClassOf(res.Err)), reason)
		done.Counts.BytesMoved = res.Moved
		done.Record.Attempts = res.Attempts
		return done
	}
	if res.Outcome == record.Vanished {
		reason = vanishedReason(src, res.Err, reason)
	}
	now := src
	if res.Source.Key == src.Key {
		now = &res.Source // the version that was read
	}
	done := w.settle(src, res.Outcome, reason)
	done.Counts.BytesMoved = res.Moved
	r := &done.Record
	r.Version, r.Size, r.ModTime = now.ETag, now.Size, record.ValidTime(now.ModTime)
	r.How, r.Attempts, r.ETag, r.Grew = res.How, res.Attempts, res.Destination.ETag, res.Grew
	r.Source, r.Sent = res.SourceChecked, res.SentChecked
	if sums := res.Sums.Hex(); len(sums) > 0 {
		r.Sums = sums
	}
	if res.Outcome == record.Skipped && w.policy.protected {
		w.job.noteVersions(r, now, &res.Destination)
	}
	if res.Outcome == record.Copied {
		done.Counts.Copied, done.Counts.BytesCopied = 1, src.Size
		// Bytes beyond the listed size would look like those of a failed attempt. They are the target of a
		// link, or were added to the source after its listing.
		done.Counts.BytesMoved -= max(0, min(res.Moved, res.Destination.Size)-src.Size)
		w.job.noteCopied(r, src, res)
		if res.Tags != nil {
			w.noteTags(r, res.Tags)
		}
		if w.job.WriteOnly {
			r.Reason = record.ReasonUnlisted
		}
		r.Reason = record.JoinReasons(r.Reason, res.ETagMismatch)
		if r.IsVerified() {
			done.Counts.Verified = 1
		}
		if r.Lost = record.LossLines(res.Lost); len(r.Lost) > 0 {
			done.Counts.Lossy = 1
		}
		o := &res.Destination
		done.Wrote = &handler.Write{Key: src.Key, Kind: o.Kind, Size: o.Size, ETag: o.ETag, Sums: o.Sums}
		if res.Found && w.task.Takeover {
			done.Counts.Recovered, r.Recovered = 1, true
		}
	}
	return done
}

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
	if dst == nil || src.Kind == store.KindSkipped {
		return
	}
	if job.Compare == "missing" && !job.ProtectSince.IsZero() {
		return // An application's object must not pass for one that was found equal.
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
	noteSourceFile(r, record.ValidTime(res.SourceCtime).UTC(), res.SourceIdentity)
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

// withCtime returns src with its ctime, inode number and rights, if it is a file that was read from a
// list cut. If the file cannot be examined, withCtime returns src, and its record carries no evidence.
func (w *keyWorker) withCtime(ctx context.Context, src *store.Object) *store.Object {
	if !w.job.lacksCtime(src) || w.job.Source.Abilities().Scheme != "file" {
		return src
	}
	now, err := w.statSource(ctx, src)
	if err != nil {
		return src
	}
	fresh := *src
	fresh.Written, fresh.Identity, fresh.Rights = now.Written, now.Identity, now.Rights
	return &fresh
}

// settleCompared settles a key whose two objects compareByStat found to be equal.
func (w *keyWorker) settleCompared(src, dst *store.Object, check contentCheck) *keyResult {
	done := w.settlePresent(src, dst)
	r := &done.Record
	r.Sent, r.Reason = cmp.Or(check.by, r.Sent), cmp.Or(check.note, r.Reason)
	if r.Outcome == record.Copied && r.Sent != "" {
		done.Counts.Verified = 1
	}
	recordsSums := r.Outcome == record.Copied || w.policy.hashesFiles || w.job.RecordMD5
	if sums := check.sums.Hex(); len(sums) > 0 && recordsSums {
		r.Sums = sums
	}
	// With the option sse, the encryption that counts is not the source's.
	if check.headers != nil && store.WritePolicyOf(w.job.Destination).Options.SSE == "" {
		r.Refreshed, r.Lost = slices.Clip(headerLosses), record.MergeLosses(r.Lost, record.LossLines(check.headers.lost))
	}
	if check.headers != nil && w.job.Same.Wanted {
		r.NoteEqualHeaders()
	}
	return done
}

// settlePresent settles a key that already exists at the destination. An object that a previous
// owner of the task wrote during this pass counts as copied.
func (t *taskRun) settlePresent(src, dst *store.Object) *keyResult {
	if !t.task.Takeover || !t.mayHaveWritten(src, dst) {
		done := t.settle(src, record.Skipped, "")
		noteSkipped(&done.Record, src, dst)
		t.noteChangedValues(&done.Record, src, dst)
		t.job.noteVersions(&done.Record, src, dst)
		return done
	}
	done := t.settle(src, record.Copied, "")
	done.Counts.Copied, done.Counts.Recovered, done.Counts.BytesCopied = 1, 1, src.Size
	t.job.noteVersions(&done.Record, src, dst)
	done.Record.Recovered, done.Record.ETag, done.Record.Listed = true, dst.ETag, true
	if _, known, by := src.Sums.Match(dst.Sums); known {
		done.Record.Sent, done.Counts.Verified = by, 1
	}
	return done
}

// mayHaveWritten reports whether dst is recent enough to come from a previous owner of the task.
func (t *taskRun) mayHaveWritten(src, dst *store.Object) bool {
	written, _ := t.job.writtenSince(dst, t.startTime())
	return written || t.job.mayHaveStamped(src, dst)
}

// writtenThisPass reports whether dst was stored after this pass began, by the destination's clock.
func (job *Job) writtenThisPass(dst *store.Object) bool {
	written, _ := job.writtenSince(dst, job.PassStart)
	return written
}
