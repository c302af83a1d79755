package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxPendingHistories replaces maxPendingKeys in a job with histories, each of which keeps the
// records of its entries until it is settled.
const maxPendingHistories = 500

// classErased is fsm.ErasedClass.
const classErased = "erased"

// awaitLateWrites delays a task that replays histories if its previous owner, or an unfinished pass,
// may still have writes in flight.
func (e *taskEnv) awaitLateWrites(ctx context.Context) error {
	writes := e.job.Type == TypeCopy && (e.task.Kind == Range || e.task.Kind == List)
	if !writes || !e.task.Takeover && e.job.Carried == nil {
		return nil
	}
	delay := history.TakeoverDelay
	if !e.task.Takeover {
		delay -= time.Since(e.job.Histories.Opened)
	}
	return limit.UntilStopping(ctx, e.lease, func(ctx context.Context) error { return e.engine.Sleep(ctx, delay) })
}

// newReplay returns the replay of a key, and its engine.
func (t *taskRun) newReplay(key string) (*history.Replay, *versionEngine) {
	job := t.job
	engine := &versionEngine{taskRun: t, distrusts: job.Carried.Differs(key)}
	replay := &history.Replay{
		Stores: job.Histories, Engine: engine, Requests: t.requests, Verify: job.Type == TypeVerify, Skew: job.Skew,
		Show: t.listedProperties(), InRange: t.task.Kind == Range, Switch: job.Switch, Origins: t.originsOf(key),
		Revives: job.Revives,
	}
	if t.protectsKey(key) {
		replay.Protects = t.timeProtector()
	}
	if job.Type == TypeCopy && !job.Carried.Failed(key) && !engine.distrusts {
		replay.Offered, replay.Seen = job.Carried.Window(key, job.PrevStart, job.PrevEnd)
	}
	return replay, engine
}

// historyHandler copies or compares all versions of each key. It embeds the handler that the job
// would have without histories, which settles the keys that a listing shows to be equal.
type historyHandler struct {
	objectHandler
	run *taskRun
}

// Traits implements handler.Handler.
func (h historyHandler) Traits() handler.Traits {
	traits := h.objectHandler.Traits()
	traits.MaxPending = maxPendingHistories
	return traits
}

// NeedsWork implements handler.Handler.
func (h historyHandler) NeedsWork(v compare.Result) bool {
	return v != compare.Equal || h.objectHandler.NeedsWork(v)
}

// compareListed implements objectHandler. Every history gets a replay, which records its entries.
func (historyHandler) compareListed(_, _ *store.Object, _ string) compare.Result {
	return compare.Undecided
}

// Handle implements handler.Handler.
func (historyHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	replay, engine := w.newReplay(it.key())
	defer replay.Close()
	engine.taskRun = w.with(w.requests.WithReservation(it.reservation))
	engine.progress, engine.copies.Guard = it.progress, replay.CheckUnwritten
	engine.src, engine.dst, engine.hasEvent = it.src, it.dst, w.task.Changes != nil && !it.sampled
	replay.ReleasesHolds = w.job.Keep.Refresh && w.job.Type == TypeCopy
	engine.inspects = w.mayHaveUnrecordedVersions(it.src, it.dst)
	examinesACLs := w.policy.refreshesACLs || w.closesAllCopies()
	if w.policy.comparesTags || examinesACLs || engine.inspects {
		replay.Refresh = func(ctx context.Context, r *record.Record, src, dst *store.Listed) error {
			if it.newestOnly && !engine.inspects && isCostlyOlderVersion(replay, r.Entry, src, dst) {
				engine.skippedTags = true
				return nil
			}
			return engine.refreshVersion(ctx, &store.Object{Key: it.key(), ETag: r.Version, Listed: src}, dst, r)
		}
	}
	pending, err := replay.Align(ctx, it.src, it.dst)
	removed := 0
	if err == nil && w.removesMarkers(it.key(), pending) {
		pending, removed, err = replay.RemoveStale(ctx)
	}
	var sighting record.Sighting
	if err == nil {
		sighting, err = w.job.sightingOf(replay), w.checkAppend(ctx, replay, pending)
	}
	if err == nil && pending.Any() {
		if err := w.admitHistory(ctx, it, pending); err != nil {
			return nil, err
		}
		err = replay.Append(ctx, pending)
	}
	it.turn.Pass()
	conflict := replay.IsConflict(err)
	if replay.Verify && engine.unreadable != nil && errors.As(err, new(*history.Difference)) {
		err = engine.unreadable
	}
	var res *history.Result
	if err == nil {
		res, err = replay.Finish(ctx)
	}
	it.resumed = engine.copies.Resumed()
	var done *keyResult
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case request.IsAborted(err):
		return nil, err
	case conflict, errors.Is(err, errConflict), errors.Is(err, history.ErrHoldProtected):
		done = w.settle(it.src, record.Filtered, record.ReasonConflict)
	case errors.Is(err, errHidesMoved):
		done = w.settle(it.src, record.Filtered, err.Error())
		w.job.sight(done, sighting)
	case err != nil:
		done = w.failHistory(it.src, err)
	case engine.superseded && res.Written+res.LocksSet == 0:
		res.Entries.Discard()
		done = w.settle(it.src, record.Filtered, record.ReasonSuperseded)
	default:
		res.Lost = record.MergeLosses(res.Lost, engine.otherClasses)
		done = w.settleReplay(it.src, res)
		w.job.sight(done, sighting)
		if done.Record.Outcome == record.Skipped {
			done.Record.CheckedAt = engine.earlier.At
		}
		if res.Written > 0 {
			w.noteWrite(&res.Destination, 0)
		}
		if engine.audited != nil {
			done.Record.NoteEqualHeaders()
		}
		if engine.skippedTags { // The earlier losses of those versions still apply.
			done.Record.Refreshed = slices.DeleteFunc(slices.Clone(done.Record.Refreshed), isTagLoss)
		}
		if engine.retagged {
			done.Record.Reason = record.JoinReasons(done.Record.Reason, reasonRetagged)
		}
	}
	if removed > 0 {
		done.Record.Reason = record.JoinReasons(done.Record.Reason, fmt.Sprintf("stale delete markers were removed: %d", removed))
	}
	done.Counts.BytesMoved = engine.moved
	return done, w.stopIfUnwritable(ctx, it.src, err)
}

// isCostlyOlderVersion reports whether no write can have changed the version e in place, and only requests
// could compare its tags. src and dst are what the listings showed of the version and its copy.
func isCostlyOlderVersion(replay *history.Replay, e *record.Entry, src, dst *store.Listed) bool {
	source, _ := replay.Histories()
	if e.SourceID == source.Latest.ID || e.SourceID == store.NullVersion {
		return false
	}
	return !src.Shows(store.FeatureTags) || !dst.Shows(store.FeatureTags)
}

func isTagLoss(kind string) bool { return kind == properties.TagLoss }

// removesMarkers reports whether the job removes the stale delete markers of a key. After a cutover, a
// marker may be an application's deletion.
func (e *taskEnv) removesMarkers(key string, pending history.Pending) bool {
	allowed := e.job.RemoveStaleMarkers && e.job.Type == TypeCopy
	return pending.Stale && allowed && !e.protectsKey(key)
}

// admitHistory charges the pending entries of a history to the job's quota and bandwidth limit.
func (w *keyWorker) admitHistory(ctx context.Context, it *item, pending history.Pending) error {
	if w.job.Type == TypeVerify || pending.Optional {
		return nil
	}
	whole := it.src
	defer func() { it.src = whole }()
	it.progress.Add(0, max(0, whole.Size-pending.Bytes))
	it.src = &store.Object{Key: whole.Key, Size: pending.Bytes}
	return w.reserveInSlot(ctx, it)
}

// failHistory settles a key whose replay ended with err.
func (t *taskRun) failHistory(src *store.Object, err error) *keyResult {
	difference, differs := errors.AsType[*history.Difference](err)
	switch {
	case differs && difference.Missing:
		return t.fail(src, classMissing, err.Error())
	case differs && t.job.Type == TypeVerify, errors.Is(err, errTagsDiffer):
		return t.fail(src, classDiffers, err.Error())
	case differs:
		return t.fail(src, string(store.Mismatch), record.JoinReasons(err.Error()+"; nothing was deleted", difference.Remedy()))
	case errors.Is(err, errPostponed):
		return t.fail(src, classPostponed, err.Error())
	case errors.Is(err, history.ErrErasedIsCurrent), errors.Is(err, history.ErrRemovedSince):
		return t.fail(src, classErased, err.Error())
	case errors.Is(err, history.ErrNoVersions):
		return t.settle(src, record.Vanished, handler.ErrVanished.Error())
	case isSourceErr(err) && store.ClassOf(err) == store.NotFound: // one version was deleted
		return t.fail(src, string(store.Changed), err.Error())
	}
	return t.fail(src, string(store.ClassOf(err)), err.Error())
}

// settleReplay converts the result of a replay into counts and a record.
func (t *taskRun) settleReplay(src *store.Object, res *history.Result) *keyResult {
	verifies := t.job.Type == TypeVerify
	done := t.settle(src, record.Skipped, replayNote(res))
	c, r := &done.Counts, &done.Record
	if res.Written+res.LocksSet > 0 {
		r.Outcome, c.Copied, c.Skipped = record.Copied, 1, 0
		c.BytesCopied = min(res.BytesCopied, src.Size)
		c.BytesSkipped -= c.BytesCopied
	}
	// A skipped history has been compared too. That is the only proof of a copy whose task was
	// interrupted between the write and its record.
	r.Sent = res.SentChecked
	if verifies || r.Outcome == record.Copied {
		r.Source, r.Listed = res.SourceChecked, true
	}
	isVerifiedCopy := r.Outcome == record.Copied && r.Sent != "" && !res.ETagMismatch
	if verifies || isVerifiedCopy {
		c.Verified = 1
	}
	if !verifies {
		r.StoredAt = storedAt(&res.Destination)
	} else if r.Sent == proof.EveryByte {
		r.How = Reread
	}
	if res.ETagMismatch {
		r.Reason = record.JoinReasons(r.Reason, "in at least one version, "+record.ETagMismatchMark)
	}
	if res.TimesDiffer && t.job.Same.VersionStamps { // Without stamps, the whole bucket is listed.
		res.Lost = record.MergeLosses(res.Lost, record.LossLines([]store.Loss{{What: uploadTimeLoss, Reason: "the copy has another one"}}))
	}
	if len(res.Lost) > 0 {
		r.Lost, c.Lossy = res.Lost, 1
	}
	if t.job.Histories.Locks && !verifies {
		r.Refreshed = history.LockLosses
	}
	if t.policy.refreshesTags {
		r.Refreshed = append(slices.Clip(r.Refreshed), properties.TagLoss)
	}
	// An entry that expires at the source ends the evidence of the copy, which shows its author.
	res.Own = res.Surplus > 0 && t.ownsProtected(src.Key, &res.Destination)
	r.Size, r.ModTime = res.Source.Size, record.ValidTime(res.Source.ModTime)
	r.Version, r.ETag, r.History = res.Source.ETag, res.Destination.ETag, &res.History
	c.Versions, c.Markers, c.Locked = res.Versions, res.Markers, res.Locked
	c.VersionsCopied, c.MarkersCopied = res.VersionsCopied, res.MarkersCopied
	c.Surplus, c.Omitted = res.Surplus, res.Omitted
	done.Entries = res.Entries
	return done
}

// ownsProtected reports whether a key is protected, but the job wrote its history dst and may delete it.
func (e *taskEnv) ownsProtected(key string, dst *store.Object) bool {
	return e.protectsKey(key) && !e.job.Retired && e.job.authorOf(dst) == AuthorJob
}

// replayNote describes the accepted differences between two histories, or returns "".
func replayNote(res *history.Result) string {
	switch {
	case res.Withheld > 0:
		return "entries that were removed at the destination were not copied back"
	case res.Surplus > 0:
		return "the destination also has entries that are not part of the source's history"
	case res.Omitted > 0:
		return "the destination does not store delete markers that hide no version, or versions of folder markers"
	case len(res.Lost) > 0:
		return "some properties differ at the destination"
	}
	return ""
}

// addEntries adds the records of the entries to the batch, if the result is that of a history. Those that
// do not fit in its segment get segments of their own.
func (t *taskRun) addEntries(ctx context.Context, b *batch, done *keyResult) error {
	if t.recordsOrphan(&done.Record) {
		if err := t.addOrphan(ctx, done, done.Record.Version); err != nil {
			return err
		}
	}
	if done.Entries == nil {
		return nil
	}
	var overflow record.Buffer
	spool := func() error {
		segment, err := overflow.Spool(ctx, t.engine.Spool, record.AnyLine)
		if segment != nil {
			b.overflow = append(b.overflow, *segment)
		}
		overflow = overflow.Emptied()
		return err
	}
	err := done.Entries.Drain(ctx, func(r *record.Record) error {
		r.Key, r.KeyBase64 = done.Record.Key, done.Record.KeyBase64
		if r.Entry.State == record.EntrySurplus { // Going back must know whether the record precedes the switch.
			r.At = done.Record.At
		}
		if r.Entry.Cause == record.CauseErased && t.countsRevived(r.RawKey()) {
			b.counts.Revived++
		}
		if b.records.Size() < record.MaxText {
			return b.records.Add(r)
		}
		if overflow.Size() >= record.MaxText {
			if err := spool(); err != nil {
				return err
			}
		}
		return overflow.Add(r)
	})
	if err == nil {
		err = spool()
	}
	if err != nil {
		return fmt.Errorf("store the records of a history: %w", err)
	}
	return nil
}

// preview implements objectHandler. It does not compare locks.
func (h historyHandler) preview(ctx context.Context, p listing.Pair, _ compare.Result, v Preview) (Preview, error) {
	t := h.run
	replay, engine := t.newReplay(p.Src.Key)
	defer replay.Close()
	engine.src, engine.dst = p.Src, p.Dst
	pending, err := replay.Preview(ctx, p.Src, p.Dst)
	removes := err == nil && t.removesMarkers(p.Src.Key, pending)
	if err == nil && !removes {
		err = t.checkAppend(ctx, replay, pending)
	}
	switch {
	case request.IsAborted(err):
		return v, err
	case removes:
		v.Existing, v.Size, v.Reason = v.Size, 0, "stale delete markers at the destination"
	case errors.Is(err, errConflict), errors.Is(err, errHidesMoved):
		v.Action, v.Reason = "filter", err.Error()
	case errors.As(err, new(*history.Difference)):
		v.Reason, v.Refused = "rejected: the history differs at the destination", true
	case err != nil:
		v.Reason, v.Refused = "rejected: "+err.Error(), true
	case !pending.Any() || pending.Optional:
		v.Action = "skip"
	default:
		v.Existing, v.Size, v.Reason = max(v.Size-pending.Bytes, 0), pending.Bytes, "not at the destination"
		if current, paired := replay.Current(); current != nil && !paired {
			v.Reason = "the history differs at the destination"
		} else if p.Dst != nil {
			v.Reason = "newer versions or delete markers at the source"
		}
		v.Markers = pending.Markers
	}
	if err == nil && v.Action != "filter" {
		src, _ := replay.Histories()
		v.Effort, v.Entries = t.historyCost(replay, pending), src.Len
	}
	return v, nil
}

// PreviewLocks counts the locks that a pass of a copy job would set, and so omits those that the copies
// already have. The job must preserve locks. After an error, the result covers only some of the keys.
func (e *Engine) PreviewLocks(ctx context.Context, job *Job) (history.Survey, error) {
	t := newTaskRun(e.detachedEnv(job, &Task{}, request.NoLease{}))
	j := t.newJoiner(store.ListOptions{Whole: true, Since: job.sourceSince()})
	defer j.Close()
	locks, ctx := history.NewLockSurvey(ctx)
	// Writes have stopped, earlier passes have copied the locks, and this one reads them anyway.
	locks.OnlyListed = job.LastPass && job.Pass > 1
	for {
		p, ok, err := j.Next(ctx)
		if err != nil || !ok {
			total, readErr := locks.Wait()
			return total, cmp.Or(readErr, err)
		}
		if p.Src != nil && t.classify(p).reason == "" {
			replay, _ := t.newReplay(p.Src.Key)
			locks.Add(ctx, replay, p.Src, p.Dst)
		}
	}
}

// versionEngine implements history.Engine for one key. It runs the ordinary copy and comparison on
// views of the stores that address a single version.
type versionEngine struct {
	*taskRun
	progress *objectProgress // of the whole history; may be nil
	moved    int64           // bytes sent, including failed attempts
	retagged bool            // the tags of a version were updated
	inspects bool            // the versions at the destination may be unrecorded copies
	// skippedTags is set if the tags of an older version were not compared.
	skippedTags bool
	// distrusts is set if a verify job has found a difference in the key, so that only content counts.
	distrusts bool
	// superseded is set if an application has changed the tags of a version since the switch.
	superseded bool
	// unreadable is the error of a destination version that Compare has reported as different, or nil.
	unreadable error

	src, dst *store.Object // the listing entries of the two histories; may be nil
	earlier  record.Proof  // set once isProven has replaced a comparison
	hasEvent bool          // the source has reported a write to the key
	// audited holds the result of Audit for the source's current version, by the IDs of the pair.
	audited map[[2]string][]store.Loss
	// otherClasses holds the losses of storage classes that Audit has found. They cause no new copy.
	otherClasses []string

	copies objectcopy.Versions
}

// SourceError implements history.Engine.
func (e *versionEngine) SourceError(err error) error { return sourceErr(err) }

// Copy implements history.Engine.
func (e *versionEngine) Copy(ctx context.Context, v *store.Version, to store.VersionWriter, r *record.Record) error {
	progress := e.trackObject(v.Key, v.Size)
	res := e.copies.Copy(ctx, e.copyEnv(), v, to, progress)
	progress.end()
	e.moved += res.Moved
	r.ETag, r.Sums, r.Source, r.Sent = res.Destination.ETag, res.Sums.Hex(), res.SourceChecked, res.SentChecked
	r.How, r.Attempts, r.Lost = res.How, res.Attempts, record.LossLines(res.Lost)
	if res.Outcome == record.Copied {
		r.Reason = record.JoinReasons(r.Reason, res.ETagMismatch)
		e.progress.Add(v.Size, 0)
	}
	if res.Tags != nil {
		e.noteTags(r, res.Tags)
	}
	return res.Err
}
