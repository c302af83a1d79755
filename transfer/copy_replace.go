package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// replacer is the objectcopy.Replacer of a job that checks the destination before overwriting it, either
// to keep existing or newer objects or to back them up first.
type replacer struct {
	*taskRun
	key         string
	failedClass string        // in a retry, the class of the key's last failure
	seen        *store.Object // the destination object that was approved for overwriting
	saved       string        // the directory that holds its backup
	oneVersion  bool          // see objectcopy.Approval
}

// replaceObject runs the copy of an item for a job that checks before overwriting, or that never
// overwrites. It also returns what the copy shows about an object that was moved to the key.
func (t *taskRun) replaceObject(ctx context.Context, env objectcopy.Env, req objectcopy.Request, it *item) (Result, record.Sighting) {
	r := &replacer{taskRun: t, key: req.Source.Key, failedClass: it.failedClass}
	req.Replacer, req.LookFirst, req.LookLast = r, t.needsLookup(req.Source, it.verdict), t.needsGuard(req.Source)
	// A server-side copy is verified with a Stat, which could mistake another client's write for a
	// corrupt copy.
	req.NoServerSide = t.policy.protected
	res, _ := objectcopy.Copy(ctx, env, req)
	res.Saved = r.saved
	return res, r.sighting(&res)
}

// isSingleWrite reports whether the object is uploaded in one request. Many servers ignore the
// condition of a server-side copy or of a multipart upload.
func (e *taskEnv) isSingleWrite(src *store.Object) bool {
	return src.Size < e.multipartThreshold() && !e.copying.CopiesServerSide()
}

// needsGuard reports whether a replacer must examine the key again just before the write of src
// becomes visible, because its condition might not be enforced if another client has written the key.
func (e *taskEnv) needsGuard(src *store.Object) bool {
	a := e.job.Destination.Abilities()
	switch {
	case e.policy.protected:
		return true
	case a.WritesByRename():
		return false // The copy looks again before the rename, which also fails if a new name is taken
	}
	honored := a.Conditional || a.ConditionalCreate && e.policy.keepsExisting
	return !honored || !e.isSingleWrite(src) || store.MayIgnoreHeaders(e.job.Destination)
}

// needsLookup reports whether a replacer must examine the key before it begins to copy src. It need
// not if the listing lacked the key and little work is at stake, because the write checks that again.
func (e *taskEnv) needsLookup(src *store.Object, listed compare.Result) bool {
	switch {
	case listed != compare.Absent, e.policy.protected:
		return true
	case e.job.Destination.Abilities().WritesByRename():
		return e.job.readsBeforeOverwrite()
	case e.job.Move != nil: // A small server-side copy follows its guard at once.
		return src.Size >= e.multipartThreshold()
	}
	return !e.isSingleWrite(src)
}

// ApproveNew implements objectcopy.Replacer.
func (r *replacer) ApproveNew(ctx context.Context) error { return r.checkFilled(ctx, r.key) }

// Approve implements objectcopy.Replacer. It backs the object up if the job requires that.
func (r *replacer) Approve(ctx context.Context, o objectcopy.Overwrite) (a objectcopy.Approval, err error) {
	t, src, now := r.with(o.Requests), o.Source, o.Existing
	a.OneVersion = r.oneVersion
	a.Compared, err = t.checkProtected(ctx, src, now)
	if err != nil {
		a.Keeps = a.Compared != nil
		return a, err
	}
	err = t.checkKeptOrRewritten(ctx, src, now, r.failedClass)
	if errors.Is(err, errRewrite) {
		a.Rewrite, err = t.prepareRewrite(ctx, src, now)
	}
	if err != nil {
		a.Keeps = true
		return a, err
	}
	if err := t.checkReplacesMoved(ctx, src, now); err != nil {
		return a, err
	}
	saves := r.job.BackupDir != "" && now.Kind != store.KindDir
	r.oneVersion = saves && t.isSuperseded(ctx, src, now)
	a.OneVersion = r.oneVersion
	// This check comes last, so that no backup is made if another run has just moved the source object.
	if err := t.checkMoveReplaces(ctx, o); err != nil {
		return a, err
	}
	if saves && !r.oneVersion {
		folder, err := t.backUp(ctx, r.job.BackupDir, now)
		if err != nil {
			return a, err
		}
		r.saved = folder
	}
	r.seen = now
	return a, nil
}

// Current implements objectcopy.Replacer.
func (r *replacer) Current(ctx context.Context) (*store.Object, error) {
	// A drop box may deny reading.
	dropsOff := r.job.handsOff() && r.job.BackupDir == "" && !r.job.Update
	if r.job.readsBeforeOverwrite() && !dropsOff {
		return r.statDestination(ctx, r.key)
	}
	now, err := r.lookUp(ctx, r.key, true)
	if store.ClassOf(err) == store.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	now.Key = r.key
	return &now, nil
}

// KeptNewer is the reason recorded for an object that Job.Update did not overwrite. The outcome is
// Filtered rather than Skipped, because Skipped means that the destination has the source's
// content.
const KeptNewer = record.ReasonKeptNewer

// These errors end a copy because the destination object is newer. errNewerEqual also stands for any
// other equal object that may not be overwritten.
var (
	errNewer      error = &objectcopy.Refusal{Reason: KeptNewer}
	errNewerEqual       = objectcopy.ErrEqual
)

// skewNoise is the largest apparent offset between two synchronized clocks, given that each store
// reports its time in whole seconds.
const skewNoise = 2 * time.Second

// significantSkew returns Job.Skew, or 0 if the two clocks may be synchronized.
func (job *Job) significantSkew() time.Duration {
	if job.Skew.Abs() < skewNoise {
		return 0
	}
	return job.Skew
}

// checkKept returns nil if the job's options allow it to overwrite dst. Otherwise it returns
// errNewer, errExists or errNewerEqual, or an error that fails the key.
func (t *taskRun) checkKept(ctx context.Context, listed, dst *store.Object, failed string) error {
	if err := t.checkKeptOrRewritten(ctx, listed, dst, failed); !errors.Is(err, errRewrite) {
		return err
	}
	return nil
}

// checkKeptOrRewritten is like checkKept, but returns errRewrite if only a requested value allows the
// job to overwrite dst.
func (t *taskRun) checkKeptOrRewritten(ctx context.Context, listed, dst *store.Object, failed string) error {
	if t.job.Carried.Differs(listed.Key) { // Only the content can show that the object is equal now.
		dst = new(*dst)
		dst.Sums = store.Checksums{}
	}
	switch {
	case t.policy.keepsExisting:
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
		err = fmt.Errorf("%w: %w", handler.ErrVanished, err)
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
		if same, err = t.contents().SameContent(ctx, &src, dst); err != nil {
			return err
		}
	}
	if same {
		return t.checkNewerEqual(ctx, src, *dst)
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

// newer reports whether the destination object was modified after the source object. A copy has the
// same time as its source, so it is never newer.
func (job *Job) newer(src, dst *store.Object) bool {
	want, unit := job.rules().ContentTime(src)
	if job.rules().CopiedTime(dst, want, unit) {
		return false
	}
	skew := job.significantSkew()
	if job.Destination.Abilities().KeepsModTime() {
		// The modification time was set explicitly, so it did not come from the destination's
		// clock.
		if dst.Written.Sub(dst.ModTime).Abs() > proof.CtimeStep {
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
	byAbandonedTask := interrupted && unchecked && !afterLast
	repeated := t.task.Takeover || failed != ""
	beforeEdit := job.Edited && thisPass && repeated // This pass may have written it without Job.Update.
	if !byAbandonedTask && !beforeEdit {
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
	inEarlierPass := job.Carried.Failed(dst.Key) && !afterLast
	inThisPass := failed == string(store.Mismatch) && thisPass
	return inEarlierPass || inThisPass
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
	start, err := t.contents().SumRange(ctx, t.requests.Source(), src, store.OpenOptions{Length: dst.Size, IfMatch: src.ETag})
	if err != nil {
		return false, sourceErr(err)
	}
	have, err := t.contents().ReadBack(ctx, dst, start)
	return err == nil && have.MD5 == start.MD5, err
}

// A job with "compare: missing" only creates objects. A key that exists still reaches a copy if the
// object appeared after the listing, if the job doubts its own earlier write, or if the job watches
// its source. The replacer then decides the outcome without overwriting the object.

// errExists ends a copy because the destination has a different object at the key.
var errExists error = &objectcopy.Refusal{Reason: record.CodeKeptExisting.Text()}

// checkExisting is like checkNewer for a job with keepsExisting. It returns nil only for a
// directory in a file system, which a copy cannot overwrite.
func (t *taskRun) checkExisting(ctx context.Context, listed, dst *store.Object, failed string) error {
	if dst.Kind == store.KindDir && t.job.hasDirectories() {
		return nil
	}
	if dst.Kind == store.KindDir && listed.Kind == store.KindDir {
		return errNewerEqual
	}
	src, err := t.statCopySource(ctx, listed)
	if err != nil {
		return err
	}
	switch same, err := t.contents().SameContent(ctx, &src, dst); {
	case err != nil:
		return err
	case same:
		return errNewerEqual
	}
	if suspect, err := t.mayBeCorruptCopy(ctx, &src, dst, failed); !suspect {
		return cmp.Or(err, errExists)
	}
	return &store.Error{Op: "copy", Key: dst.Key, Class: store.Mismatch,
		Err: errors.New("the destination object differs and may be a corrupt copy left by this job, but compare: missing " +
			"never overwrites; delete it from the destination, or exclude it to keep it")}
}

// mayBeCorruptCopy reports whether this job may have written dst, which differs from src.
func (t *taskRun) mayBeCorruptCopy(ctx context.Context, src, dst *store.Object, failed string) (bool, error) {
	switch {
	case failed == string(store.Mismatch), t.job.failedItsCheck(dst, failed):
		return true, nil
	case !t.mayBeUnverified(src, dst):
		return false, nil
	case t.job.hasContentTime(dst):
		want, unit := t.job.rules().ContentTime(src)
		return t.job.rules().CopiedTime(dst, want, unit), nil
	}
	return t.resemblesCopy(ctx, src, dst)
}
