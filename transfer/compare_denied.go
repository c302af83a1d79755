package transfer

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/access"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// compareDenied is compareByStat for a destination object whose Stat failed with the error denied.
func (t *taskRun) compareDenied(ctx context.Context, src, dst *store.Object, denied error) (compare.Result, contentCheck, *store.Object, error) {
	if dst.Size < 0 { // a list cut has only the ETag
		listed, err := t.job.learned.access.Find(ctx, t.requests.Destination(), dst.Key, denied)
		if store.ClassOf(err) == store.NotFound {
			return compare.Absent, contentCheck{}, nil, nil
		}
		if err != nil {
			return compare.Undecided, contentCheck{}, dst, err
		}
		dst = &listed
	}
	t.job.learned.access.WarnOnce(t.engine.Log, t.job.ID, denied)
	if t.job.skipsExisting() { // nothing shows that this job wrote the object
		return compare.Equal, contentCheck{}, dst, nil
	}
	full, err := t.statSource(ctx, src)
	if err != nil {
		return compare.Undecided, contentCheck{}, dst, sourceErr(err)
	}
	how := access.Comparison{Skew: t.job.Skew, Rule: t.job.Compare, Unverified: t.mayBeUnverified(src.Key, dst), Hash: t.contents().readSource}
	v, err := how.Compare(ctx, &full, dst)
	if ctx.Err() == nil && !request.IsAborted(err) {
		err = nil // the copy reports a source that cannot be read
	}
	if v.Result != compare.Equal {
		return v.Result, contentCheck{note: v.Reason}, dst, err
	}
	check := contentCheck{by: v.By, sums: v.Sums, note: record.ReasonListedChecksum}
	if v.By == "" {
		check.note = record.ReasonListedTime
	}
	return compare.Equal, check, dst, nil
}

// errNotLookedUp is the result of looking up a key at a destination that may only be written.
var errNotLookedUp = &store.Error{Op: "stat", Class: store.NotFound}

// lookUp returns the destination object at key. If it cannot be read, the result is its listing
// entry, which may be a few seconds old unless fresh is set. A job with WriteOnly, which overwrites
// every object, finds none.
func (e *taskEnv) lookUp(ctx context.Context, key string, fresh bool) (store.Object, error) {
	switch {
	case e.job.WriteOnly:
		return store.Object{}, errNotLookedUp
	case fresh:
		return listing.Stat(ctx, e.requests.Destination(), key)
	}
	return e.job.learned.access.Stat(ctx, e.requests.Destination(), key)
}

// dropDeniedCondition reports whether a write that failed with err should be repeated, because it
// may have been denied only for its condition. If so, the next write has no condition.
func (v verifier) dropDeniedCondition(ctx context.Context, err error) bool {
	if !store.IsDenied(err) || isSourceErr(err) || v.cond.ETag == "" || v.job.readsBeforeOverwrite() ||
		!v.job.learned.access.DropCondition(ctx, v.requests.Destination(), v.key, v.cond.ETag, v.engine.Log, v.job.ID) {
		return false
	}
	v.cond = store.Condition{}
	return true
}
