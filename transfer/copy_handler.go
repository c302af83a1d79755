package transfer

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/escape"
)

// copyHandler copies the objects that the destination lacks or has in another version.
type copyHandler struct {
	*taskRun
	// decide compares a key whose verdict is Undecided. It returns nil if the key must be copied.
	decide func(*keyWorker, context.Context, *item) (*keyResult, error)
	// replaces is set if the job examines an existing object before it overwrites it; see replacer.
	replaces bool
	// bundles is the destination if the writes of small files may be deferred to a bundle, or nil.
	bundles store.BundleWriter
	links   *hardlink.Tracker // the copies of hard-linked files; nil unless the job preserves links
	// plain remembers the directories that checkNesting has examined. If it is nil, none are remembered.
	plain *recentDirectories
}

// newCopyHandler returns the handler for the copies of a pass.
func (t *taskRun) newCopyHandler() *copyHandler {
	job := t.job
	h := &copyHandler{taskRun: t, decide: (*keyWorker).decideByStat, plain: &job.plainDirectories}
	h.replaces = t.checksBeforeOverwrite() || t.policy.keepsExisting
	h.bundles, _ = job.Destination.(store.BundleWriter)
	if job.KeepsHardLinks() {
		h.links = &job.copies.links
	}
	return h
}

// Traits implements handler.Handler.
func (h *copyHandler) Traits() handler.Traits {
	return handler.Traits{NoContent: h.copying.CopiesServerSide()}
}

// NeedsWork implements handler.Handler.
func (h *copyHandler) NeedsWork(v compare.Result) bool {
	refreshes := h.policy.refreshesTags || h.policy.refreshesAccess || h.policy.refreshesACLs
	return v != compare.Equal || refreshes
}

// SettleListed implements handler.Handler.
func (h *copyHandler) SettleListed(src, dst *store.Object, v compare.Result) *keyResult {
	if h.examinesEqualCopy(src, dst, v) {
		return nil // the source may have been made private
	}
	if h.mayBeUnrecorded(src, dst, "") {
		return nil // the key's losses have to be looked up
	}
	done := h.settlePresent(src, dst)
	if done.Record.Recovered && h.job.BackupDir != "" {
		return nil // the key's backup has to be looked up
	}
	return done
}

// Handle implements handler.Handler.
func (h *copyHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	if w.policy.looksUpKeys { // No scan has listed the directories.
		if err := w.restrictParents(ctx, it.key()); err != nil {
			return w.settleError(ctx, it.src, err)
		}
	}
	done, err := h.compareAndCopy(ctx, w, it)
	if err == nil && done.Record.Outcome == record.Failed {
		w.restrictOutdated(ctx, it)
	}
	if err == nil {
		w.sightSkipped(ctx, it, done)
	}
	if err == nil && done.Record.Recovered && done.Record.SavedIn() == "" {
		done.Record.Reason = record.WithSaved(done.Record.Reason, w.findEarlierBackup(ctx, w.job.BackupDir, it.key()))
	}
	return done, err
}

func (h *copyHandler) compareAndCopy(ctx context.Context, w *keyWorker, it *item) (*keyResult, error) {
	switch {
	case it.deferred != nil:
		return w.resumeCopy(ctx, it)
	case it.dst != nil && w.mayShowOldACL(it.src):
		return w.fail(it.src, string(store.Permanent), reasonDelegated), nil
	case it.verdict == compare.Equal:
		return w.settleEqual(ctx, it, it.src, w.settlePresent(it.src, it.dst))
	case it.verdict == compare.Undecided:
		if done, err := h.decide(w, ctx, it); done != nil || err != nil {
			return done, err
		}
		if err := w.reserveInSlot(ctx, it); err != nil {
			return nil, err
		}
	}
	if err := w.admit(ctx, it); err != nil {
		return nil, err
	}
	if it.kept != nil {
		return w.settleCopy(it.src, it.kept), nil
	}
	return h.copyItem(ctx, w, it)
}

// decideByStat is copyHandler.decide for a pass.
func (w *keyWorker) decideByStat(ctx context.Context, it *item) (*keyResult, error) {
	listed := it.dst.Listed
	before, src := w.beforeComparison(ctx, it.src)
	if w.task.Takeover { // a recovered copy needs the source's ctime from before the comparison
		src = w.withCtime(ctx, src)
	}
	verdict, check, now, err := w.compareByStat(ctx, it.src, it.dst)
	if err != nil {
		return w.settleCompareError(ctx, it.src, err)
	}
	it.verdict, it.dst, it.rewrite = verdict, now, check.rewrite
	if verdict == compare.Equal {
		now.Listed = listed
		if !w.task.Takeover {
			src = w.withCtime(ctx, src)
		}
		done, err := w.settleEqual(ctx, it, src, w.settleCompared(src, now, check))
		if err != nil {
			return done, err
		}
		if !w.needsNewCopy(&done.Record) {
			w.noteEqualAttributes(&done.Record, &before)
			return done, nil
		}
		it.verdict = compare.Differs
		it.dst, err = w.statDestination(ctx, it.key()) // The refresh may have changed its ctime.
		return w.settleError(ctx, it.src, err)
	}
	if check.staleHeaders && w.protectsKey(it.key()) { // A copy would also replace the tags.
		done, err := w.refresh(ctx, it, w.settle(it.src, record.Skipped, ""))
		if err != nil || done.Record.Outcome != record.Skipped {
			return done, err
		}
	}
	return nil, nil
}

// settleCompareError is settleError for a comparison, which returns NotFound only for the source.
func (w *keyWorker) settleCompareError(ctx context.Context, src *store.Object, err error) (*keyResult, error) {
	if store.ClassOf(err) == store.NotFound {
		err = sourceErr(err)
	}
	return w.settleError(ctx, src, err)
}

// copyItem copies one object and settles its outcome, unless it returns errDeferred.
func (h *copyHandler) copyItem(ctx context.Context, w *keyWorker, it *item) (*keyResult, error) {
	if err := w.restrictParents(ctx, it.key()); err != nil {
		return w.settleError(ctx, it.src, err)
	}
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
	var err error
	if it.verdict != compare.Absent {
		err = w.checkForeign(ctx, it.src, it.dst, it.failedClass)
	} else if !w.policy.protected { // Otherwise the replacer does that.
		err = w.checkFilled(ctx, it.key())
	}
	if err == nil && it.verdict == compare.Absent {
		err = w.checkRemoved(ctx, it.src)
	}
	if errors.Is(err, history.ErrRemovedSince) {
		return w.fail(it.src, classErased, err.Error()), nil
	}
	if errors.Is(err, errConflict) {
		return w.settle(it.src, record.Filtered, record.ReasonConflict), nil
	} else if err != nil {
		return w.settleError(ctx, it.src, err)
	}
	if w.job.replacesOwnTarget(it.src) {
		return w.fail(it.src, string(store.Permanent), reasonOwnTarget), nil
	}
	if err := w.checkNesting(ctx, it, h.plain); err != nil {
		return w.settleError(ctx, it.src, err)
	}
	return h.runCopy(ctx, w, it)
}

// runCopy copies an item that has passed all checks, and settles its outcome unless it returns errDeferred.
func (h *copyHandler) runCopy(ctx context.Context, w *keyWorker, it *item) (_ *keyResult, err error) {
	env := w.copyEnv()
	env.Requests = w.requests.WithReservation(it.reservation)
	req := objectcopy.Request{
		Source: it.src, Existing: it.dst, Rewrite: it.rewrite, MayRename: w.mayLeaveToRename(it.key()),
		Progress: it.progress, Sharer: w.sharer, EarlyRead: cmp.Or(it.fetched, w.earlyRead),
		WasChanging: it.failedClass == string(store.Changed),
	}
	if entry := it.listEntry; entry != nil && it.src.Origin != "" {
		req.Listed.Sums = keylist.SumsOfDigest(entry.digest)
		if entry.size >= 0 {
			req.Listed.Size = &entry.size
		}
	}
	if it.src.Size <= maxEarlyRelease {
		req.Waiter = it
	}
	if h.links != nil {
		if req.Link, err = w.enterLinks(ctx, it, h.links); err != nil {
			return nil, err
		}
		defer req.Link.Leave()
	}
	if h.replaces {
		res, sighting := w.replaceObject(ctx, env, req, it)
		return w.finishCopy(ctx, it, finishedCopy{&res, req.Link, sighting})
	}
	req.MayDefer = h.bundles != nil && h.bundles.WantsBundles() && req.Link == nil // A link needs its file first.
	res, deferred := objectcopy.Copy(ctx, env, req)
	if deferred != nil {
		it.deferred = deferred
		return nil, errDeferred
	}
	return w.finishCopy(ctx, it, finishedCopy{Result: &res, link: req.Link})
}

// finishedCopy is the result of a copy, with what its task knows about it.
type finishedCopy struct {
	*Result
	link     *hardlink.Turn  // nil unless the source is a hard link to preserve
	sighting record.Sighting // set only by a replacer
}

// finishCopy settles the outcome of a copy.
func (w *keyWorker) finishCopy(ctx context.Context, it *item, c finishedCopy) (*keyResult, error) {
	res := c.Result
	w.noteResult(it.key(), res)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if request.IsAborted(res.Err) {
		return nil, res.Err // the error is not about this object
	}
	if err := w.stopIfUnwritable(ctx, it.src, res.Err); err != nil {
		return nil, err
	}
	it.attempted, it.resumed = true, res.Resumed
	if w.job.KeepsHardLinks() {
		noteLink(c.link, res)
	}
	done := w.settleCopy(it.src, res)
	w.job.sight(done, c.sighting)
	done.Record.Created, done.Record.Fingerprint = res.Created, res.Fingerprint
	if done.Record.Outcome == record.Skipped && w.policy.protected { // The content of the object that was kept is equal.
		return w.refresh(ctx, it, done)
	}
	if done.Record.Outcome == record.Copied {
		done.Record.Reason = record.JoinReasons(done.Record.Reason, res.Note)
		if err := w.retagReplacedFolder(ctx, it, &done.Record); err != nil {
			return w.settleError(ctx, it.src, err)
		}
		if err := w.refreshAccess(ctx, it.src, res, &done.Record); err != nil {
			return w.settleError(ctx, it.src, err)
		}
		done.Counts.Lossy = int64(min(len(done.Record.Lost), 1))
		w.noteCopiedAttributes(ctx, it.src, res, &done.Record)
	}
	// Keep the reason of a filtered object unchanged, because reports group these objects by
	// reason.
	if done.Record.Outcome != record.Filtered {
		done.Record.Reason = record.WithSaved(done.Record.Reason, res.Saved)
	}
	if done.Class != string(store.Permanent) || !w.job.hasDirectories() {
		return done, nil
	}
	// A file or directory may be in the way.
	if err := w.reportBlockedConflict(ctx, it.src, done); err != nil {
		return nil, err
	}
	return done, w.classifyBlocked(ctx, it.key(), done)
}

// copyTracker tracks the results of one job's copies on this node.
type copyTracker struct {
	streak failureStreak    // reported in the job's status
	links  hardlink.Tracker // the copies of hard-linked files

	doubtedSince time.Time // see Job.FollowOutdated; zero if it was not called
}
