package transfer

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// damageNote returns the corruption note in a failure reason, or "" if there is none. A key with
// such a note remains failed if its source vanishes, because neither store has a good copy.
func damageNote(reason string) string {
	for _, code := range []record.Code{record.CodeDamagedRemoved, record.CodeDamagedKept} {
		if code.In(reason) {
			return code.Text()
		}
	}
	return ""
}

// goneAfterDamage returns the failure reason for a key whose source vanished after a corrupt copy.
func goneAfterDamage(note string) string { return "gone from the source; " + note }

// markDamaged records that the stored object dst differs from the data sent, and makes the next
// write conditional on it. It must not be called for problems at the source, which
// sourceReader.confirm detects before the write becomes visible.
func (v verifier) markDamaged(dst store.Object) {
	v.damaged = &dst
	v.cond = conditionOn(v.job, &dst)
}

// discardDamaged deletes an object that the destination corrupted during this copy. A later pass
// copies a missing key, but might mistake a corrupt object of the right size for a good one.
// discardDamaged returns failure with a note on the action taken. It never deletes the previous
// copy, or the last copy of a vanished source.
func (v verifier) discardDamaged(ctx context.Context, failure error) error {
	if v.damaged == nil {
		return failure
	}
	if errors.Is(failure, errVanished) {
		reason := goneAfterDamage(record.CodeDamagedKept.Text())
		return &store.Error{Op: "verify", Key: v.key, Class: store.Mismatch, Err: errors.New(reason)}
	}
	if v.sumDiffers {
		return failure
	}
	now, err := listing.Stat(ctx, v.requests.Destination(), v.key)
	switch {
	case store.ClassOf(err) == store.NotFound:
		return failure
	case err != nil:
		return errors.Join(failure, fmt.Errorf("stat the corrupt copy: %w", err))
	case !sameVersion(v.damaged, &now):
		return failure // another client has since written the key
	case v.isPrevious(&now):
		return failure // the destination acknowledged a write that it did not make
	}
	etag := ""
	if v.job.isProtected() {
		etag = now.ETag
	}
	err = v.requests.Retry(ctx, func() error { return v.requests.Destination().DeleteOnce(ctx, v.key, etag) })
	if err != nil {
		return errors.Join(failure, fmt.Errorf("delete the corrupt copy: %w", err))
	}
	return fmt.Errorf("%w; %s", failure, record.CodeDamagedRemoved.Text())
}

// isPrevious reports whether the given object has the ETag that the key had before this copy began.
func (v verifier) isPrevious(now *store.Object) bool {
	return now.ETag != "" && now.ETag == v.previousETag
}
