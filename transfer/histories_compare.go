package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/internal/verify"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Compare implements history.Engine.
func (e *versionEngine) Compare(ctx context.Context, src, dst *store.Version, strict bool) (by, difference string, err error) {
	err = history.AwaitVersion(ctx, e.requests, dst.ModTime, isMissingCopy, func() (err error) {
		by, difference, err = e.compareOnce(ctx, src, dst, strict)
		return err
	})
	// A damaged version may be unreadable. It must not hide the good copy that follows it.
	expectsDamage := !strict && (e.distrusts || e.job.Type == TypeVerify)
	if expectsDamage && suggestsDamage(err) && ctx.Err() == nil {
		e.unreadable = err
		return "", err.Error(), nil
	}
	return by, difference, err
}

// suggestsDamage reports whether the error of a comparison may come from a damaged copy.
func suggestsDamage(err error) bool {
	if err == nil || isSourceErr(err) || request.IsAborted(err) {
		return false
	}
	class := store.ClassOf(err)
	return class == store.Transient || class == store.Mismatch || class == store.Permanent
}

// isMissingCopy reports whether err means that the destination did not find an object.
func isMissingCopy(err error) bool { return store.ClassOf(err) == store.NotFound && !isSourceErr(err) }

func (e *versionEngine) compareOnce(ctx context.Context, src, dst *store.Version, strict bool) (by, difference string, err error) {
	verifies := e.job.Type == TypeVerify
	equal, _, by := src.Sums.Match(dst.Sums)
	switch {
	case src.Size != dst.Size:
		return "", verify.DifferenceReason(&src.Object, &dst.Object), nil
	case verifies && e.job.verifyRules().CompareListed(&src.Object, &dst.Object) == compare.Equal:
		if !equal {
			by = record.CheckSize.Text()
		}
		return by, "", nil
	case !verifies && equal && !e.distrusts:
		return by, "", nil
	case !strict && e.isProven(src, dst):
		return e.earlier.By, "", nil
	}
	t, from, to, err := e.statVersions(ctx, src, dst)
	if err != nil {
		return "", "", err
	}
	if e.job.lacksCustomerKey(&to) {
		return "", reasonNotKeyed, nil
	}
	if verifies {
		res, err := t.newVerifyHandler().Compare(ctx, t.contents(), &from, &to)
		return res.By, res.Reason, err
	}
	equal, known, by := from.Sums.Match(to.Sums)
	switch {
	case from.Size != to.Size:
		return "", verify.DifferenceReason(&from, &to), nil
	case e.distrusts:
	case equal:
		return by, "", nil
	case !known && e.trustsTimes(strict) && recordsTime(&to, src.ModTime):
		return history.ByTime, "", nil
	}
	// Ignore the reported checksums, because some ETags only look like MD5s.
	from.Sums, to.Sums = store.Checksums{}, store.Checksums{}
	equal, by, err = t.contents().SameBytes(ctx, &from, &to)
	if err == nil && !equal {
		return "", "content differs", nil
	}
	return by, "", err
}

// trustsTimes reports whether a recorded time may identify a copy. After a takeover, the copy may be
// unverified, and a migration needs a proof for its check.
func (e *versionEngine) trustsTimes(strict bool) bool {
	return !strict && !e.task.Takeover && !e.policy.provesCopies
}

// isProven reports whether an earlier pass has compared the two histories, and neither has changed
// since. Their entries then pair up in order.
func (e *versionEngine) isProven(src, dst *store.Version) bool {
	switch {
	case e.dst == nil, e.distrusts:
		return false
	case e.job.Requested != nil: // The proof does not cover the customer key.
		return false
	case e.job.Type == TypeVerify && e.job.Verify != verify.Checksum: // The job asks for another check.
		return false
	case src.ModTime.After(e.src.ModTime), dst.ModTime.After(e.dst.ModTime): // It was written after the listing.
		return false
	}
	if e.earlier.By == "" {
		if earlier, ok := e.earlierProof(e.src, e.dst); ok && earlier.By != "" {
			e.earlier = earlier
		}
	}
	return e.earlier.By != ""
}

// CompareMetadata implements history.Engine.
func (e *versionEngine) CompareMetadata(ctx context.Context, src, dst *store.Version) (string, error) {
	var from, to store.Object
	err := history.AwaitVersion(ctx, e.requests, dst.ModTime, isMissingCopy, func() (err error) {
		_, from, to, err = e.statVersions(ctx, src, dst)
		return err
	})
	if err != nil {
		return "", err
	}
	return joinDiffs(e.job.metadataDiffs(&from, &to)), nil
}

// statVersions stats two versions. It also returns a view of the task whose stores address them.
func (e *versionEngine) statVersions(ctx context.Context, src, dst *store.Version) (t *taskRun, from, to store.Object, err error) {
	stores := e.job.Histories
	t = e.with(e.requests.WithStores(stores.Source.AtVersion(src.Key, src.ID), stores.Destination.AtVersion(dst.Key, dst.ID)))
	from, err = t.requests.Source().Stat(ctx, src.Key)
	if err != nil {
		return t, from, to, sourceErr(err)
	}
	to, err = t.requests.Destination().Stat(ctx, dst.Key)
	return t, from, to, err
}

// recordsTime reports whether the metadata of o identifies it as the copy of a version from the time at.
func recordsTime(o *store.Object, at time.Time) bool {
	recorded, ok := compare.RecordedTime(o.Meta)
	return ok && recorded.Equal(at)
}
