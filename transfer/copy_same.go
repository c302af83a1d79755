package transfer

import (
	"cmp"
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// A migration makes copies that look like their sources to applications. A copy gets its ETag by
// having the same parts, and never from a header, so that equal ETags still prove equal content. It
// gets its upload time from a stamp, as a version does.
//
// Other clients' writes still have their real times, so the rules that protect them are unaffected.
// Only the job's own writes look older than they are; see mayHaveStamped.

const uploadTimeLoss = "upload time" // the store.Loss.What of Last-Modified

// ConfirmStamps asks the destination whether it honors stamps, and turns them off if it does not.
// It must be called before the first task. The request counts as a write, so a preview omits it.
func (job *Job) ConfirmStamps(ctx context.Context) {
	if to, ok := job.Destination.(store.VersionStamper); ok && job.Same.Stamps {
		ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
		defer cancel()
		honored, err := to.CanStamp(ctx)
		job.Same.Stamps = honored || err != nil // A needless stamp is ignored.
	}
}

// resetsUploadTimes reports whether the job should keep upload times, but cannot.
func (job *Job) resetsUploadTimes() bool {
	return job.Same.Wanted && !job.Same.Stamps && !job.Same.VersionStamps
}

// hasStamp reports whether dst has the upload time of src. A Stat reports only whole seconds.
func hasStamp(src, dst *store.Object) bool {
	return !src.ModTime.IsZero() && src.ModTime.Unix() == dst.ModTime.Unix()
}

// hasOldStamp reports whether src was written again after the time of its copy dst. The copy is then
// replaced even if its content is equal, because a lifecycle rule would delete it too early.
func (job *Job) hasOldStamp(src, dst *store.Object) bool {
	return job.Same.Stamps && !dst.ModTime.IsZero() && dst.ModTime.Unix() < src.ModTime.Unix()
}

// isOfUpload reports whether the stamp of dst shows that it was copied from the present upload of
// src, and not from another one in the same second.
func (job *Job) isOfUpload(src, dst *store.Object) bool {
	switch {
	case !job.Same.Stamps:
		return false
	case src.ModTime.Nanosecond() == 0: // Whole seconds do not identify an upload.
		return false
	case src.ModTime.Equal(dst.ModTime):
		return true
	}
	// A Stat reports whole seconds, but the metadata may have the exact time.
	return hasStamp(src, dst) && job.rules().CopiedTime(dst, src.ModTime, time.Nanosecond)
}

// mayHaveStamped reports whether dst may be a copy that the job has written but not yet recorded. Its
// time does not show that, so the records decide.
func (job *Job) mayHaveStamped(src, dst *store.Object) bool {
	// The source may have been replaced since the copy was written.
	stamped := job.Same.Stamps && hasStamp(src, dst) || job.hasOldStamp(src, dst)
	return stamped && job.authorOf(dst) < AuthorEqual
}

// lostClass returns a loss if the existing copy dst has another storage class than a new one would get.
func (job *Job) lostClass(src, dst *store.Object) []store.Loss {
	if !job.Keep.SourceClass || src.Class == dst.Class || proof.IsFolderKey(src) {
		return nil
	}
	to := job.Destination.Abilities()
	want, _ := store.StorageClasses(to.Classes).For(src.Class)
	have := dst.Class.Name
	if dst.Meta != nil && to.Scheme == "s3" { // A Stat omits the default class.
		have = cmp.Or(have, dst.Meta.Class.Name, "STANDARD")
	}
	if want.Name == "" || have == "" || want.Name == have {
		return nil
	}
	return []store.Loss{{What: "storage class", Name: src.Class.Name, Reason: "the copy has another one"}}
}

// noteChangedValues adds the ETag, class and upload time of a skipped object to its losses if they differ
// from the source's. Such a copy comes from another program or an earlier release, and is not replaced.
func (e *taskEnv) noteChangedValues(r *record.Record, src, dst *store.Object) {
	job := e.job
	hasTime := src.Kind == store.KindObject || src.Kind == store.KindDir
	if !e.policy.listsChangedValues || dst == nil || !hasTime {
		return
	}
	lost := append(job.rules().LostETag(src, dst), job.lostClass(src, dst)...)
	timesKnown := src.ModTime.Unix() > 0 && !dst.ModTime.IsZero()
	if job.Same.Stamps && timesKnown && !hasStamp(src, dst) {
		lost = append(lost, store.Loss{What: uploadTimeLoss, Reason: "the copy already existed with another one"})
	}
	r.Lost = record.LossLines(lost)
}
