package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// copyItem copies one object and settles its outcome, unless it returns errDeferred.
func (w *keyWorker) copyItem(ctx context.Context, it *item) (*keyResult, error) {
	if it.failedClass == classBlocked {
		if err := w.removeEmptyDirectories(ctx, it.key()); err != nil {
			return nil, err
		}
	}
	if _, escaped := w.job.Destination.(escape.Store); escaped && it.verdict != compare.Absent {
		var why string
		err := w.requests.Retry(ctx, func() (err error) {
			why, err = w.otherKeyReason(ctx, it.key())
			return err
		})
		if err != nil {
			return w.settleError(ctx, it.src, err)
		}
		if why != "" {
			return w.fail(it.src, string(store.Permanent), "not overwritten: "+why), nil
		}
	}
	if err := w.checkNesting(ctx, it); err != nil {
		return w.settleError(ctx, it.src, err)
	}
	env := *w.taskEnv
	env.committer, env.requests = w.copyCommitter, w.requests.WithReservation(it.reservation)
	c := newCopier(env, *it.src, it.dst, it.progress)
	if it.src.Size <= maxEarlyRelease {
		c.waiter = it
	}
	var err error
	if c.link, err = w.enterLinks(ctx, it); err != nil {
		return nil, err
	}
	defer c.link.Leave()
	began := w.job.copies.begin()
	if w.job.checksBeforeOverwrite() || w.job.keepsExisting() {
		res := w.replaceObject(ctx, c, it)
		return w.finishCopy(ctx, it, c, began, &res)
	}
	c.mayDefer = w.mayDeferWrite(c)
	err = c.copy(ctx)
	if d := c.deferred; d != nil {
		d.copier, d.began, it.deferred = c, began, d
		return nil, errDeferred
	}
	res := c.result(err)
	return w.finishCopy(ctx, it, c, began, &res)
}

// finishCopy settles the outcome of a copy. The argument began is the result of copyTracker.begin.
func (w *keyWorker) finishCopy(ctx context.Context, it *item, c *copier, began int64, res *Result) (*keyResult, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if request.IsAborted(res.Err) {
		return nil, res.Err // the error is not about this object
	}
	if err := w.job.copies.stop(began, res); err != nil {
		return nil, err
	}
	it.resumed = res.resumed
	w.job.noteLink(c.link, res)
	done := w.settleCopy(it.src, res)
	if done.record.Outcome == record.Skipped && w.job.isProtected() { // The content of the object that was kept is equal.
		return w.refresh(ctx, it.src, done)
	}
	// Keep the reason of a filtered object unchanged, because reports group these objects by
	// reason.
	if done.record.Outcome != record.Filtered {
		done.record.Reason = record.WithSaved(done.record.Reason, res.Saved)
	}
	if err := w.reportBlockedConflict(ctx, it.src, done); err != nil {
		return nil, err
	}
	return done, w.classifyBlocked(ctx, it.key(), done)
}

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
		done.counts.BytesMoved, done.record.Attempts = res.Moved, res.Attempts
		return done
	}
	// An object that changed during every attempt was not copied. It counts as failed, with its own
	// class, and is retried like any other failure.
	if res.Outcome == record.Failed || res.Outcome == record.Changed {
		done := w.fail(src, string(store.ClassOf(res.Err)), reason)
		done.counts.BytesMoved = res.Moved
		done.record.Attempts = res.Attempts
		return done
	}
	now := src
	if res.Source.Key == src.Key {
		now = &res.Source // the version that was read
	}
	done := w.settle(src, res.Outcome, reason)
	done.counts.BytesMoved = res.Moved
	r := &done.record
	r.Version, r.Size, r.ModTime = now.ETag, now.Size, record.ValidTime(now.ModTime)
	r.How, r.Attempts, r.ETag, r.Grew = res.How, res.Attempts, res.Destination.ETag, res.Grew
	r.Source, r.Sent = res.SourceChecked, res.SentChecked
	if sums := res.Sums.Hex(); len(sums) > 0 {
		r.Sums = sums
	}
	if res.Outcome == record.Skipped && w.job.isProtected() {
		w.job.noteVersions(r, now, &res.Destination)
	}
	if res.Outcome == record.Copied {
		done.counts.Copied, done.counts.BytesCopied = 1, src.Size
		w.job.noteCopied(r, src, res)
		if w.job.WriteOnly {
			r.Reason = record.ReasonUnlisted
		}
		r.Reason = record.JoinReasons(r.Reason, res.etagMismatch)
		if r.Source != "" || r.Sent != "" {
			done.counts.Verified = 1
		}
		if r.Lost = record.LossLines(res.Lost); len(r.Lost) > 0 {
			done.counts.Lossy = 1
		}
		o := &res.Destination
		done.wrote = &written{key: src.Key, kind: o.Kind, size: o.Size, etag: o.ETag, sums: o.Sums}
		if res.Found && w.task.Takeover {
			done.counts.Recovered, r.Recovered = 1, true
		}
	}
	return done
}
