package transfer

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Another program may have copied an object's content without its headers, and no time shows that. A
// migration therefore compares the headers of each copy that it has not written. The ledger remembers the
// result, so that the last pass does not repeat the requests.

// lacksHeaderEvidence reports whether a migration has to compare the headers of two objects or histories,
// because nothing shows that they are equal.
func (e *taskEnv) lacksHeaderEvidence(src, dst *store.Object) bool {
	job := e.job
	switch {
	case !e.policy.auditsCopies, e.protectsKey(src.Key):
		return false
	case job.isOfUpload(src, dst): // Only a migration or the server's replication keeps the exact time.
		return false
	}
	if e.ledger == nil {
		return job.PrevStart.IsZero()
	}
	return !e.ledger.KnowsHeaders(job.versionsRecord(src, dst))
}

// ownedMetadataDiffs describes the differences in the metadata that other jobs ignore because a copy may
// add it. If the source has that metadata, it belongs to an application.
func ownedMetadataDiffs(want, have map[string]string) []string {
	if value, set := want[store.MTimeKey]; set && value != have[store.MTimeKey] {
		return []string{fmt.Sprintf("metadata %q differs", store.MTimeKey)}
	}
	return nil
}

// auditsHistories reports whether the job compares the headers of the versions that it finds in place.
func (job *Job) auditsHistories() bool { return job.Same.Wanted && job.Keep.Refresh && job.Metadata }

// Audit implements history.Auditor.
func (e *versionEngine) Audit(ctx context.Context, src, dst *store.Version) (lost []store.Loss, err error) {
	surveysLocks := e.src == nil
	if surveysLocks || !e.job.auditsHistories() {
		return nil, nil
	}
	e.otherClasses = record.MergeLosses(e.otherClasses, record.LossLines(e.job.lostClass(&src.Object, &dst.Object)))
	if !e.doubtsHeaders(src, dst) {
		return nil, nil
	}
	pair := [2]string{src.ID, dst.ID}
	if lost, known := e.audited[pair]; known {
		return lost, nil
	}
	var from, to store.Object
	err = history.AwaitVersion(ctx, e.requests, dst.ModTime, isMissingCopy, func() (err error) {
		_, from, to, err = e.statVersions(ctx, src, dst)
		return err
	})
	if err != nil || from.Meta == nil || to.Meta == nil {
		return nil, err
	}
	lost = e.job.unequalProperties(from.Meta, to.Meta)
	if src.Latest { // A replay aligns again before it writes.
		e.audited = map[[2]string][]store.Loss{pair: lost}
	}
	return lost, nil
}

// doubtsHeaders reports whether two versions that are passed to Audit may have other headers.
func (e *versionEngine) doubtsHeaders(src, dst *store.Version) bool {
	listed := cmp.Or(e.dst, &dst.Object)
	rewritable := src.ID == store.NullVersion || dst.ID == store.NullVersion
	switch {
	case src.ModTime.Nanosecond() != 0 && src.ModTime.Equal(dst.ModTime): // See isOfUpload.
		return false
	case src.ID == dst.ID && !rewritable: // The source has been rewritten in place.
		return true
	case rewritable && e.hasEvent:
		return src.Latest
	case rewritable && strings.HasSuffix(src.Key, "/"):
		return e.folderMayDiffer(e.src, listed)
	case src.Latest && mayPostdateCopy(src.ModTime, dst.ModTime, e.job.Skew): // Even an own copy may be outdated.
		return e.lacksHeaderEvidence(e.src, listed)
	}
	return e.lacksHeaderEvidence(e.src, listed) && !e.job.hasRecorded(dst, true)
}

// mayPostdateCopy reports whether a version may have been written after its copy. skew is the destination's
// clock minus the source's.
func mayPostdateCopy(written, copied time.Time, skew time.Duration) bool {
	return written.Add(skew + skewNoise).After(copied)
}

// unequalProperties returns the kinds of properties in which an existing copy differs from a new one.
func (job *Job) unequalProperties(src, dst *store.Metadata) (lost []store.Loss) {
	const reason = "the copy already existed with other values"
	want := *src
	if adapter, ok := job.Destination.(store.MetadataAdapter); ok {
		want, _ = adapter.Fit(want)
	}
	if len(compare.HeaderDiffs(&want, dst))+len(surplusHeaders(src, dst)) > 0 {
		lost = append(lost, store.Loss{What: "header", Reason: reason})
	}
	if len(compare.UserMetadataDiffs(want.User, dst.User))+len(ownedMetadataDiffs(want.User, dst.User)) > 0 {
		lost = append(lost, store.Loss{What: "metadata", Reason: reason})
	}
	return lost
}
