package transfer

import (
	"context"
	"errors"
	"maps"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Tags change without changing an object's time or ETag. A pass that refreshes tags takes them from the
// listings of the few servers that show them, and otherwise reads them for each object. It updates the
// copy's in place, but only after requests have confirmed the difference.

const reasonRetagged = "the tags were updated"

// refreshedTags is the Record.Refreshed of the keys that a scan settles. It must not be modified.
var refreshedTags = []string{properties.TagLoss}

var errTagsDiffer = errors.New("the tags differ at the destination")

// listedProperties returns the properties that the task's listings should show. Such listings are larger.
func (e *taskEnv) listedProperties() store.Features {
	job, kind := e.job, e.task.Kind
	if e.policy.listsProperties {
		return e.historyProperties()
	}
	if job.Histories != nil && kind == Scan || e.policy.looksUpKeys { // That scan leaves all keys to other tasks.
		return 0
	}
	// A range of objects is mostly to be copied. Later passes also have ranges of unchanged histories.
	mostlyNew := kind == Range && job.Histories == nil
	firstCopy := kind != Scan && job.PrevStart.IsZero()
	copiesTags := e.policy.repairsProperties && job.Keep.Tags && job.Move == nil
	copies := copiesTags && (mostlyNew || firstCopy)
	return store.FeatureTags.If(copies || e.policy.comparesTags) | store.FeatureRetention.If(job.Histories != nil && job.Histories.Locks)
}

// historyProperties returns the properties of versions that the job compares. It must have histories.
func (e *taskEnv) historyProperties() store.Features {
	return store.FeatureTags.If(e.policy.comparesTags) | store.FeatureRetention.If(e.job.Histories.Locks)
}

// hasListedTags reports whether only the tags of two equal objects remained to be compared, and the
// listings show that they are equal too.
func (e *taskEnv) hasListedTags(src, dst *store.Object, v compare.Result) bool {
	switch {
	case v != compare.Equal, !e.policy.comparesTags, dst == nil:
		return false
	case e.job.Requested != nil, e.job.Move != nil, e.job.RecordMD5, e.policy.refreshesACLs: // The key needs more than its tags.
		return false
	}
	return sameListedTags(src.Listed, dst.Listed)
}

func sameListedTags(src, dst *store.Listed) bool {
	return src.Shows(store.FeatureTags) && dst.Shows(store.FeatureTags) && maps.Equal(src.Tags, dst.Tags)
}

// refresh examines the properties of an object whose content is equal, if that is needed to update its
// tags or to find its losses. It returns done with the result added, or else the key's failure.
func (w *keyWorker) refresh(ctx context.Context, it *item, done *keyResult) (*keyResult, error) {
	var err error
	src, r := it.src, &done.Record
	if w.policy.refreshesTags {
		r.Refreshed = append(r.Refreshed, properties.TagLoss)
		_, err = w.newTagRefresher(it).refresh(ctx, r)
	}
	if err == nil && w.policy.refreshesACLs {
		err = aclRefresher{w.taskEnv, w.job.Source, w.job.Destination, src}.refresh(ctx, r)
	}
	if err == nil {
		err = w.closeEqualCopy(ctx, it, r)
	}
	if err == nil {
		err = w.refreshAccess(ctx, src, nil, r)
	}
	if err == nil {
		err = w.noteUnstorableXattrs(ctx, src, it.dst, r)
	}
	if err == nil && w.mayBeUnrecorded(src, it.dst, it.failedClass) { // A property that was just set is no loss.
		err = inspectCopy(ctx, w.copyEnv(), src, it.dst, r)
	}
	if errors.Is(err, errConflict) {
		return w.settle(src, record.Filtered, record.ReasonConflict), nil
	}
	if errors.Is(err, errTagsSuperseded) {
		return w.settle(src, record.Filtered, record.ReasonSuperseded), nil
	}
	if err != nil {
		return w.settleError(ctx, src, err)
	}
	if len(r.Lost) > 0 {
		done.Counts.Lossy = 1
	}
	return done, nil
}

// refreshVersion is like refresh for the version that r describes.
func (e *versionEngine) refreshVersion(ctx context.Context, src *store.Object, dst *store.Listed, r *record.Record) error {
	stores, key := e.job.Histories, src.Key
	from, to := stores.Source.AtVersion(key, r.Entry.SourceID), stores.Destination.AtVersion(key, r.Entry.DestinationID)
	if e.policy.comparesTags {
		tags := tagRefresher{taskEnv: e.taskEnv, from: from, to: to, src: src, dst: dst, versionID: r.Entry.SourceID}
		changed, err := tags.refresh(ctx, r)
		e.retagged = e.retagged || changed
		if errors.Is(err, errTagsSuperseded) { // Another version may still be a conflict.
			e.superseded = true
			return nil
		}
		if err != nil {
			return err
		}
	}
	if e.policy.refreshesACLs {
		if err := (aclRefresher{e.taskEnv, from, to, src}).refresh(ctx, r); err != nil {
			return err
		}
	}
	if e.closesAllCopies() {
		if err := e.closeCopy(ctx, from, to, src, r); err != nil {
			return err
		}
	}
	if !e.inspects {
		return nil
	}
	env := objectcopy.ForVersion(e.copyEnv(), from, e.job.Destination)
	env.Requests = e.requests.WithStores(from, to)
	version := &store.Object{Key: key, Size: r.Size, ETag: r.Version}
	return inspectCopy(ctx, env, version, &store.Object{Key: key, Size: r.Size, ETag: r.ETag}, r)
}

// tagRefresher gives the copy of one object or version the tags of its source.
type tagRefresher struct {
	*taskEnv
	from, to  store.Source
	src       *store.Object // the object whose content the copy has
	dst       *store.Listed // what the listing showed of the copy; may be nil
	versionID string        // the source's ID of the version; "" for an object without a history
}

// tagResult is the result of a comparison of tags.
type tagResult struct {
	source  map[string]string // the source's tags; valid if lost is empty
	changed bool              // the copy's tags were updated
	lost    []store.Loss      // the differences that remain
}

func (w *keyWorker) newTagRefresher(it *item) tagRefresher {
	r := tagRefresher{taskEnv: w.taskEnv, from: w.job.Source, to: w.job.Destination, src: it.src}
	if it.dst != nil {
		r.dst = it.dst.Listed
	}
	return r
}

// refresh calls run, and adds its result to a record.
func (r tagRefresher) refresh(ctx context.Context, result *record.Record) (changed bool, err error) {
	res, err := r.run(ctx)
	result.Lost = record.MergeLosses(result.Lost, record.LossLines(res.lost))
	if res.changed {
		result.Reason = record.JoinReasons(result.Reason, reasonRetagged)
	}
	if err == nil && len(res.lost) == 0 {
		r.noteTags(result, res.source)
	}
	return res.changed, err
}

// run compares the tags, and updates the copy's if it may. If they differ, it returns errTagsDiffer in a
// verify job, and errConflict or errTagsSuperseded if they are protected.
func (r tagRefresher) run(ctx context.Context) (res tagResult, err error) {
	res.source, res.lost, err = listedOrReadTags(ctx, r.src.Listed, r.requests.Source(), r.from, r.src.Name())
	if err != nil || len(res.lost) > 0 {
		return res, sourceErr(err)
	}
	adapter, ok := r.job.Destination.(store.MetadataAdapter)
	if !ok {
		res.lost = properties.FileSystemLosses(&store.Metadata{Tags: res.source})
		return res, nil
	}
	var kept store.Metadata
	kept, res.lost = adapter.Fit(r.job.rules().WithRequested(r.src, store.Metadata{Tags: res.source}))
	have, _, err := listedOrReadTags(ctx, r.dst, r.requests.Destination(), r.to, r.src.Key)
	switch {
	case err != nil || maps.Equal(have, kept.Tags):
		return res, err
	case r.src.Listed != nil || r.dst != nil:
		r.src, r.dst = new(*r.src), nil
		r.src.Listed = nil
		return r.run(ctx)
	case !r.policy.refreshesTags:
		return tagResult{}, errTagsDiffer
	}
	if r.protectsKey(r.src.Key) { // Tags have no time, so an application may have set these.
		if store.LacksTagging(r.job.Destination, r.src.Key) {
			return res.withLoss(properties.ReasonRejected), nil
		}
		return tagResult{}, r.protectedTagsError(ctx, res.source)
	}
	err = r.write(ctx, kept.Tags)
	if errors.Is(err, errors.ErrUnsupported) {
		return res.withLoss("the tags differ, and the destination cannot change them in place"), nil
	}
	mayOmit := r.job.Keep.OptionalTags && plainer.IsInvalid(err) && !isSourceErr(err)
	if mayOmit && !properties.PolicyUsesTags(ctx, r.job.DestinationBucket) {
		return res.withLoss(properties.ReasonRejected), nil
	}
	if err == nil {
		have, _, err = properties.ReadTags(ctx, r.requests.Destination(), r.to, r.src.Key)
	}
	if err == nil && !maps.Equal(have, kept.Tags) {
		return res.withLoss("the destination accepted the tags, but dropped or changed them"), nil
	}
	res.changed = err == nil
	return res, err
}

func (res tagResult) withLoss(reason string) tagResult {
	res.lost = append(res.lost, store.Loss{What: properties.TagLoss, Reason: reason})
	return res
}

// write sets the copy's tags, unless they may belong to an object that has replaced the source.
func (r tagRefresher) write(ctx context.Context, tags map[string]string) error {
	writer, ok := r.to.(store.TagWriter)
	if !ok {
		return errors.ErrUnsupported
	}
	now, err := r.requests.WithStores(r.from, r.to).Source().Stat(ctx, r.src.Name())
	if err != nil {
		return sourceErr(err)
	}
	// Empty objects are equal. MinIO has two ETags for an encrypted folder: one in listings, one in a Stat.
	if proof.KnownToDiffer(now.ETag, r.src.ETag) && now.Size+r.src.Size > 0 {
		return sourceErr(&store.Error{Op: "read tags", Key: r.src.Key, Class: store.Changed, Err: handler.ErrVersionChanged})
	}
	return r.writeTags(ctx, writer, r.src.Key, tags)
}

// writeTags replaces the tags of a destination object, with retries.
func (e *taskEnv) writeTags(ctx context.Context, writer store.TagWriter, key string, tags map[string]string) error {
	return e.requests.Retry(ctx, func() error {
		return e.requests.Destination().Call(ctx, request.OpPut, func(ctx context.Context) error { return writer.SetTags(ctx, key, tags) })
	})
}

// listedOrReadTags is like readTags, but sends no request if a listing has shown the tags.
func listedOrReadTags(ctx context.Context, l *store.Listed, via request.Store, s store.Source, key string) (map[string]string, []store.Loss, error) {
	if l.Shows(store.FeatureTags) {
		return l.Tags, nil, nil
	}
	return properties.ReadTags(ctx, via, s, key)
}

// tagVerifier compares the tags of the objects that the embedded handler of a verify job finds equal.
type tagVerifier struct{ objectHandler }

// NeedsWork implements handler.Handler.
func (h tagVerifier) NeedsWork(v compare.Result) bool {
	return v == compare.Equal || h.objectHandler.NeedsWork(v)
}

// Handle implements handler.Handler.
func (h tagVerifier) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	done, err := h.objectHandler.Handle(ctx, k)
	if err != nil || done.Record.Outcome != record.Skipped {
		return done, err
	}
	it, w := itemOf(k)
	if properties.HasTags(w.job.rules().RequestedFor(it.src)) {
		return done, nil // The check of requested values reports those tags, so that a copy only updates them.
	}
	switch _, err := w.newTagRefresher(it).run(ctx); {
	case errors.Is(err, errTagsDiffer):
		return w.fail(it.src, classDiffers, err.Error()), nil
	case err != nil:
		return w.settleError(ctx, it.src, err)
	}
	return done, nil
}
