package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/internal/properties"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A job can request headers, user metadata, tags, a lock and a customer key for its copies. Writes see
// the source with the requested values laid over its own, and a comparison copies an object again if
// it lacks a value that cannot be set in place. Such a rewrite never changes the content, and keeps the
// object's other values. Whichever way a key takes, it counts as copied or equal only after
// confirmRequested has found the values at the destination.

const (
	reasonLocked      = "the lock was updated"
	reasonNotKeyed    = "the copy is not encrypted with the customer key"
	reasonLockDiffers = "the copy was not locked, because its content differs from the source"
)

// errRewrite reports that an object which the job would keep has the content of its source, and must be
// written again to get the requested values.
var errRewrite = errors.New("the object lacks a requested value")

// hasSourceContent reports whether dst, which comes from a Stat, is proven to have the content of src.
func (e *taskEnv) hasSourceContent(ctx context.Context, src, dst *store.Object) (bool, error) {
	from, err := e.statSource(ctx, src)
	if err != nil {
		return false, sourceErr(err)
	}
	to := *dst
	from.Sums, to.Sums = proof.Sums(e.job.Source, &from), proof.Sums(e.job.Destination, &to)
	return e.contents().SameContent(ctx, &from, &to)
}

// prepareRewrite reads the values of dst, which comes from a Stat and has the content of src.
func (e *taskEnv) prepareRewrite(ctx context.Context, src, dst *store.Object) (*properties.Rewrite, error) {
	m := *cmp.Or(dst.Meta, &store.Metadata{})
	m.User = maps.Clone(m.User)
	delete(m.User, store.MTimeKey) // Later comparisons need the source's time.
	tags, _, err := properties.ReadTags(ctx, e.requests.Destination(), e.job.Destination, src.Key)
	if store.IsDenied(err) || store.CodeOf(err) == "NotImplemented" {
		err = nil // A job that sets only headers does not need access to tags.
	}
	m.Tags = tags
	return &properties.Rewrite{Kept: m, Source: *src}, err
}

// lacksCustomerKey reports whether dst, which comes from a Stat, is not encrypted with the job's key.
func (job *Job) lacksCustomerKey(dst *store.Object) bool {
	return store.WritePolicyOf(job.Destination).CustomerKey && dst.Kind != store.KindDir &&
		properties.EncryptionOf(dst) != store.EncryptionCustomer
}

// needsRewrite describes the requested values that dst lacks and that only a new copy can give it. dst
// comes from a Stat.
func (e *taskEnv) needsRewrite(ctx context.Context, key string, dst *store.Object) ([]string, error) {
	want := e.job.Requested
	found := compare.UnmetHeaders(&want.Meta, cmp.Or(dst.Meta, &store.Metadata{}))
	if e.job.lacksCustomerKey(dst) {
		found = append(found, reasonNotKeyed)
	}
	if _, inPlace := e.job.Destination.(store.TagWriter); inPlace || !properties.HasTags(want) {
		return found, nil
	}
	tags, _, err := properties.ReadTags(ctx, e.requests.Destination(), e.job.Destination, key)
	return append(found, compare.UnmetPairs("tag", want.Meta.Tags, tags)...), err
}

// checkNewerEqual returns errNewerEqual for a newer object with the content of src, or errRewrite if it
// lacks a requested value. A rewrite loses no content, provided that the match is proven.
func (e *taskEnv) checkNewerEqual(ctx context.Context, src, dst store.Object) error {
	if !e.rewritesExisting(&src) {
		return errNewerEqual
	}
	found, err := e.needsRewrite(ctx, dst.Key, &dst)
	if err != nil || len(found) == 0 {
		return cmp.Or(err, errNewerEqual)
	}
	src.Sums, dst.Sums = proof.Sums(e.job.Source, &src), proof.Sums(e.job.Destination, &dst)
	if same, err := e.contents().SameContent(ctx, &src, &dst); !same {
		return cmp.Or(err, errNewer)
	}
	return errRewrite
}

// requestedHandler confirms the requested values of the keys that the embedded handler has settled.
type requestedHandler struct{ objectHandler }

// Handle implements handler.Handler.
func (h requestedHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	done, err := h.objectHandler.Handle(ctx, k)
	if err != nil {
		return nil, err
	}
	it, w := itemOf(k)
	return w.confirmRequested(ctx, it, done)
}

// confirmRequested returns done if the key needs no requested values or its copy has them, after
// setting the tags and the lock if necessary. Otherwise it returns the key's failure.
func (w *keyWorker) confirmRequested(ctx context.Context, it *item, done *keyResult) (*keyResult, error) {
	if !w.needsConfirmation(it, done.Record.Outcome) {
		return done, nil
	}
	unmet, err := w.meetRequested(ctx, it, &done.Record)
	var result *keyResult
	switch {
	case errors.Is(err, errConflict):
		result = w.settle(it.src, record.Filtered, record.ReasonConflict)
	case errors.Is(err, errExists): // A failure would make the next pass overwrite the object.
		result = w.settle(it.src, record.Filtered, errExists.Error())
	case err != nil:
		if result, err = w.settleError(ctx, it.src, fmt.Errorf("check the requested values: %w", err)); err != nil {
			return nil, err
		}
	case unmet == "":
		done.Counts.Lossy = int64(min(len(done.Record.Lost), 1))
		return done, nil
	case !w.policy.repairsProperties:
		result = w.fail(it.src, classDiffers, unmet)
	default:
		result = w.fail(it.src, string(store.Permanent), unmet)
	}
	result.Counts.BytesMoved, result.Record.Attempts = done.Counts.BytesMoved, done.Record.Attempts
	return result, nil
}

func (w *keyWorker) needsConfirmation(it *item, outcome record.Outcome) bool {
	job := w.job
	switch {
	case it.src == nil || job.rules().RequestedFor(it.src) == nil || job.Histories != nil:
		return false
	case outcome == record.Copied:
		return job.Verify != verify.None && !job.WriteOnly || job.Requested.Lock != store.VersionLock{}
	case outcome == record.Skipped && it.dst != nil:
		return w.checksExisting(it.src) || it.failedClass != "" || job.Carried.Failed(it.key())
	}
	return false
}

// meetRequested returns a description of the requested values that the copy still lacks, or "". It
// returns errConflict if the copy may have got its values from an application after a cutover, and
// errExists if the comparison has skipped an object with other content.
func (w *keyWorker) meetRequested(ctx context.Context, it *item, r *record.Record) (unmet string, err error) {
	key, dst := it.key(), it.dst
	if r.Outcome == record.Copied || dst.Meta == nil {
		now, err := w.requests.Destination().Stat(ctx, key)
		if err != nil {
			return "", err
		}
		dst = &now
	}
	failed := it.failedClass != "" || w.job.Carried.Failed(key)
	if r.Outcome == record.Skipped && w.job.Requested.OnlyCopied && !failed {
		return w.meetLock(ctx, it.src, dst, r)
	}
	if r.Outcome == record.Skipped && w.policy.repairsProperties {
		r.Lost = record.MergeLosses(r.Lost, record.LossLines(properties.UnconfirmedHeaders(&w.job.Requested.Meta, dst.Meta)))
	}
	protected := r.Outcome == record.Skipped && w.protectsKey(key)
	found, err := w.needsRewrite(ctx, key, dst)
	mayWrite := w.policy.repairsProperties && !protected
	// The comparison would have had the object rewritten, unless its content differs.
	notRewritten := mayWrite && r.Outcome == record.Skipped && !failed
	if err == nil && len(found) > 0 && notRewritten {
		if same, err := w.hasSourceContent(ctx, it.src, dst); !same {
			return "", cmp.Or(err, errExists)
		}
	}
	if err == nil && len(found) == 0 {
		found, err = w.meetTags(ctx, key, r, mayWrite)
	}
	switch {
	case err != nil:
		return "", err
	case len(found) > 0 && protected:
		return "", errConflict
	case len(found) > 0:
		return joinDiffs(found), nil
	}
	return w.meetLock(ctx, it.src, dst, r)
}

// meetTags describes the requested tags that the copy lacks. If mayWrite is set, it first adds them to
// the copy's other tags.
func (e *taskEnv) meetTags(ctx context.Context, key string, r *record.Record, mayWrite bool) ([]string, error) {
	writer, inPlace := e.job.Destination.(store.TagWriter)
	if !inPlace || !properties.HasTags(e.job.Requested) {
		return nil, nil
	}
	want, to := e.job.Requested.Meta.Tags, e.requests.Destination()
	have, _, err := properties.ReadTags(ctx, to, e.job.Destination, key)
	if unmet := compare.UnmetPairs("tag", want, have); err != nil || len(unmet) == 0 || !mayWrite {
		return unmet, err
	}
	if err := e.writeTags(ctx, writer, key, properties.OverlayPairs(have, want)); err != nil {
		return nil, err
	}
	r.Reason = record.JoinReasons(r.Reason, reasonRetagged)
	return e.meetTags(ctx, key, r, false)
}

// meetLock gives dst the requested lock, and describes the lock if it is still weaker. A lock may be
// irreversible, so it is never part of a write, and is set only on a version whose content is proven.
func (e *taskEnv) meetLock(ctx context.Context, src, dst *store.Object, r *record.Record) (unmet string, err error) {
	want := e.job.Requested.Lock
	if want == (store.VersionLock{}) {
		return "", nil
	}
	lock, err := history.ReadCurrentLock(ctx, e.requests, e.job.Destination, src.Key, dst.ETag)
	if err != nil {
		return "", err
	}
	if unmet := lock.Lacks(want); unmet == "" || !e.policy.repairsProperties {
		return unmet, nil
	}
	if check, _ := record.ParseCheck(r.Sent); ignoresContent(check) || !hasRecordedETag(r, dst) {
		now, err := e.statSource(ctx, src)
		if err != nil {
			return "", sourceErr(err)
		}
		if same, err := e.contents().SameContent(ctx, &now, dst); !same {
			if err == nil && r.Outcome == record.Skipped {
				err = errExists
			}
			return reasonLockDiffers, err
		}
	}
	if forbids := e.job.Requested.ForbidsLock; forbids != nil {
		if why := forbids(); why != "" {
			return why, nil
		}
	}
	if err := lock.Raise(ctx, want); err != nil {
		return "", err
	}
	if r.Outcome == record.Skipped {
		r.Reason = record.JoinReasons(r.Reason, reasonLocked)
	}
	return lock.Lacks(want), nil
}
