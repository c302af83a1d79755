package transfer

import (
	"cmp"
	"context"
	"io/fs"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/restrict"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file connects package restrict to the engine. A scan restricts the directories that it lists, before it
// cuts the keys in them, and leaves the files to a task. Any other task checks a directory before it writes there.

// newRestricter returns the Restricter of a task, or nil unless the job copies between file systems with modes.
func (e *taskEnv) newRestricter() *restrict.Restricter {
	job := e.job
	from, fromFiles := job.Source.(store.RightsReader)
	to, toFiles := job.Destination.(store.Restricter)
	if !fromFiles || !toFiles || job.Type != TypeCopy {
		return nil
	}
	return restrict.New(restrict.Options{
		Source: from, Destination: to, Submitted: cmp.Or(job.Submitted, job.PassStart), Examined: job.PrevStart,
		KeepsOwner: job.Keep.Owner, ACLsDue: job.ACLsDue, ArrivedSince: cmp.Or(e.passArrivals(), job.PassStart),
		Protects: e.protectsKey, Recall: e.recallFile,
		Retry: func(ctx context.Context, call func() error) error {
			return e.requests.Retry(ctx, func() error {
				if err := e.requests.CheckLease(ctx); err != nil {
					return err
				}
				return call()
			})
		},
	})
}

// AwaitSubmission must be called before a job's destination directory is created outside a task.
func AwaitSubmission(submitted time.Time) { restrict.AwaitSubmission(submitted) }

// recallFile implements restrict.Options.Recall.
func (e *taskEnv) recallFile(src, dst *store.Object) restrict.History {
	if e.ledger == nil {
		return restrict.History{SourceChanged: e.job.Follower} // It gets the keys of events.
	}
	recorded, sameSource, sameCopy, copied := e.ledger.Changes(e.job.versionsRecord(src, dst))
	return restrict.History{Recorded: recorded, SourceChanged: recorded && !sameSource, AsWritten: copied && sameCopy}
}

// mayBeTooOpen reports whether dst, which counts as equal to src, may have rights that src has lost.
func (e *taskEnv) mayBeTooOpen(src, dst *store.Object) bool {
	switch {
	case e.restricter == nil, dst == nil, !areObjects(src, dst):
		return false
	case e.policy.refreshesAccess: // The copy gets all changes of its source's mode.
		return false
	case e.policy.keepsExisting && !looksLike(dst, src): // It may not be a copy at all.
		return false
	}
	return e.restricter.Suspects(src, dst)
}

// settleEqual is like refresh, but first restricts the copy if that is needed. src describes the file as it is now.
func (w *keyWorker) settleEqual(ctx context.Context, it *item, src *store.Object, done *keyResult) (*keyResult, error) {
	if src.Written.Before(it.src.Written) { // The listing's time covers a directory that was moved into place.
		moved := *src
		moved.Written, moved.OwnWritten = it.src.Written, src.Written
		src = &moved
	}
	if w.mayBeTooOpen(src, it.dst) {
		changed, err := w.restricter.File(ctx, src, it.dst)
		if err != nil {
			return w.settleError(ctx, it.src, err)
		}
		if !changed.IsZero() && !done.Record.StoredAt.IsZero() {
			done.RestrictedAt = record.ValidTime(changed).UTC()
		}
	}
	w.noteEqualXattrs(it.src, &done.Record)
	return w.refresh(ctx, it, done)
}

// restrictOutdated restricts the earlier copy of a file that could not be copied again. The key has already
// failed, so errors are ignored. A source that has been closed to this process fails in that way.
func (w *keyWorker) restrictOutdated(ctx context.Context, it *item) {
	mayBeAnothers := w.policy.mayKeep || w.policy.keepsNewer || w.job.OnlyCopy != nil || w.job.Move != nil
	if w.restricter == nil || it.dst == nil || mayBeAnothers {
		return
	}
	src, srcErr := w.restricter.Source.StatRights(it.src.Name())
	dst, dstErr := w.restricter.Destination.StatRights(it.key())
	if srcErr == nil && dstErr == nil && w.restricter.Suspects(&src, &dst) {
		_, _ = w.restricter.File(ctx, &src, &dst)
	}
}

// restrictParents restricts the directories above key. The directory around a single file is no copy.
func (e *taskEnv) restrictParents(ctx context.Context, key string) error {
	if e.restricter == nil || e.job.SingleKey != nil {
		return nil
	}
	return e.restricter.Parents(ctx, key)
}

// restrictChanged restricts the directory that a changed key names, if it names one. The key may come from outside.
func (e *taskEnv) restrictChanged(ctx context.Context, key string) error {
	dir, isDir := strings.CutSuffix(key, "/")
	switch {
	case !isDir, !fs.ValidPath(strings.ToValidUTF8(dir, "?")):
		return nil
	case dir == ".":
		return e.restrictParents(ctx, "")
	}
	return e.restrictParents(ctx, key)
}

// observeDirs returns the store.ListOptions.OnDir for a scan's listing of the source, which may be nil.
func (e *taskEnv) observeDirs() func(store.Object) {
	if e.restricter == nil || e.task.Kind != Scan {
		return nil
	}
	return e.restricter.NoteDir
}

// restrictListed restricts the destination's entry in p if it is a directory. It returns an error only if the
// task must end.
func (s *scanRun) restrictListed(ctx context.Context, p listing.Pair) error {
	switch {
	case s.restricter == nil:
		return nil
	case p.Dst == nil || p.Dst.Kind != store.KindDir:
		s.restricter.Passed(p.Key())
		return nil
	}
	return s.logUnrestricted(ctx, p.Dst.Key, s.restricter.ListedDir(ctx, p.Dst, p.Src != nil))
}

// restrictRoot is like restrictListed for the root, which no listing has.
func (t *taskRun) restrictRoot(ctx context.Context) error {
	if t.task.From != "" {
		return nil
	}
	return t.logUnrestricted(ctx, "", t.restrictParents(ctx, ""))
}

// logUnrestricted logs the error for a directory, which has no record, and returns it if the task must end. Any
// write to that directory fails with the same error.
func (t *taskRun) logUnrestricted(ctx context.Context, dir string, err error) error {
	if err == nil || ctx.Err() != nil || request.IsAborted(err) {
		return err
	}
	t.engine.Log.Warn("a directory at the destination is open to more users than its source, so nothing is copied into it",
		"job", t.job.ID, "directory", "/"+dir, "error", err)
	return nil
}
