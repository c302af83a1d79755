package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/backlog"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Size and modification time identify a destination object only if its write was verified. An
// object that was corrupted on the way can have the right size, and its modification time is the
// one that Brigade set. The functions in this file compare such objects by content.

// compareForRetry is like compare, for a key in a list task. In a retry, class is the class of the
// key's earlier failure.
func (t *taskRun) compareForRetry(src, dst *store.Object, class string) compare.Result {
	v := t.compare(src, dst)
	failed := t.task.Retry || class != ""
	if !failed || t.job.Type != TypeCopy || t.job.Histories != nil || dst == nil || src.Kind == store.KindDir || !t.job.distrusts(class) {
		return v
	}
	if equal, known, _ := src.Sums.Match(dst.Sums); known && equal && class != string(store.Mismatch) && v == compare.Equal {
		return compare.Equal
	}
	return compare.Differs
}

// distrusts reports whether the destination object can no longer be trusted after its key failed
// with the given class. With "compare: missing", existing objects are accepted as they are, unless
// a mismatch shows that this job may have written the object.
func (job *Job) distrusts(class string) bool {
	return job.Compare != "missing" || class == string(store.Mismatch)
}

// mayBeUnverified reports whether this job may have written a destination object without verifying
// it afterward.
func (t *taskRun) mayBeUnverified(key string, dst *store.Object) bool {
	if !t.task.Takeover && t.job.Carried == nil {
		return false // the common case
	}
	if t.job.Type != TypeCopy || t.job.Verify != "checksum" || dst.Kind != store.KindObject {
		return false
	}
	since, doubted := t.job.Carried.Since(key)
	if t.task.Takeover && !doubted {
		since, doubted = t.startTime(), true
	}
	if !doubted {
		return false
	}
	written, known := t.job.writtenSince(dst, since.Add(-clockSlack))
	return written || !known
}

// clockSlack is the allowed error in the clock offset between the source and the destination, which
// is measured when a pass begins. Stores report their time in whole seconds, and the response takes
// a round trip.
const clockSlack = 10 * time.Second

// writtenSince reports whether dst was stored at or after since, which is a time on the source's
// clock. known is false if the destination does not report when it stored the object.
func (job *Job) writtenSince(dst *store.Object, since time.Time) (written, known bool) {
	at := dst.Written
	if at.IsZero() {
		if job.Destination.Abilities().KeepsModTime() {
			// ModTime was copied from the source, so it does not show when the object was stored.
			return false, false
		}
		at = dst.ModTime
	}
	since = since.Add(job.Skew)
	if at.Nanosecond() == 0 {
		since = since.Truncate(time.Second)
	}
	return !at.Before(since), true
}

// compareUnverified compares the content of an object whose write may never have been verified, or
// whose job hashes files. It uses a checksum that both stores report, or else reads the content. It
// also returns the check that decided the result. If the content cannot be read, the object is
// copied again.
func (t *taskRun) compareUnverified(ctx context.Context, src, dst *store.Object) (v compare.Result, check contentCheck, err error) {
	if src.Size != dst.Size {
		return compare.Differs, check, nil
	}
	if equal, known, by := src.Sums.Match(dst.Sums); known {
		return compare.EqualIf(equal), contentCheck{by: by}, nil
	}
	full, err := t.statSource(ctx, src)
	if err != nil {
		return compare.Undecided, check, err
	}
	if full.Size != dst.Size {
		return compare.Differs, check, nil
	}
	if t.job.hashesFiles() && representsLink(&full) && dst.Kind == store.KindObject && !representsLink(dst) {
		return compare.Differs, check, nil // the copy of a link is a link, not a file that holds its target
	}
	if equal, known, by := full.Sums.Match(dst.Sums); known {
		return compare.EqualIf(equal), contentCheck{by: by}, nil
	}
	equal, read, err := t.contents().compareBytes(ctx, &full, dst)
	switch {
	case err == nil:
		return compare.EqualIf(equal), read, nil
	case ctx.Err() != nil || request.IsAborted(err):
		return compare.Undecided, check, err
	}
	return compare.Differs, check, nil
}

// copiedAgain is the reason recorded for a key that was copied because it failed in an earlier
// pass.
const copiedAgain = "failed in the previous pass"

// LoadBacklog reads the work that earlier passes of a job left undone. See [backlog.Load].
func LoadBacklog(ctx context.Context, spool Spool, job *Job, undone []backlog.Entry, unread func(error)) (*backlog.Backlog, error) {
	return backlog.Load(ctx, spool, backlog.Options{FromList: job.List != nil, Distrusts: job.distrusts}, undone, unread)
}
