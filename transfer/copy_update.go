package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// KeptNewer is the reason recorded for an object that Job.Update did not overwrite. The outcome is
// Filtered rather than Skipped, because Skipped means that the destination has the source's
// content.
const KeptNewer = record.ReasonKeptNewer

// These errors end a copy because the destination object is newer. errNewerEqual also stands for any
// other equal object that may not be overwritten.
var (
	errNewer      = errors.New(KeptNewer)
	errNewerEqual = errors.New("newer at the destination, with the same content")
)

// skewNoise is the largest apparent offset between two synchronized clocks, given that each store
// reports its time in whole seconds.
const skewNoise = 2 * time.Second

// mayKeep reports whether the job may leave a different destination object in place.
func (job *Job) mayKeep() bool { return job.Update || job.keepsExisting() }

// checkKept returns nil if the job's options allow it to overwrite dst. Otherwise it returns
// errNewer, errExists or errNewerEqual, or an error that fails the key.
func (t *taskRun) checkKept(ctx context.Context, listed, dst *store.Object, failed string) error {
	if t.job.Carried.Differs(listed.Key) { // Only the content can show that the object is equal now.
		dst = new(*dst)
		dst.Sums = store.Checksums{}
	}
	switch {
	case t.job.keepsExisting():
		return t.checkExisting(ctx, listed, dst, failed)
	case t.job.Update:
		return t.checkNewer(ctx, listed, dst, failed)
	}
	return nil
}

// keptError returns errNewer or errExists if err wraps one of them, and nil otherwise.
func keptError(err error) error {
	for _, kept := range []error{errNewer, errExists} {
		if errors.Is(err, kept) {
			return kept
		}
	}
	return nil
}

// statCopySource is like statSource, but returns errors in the form that ends a copy.
func (t *taskRun) statCopySource(ctx context.Context, listed *store.Object) (store.Object, error) {
	src, err := t.statSource(ctx, listed)
	if store.ClassOf(err) == store.NotFound {
		err = fmt.Errorf("%w: %w", errVanished, err)
	}
	return src, sourceErr(err)
}

// checkNewer returns nil if dst, as returned by Stat, is not newer than the source object. In a
// retry, failed is the class of the key's last failure.
func (t *taskRun) checkNewer(ctx context.Context, listed, dst *store.Object, failed string) error {
	if listed.Kind == store.KindDir || dst.Kind == store.KindDir {
		return nil
	}
	src, err := t.statCopySource(ctx, listed)
	if err != nil {
		return err
	}
	if !src.ModTime.IsZero() && !t.job.newer(&src, dst) {
		return nil
	}
	same, known, _ := src.Sums.Match(dst.Sums)
	if !known {
		if same, err = t.contents().sameContent(ctx, &src, dst); err != nil {
			return err
		}
	}
	if same {
		return errNewerEqual
	}
	if src.ModTime.IsZero() {
		return &store.Error{Op: "update", Key: dst.Key, Class: store.Permanent,
			Err: errors.New("the source and destination differ, and the source reports no modification time to compare")}
	}
	if suspect, err := t.mayBeDamaged(ctx, &src, dst, failed); !suspect {
		return cmp.Or(err, errNewer)
	}
	return &store.Error{Op: "update", Key: dst.Key, Class: store.Mismatch,
		Err: errors.New("the destination object is newer but may be a corrupt copy left by this job; delete it from " +
			"the destination, or exclude it to keep it")}
}

// contentTime returns the modification time that a copy of src gets, and its precision.
func (job *Job) contentTime(src *store.Object) (at time.Time, unit time.Duration) {
	if at, recorded := compare.RecordedTime(src.Meta); recorded {
		return at, time.Nanosecond
	}
	return src.ModTime, compare.UnitOf(job.Source)
}

// newer reports whether the destination object was modified after the source object. A copy has the
// same time as its source, so it is never newer.
func (job *Job) newer(src, dst *store.Object) bool {
	want, unit := job.contentTime(src)
	if job.copiedTime(dst, want, unit) {
		return false
	}
	skew := job.Skew
	if skew.Abs() < skewNoise {
		skew = 0
	}
	if job.Destination.Abilities().KeepsModTime() {
		// The modification time was set explicitly, so it did not come from the destination's
		// clock.
		if dst.Written.Sub(dst.ModTime).Abs() > ctimeStep {
			skew = 0
		}
		return dst.ModTime.After(want.Add(skew))
	}
	if have, ok := compare.RecordedTime(dst.Meta); ok {
		return have.After(want)
	}
	// The store reports only the upload time, in whole seconds. In a tie the object is kept,
	// because that decision can be reversed.
	return !dst.ModTime.Before(src.ModTime.Add(skew).Truncate(time.Second))
}

// mayBeDamaged reports whether an object that appears newer may be a corrupt copy written by this
// job. A copy can appear newer for two reasons: it was made before Job.Update was enabled and so
// lacks the source's time, or the source object has since been replaced by an older version.
func (t *taskRun) mayBeDamaged(ctx context.Context, src, dst *store.Object, failed string) (bool, error) {
	job := t.job
	if job.failedItsCheck(dst, failed) {
		return true, nil
	}
	if job.hasContentTime(dst) {
		// Such copies get the source's time even without Job.Update, so they do not appear newer by
		// mistake.
		return false, nil
	}
	thisPass, afterLast := job.writtenInPasses(dst)
	since, interrupted := job.Carried.Since(dst.Key)
	unchecked, _ := job.writtenSince(dst, since.Add(-clockSlack))
	if !(interrupted && unchecked && !afterLast) && !(job.Edited && thisPass && (t.task.Takeover || failed != "")) {
		return false, nil
	}
	return t.resemblesCopy(ctx, src, dst) // nothing is known about this particular key
}

// writtenInPasses reports whether dst may have been written since this pass began, and whether it
// was certainly written after the previous pass ended.
func (job *Job) writtenInPasses(dst *store.Object) (thisPass, afterLast bool) {
	thisPass, _ = job.writtenSince(dst, job.PassStart.Add(-skewNoise))
	afterLast, _ = job.writtenSince(dst, cmp.Or(job.PrevEnd, job.PassStart).Add(skewNoise))
	return thisPass, afterLast
}

// failedItsCheck reports whether dst may be the copy for which its key failed, in this pass or an
// earlier one. In a retry, failed is the class of the key's last failure.
func (job *Job) failedItsCheck(dst *store.Object, failed string) bool {
	thisPass, afterLast := job.writtenInPasses(dst)
	return job.Carried.Failed(dst.Key) && !afterLast || failed == string(store.Mismatch) && thisPass
}

// hasContentTime reports whether dst would have its source's modification time if it were a copy.
func (job *Job) hasContentTime(dst *store.Object) bool {
	_, dated := compare.RecordedTime(dst.Meta)
	return dated || job.Destination.Abilities().KeepsModTime() || job.Source.Abilities().KeepsModTime()
}

// resemblesCopy reports whether dst looks like an altered or truncated copy of src.
func (t *taskRun) resemblesCopy(ctx context.Context, src, dst *store.Object) (bool, error) {
	if dst.Size >= src.Size || dst.Size == 0 {
		return dst.Size <= src.Size, nil
	}
	start, err := t.contents().sumRange(ctx, t.requests.Source(), src, store.OpenOptions{Length: dst.Size, IfMatch: src.ETag})
	if err != nil {
		return false, sourceErr(err)
	}
	have, err := t.contents().readBack(ctx, dst, start)
	return err == nil && have.MD5 == start.MD5, err
}
