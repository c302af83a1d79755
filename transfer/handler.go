package transfer

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/checksum"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// keyResult is the outcome of one key, ready to be added to a batch.
type keyResult = handler.Result

// objectHandler is the handler for the keys that exist at the source. Scans and previews ask it too,
// so that they agree with the task that does the work.
type objectHandler interface {
	handler.Handler

	// compareListed decides from its listing entries whether a key needs work. dst is nil if the
	// destination lacks the key. failedClass is the class of the key's earlier failure, or "".
	compareListed(src, dst *store.Object, failedClass string) compare.Result
	// compareByRule is the first step of compareListed, for two objects that exist. It ignores their
	// properties and the key's earlier failures.
	compareByRule(src, dst *store.Object) compare.Result
	// preview completes v with the prediction of Handle's work, and writes nothing. listed is the
	// result of compareListed.
	preview(ctx context.Context, p listing.Pair, listed compare.Result, v Preview) (Preview, error)
}

// chooseHandler sets the handlers for the task's keys. The pipeline and the copy rely on this choice,
// and do not test the type of the job or the kind of its list again.
func (t *taskRun) chooseHandler() {
	t.objects = t.newObjectHandler()
	t.handler = t.newKeyHandler()
	t.traits = t.handler.Traits()
}

func (t *taskRun) newKeyHandler() handler.Handler {
	var h handler.Handler
	switch {
	case t.task.Changes != nil:
		h = changesHandler{t.objects}
	case t.task.Move:
		return t.newMoveHandler()
	case t.task.Delete:
		return deleteHandler{}
	default:
		h = passHandler{t.objects}
	}
	if records, ok := t.job.Protection.(SwitchedProtection); ok {
		h = switchedHandler{h, records}
	}
	h = archivedHandler{h}
	if committer, ok := t.committer.(DeadLinkCommitter); ok && t.job.List != nil {
		h = deadLinkHandler{h, committer}
	}
	if t.job.Move != nil {
		h = t.beforeMove(h)
	}
	if t.job.ListingNode != nil {
		h = listerHandler{h}
	}
	if t.job.List != nil && len(t.job.MissingReasons) > 0 {
		h = requiredHandler{h}
	}
	if t.job.Watched {
		h = watchingHandler{h}
	}
	return h
}

func (t *taskRun) newObjectHandler() objectHandler {
	var h objectHandler
	switch {
	case t.job.Type == TypeVerify:
		h = t.newVerifyHandler()
		if t.policy.comparesTags && t.job.Histories == nil {
			h = tagVerifier{h}
		}
		if t.scope != "" {
			h = attributeVerifier{h}
		}
	case t.task.Changes != nil:
		h = t.newChangeCopier()
	default:
		h = t.newCopyHandler()
	}
	if t.job.Histories != nil {
		h = historyHandler{h, t}
	} else if t.job.RecordMD5 && t.task.Changes == nil {
		h = md5Handler{h, t.job}
	}
	if t.job.Requested != nil {
		h = requestedHandler{h}
	}
	return h
}

// Reread is the Record.How value for an object that a verify job compared byte for byte because its
// mode required that.
const Reread = verify.Reread

// verifyHandler connects verify.Handler to the engine.
type verifyHandler struct {
	*verify.Handler
	run *taskRun
}

func (t *taskRun) newVerifyHandler() verifyHandler {
	return verifyHandler{run: t, Handler: &verify.Handler{
		Rules: t.job.verifyRules(), Env: t, Filter: t.job.Filter, HeaderDiffs: t.job.headerDiffs,
		NeedsMetadata: t.job.Keep.Xattrs, Earlier: t.earlierProof,
		Reader: func(k handler.Key) proof.Reader {
			it, w := itemOf(k)
			r := w.contents()
			r.Progress = it.progress
			return r
		},
	}}
}

// compareListed implements objectHandler.
func (h verifyHandler) compareListed(src, dst *store.Object, _ string) compare.Result {
	if dst == nil {
		return compare.Absent
	}
	return h.run.withProperties(h.compareByRule(src, dst), src, dst)
}

// compareByRule implements objectHandler.
func (h verifyHandler) compareByRule(src, dst *store.Object) compare.Result {
	switch {
	case h.run.job.rules().IsFilledMarker(src):
		return compare.Differs
	case src.Kind == store.KindDir || dst.Kind == store.KindDir:
		return compare.EqualIf(src.Kind == dst.Kind)
	case src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink: // in every mode
		return compare.Links(src, dst)
	}
	v := h.CompareListed(src, dst)
	if v == compare.Undecided && h.Mode == verify.Checksum && h.run.provenEarlier(src, dst) {
		return compare.Equal
	}
	return v
}

// keyWorker is the environment of the keys that need requests. It is safe for concurrent use.
type keyWorker struct {
	*taskRun
	sharer    objectcopy.Sharer // lets other nodes send the parts of uploads; may be nil
	attempted *sync.Map         // see pipeline.attempted
}

// itemOf returns the item behind a key, and its worker.
func itemOf(k handler.Key) (*item, *keyWorker) {
	it := k.(*item)
	return it, it.worker
}

// process passes a key that needs requests to the task's handler.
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
	return done, nil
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
		return w.fail(it.src, string(store.Mismatch), handler.GoneAfterDamage(it.damage)), nil
	}
	if names, ok := w.job.Source.(store.NameChecker); ok && it.src != nil {
		if err := names.Unopenable(it.src.Name()); err != nil {
			return w.fail(it.src, string(store.ClassOf(err)), sourceErr(err).Error()), nil
		}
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
		done, err := w.statListEntry(ctx, it)
		defer it.fetched.Discard()
		if done != nil || err != nil {
			return done, err
		}
		if it.verdict == compare.Equal || !h.NeedsWork(it.verdict) { // there is no transfer to track
			return h.Handler.Handle(ctx, it)
		}
		if it.listEntry.size < 0 && !w.traits.NoContent {
			it.object.Resize(it.bytes())
		}
	}
	w.trackItem(it)
	return h.Handler.Handle(ctx, it)
}

// archivedHandler applies Job.Archived to the keys that the embedded handler could not read.
type archivedHandler struct{ handler.Handler }

// Handle implements handler.Handler.
func (h archivedHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	done, err := h.Handler.Handle(ctx, k)
	if err != nil || done.Class != string(store.Archived) {
		return done, err
	}
	it, w := itemOf(k)
	return w.settleArchived(ctx, it.src, done)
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

// settle returns the counts and record for a key with the given outcome.
func (t *taskRun) settle(o *store.Object, outcome record.Outcome, reason string) *keyResult {
	s := new(keyResult) // settle is inlined, so a scan can keep s on its stack
	t.settleInto(s, o, outcome, reason)
	return s
}

func (t *taskRun) settleInto(s *keyResult, o *store.Object, outcome record.Outcome, reason string) {
	s.Record, s.Counts.BytesFound = t.record(o), o.Size
	if outcome == record.Copied && reason == "" && t.job.Carried.Failed(o.Key) {
		reason = copiedAgain
	}
	s.Record.Outcome, s.Record.Reason = outcome, reason
	switch outcome {
	case record.Skipped:
		s.Counts.Skipped, s.Counts.BytesSkipped = 1, o.Size
	case record.Filtered:
		s.Counts.Filtered = 1
		if s.Record.IsConflict() {
			s.Counts.Conflicts = 1
		} else if s.Record.IsKeptDifferent() {
			s.Counts.Kept = 1
		}
	case record.Vanished:
		s.Counts.Vanished = 1
	case record.Changed:
		s.Counts.Changed = 1
	case record.Failed:
		s.Counts.Failed = 1
	}
}

// fail returns the result for a failed key.
func (t *taskRun) fail(o *store.Object, class, reason string) *keyResult {
	s := t.settle(o, record.Failed, reason)
	s.Record.Class, s.Class = class, class
	s.Record.SourceInode = uint64(o.Identity) //nolint:gosec // as in noteSourceFile
	return s
}

func (t *taskRun) record(o *store.Object) record.Record {
	r := record.Record{
		Size: o.Size, ModTime: record.ValidTime(o.ModTime), Version: o.ETag, Task: t.task.ID, Epoch: t.task.Epoch,
		Node: t.engine.Name, Nonce: t.job.Nonce, At: time.UnixMilli(t.engine.Now().UnixMilli()).UTC(),
	}
	r.SetKey(o.Key)
	if o.Kind == store.KindSymlink { // a link's content is its target
		r.Sums = checksum.Sum(checksum.Set{CRC64NVME: true}, []byte(o.Target)).Hex()
	}
	return r
}

const classMissing, classDiffers = handler.ClassMissing, handler.ClassDiffers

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
		return t.settle(src, record.Vanished, vanishedReason(src, err, "gone from the source")), nil
	case isSourceErr(err) && store.WhySkipped(err) != "":
		return t.settle(src, record.Filtered, store.WhySkipped(err)), nil
	default:
		return t.fail(src, string(class), err.Error()), nil
	}
}

// failUnreadable returns the result for a listing entry that has an error.
func (t *taskRun) failUnreadable(o *store.Object) *keyResult {
	done := t.fail(o, string(store.ClassOf(o.Err)), o.Err.Error())
	if t.policy.expectsChanges {
		excuseSourceChange(done)
	}
	return done
}

// Requests implements handler.Env.
func (t *taskRun) Requests() request.Client { return t.requests }

// CheckLease implements handler.Env.
func (t *taskRun) CheckLease() error { return t.lease.Check() }

// StatSource implements handler.Env.
func (t *taskRun) StatSource(ctx context.Context, o *store.Object) (store.Object, error) {
	now, err := t.statSource(ctx, o)
	return now, sourceErr(err)
}

// CompareContent implements handler.Env.
func (t *taskRun) CompareContent(ctx context.Context, src, dst *store.Object) (handler.Comparison, error) {
	switch {
	case src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink:
		return handler.Comparison{Equal: compare.SameLink(src, dst), By: record.CheckLinkTarget.Text()}, nil
	case src.Kind != dst.Kind || src.Size != dst.Size || t.job.stores().HoldsOtherType(src, dst):
		return handler.Comparison{By: record.CheckSize.Text()}, nil
	}
	equal, check, err := t.contents().Prove(ctx, src, dst)
	return handler.Comparison{Equal: equal && err == nil, By: check.By, Sums: check.Sums}, err
}

// CompareXattrs implements handler.Env.
func (t *taskRun) CompareXattrs(ctx context.Context, src, dst *store.Object) (string, error) {
	return t.xattrDifference(ctx, src, dst)
}

// Settle implements handler.Env.
func (t *taskRun) Settle(o *store.Object, outcome record.Outcome, reason string) *keyResult {
	return t.settle(o, outcome, reason)
}

// Fail implements handler.Env.
func (t *taskRun) Fail(o *store.Object, class, reason string) *keyResult {
	return t.fail(o, class, reason)
}

// SettleError implements handler.Env.
func (t *taskRun) SettleError(ctx context.Context, o *store.Object, err error) (*keyResult, error) {
	return t.settleError(ctx, o, err)
}
