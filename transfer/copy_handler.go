package transfer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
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
	h := &copyHandler{taskRun: t, decide: (*keyWorker).decideByStat, plain: &job.learned.plainDirectories}
	h.replaces = t.checksBeforeOverwrite() || t.policy.keepsExisting
	h.bundles, _ = job.Destination.(store.BundleWriter)
	if job.KeepsHardLinks() {
		h.links = &job.copies.links
	}
	return h
}

// Traits implements handler.Handler.
func (h *copyHandler) Traits() handler.Traits {
	return handler.Traits{NoContent: h.job.copiesServerSide()}
}

// NeedsWork implements handler.Handler.
func (h *copyHandler) NeedsWork(v compare.Result) bool {
	return v != compare.Equal || h.policy.refreshesTags || h.policy.refreshesAccess
}

// SettleListed implements handler.Handler.
func (h *copyHandler) SettleListed(src, dst *store.Object, _ compare.Result) *keyResult {
	done := h.settlePresent(src, dst)
	if done.Record.Recovered && (h.job.BackupDir != "" || h.inspectsCopies()) {
		return nil // the key's backup or losses have to be looked up
	}
	return done
}

// Handle implements handler.Handler.
func (h *copyHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	done, err := h.compareAndCopy(ctx, w, it)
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
	case it.verdict == compare.Equal:
		return w.refresh(ctx, it, w.settlePresent(it.src, it.dst))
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
	src, listed := it.src, it.dst.Listed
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
		done, err := w.refresh(ctx, it, w.settleCompared(ctx, src, now, check))
		if err != nil || !w.needsNewCopy(&done.Record) {
			return done, err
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
	env := *w.taskEnv
	env.committer, env.requests = w.copyCommitter, w.requests.WithReservation(it.reservation)
	c := newCopier(env, *it.src, it.dst, it.progress)
	c.meta.rewrite = it.rewrite
	if it.src.Size <= maxEarlyRelease {
		c.waiter = it
	}
	if h.links != nil {
		if c.link, err = w.enterLinks(ctx, it, h.links); err != nil {
			return nil, err
		}
		defer c.link.Leave()
	}
	if h.replaces {
		res := w.replaceObject(ctx, c, it)
		return w.finishCopy(ctx, it, c, &res)
	}
	c.mayDefer = h.bundles != nil && h.bundles.WantsBundles() && c.link == nil // A link needs its file first.
	err = c.copy(ctx)
	if d := c.deferred; d != nil {
		d.copier, it.deferred = c, d
		return nil, errDeferred
	}
	res := c.result(err)
	return w.finishCopy(ctx, it, c, &res)
}

// finishCopy settles the outcome of a copy.
func (w *keyWorker) finishCopy(ctx context.Context, it *item, c *copier, res *Result) (*keyResult, error) {
	c.noteResult(res)
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if request.IsAborted(res.Err) {
		return nil, res.Err // the error is not about this object
	}
	if err := stopIfUnwritable(res.Err); err != nil {
		return nil, err
	}
	it.attempted, it.resumed = true, res.resumed
	if w.job.KeepsHardLinks() {
		noteLink(c.link, res)
	}
	done := w.settleCopy(it.src, res)
	w.job.sight(done, res.sighting)
	c.noteForMove(ctx, &done.Record)
	if done.Record.Outcome == record.Skipped && w.policy.protected { // The content of the object that was kept is equal.
		return w.refresh(ctx, it, done)
	}
	if done.Record.Outcome == record.Copied {
		if err := w.retagReplacedFolder(ctx, it, &done.Record); err != nil {
			return w.settleError(ctx, it.src, err)
		}
		if err := w.refreshAccess(ctx, it.src, res, &done.Record); err != nil {
			return w.settleError(ctx, it.src, err)
		}
		done.Counts.Lossy = int64(min(len(done.Record.Lost), 1))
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
		done := w.fail(src, string(store.ClassOf(res.Err)), reason)
		done.Counts.BytesMoved = res.Moved
		done.Record.Attempts = res.Attempts
		return done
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
		w.job.noteCopied(r, src, res)
		if w.job.WriteOnly {
			r.Reason = record.ReasonUnlisted
		}
		r.Reason = record.JoinReasons(r.Reason, res.etagMismatch)
		if r.Source != "" || r.Sent != "" {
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

// settleCompared settles a key whose two objects compareByStat found to be equal.
func (w *keyWorker) settleCompared(ctx context.Context, src, dst *store.Object, check contentCheck) *keyResult {
	if !w.task.Takeover {
		src = w.withCtime(ctx, src)
	}
	done := w.settlePresent(src, dst)
	r := &done.Record
	r.Sent, r.Reason = cmp.Or(check.by, r.Sent), cmp.Or(check.note, r.Reason)
	if r.Outcome == record.Copied && r.Sent != "" {
		done.Counts.Verified = 1
	}
	if sums := check.sums.Hex(); len(sums) > 0 && (r.Outcome == record.Copied || w.policy.hashesFiles || w.job.RecordMD5) {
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

// copyTracker tracks the results of one job's copies on this node.
type copyTracker struct {
	streak failureStreak    // reported in the job's status
	links  hardlink.Tracker // the copies of hard-linked files

	doubtedSince time.Time // see Job.FollowOutdated; zero if it was not called
}
