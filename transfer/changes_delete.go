package transfer

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// overlapCheckEvery is how often a follower checks that its destination is not inside its source.
const overlapCheckEvery = 10 * time.Minute

// deleteChecks keeps the checks that precede deletions cheap for a follower, which may run several
// tasks per second. Without it, each task would write a probe and list the source.
type deleteChecks struct {
	sourceKey atomic.Pointer[string]    // an object that the source had recently
	disjoint  atomic.Pointer[time.Time] // when the stores were last found not to overlap
}

// noteSource remembers an object whose existence shows that the source is not empty.
func (d *deleteChecks) noteSource(o *store.Object) {
	if key := o.Key; o.Kind != store.KindDir && !strings.HasSuffix(key, "/") {
		d.sourceKey.Store(&key)
	}
}

// checkChangeDeletes sets task.Spares if the task must not delete anything. It returns an error
// only if the task must end.
func (t *taskRun) checkChangeDeletes(ctx context.Context) error {
	if !t.job.Deletes.applied() {
		return nil
	}
	checks, now := &t.job.deleteChecks, t.engine.Now()
	var err error
	if key := checks.sourceKey.Load(); key == nil || !t.existsAtSource(ctx, *key) {
		err = t.checkSourceNotEmpty(ctx)
	}
	if last := checks.disjoint.Load(); err == nil && (last == nil || now.Sub(*last) > overlapCheckEvery) {
		err = t.checkKeepAll(ctx)
		if err == nil && t.task.Spares == "" {
			checks.disjoint.Store(&now)
		}
	}
	if err == nil || ctx.Err() != nil || request.IsAborted(err) {
		return err
	}
	t.task.Spares = err.Error()
	return nil
}

// settleUnwanted settles a changed key that the destination should not have. The argument excluded
// is the source object if the job deletes its copy, and nil if the source does not have the key.
func (w *keyWorker) settleUnwanted(ctx context.Context, it *item, excluded *store.Object) (*keyResult, error) {
	it.turn.Pass()
	dst, err := w.findCopy(ctx, it.key())
	if err != nil {
		return w.settleError(ctx, it.src, err)
	}
	deletes := w.task.Changes.MayDelete && w.job.Deletes.applied()
	switch {
	case dst == nil && deletes && w.task.Takeover: // count the deletion of the previous owner
		return w.removeChanged(ctx, it.src, "not at the source")
	case dst != nil && w.job.isExtra(listing.Pair{Dst: dst}):
	case excluded != nil:
		return w.settle(excluded, record.Filtered, w.job.excludeReason(excluded)), nil
	default:
		return w.settle(it.src, record.Vanished, errVanished.Error()), nil
	}
	hidden, err := w.hiddenAtSource(ctx, dst.Key)
	if err != nil {
		return w.settleError(ctx, it.src, sourceErr(err))
	}
	if hidden != "" {
		return w.settle(it.src, record.Filtered, hidden), nil
	}
	done := w.extraRecord(dst, w.job.changeKeepReason(dst))
	if done.Record.ToDelete() && excluded != nil {
		done.Record.Reason = record.ReasonExcludedToDelete
	}
	if done.Record.ToDelete() && deletes {
		return w.removeChanged(ctx, dst, done.Record.DeletionCause())
	}
	return done, nil
}

// changeKeepReason returns a reason to keep dst that keepReason does not cover, or "".
func (job *Job) changeKeepReason(dst *store.Object) string {
	if !job.Deletes.applied() {
		return "the job only plans deletions"
	}
	return job.keepReasonByRecordedTime(dst)
}

// removeChanged calls remove, and gives the record a class if the reason to keep the object may pass.
func (w *keyWorker) removeChanged(ctx context.Context, dst *store.Object, cause string) (*keyResult, error) {
	done, err := w.remove(ctx, dst, cause)
	if err != nil || done.Record.Outcome != record.Kept {
		return done, err
	}
	switch r := &done.Record; {
	case r.Has(record.CodeKeptChanged), r.Has(record.CodeKeptAtSource) && !mayBeAlias(dst.Key):
		r.Class = string(store.Changed)
	case r.Has(record.CodeKeptUnmounted), r.Reason == w.task.Spares:
		r.Class = string(store.Misconfigured)
	}
	return done, nil
}
