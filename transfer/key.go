package transfer

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// item holds the state of one key in a copy task.
type item struct {
	src         *store.Object // nil if only the destination has the key
	dst         *store.Object
	verdict     compare.Result
	reason      string     // why the key is filtered or marked for deletion; otherwise ""
	listed      bool       // src came from the task's own source listing
	line        int64      // in a list task, the key's line number
	failedClass string     // in a retry, the class of the earlier failure
	sampled     bool       // the key is in a task for changes, but is not known to have changed
	failedBytes int64      // the bytes that were counted for the earlier failure
	gone        bool       // a retry found that the key no longer exists at the source
	listEntry   *listEntry // set if the key comes from a key list and has not been looked up
	toDelete    bool       // dst is marked for deletion
	childless   bool       // classifyNext found the key to be new, and to hide no other

	worker      *keyWorker             // the worker for the item's size class
	progress    *objectProgress        // nil if progress is not tracked
	reservation *request.Reservation   // bandwidth reserved for the item; nil if the job has no limit
	claim       *limit.Claim           // the item's place in the node's window; may be nil
	admission   *concurrency.Admission // the concurrency limiter whose permit the item holds
	began       time.Time              // when a worker started on the item
	slotless    bool                   // the item has released its slot
	turn        *request.Turn          // nil if the job has no quota
	kept        *Result                // set if the item used no quota because the destination object is kept
	resumed     bool                   // see Result.resumed
	damage      string                 // in a retry, the damageNote of the failed attempt
	deferred    *deferredWrite         // nil unless the item's write was left to a bundle
}

// key returns the item's key.
func (it *item) key() string {
	if it.src != nil {
		return it.src.Key
	}
	return it.dst.Key
}

// size returns the object's size in bytes.
func (it *item) size() int64 {
	if it.src != nil {
		return it.src.Size
	}
	return it.dst.Size
}

// bytes returns the number of bytes that the item may transfer, or 0 if that is unknown.
func (it *item) bytes() int64 {
	if it.src == nil {
		return 0
	}
	return max(it.src.Size, 0)
}

// knownSize is like bytes, but returns -1 if the size has to be looked up.
func (it *item) knownSize() int64 {
	if it.listEntry != nil && it.listEntry.size < 0 {
		return -1
	}
	return it.bytes()
}

// settleWithoutRequests settles a key if that takes no request, and returns nil otherwise.
func (p *pipeline) settleWithoutRequests(it *item) *keyResult {
	var done *keyResult
	switch {
	case it.toDelete, it.src == nil && p.job.needsStat(it.dst):
		return nil
	case it.src == nil:
		done = p.extraRecord(it.dst, "")
	case it.src.Err != nil:
		done = p.taskRun.fail(it.src, string(store.ClassOf(it.src.Err)), it.src.Err.Error())
	case it.gone:
		return nil // confirmVanished has to check the source's listing
	case it.reason != "":
		done = p.settle(it.src, record.Filtered, it.reason)
		if it.listed { // otherwise it.dst is not a complete listing entry
			p.selectExcluded(done, it.src, it.dst)
		}
		p.job.noteVersions(&done.record, it.src, it.dst)
	case p.job.Type == TypeVerify && it.verdict != compare.Undecided:
		done = p.settleVerified(it.src, it.dst, it.verdict)
	case it.verdict == compare.Equal && !p.job.refreshesTags():
		if done = p.settlePresent(it.src, it.dst); done.record.Recovered && (p.job.BackupDir != "" || p.inspectsCopies()) {
			return nil // the key's backup or losses have to be looked up
		}
	default:
		return nil
	}
	p.account(it, done)
	p.countLive(done)
	return done
}

// countLive adds a key to the live counts in the same way that its batch will count it.
func (p *pipeline) countLive(done *keyResult) {
	// Subtract the earlier failure first, because the leader keeps the highest total that it sees.
	if done.failedClass != "" {
		p.addLive(Counts{Failed: -1, BytesFound: -done.failedBytes})
	}
	p.addLive(done.counts)
	p.announce(settledOf(&done.record))
	p.countRetryBacklog(-1, done.failedBytes)
}

// account adjusts the counts in a key's result to reflect the task's own listing and any earlier
// failure of the key.
func (t *taskRun) account(it *item, done *keyResult) {
	done.failedClass, done.failedBytes = it.failedClass, it.failedBytes
	done.counts.Held = t.job.countHeld(it.dst, it.verdict, done)
	it.listEntry.note(&done.record, it.src)
	switch {
	case it.failedClass != "": // the object's size may have changed
		done.counts.BytesListed = done.counts.BytesFound - it.failedBytes
	case it.listEntry != nil: // the list may not have given the size
		done.counts.BytesListed = done.counts.BytesFound - max(0, it.listEntry.size)
	}
	if it.listed && it.src != nil {
		done.listed, done.entry = true, checksum.DigestOf(it.src)
	}
}

// keyWorker processes the keys that need requests: it compares, copies, verifies or deletes them.
// It is safe for concurrent use.
type keyWorker struct {
	*taskRun
	copyCommitter Committer // lets the task share the parts of its uploads with other nodes
	attempted     *sync.Map // see pipeline.attempted
}

// settleItem processes a key that needs requests and returns its result.
func (w *keyWorker) settleItem(ctx context.Context, it *item) (*keyResult, error) {
	done, err := w.settleWork(ctx, it)
	if err == nil {
		done, err = w.confirmRequested(ctx, it, done)
	}
	switch {
	case err != nil:
	case done.record.Outcome == record.Vanished && it.damage != "":
		done = w.fail(it.src, string(store.Mismatch), goneAfterDamage(it.damage))
	case done.record.Outcome == record.Vanished && w.task.Changes == nil:
		if done, err = w.confirmVanished(ctx, it, done); err == nil && done.record.Outcome == record.Vanished {
			done, err = w.checkDestinationOnly(ctx, it, done)
		}
	case done.record.Recovered && done.record.SavedIn() == "":
		done.record.Reason = record.WithSaved(done.record.Reason, w.findEarlierBackup(ctx, w.job.BackupDir, it.key()))
	case done.class == string(store.Archived):
		done, err = w.settleArchived(ctx, it.src, done)
	}
	if err == nil && len(w.task.Uploads) > 0 {
		tried := done.record.Outcome == record.Failed || done.record.Outcome == record.Copied && !done.record.Recovered
		if tried && it.resumed && slices.ContainsFunc(w.task.Uploads, func(u Upload) bool { return u.Key == it.key() }) {
			w.attempted.Store(it.key(), true)
		}
		err = w.dropUploads(ctx, it.key())
	}
	if err == nil {
		w.job.copies.streak.note(w.job, it, done)
		err = cmp.Or(w.job.stopAt(done), w.stopIfThrottled(done))
	}
	if err != nil {
		return nil, err
	}
	w.account(it, done)
	return done, nil
}

func (w *keyWorker) settleWork(ctx context.Context, it *item) (*keyResult, error) {
	if it.deferred != nil {
		return w.resumeCopy(ctx, it)
	}
	if w.task.Changes != nil {
		return w.settleChange(ctx, it)
	}
	if it.toDelete {
		return w.remove(ctx, it.dst, it.reason)
	}
	if it.src == nil {
		return w.settleExtra(ctx, it.dst)
	}
	if it.gone {
		return w.settle(it.src, record.Vanished, it.reason), nil
	}
	if it.listEntry != nil {
		if done, err := w.statListEntry(ctx, it); done != nil || err != nil {
			return done, err
		}
		if it.listEntry.size < 0 && !w.movesNoContent() {
			it.claim.Resize(it.bytes())
		}
	}
	w.trackItem(it)
	it.childless = it.verdict == compare.Absent && it.listEntry == nil && (it.listed || !w.task.Retry && !w.task.Takeover)
	if w.job.Histories != nil {
		return w.settleHistory(ctx, it)
	}
	if w.job.Type == TypeVerify {
		return w.verify(ctx, it)
	}
	if it.verdict == compare.Equal {
		return w.refresh(ctx, it.src, w.settlePresent(it.src, it.dst))
	}
	if it.verdict == compare.Undecided {
		src := it.src
		if w.task.Takeover { // a recovered copy needs the source's ctime from before the comparison
			src = w.withCtime(ctx, src)
		}
		verdict, check, now, err := w.compareByStat(ctx, it.src, it.dst)
		if store.ClassOf(err) == store.NotFound { // compareByStat returns NotFound only for the source
			err = sourceErr(err)
		}
		if done, err := w.settleError(ctx, it.src, err); done != nil || err != nil {
			return done, err
		}
		it.verdict, it.dst = verdict, now
		if verdict == compare.Equal {
			return w.refresh(ctx, it.src, w.settleCompared(ctx, src, now, check))
		}
		if check.staleHeaders && w.job.protectsKey(it.key()) { // A copy would also replace the tags.
			done, err := w.refresh(ctx, it.src, w.settle(it.src, record.Skipped, ""))
			if err != nil || done.record.Outcome != record.Skipped {
				return done, err
			}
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
	return w.copyItem(ctx, it)
}

// settleCompared settles a key whose two objects compareByStat found to be equal.
func (w *keyWorker) settleCompared(ctx context.Context, src, dst *store.Object, check contentCheck) *keyResult {
	if !w.task.Takeover {
		src = w.withCtime(ctx, src)
	}
	done := w.settlePresent(src, dst)
	r := &done.record
	r.Sent, r.Reason = cmp.Or(check.by, r.Sent), cmp.Or(check.note, r.Reason)
	if r.Outcome == record.Copied && r.Sent != "" {
		done.counts.Verified = 1
	}
	if sums := check.sums.Hex(); len(sums) > 0 && (r.Outcome == record.Copied || w.job.hashesFiles()) {
		r.Sums = sums
	}
	// With the option sse, the encryption that counts is not the source's.
	if check.headers != nil && store.WritePolicyOf(w.job.Destination).Options.SSE == "" {
		r.Refreshed, r.Lost = slices.Clip(headerLosses), record.LossLines(check.headers.lost)
	}
	return done
}

// settleError converts an error for one key into that key's outcome, or returns it if it must end
// the task. NotFound counts as vanished only if it comes from the source; from the destination it
// is a failure.
func (w *keyWorker) settleError(ctx context.Context, src *store.Object, err error) (*keyResult, error) {
	switch class := store.ClassOf(err); {
	case err == nil:
		return nil, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case request.IsAborted(err):
		return nil, err // the error is not about this object
	case class == store.NotFound && isSourceErr(err):
		return w.settle(src, record.Vanished, "gone from the source"), nil
	case isSourceErr(err) && store.WhySkipped(err) != "":
		return w.settle(src, record.Filtered, store.WhySkipped(err)), nil
	default:
		return w.fail(src, string(class), err.Error()), nil
	}
}

// settlePresent settles a key that already exists at the destination. An object that a previous
// owner of the task wrote during this pass counts as copied.
func (t *taskRun) settlePresent(src, dst *store.Object) *keyResult {
	if !t.task.Takeover || !t.mayHaveWritten(dst) {
		done := t.settle(src, record.Skipped, "")
		noteSkipped(&done.record, src, dst)
		t.job.noteVersions(&done.record, src, dst)
		return done
	}
	done := t.settle(src, record.Copied, "")
	done.counts.Copied, done.counts.Recovered, done.counts.BytesCopied = 1, 1, src.Size
	t.job.noteVersions(&done.record, src, dst)
	done.record.Recovered, done.record.ETag, done.record.Listed = true, dst.ETag, true
	if _, known, by := src.Sums.Match(dst.Sums); known {
		done.record.Sent, done.counts.Verified = by, 1
	}
	return done
}

// mayHaveWritten reports whether dst is recent enough to come from a previous owner of the task.
func (t *taskRun) mayHaveWritten(dst *store.Object) bool {
	written, _ := t.job.writtenSince(dst, t.startTime())
	return written
}

// writtenThisPass reports whether dst was stored after this pass began, by the destination's clock.
func (job *Job) writtenThisPass(dst *store.Object) bool {
	written, _ := job.writtenSince(dst, job.PassStart)
	return written
}
