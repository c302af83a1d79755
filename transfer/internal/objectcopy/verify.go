package objectcopy

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/handler"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// verifier checks the destination object against the data that was sent, and maintains the
// condition for the next write.
type verifier struct {
	*Env
	*copyState
	*destinationState
}

// destinationState holds a verifier's information about the destination key.
type destinationState struct {
	previousETag string        // the ETag of the object being replaced; "" if there is none
	previousFile int64         // the Identity of the file that mayReplace approved; 0 if there is none
	damaged      *store.Object // an object written by this copy that differs from the data sent
	sumDiffers   bool          // the reported checksum differs, and the content is not yet checked
	skipReadBack bool          // the job had already read an object back when this attempt began

	// mayReplace, if not nil, is called before overwriting an object that another client wrote.
	mayReplace func(context.Context, request.Client, *store.Object) error
}

// reset prepares for another attempt. If the previous attempt left an unchecked object, that object
// remains suspect.
func (v verifier) reset() {
	v.skipReadBack = v.Learned.skipsReadBack()
	v.sumDiffers = v.sumDiffers && v.damaged != nil
}

// contentDecides reports whether failure is based only on a checksum reported by the destination,
// so that reading the content may overturn it.
func (v verifier) contentDecides(failure error) bool {
	return v.sumDiffers && store.ClassOf(failure) == store.Mismatch && !isSourceErr(failure)
}

// checkResponse compares the response's size and checksum with those of the content sent.
func (v verifier) checkResponse(dst store.Object, size int64, sums store.Checksums) error {
	v.res.Destination, v.res.Sums, v.res.Source = dst, sums, v.src
	if v.Options.Verify == "none" {
		return nil
	}
	if dst.Size != size {
		v.markDamaged(dst)
		return &store.Error{Op: "verify", Key: v.key, Class: store.Mismatch,
			Err: fmt.Errorf("size mismatch: sent %d B, but the destination stored %d B", size, dst.Size)}
	}
	if v.Options.Verify == "size" || v.Options.Destination.Abilities().HashedBeforeWrite {
		return nil
	}
	equal, known, by := sums.Match(dst.Sums)
	v.sumDiffers = known && !equal
	switch {
	case v.sumDiffers && v.Learned.distrustsSums(): // checkContent will read the object back
		v.damaged = nil
		return nil
	case v.sumDiffers:
		v.markDamaged(dst)
		return proof.MismatchError(v.key, by, "the data sent", sums, "the destination", dst.Sums)
	}
	v.damaged = nil
	v.res.SentChecked = by
	return nil
}

// errContentDiffers means that reading an object back returned different bytes than were sent. It
// applies to destinations that report no checksum.
var errContentDiffers = errors.New("the content at the destination differs from the data sent")

// checkContent reads the object back if the checksums differ, because some stores have ETags that
// only look like MD5s. If the store reports no checksum, it reads objects back until one object of
// the job has matched. Later objects are not read back, and their records show that they were not
// checked. The argument mismatch is the error of checkResponse, or nil.
func (v verifier) checkContent(ctx context.Context, mismatch error) error {
	dst := &v.res.Destination
	switch {
	case v.sumDiffers:
	case v.res.SentChecked != "", v.res.Found: // The object has been checked.
		return nil
	case v.Options.Verify != "checksum", v.Options.Destination.Abilities().HashedBeforeWrite:
		return nil
	case dst.Size == 0:
		v.res.SentChecked = record.CheckSize.Text()
		return nil
	case v.skipReadBack:
		return nil
	case v.res.How == "server-side" && dst.Size >= v.Node.Tuning.MultipartMin:
		// Avoid downloading a large object that was copied server-side.
		return nil
	}
	src, now := v.src, *dst
	// After a server-side copy neither object has checksums here, so both are read.
	src.Sums, now.Sums = v.res.Sums, store.Checksums{}
	equal, by, err := v.contents().SameBytes(ctx, &src, &now)
	switch class := store.ClassOf(err); {
	case class == store.Archived || class == store.Auth || class == store.NotFound:
		// the credentials or storage class do not allow reading
		if v.sumDiffers {
			v.damaged = nil // corruption is unconfirmed, so keep the object
			return mismatch
		}
		v.Learned.stopReadingBack()
		return nil
	case err != nil:
		return err
	case !equal:
		v.markDamaged(*dst)
		v.sumDiffers = false
		if mismatch != nil {
			return mismatch
		}
		return &store.Error{Op: "verify", Key: v.key, Class: store.Mismatch, Err: fmt.Errorf("%w (detected by reading it back)", errContentDiffers)}
	}
	if v.sumDiffers {
		v.Learned.noteWrongSum()
	} else {
		v.Learned.stopReadingBack()
	}
	v.damaged, v.sumDiffers, v.res.SentChecked = nil, false, by
	return nil
}

// conditionOn returns the write condition that the destination is still in the state described by
// dst. The condition that the key is absent is sent to every store, because some stores support it
// even though they cannot match ETags.
func (e *Env) conditionOn(dst *store.Object) store.Condition {
	switch {
	case e.Options.WriteOnly: // the state is unknown
	case dst == nil:
		return store.Condition{Absent: true}
	case e.Options.Destination.Abilities().Conditional && !e.Learned.Access.Unconditional():
		return store.Condition{ETag: dst.ETag}
	}
	return store.Condition{}
}

// renewCondition stats the destination after a conditional write failed. It returns true if the
// destination object already equals the one being written. Otherwise it makes the next write
// conditional on the object that it found.
func (v verifier) renewCondition(ctx context.Context) (arrived bool, err error) {
	now, err := v.lookUp(ctx, v.key)
	if store.ClassOf(err) == store.NotFound {
		v.cond = v.conditionOn(nil)
		return false, nil
	}
	if err != nil {
		return false, err
	}
	by, equal, err := v.hasArrived(ctx, &now)
	if err != nil {
		return false, err
	}
	if equal && v.cond.Absent {
		if err := v.checkVisible(ctx); err != nil {
			return false, err
		}
	}
	if equal {
		v.res.Source, v.res.Destination, v.res.SentChecked, v.res.Found = v.src, now, by, true
		v.damaged = nil
		return true, nil
	}
	if v.cond.Absent {
		if err := v.checkListed(ctx); err != nil {
			return false, err
		}
	}
	if now.Key = v.key; v.mayReplace != nil && !proof.SameVersion(v.damaged, &now) {
		if err := v.mayReplace(ctx, v.Requests, &now); err != nil {
			return false, err
		}
	}
	v.cond = v.conditionOn(&now)
	return false, nil
}

// hasArrived reports whether now can be taken for the result of a write whose outcome is unknown.
// The object that the write was meant to replace cannot, even with equal checksums: it may have
// other headers, or be corrupt. A new copy may have the same ETag, so the time must decide.
func (v verifier) hasArrived(ctx context.Context, now *store.Object) (by string, equal bool, err error) {
	rewritten, _ := v.contents().WrittenSince(now, v.Started)
	if v.isPrevious(now) && !rewritten {
		return "", false, nil
	}
	return v.matchesDestination(ctx, now)
}

// matchesDestination reports whether the destination object, described by the argument now, equals
// the object being written. It also returns the name of the checksum that was compared, or "" if
// the job does not verify checksums. Size and time are not enough, because the object may come from
// a write whose response was lost and which was therefore never verified.
func (v verifier) matchesDestination(ctx context.Context, now *store.Object) (by string, equal bool, err error) {
	if now.Size != v.src.Size || now.Kind == store.KindSymlink {
		return "", false, nil
	}
	// The object being replaced may have the same content, and differ only in its attributes.
	if now.Identity != 0 && now.Identity == v.previousFile {
		return "", false, nil
	}
	if reason, err := v.xattrDifference(ctx, &v.src, now); reason != "" || err != nil {
		return "", false, nil // write the object again
	}
	src := v.src
	src.Sums = v.res.Sums.Merge(v.src.Sums)
	if equal, known, by := src.Sums.Match(now.Sums); known {
		return by, equal, nil
	}
	want, _ := v.Options.ContentTime(&v.src)
	if !v.Options.CopiedTime(now, want, compare.UnitOf(v.Options.Source)) {
		return "", false, nil
	}
	if v.Options.Verify != "checksum" {
		return "", true, nil
	}
	equal, check, err := v.contents().CompareBytes(ctx, &src, now)
	if err != nil && ctx.Err() == nil && !request.IsAborted(err) {
		return "", false, nil // write the object again
	}
	if equal && v.res.Sums.IsZero() {
		v.res.Sums = check.Sums
	}
	return check.By, equal, err
}

// xattrDifference describes the extended attributes of src that another write would give to dst, or
// returns "".
func (e *Env) xattrDifference(ctx context.Context, src, dst *store.Object) (reason string, err error) {
	if e.Options.KeepsExisting {
		return "", nil
	}
	const lenient = true
	return e.Options.XattrDifference(ctx, e.Requests, src, dst, lenient)
}

// checkServerCopy compares the result of a server-side copy with the checksums that the source
// reports. If the response has no checksum in common with the source, it stats the destination to
// get more.
func (v verifier) checkServerCopy(ctx context.Context, dst store.Object) error {
	_, known, _ := v.src.Sums.Match(dst.Sums)
	inconclusive := !known || dst.Size != v.src.Size
	if inconclusive && v.Options.Verify != "none" && !v.Options.WriteOnly {
		now, err := v.lookUp(ctx, v.key)
		if err != nil {
			return err
		}
		if v.Options.KeepsExisting && dst.ETag != "" && now.ETag != dst.ETag { // not a corrupt copy
			return &store.Error{Op: "copy", Key: v.key, Class: store.Precondition, Err: errors.New("another client replaced the copy")}
		}
		dst = now
	}
	if dst.Size == v.src.Size && v.differsFromListed(&dst) {
		if err := v.checkServerCopyContent(ctx, &dst); err != nil {
			return err
		}
	}
	err := v.checkResponse(dst, v.src.Size, v.src.Sums)
	v.res.Sums = store.Checksums{}
	return err
}

// differsFromListed reports whether the destination's MD5 differs from the one in the source
// listing. That alone does not prove corruption.
func (v verifier) differsFromListed(dst *store.Object) bool {
	listed := v.src.Sums
	return v.Options.Verify == "checksum" && listed.Provisional && proof.KnownToDiffer(listed.MD5, dst.Sums.MD5)
}

// checkServerCopyContent checks a server-side copy whose MD5 differs from the listed one. It stats
// the source to learn whether the listed ETag is really an MD5, which it is not for encrypted
// objects. If the checksums still differ, it compares the content.
func (v verifier) checkServerCopyContent(ctx context.Context, dst *store.Object) error {
	from, err := proof.StatSource(ctx, v.Requests, &v.src)
	if err != nil {
		return sourceErr(err)
	}
	if equal, known, _ := from.Sums.Match(dst.Sums); equal || !known {
		return nil
	}
	from, to := v.src, *dst
	from.Sums, to.Sums = store.Checksums{}, store.Checksums{}
	equal, _, err := v.contents().SameBytes(ctx, &from, &to)
	if err != nil || equal {
		return err
	}
	v.markDamaged(*dst)
	return &store.Error{Op: "verify", Key: v.key, Class: store.Mismatch, Err: errors.New("the server-side copy differs from the source")}
}

// hasOpaqueETags reports whether the object to be replaced also fails to match its ETag. If so,
// either the store's ETags only look like MD5s or the previous copy is corrupt as well.
func (v verifier) hasOpaqueETags(ctx context.Context) bool {
	old, err := v.Requests.Destination().Stat(ctx, v.key)
	if err != nil || old.Sums.MD5 == "" {
		return false
	}
	old.Key = v.key
	read, err := v.contents().ReadBack(ctx, &old, store.Checksums{})
	return err == nil && read.MD5 != old.Sums.MD5
}

// dropDeniedCondition reports whether a write that failed with err should be repeated, because it
// may have been denied only for its condition. If so, the next write has no condition.
func (v verifier) dropDeniedCondition(ctx context.Context, err error) bool {
	switch {
	case !store.IsDenied(err), isSourceErr(err), v.cond.ETag == "": // The condition is not the cause.
		return false
	case v.Options.KeepsConditions: // The job may replace only the object that it has examined.
		return false
	}
	if !v.Learned.Access.DropCondition(ctx, v.Requests.Destination(), v.key, v.cond.ETag, v.Node.Log, v.Options.JobID) {
		return false
	}
	v.cond = store.Condition{}
	return true
}

// markDamaged records that the stored object dst differs from the data sent, and makes the next
// write conditional on it. It must not be called for problems at the source, which
// sourceReader.confirm detects before the write becomes visible.
func (v verifier) markDamaged(dst store.Object) {
	v.damaged = &dst
	v.cond = v.conditionOn(&dst)
}

// discardDamaged deletes an object that the destination corrupted during this copy. A later pass
// copies a missing key, but might mistake a corrupt object of the right size for a good one.
// discardDamaged returns failure with a note on the action taken. It never deletes the previous
// copy, or the last copy of a vanished source.
func (v verifier) discardDamaged(ctx context.Context, failure error) error {
	if v.damaged == nil {
		return failure
	}
	if errors.Is(failure, handler.ErrVanished) {
		reason := handler.GoneAfterDamage(record.CodeDamagedKept.Text())
		return &store.Error{Op: "verify", Key: v.key, Class: store.Mismatch, Err: errors.New(reason)}
	}
	if v.sumDiffers {
		return failure
	}
	now, err := listing.Stat(ctx, v.Requests.Destination(), v.key)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return failure
	case err != nil:
		return errors.Join(failure, fmt.Errorf("stat the corrupt copy: %w", err))
	case !proof.SameVersion(v.damaged, &now):
		return failure // another client has since written the key
	case v.isPrevious(&now):
		return failure // the destination acknowledged a write that it did not make
	}
	err = v.Requests.Retry(ctx, func() error {
		return v.Requests.Destination().DeleteOnce(ctx, v.key, now.ETag)
	})
	if err != nil {
		return errors.Join(failure, fmt.Errorf("delete the corrupt copy: %w", err))
	}
	return fmt.Errorf("%w; %s", failure, record.CodeDamagedRemoved.Text())
}

// isPrevious reports whether the given object has the ETag that the key had before this copy began.
func (v verifier) isPrevious(now *store.Object) bool {
	return now.ETag != "" && now.ETag == v.previousETag
}
