package transfer

import (
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	timeDiffersReason   = "modification time differs at the destination"
	typeDiffersReason   = "entry type (file, directory or link) differs at the destination"
	markerDiffersReason = "directory marker with content, which a directory at the destination cannot hold"
)

// differenceReason describes how two objects differ, based on the properties known so far.
func differenceReason(src, dst *store.Object) string {
	switch {
	case isMarkerWithContent(src) && dst.Kind == store.KindDir && dst.ETag == "":
		return markerDiffersReason
	case src.Kind != dst.Kind:
		return typeDiffersReason
	case src.Kind == store.KindSymlink && src.Target != dst.Target:
		return "link target differs at the destination"
	case src.Size != dst.Size:
		return fmt.Sprintf("size differs: %d B at the source, %d B at the destination", src.Size, dst.Size)
	}
	if equal, known, by := src.Sums.Match(dst.Sums); known && !equal {
		return by + " differs at the destination"
	}
	return timeDiffersReason
}

// SettleListed implements handler.Handler.
func (h verifyHandler) SettleListed(src, dst *store.Object, v compare.Result) *keyResult {
	switch v {
	case compare.Equal:
		done := h.settle(src, record.Skipped, "")
		if job := h.job; job.Verify == verifyChecksum || job.sampling() {
			_, _, done.Record.Sent = job.matchProven(src, dst)
		}
		done.Record.Listed, done.Record.ETag, done.Counts.Verified = true, dst.ETag, 1
		return done
	case compare.Absent:
		return h.fail(src, classMissing, "not at the destination")
	}
	return h.fail(src, classDiffers, differenceReason(src, dst))
}

// verifyHandler compares the objects of a verify job.
type verifyHandler struct{ *taskRun }

// Traits implements handler.Handler.
func (verifyHandler) Traits() handler.Traits { return handler.Traits{ReadOnly: true} }

// NeedsWork implements handler.Handler.
func (verifyHandler) NeedsWork(v compare.Result) bool { return v == compare.Undecided }

// Handle implements handler.Handler. It compares the checksums of the source and the destination,
// and reads the content if they have none in common.
func (h verifyHandler) Handle(ctx context.Context, k handler.Key) (*keyResult, error) {
	it, w := itemOf(k)
	if !h.NeedsWork(it.verdict) {
		return h.SettleListed(it.src, it.dst, it.verdict), nil
	}
	if it.dst == nil {
		return w.fail(it.src, classMissing, "not at the destination"), nil
	}
	src, err := w.statSource(ctx, it.src)
	if done, err := w.settleError(ctx, it.src, sourceErr(err)); done != nil || err != nil {
		return done, err
	}
	// the object was modified after it was listed
	if reason := w.job.Filter.UntilReason(&src); reason != "" {
		return w.settle(it.src, record.Filtered, reason), nil
	}
	dst, err := w.requests.Destination().Stat(ctx, it.src.Key)
	if store.ClassOf(err) == store.NotFound {
		return w.fail(it.src, classMissing, "not at the destination"), nil
	}
	if done, err := w.settleError(ctx, it.src, err); done != nil || err != nil {
		return done, err
	}
	r, err := w.verifyContent(ctx, &src, &dst, it.progress)
	if err == nil && r.reason == "" {
		r.reason, err = w.xattrDifference(ctx, &src, &dst)
	}
	if done, err := w.settleError(ctx, it.src, err); done != nil || err != nil {
		return done, err
	}
	if r.reason != "" {
		done := w.fail(it.src, classDiffers, r.reason)
		done.Record.How = r.how
		return done, nil
	}
	done := w.settle(it.src, record.Skipped, "")
	done.Counts.Verified = 1
	done.Record.Sent, done.Record.Listed, done.Record.ETag = r.by, true, dst.ETag
	done.Record.How = r.how
	// If no checksums were computed, keep those already in the record, such as the checksum of a
	// symbolic link's target.
	if sums := r.sums.Hex(); len(sums) > 0 {
		done.Record.Sums = sums
	}
	return done, nil
}

// verifyResult is the result of a detailed comparison of one key.
type verifyResult struct {
	by     string // the check that showed that the objects are equal
	reason string // why the objects differ; "" if they are equal
	how    string // the constant Reread if the objects were compared byte for byte
	sums   store.Checksums
}

// Reread is the Record.How value for an object that a verify job compared byte for byte because its
// mode required that.
const Reread = "reread"

// verifyContent compares two objects according to the job's verify mode.
func (w *keyWorker) verifyContent(ctx context.Context, src, dst *store.Object, progress *objectProgress) (verifyResult, error) {
	if src.Kind == store.KindSymlink || dst.Kind == store.KindSymlink {
		if compare.SameLink(src, dst) {
			return verifyResult{by: record.CheckLinkTarget.Text()}, nil
		}
		return verifyResult{reason: "link target differs at the destination"}, nil
	}
	if src.Kind != dst.Kind || src.Size != dst.Size {
		return verifyResult{reason: differenceReason(src, dst)}, nil
	}
	if w.job.holdsOtherType(src, dst) {
		return verifyResult{reason: typeDiffersReason}, nil
	}
	how := w.job.verifyMode(src.Key)
	switch {
	case how == verifyHeaders && src.Kind != store.KindDir:
		return verifyResult{by: record.CheckHeaders.Text(), reason: w.job.headerDiffs(src, dst)}, nil
	case how == verifySize || how == verifyNone || src.Kind != store.KindObject || src.Size == 0:
		return verifyResult{by: record.CheckSize.Text()}, nil
	case how == verifyReread:
		// Both stores are read together, so they count as one for the progress.
		progress.verifying(1)
		return contentReader{w.taskEnv, progress}.reread(ctx, src, dst)
	}
	equal, known, by := w.job.matchProven(src, dst)
	var err error
	switch {
	case known:
	case w.job.sampling():
		return verifyResult{by: record.CheckSize.Text()}, nil
	default:
		src.Sums, dst.Sums = provenSums(w.job.Source, src), provenSums(w.job.Destination, dst)
		sides := int64(2)
		if hasWholeSum(src.Sums) || hasWholeSum(dst.Sums) {
			sides = 1
		}
		progress.verifying(sides)
		equal, by, err = contentReader{w.taskEnv, progress}.sameBytes(ctx, src, dst)
	}
	if err != nil || equal {
		return verifyResult{by: by}, err
	}
	_, sum := record.ParseCheck(by)
	return verifyResult{reason: sum + " differs at the destination"}, nil
}

// reread compares the source and destination objects byte for byte.
func (c contentReader) reread(ctx context.Context, src, dst *store.Object) (verifyResult, error) {
	sums, other, err := c.readBoth(ctx, src, dst)
	if err != nil {
		return verifyResult{}, err
	}
	if other != nil {
		return verifyResult{how: Reread, reason: other.Error()}, nil
	}
	return verifyResult{how: Reread, by: byBoth, sums: sums}, nil
}

// provenSums returns the checksums of o that its store computed from the content. A checksum that
// the writer declared, in user metadata or elsewhere, may belong to an earlier version.
func provenSums(s store.Source, o *store.Object) store.Checksums {
	sums := o.Sums
	if d, ok := s.(store.MD5Declarer); ok && d.DeclaresMD5() {
		sums.MD5 = ""
	}
	return sums
}

// matchProven is like Checksums.Match, but never accepts a declared checksum as proof of equality.
// Verify jobs use it.
func (job *Job) matchProven(src, dst *store.Object) (equal, known bool, by string) {
	equal, known, by = src.Sums.Match(dst.Sums)
	if equal {
		return provenSums(job.Source, src).Match(provenSums(job.Destination, dst))
	}
	return equal, known, by
}
