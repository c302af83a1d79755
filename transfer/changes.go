package transfer

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Changes marks a List task whose lines are keys that may have changed. Its job must have Follower
// set. Each key gets exactly one record, apart from those of its versions. The key needs another
// attempt if the outcome is Failed, Changed, or Kept with a class. A line with the outcome Skipped is
// a sample of the keys that are thought to be equal, and is compared as in a pass.
type Changes struct {
	Created time.Time // when the task was created, by the leader's clock
	// MayDelete allows the task to delete objects. Otherwise it only marks them for deletion.
	MayDelete bool

	// links replaces the job's tracker, which forgets a file only once it has seen all of its names.
	links hardlink.Tracker
}

// startTime returns the earliest time, by the source's clock, at which the task may have written.
func (t *taskRun) startTime() time.Time {
	if c := t.task.Changes; c != nil {
		return c.Created.Add(t.job.SourceOffset)
	}
	return t.job.PassStart
}

// applyChanges runs a task for changed keys. The workers look the keys up, so that the requests
// are concurrent and each result is fresh when it is used.
func (t *taskRun) applyChanges(ctx context.Context) error {
	lines, err := t.readList(ctx)
	if err == nil {
		err = t.removeTemp(ctx, lines)
	}
	if err == nil && t.task.Changes.MayDelete {
		err = t.checkChangeDeletes(ctx)
	}
	if err != nil {
		return err
	}
	next := func(context.Context) (item, bool, error) { return lines.take() }
	return t.newPipeline(true, t.newListSplitter(lines)).run(ctx, next)
}

// changedItem parses the line of a changed key.
func changedItem(line string) (item, error) {
	var r record.Record
	if err := json.Unmarshal([]byte(line), &r); err != nil {
		return item{}, fmt.Errorf("decode record: %w", err)
	}
	return item{src: &store.Object{Key: r.RawKey()}, verdict: compare.Undecided, failedClass: r.Class, sampled: r.Outcome == record.Skipped}, nil
}

// changesHandler looks up changed keys. It passes those that exist at the source to the embedded
// handler, and deletes the copies of the others.
type changesHandler struct{ handler.Handler }

// newChangeCopier returns the handler that copies changed keys. It remembers nothing beyond the task,
// because a follower runs for as long as its job. It uses no bundles, because changesHandler may
// have to look a key up again after its write.
func (t *taskRun) newChangeCopier() *copyHandler {
	h := t.newCopyHandler()
	h.decide, h.bundles, h.plain = (*keyWorker).decideChange, nil, nil
	if h.links != nil {
		h.links = &t.task.Changes.links
	}
	return h
}

// Traits implements handler.Handler.
func (h changesHandler) Traits() handler.Traits {
	traits := h.Handler.Traits()
	traits.Scattered, traits.ShortLived = true, true
	return traits
}

// Handle implements handler.Handler.
func (h changesHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	defer func() { it.failedClass = "" }() // unlike in a retry, the earlier failure stays counted
	if reason := w.job.ignoreReason(it.key()); reason != "" {
		return w.settle(it.src, record.Filtered, reason), nil
	}
	src, lookupErr := w.findChanged(ctx, w.requests.Source(), it.key())
	if lookupErr == nil && src != nil {
		it.src = src
		w.job.deleteChecks.noteSource(src)
		done, err := h.settleExisting(ctx, w, it)
		if err != nil || done.Record.Outcome != record.Vanished {
			return done, err
		}
		src, lookupErr = w.findChanged(ctx, w.requests.Source(), it.key())
	}
	switch {
	case lookupErr != nil:
		return w.settleLookupError(ctx, it.src, sourceErr(lookupErr))
	case src == nil:
		return w.settleUnwanted(ctx, it, nil)
	}
	return w.settle(it.src, record.Changed, reasonRecreated), nil
}

// ignoreReason returns why a changed key needs no request, or "" if it must be looked up.
func (job *Job) ignoreReason(key string) string {
	if job.List != nil || job.SingleKey != nil && key != *job.SingleKey {
		return "the job covers only part of the source"
	}
	return job.protectingFilter().KeyReason(key)
}

// settleExisting settles a changed key whose current source object is it.src.
func (h changesHandler) settleExisting(ctx context.Context, w *keyWorker, it *item) (*keyResult, error) {
	if w.job.disowns(it.src) {
		return w.settleUnwanted(ctx, it, it.src)
	}
	if reason := w.job.excludeReason(it.src); reason != "" {
		return w.settle(it.src, record.Filtered, reason), nil
	}
	w.trackItem(it)
	return h.Handler.Handle(ctx, it)
}

// decideChange is copyHandler.decide for a changed key.
func (w *keyWorker) decideChange(ctx context.Context, it *item) (_ *keyResult, err error) {
	it.dst, err = w.findCopy(ctx, it.key())
	if err != nil {
		return w.settleError(ctx, it.src, err)
	}
	check, err := w.compareChange(ctx, it)
	switch {
	case err != nil:
		return w.settleCompareError(ctx, it.src, err)
	case it.verdict == compare.Equal:
		return w.refresh(ctx, it.src, w.settleCompared(ctx, it.src, it.dst, check))
	}
	return nil, nil
}

// compareChange decides it.verdict. An object can be rewritten with the same size within one tick
// of its store's clock, so only a checksum or the content proves that a changed key is equal.
func (w *keyWorker) compareChange(ctx context.Context, it *item) (check contentCheck, err error) {
	if it.sampled && w.job.Compare == "always" && looksEqual(it.src, it.dst) {
		it.verdict = compare.Equal
		return check, nil
	}
	it.verdict = w.compareForRetry(it.src, it.dst, it.failedClass)
	if it.verdict == compare.Undecided {
		it.verdict, check, it.dst, err = w.compareByStat(ctx, it.src, it.dst)
	}
	if err == nil && it.verdict == compare.Equal && !it.sampled && check.headers == nil && w.job.refreshesHeaders() {
		it.verdict, err = w.compareHeaders(ctx, it.src, it.dst, &check) // The event shows a write, whatever the times.
	}
	if err != nil || it.verdict != compare.Equal || check.by != "" || it.sampled || w.job.skipsExisting() {
		return check, err
	}
	if it.src.Kind == store.KindObject && it.dst.Kind == store.KindObject {
		headers := check.headers
		it.verdict, check, err = w.compareUnverified(ctx, it.src, it.dst)
		check.headers = headers
	}
	return check, err
}

// looksEqual reports whether dst exists, and neither its size nor a checksum shows a difference.
func looksEqual(src, dst *store.Object) bool {
	if dst == nil {
		return false
	}
	equal, known, _ := src.Sums.Match(dst.Sums)
	return src.Kind != store.KindObject || src.Size == dst.Size && (equal || !known)
}
