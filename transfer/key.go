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
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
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
	reason      string         // why the key is filtered or marked for deletion; otherwise ""
	listed      bool           // src came from the task's own source listing
	line        int64          // in a list task, the key's line number
	failedClass string         // in a retry, the class of the earlier failure
	sampled     bool           // the key is in a task for changes, but is not known to have changed
	failedBytes int64          // the bytes that were counted for the earlier failure
	gone        bool           // a retry found that the key no longer exists at the source
	listEntry   *listEntry     // set if the key comes from a key list and has not been looked up
	nominee     *record.Record // in a move task, the key's committed record
	toDelete    bool           // dst is marked for deletion
	childless   bool           // classifyNext found the key to be new, and to hide no other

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

// Source implements handler.Key.
func (it *item) Source() *store.Object { return it.src }

// Destination implements handler.Key.
func (it *item) Destination() *store.Object { return it.dst }

// Verdict implements handler.Key.
func (it *item) Verdict() compare.Result { return it.verdict }

// Env implements handler.Key.
func (it *item) Env() handler.Env { return it.worker }

// itemOf returns the item behind a key, and its worker.
func itemOf(k handler.Key) (*item, *keyWorker) {
	it := k.(*item)
	return it, it.worker
}

// settleWithoutRequests settles a key if that takes no request, and returns nil otherwise.
func (p *pipeline) settleWithoutRequests(it *item) *keyResult {
	switch {
	case it.toDelete, it.src == nil && p.job.needsStat(it.dst):
		return nil
	case it.src == nil:
		return p.extraRecord(it.dst, "")
	case it.src.Err != nil:
		return p.failUnreadable(it.src)
	case it.gone:
		return nil // confirmVanished has to check the source's listing
	case it.reason != "":
		done := p.settle(it.src, record.Filtered, it.reason)
		if it.listed { // otherwise it.dst is not a complete listing entry
			p.selectExcluded(done, it.src, it.dst)
		}
		p.job.noteVersions(&done.Record, it.src, it.dst)
		return done
	case p.handler.NeedsWork(it.verdict):
		return nil
	}
	return p.handler.SettleListed(it.src, it.dst, it.verdict)
}

// account adjusts a key's result to reflect the task's own listing and any earlier failure of the
// key. It then adds the key to the live counts in the same way that its batch will count it.
func (p *pipeline) account(s *queuedKey, it *item, done *keyResult) {
	s.failedClass, s.failedBytes = it.failedClass, it.failedBytes
	done.Counts.Held = p.job.countHeld(it.dst, it.verdict, done)
	if it.listEntry != nil {
		it.listEntry.note(&done.Record, it.src)
	}
	switch {
	case it.failedClass != "": // the object's size may have changed
		done.Counts.BytesListed = done.Counts.BytesFound - it.failedBytes
		// Subtract the earlier failure first, because the leader keeps the highest total that it sees.
		p.addLive(Counts{Failed: -1, BytesFound: -it.failedBytes})
	case it.listEntry != nil: // the list may not have given the size
		done.Counts.BytesListed = done.Counts.BytesFound - max(0, it.listEntry.size)
	}
	if it.listed && it.src != nil {
		s.listed, s.entry = true, checksum.DigestOf(it.src)
	}
	p.addLive(done.Counts)
	p.announce(settledOf(&done.Record))
	p.countRetryBacklog(-1, it.failedBytes)
}

// keyWorker is the environment of the keys that need requests. It is safe for concurrent use.
type keyWorker struct {
	*taskRun
	copyCommitter Committer // lets the task share the parts of its uploads with other nodes
	attempted     *sync.Map // see pipeline.attempted
}

// process passes a key that needs requests to the task's handler. It returns an error if the result
// shows that the job cannot continue.
func (w *keyWorker) process(ctx context.Context, it *item) (*keyResult, error) {
	done, err := w.handler.Handle(ctx, it)
	if err == nil && len(w.task.Uploads) > 0 {
		tried := done.Record.Outcome == record.Failed || done.Record.Outcome == record.Copied && !done.Record.Recovered
		if tried && it.resumed && slices.ContainsFunc(w.task.Uploads, func(u Upload) bool { return u.Key == it.key() }) {
			w.attempted.Store(it.key(), true)
		}
		err = w.dropUploads(ctx, it.key())
	}
	if err != nil {
		return nil, err
	}
	w.job.copies.streak.note(w.traits.ReadOnly, it, done)
	return done, cmp.Or(w.job.stopAt(done), w.stopIfThrottled(done))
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
func (t *taskRun) settleError(ctx context.Context, src *store.Object, err error) (*keyResult, error) {
	switch class := store.ClassOf(err); {
	case err == nil:
		return nil, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case request.IsAborted(err):
		return nil, err // the error is not about this object
	case class == store.NotFound && isSourceErr(err):
		return t.settle(src, record.Vanished, "gone from the source"), nil
	case isSourceErr(err) && store.WhySkipped(err) != "":
		return t.settle(src, record.Filtered, store.WhySkipped(err)), nil
	default:
		return t.fail(src, string(class), err.Error()), nil
	}
}

// settlePresent settles a key that already exists at the destination. An object that a previous
// owner of the task wrote during this pass counts as copied.
func (t *taskRun) settlePresent(src, dst *store.Object) *keyResult {
	if !t.task.Takeover || !t.mayHaveWritten(dst) {
		done := t.settle(src, record.Skipped, "")
		noteSkipped(&done.Record, src, dst)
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
func (t *taskRun) mayHaveWritten(dst *store.Object) bool {
	written, _ := t.job.writtenSince(dst, t.startTime())
	return written
}

// writtenThisPass reports whether dst was stored after this pass began, by the destination's clock.
func (job *Job) writtenThisPass(dst *store.Object) bool {
	written, _ := job.writtenSince(dst, job.PassStart)
	return written
}
