package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// keyResult is the outcome of one key, ready to be added to a batch.
type keyResult = handler.Result

// chooseHandler returns the handler for the task's keys. This is the only place where the type of
// the job and the kind of its list decide what happens to a key.
func (t *taskRun) chooseHandler() handler.Handler {
	var h handler.Handler
	switch {
	case t.task.Changes != nil:
		h = changesHandler{t.objectHandler(t.newChangeCopier())}
	case t.task.Move:
		return t.newMoveHandler()
	case t.task.Delete:
		return deleteHandler{}
	default:
		h = passHandler{t.objectHandler(t.newCopyHandler())}
	}
	h = archivedHandler{h}
	if t.job.Watched {
		h = watchingHandler{h}
	}
	return h
}

// objectHandler returns the handler for the keys that exist at the source. A job that copies objects
// uses copies.
func (t *taskRun) objectHandler(copies *copyHandler) handler.Handler {
	var h handler.Handler = copies
	if t.job.Type == TypeVerify {
		h = verifyHandler{t}
	}
	if t.job.Histories != nil {
		h = historyHandler{h}
	}
	if t.job.Requested != nil {
		h = requestedHandler{h}
	}
	return h
}

// passHandler handles the keys of a pass. It settles those that the source does not have, and passes
// the others to the embedded handler.
type passHandler struct{ handler.Handler }

// Handle implements handler.Handler.
func (h passHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	done, err := h.lookUpAndHandle(ctx, w, it)
	switch {
	case err != nil || done.Record.Outcome != record.Vanished:
		return done, err
	case it.damage != "":
		return w.fail(it.src, string(store.Mismatch), goneAfterDamage(it.damage)), nil
	}
	done, err = w.confirmVanished(ctx, it, done)
	if err != nil || done.Record.Outcome != record.Vanished {
		return done, err
	}
	return w.checkDestinationOnly(ctx, it, done)
}

func (h passHandler) lookUpAndHandle(ctx context.Context, w *keyWorker, it *item) (*keyResult, error) {
	switch {
	case it.deferred != nil: // the key was looked up before its write was deferred
		return h.Handler.Handle(ctx, it)
	case it.src == nil:
		return w.settleExtra(ctx, it.dst)
	case it.gone:
		return w.settle(it.src, record.Vanished, it.reason), nil
	case it.listEntry != nil:
		if done, err := w.statListEntry(ctx, it); done != nil || err != nil {
			return done, err
		}
		if it.verdict == compare.Equal || !h.NeedsWork(it.verdict) { // there is no transfer to track
			return h.Handler.Handle(ctx, it)
		}
		if it.listEntry.size < 0 && !w.traits.NoContent {
			it.claim.Resize(it.bytes())
		}
	}
	w.trackItem(it)
	it.childless = it.verdict == compare.Absent && it.listEntry == nil && (it.listed || !w.task.Retry && !w.task.Takeover)
	return h.Handler.Handle(ctx, it)
}

// watchingHandler wraps the handler of a job that watches its source. Such a job sees an object again
// after each change, so an object that keeps changing has not failed.
type watchingHandler struct{ handler.Handler }

// Handle implements handler.Handler.
func (h watchingHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	done, err := h.Handler.Handle(ctx, k)
	if err == nil {
		excuseSourceChange(done)
	}
	return done, err
}

// excuseSourceChange gives a key the outcome Changed if it failed only because its source changed.
func excuseSourceChange(done *keyResult) {
	class := store.Class(done.Class)
	if class == store.Changed || class == store.Precondition && record.CodeSourceError.In(done.Record.Reason) {
		done.Record.Outcome, done.Record.Class, done.Class = record.Changed, "", ""
		done.Counts.Failed, done.Counts.Changed = 0, 1
	}
}

// failUnreadable returns the result for a listing entry that has an error.
func (t *taskRun) failUnreadable(o *store.Object) *keyResult {
	done := t.fail(o, string(store.ClassOf(o.Err)), o.Err.Error())
	if t.job.Watched {
		excuseSourceChange(done)
	}
	return done
}

// Requests implements handler.Env.
func (w *keyWorker) Requests() request.Client { return w.requests }

// CheckLease implements handler.Env.
func (w *keyWorker) CheckLease() error { return w.lease.Check() }

// StatSource implements handler.Env.
func (w *keyWorker) StatSource(ctx context.Context, o *store.Object) (store.Object, error) {
	now, err := w.statSource(ctx, o)
	return now, sourceErr(err)
}

// CompareContent implements handler.Env.
func (w *keyWorker) CompareContent(ctx context.Context, src, dst *store.Object) (handler.Comparison, error) {
	switch {
	case src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink:
		return handler.Comparison{Equal: compare.SameLink(src, dst), By: record.CheckLinkTarget.Text()}, nil
	case src.Kind != dst.Kind || src.Size != dst.Size || w.job.holdsOtherType(src, dst):
		return handler.Comparison{By: record.CheckSize.Text()}, nil
	}
	if equal, known, by := w.job.matchProven(src, dst); known {
		return handler.Comparison{Equal: equal, By: by}, nil
	}
	from, to := *src, *dst
	from.Sums, to.Sums = provenSums(w.job.Source, src), provenSums(w.job.Destination, dst)
	equal, check, err := w.contents().compareBytes(ctx, &from, &to)
	return handler.Comparison{Equal: equal && err == nil, By: check.by, Sums: check.sums}, err
}

// Settle implements handler.Env.
func (w *keyWorker) Settle(o *store.Object, outcome record.Outcome, reason string) *keyResult {
	return w.settle(o, outcome, reason)
}

// Fail implements handler.Env.
func (w *keyWorker) Fail(o *store.Object, class, reason string) *keyResult {
	return w.fail(o, class, reason)
}

// SettleError implements handler.Env.
func (w *keyWorker) SettleError(ctx context.Context, o *store.Object, err error) (*keyResult, error) {
	return w.settleError(ctx, o, err)
}
