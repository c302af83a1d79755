package transfer

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/objectcopy"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// After a cutover, the destination belongs to the applications. A pass with Job.ProtectSince replaces
// only the objects that are older than the cutover or that are the job's own. It deletes only those that
// the job has written, and none if it reads the old source. It reports the others as conflicts. Without
// a cutover, Job.KeepNewer keeps the objects that look like an application's.

// protectSlack allows for an error in the clock offsets. The destination reports both its clock and
// the time of a write in whole seconds, so an object may be protected up to 3 s early.
const protectSlack = time.Second

// Protection holds what is known about the cutovers that protect a destination.
type Protection interface {
	// Covers reports whether a key is in a protected part of the destination.
	Covers(key string) bool
	// Filled reports whether a job had put an object with this key at the destination, or found it
	// there, before this pass.
	Filled(ctx context.Context, key string) (bool, error)
	// ReportsKept reports whether each object that the job may not delete is a conflict. That is not so
	// for a migration, which expects the applications to add objects.
	ReportsKept() bool
}

func (job *Job) reportsKept() bool { return job.Protection != nil && job.Protection.ReportsKept() }

// Author says how a destination object relates to a job. The values are ordered.
type Author uint8

// The authors of an object.
const (
	AuthorUnknown Author = iota // another client may have written it
	AuthorAlike                 // it has a recorded ETag or mtime, but was stored or linked at another time
	AuthorEqual                 // an earlier pass found it equal to the source
	AuthorJob                   // the job wrote it
)

// Authors looks up destination objects in the records of a job.
type Authors interface {
	// AuthorOf returns the author of an object that was stored at the given time.
	AuthorOf(dst *store.Object, stored time.Time) Author
}

func (job *Job) authorOf(dst *store.Object) Author {
	if job.Authors == nil {
		return AuthorUnknown
	}
	return job.Authors.AuthorOf(dst, storedAt(dst))
}

// errConflict ends a copy whose destination object is protected and differs from the source.
var errConflict error = &objectcopy.Refusal{Reason: record.ReasonConflict}

// errUnprotectable stops a protected pass that cannot determine which objects are new.
var errUnprotectable = &JobError{Class: store.Auth, Err: errors.New("the destination denies listing, so objects " +
	"written since the cutover cannot be protected; give the job credentials that can list and read it")}

// protects reports whether dst must not be overwritten. dst may be nil. Times do not count on a file
// system, because a file keeps them when a directory above it is moved into place.
func (e *taskEnv) protects(dst *store.Object) bool {
	switch {
	case dst == nil, !e.protectsKey(dst.Key):
		return false
	case !e.job.hasDirectories() && !e.job.writtenSinceCutover(dst): // It is older than the cutover.
		return false
	}
	return e.job.authorOf(dst) < AuthorEqual
}

// preserves reports whether dst must not be deleted, because it belongs to applications or may. dst may
// be nil.
func (e *taskEnv) preserves(dst *store.Object) bool {
	switch {
	case dst == nil:
		return false
	case e.protectsKey(dst.Key):
		return e.job.Retired || e.job.authorOf(dst) != AuthorJob
	case !e.policy.keepsNewer:
		return false
	}
	isObject := dst.Kind != store.KindDir || e.job.isMirroredFolder(dst)
	accounted := !e.job.Accounted.IsZero() && isObject && storedAt(dst).After(e.job.Accounted)
	return (accounted || e.job.writtenSinceAttempt(dst)) && e.writerOf(dst) == AuthorUnknown
}

func (job *Job) writtenSinceAttempt(dst *store.Object) bool {
	written, _ := job.writtenSince(dst, job.Attempted)
	return written && !job.Attempted.IsZero()
}

// mayBeForeign reports whether Job.KeepNewer applies to dst, which differs from src.
func (e *taskEnv) mayBeForeign(src, dst *store.Object) bool {
	if !e.policy.keepsNewer || e.protectsKey(src.Key) || src.Kind == store.KindDir {
		return false
	}
	switch {
	case dst == nil: // The object has not been listed.
		return true
	case dst.Kind == store.KindDir:
		return false
	case dst.ModTime.After(src.ModTime.Add(e.job.significantSkew())): // It is newer than its source.
		return true
	}
	return e.job.AfterAttempt && e.job.writtenSinceAttempt(dst) && e.job.authorOf(dst) == AuthorUnknown
}

// checkForeign returns errConflict if Job.KeepNewer keeps the destination object from being replaced by
// src. The argument listed is that object's listing entry, or nil if it has not been listed. In a retry,
// failed is the class of the key's last failure.
func (t *taskRun) checkForeign(ctx context.Context, src, listed *store.Object, failed string) error {
	if listed != nil && listed.Size < 0 { // A list task knows only the ETag.
		listed = nil
	}
	if !t.mayBeForeign(src, listed) {
		return nil
	}
	dst, err := t.statDestination(ctx, src.Key)
	if dst == nil || listed == nil && !t.mayBeForeign(src, dst) {
		return err
	}
	rejected := t.job.Carried.Differs(src.Key)
	if t.isOwnCopy(dst) || t.job.failedItsCheck(dst, failed) && !rejected {
		return nil
	}
	now, err := t.statCopySource(ctx, src)
	if err != nil {
		return err
	}
	same, err := t.contents().SameContent(ctx, &now, dst) // Then only properties are replaced.
	if same || err != nil {
		return err
	}
	return errConflict
}

func (e *taskEnv) protectsKey(key string) bool {
	return e.policy.protected && (e.job.Protection == nil || e.job.Protection.Covers(key))
}

// followsCutover reports whether dst may have been written since the cutover. dst may be nil.
func (e *taskEnv) followsCutover(dst *store.Object) bool {
	return dst != nil && e.protectsKey(dst.Key) && e.job.writtenSinceCutover(dst)
}

func (job *Job) writtenSinceCutover(dst *store.Object) bool {
	written, known := job.writtenSince(dst, job.ProtectSince.Add(-protectSlack))
	return written || !known
}

// timeProtector returns a function that is like followsCutover for a time on the destination's
// clock, and covers all keys. It returns nil if the pass is not protected.
func (e *taskEnv) timeProtector() func(time.Time) bool {
	if !e.policy.protected {
		return nil
	}
	return func(at time.Time) bool { return at.IsZero() || e.job.writtenSinceCutover(&store.Object{Written: at}) }
}

// mayConflict reports whether dst is new, and its listing does not prove that it equals src.
// After a switch, an equal object is examined too, because the evidence of the copy no longer covers it.
func (e *taskEnv) mayConflict(src, dst *store.Object) bool {
	if !e.followsCutover(dst) || e.job.Compare == "missing" {
		return false
	}
	equal, _, _ := src.Sums.Match(dst.Sums)
	return (!equal || e.job.followsSwitch()) && e.job.authorOf(dst) < AuthorEqual
}

// checkProtected returns nil if dst is not protected. Otherwise it returns errNewerEqual or errConflict,
// or the error that prevented the comparison, and the source object as it was compared.
func (t *taskRun) checkProtected(ctx context.Context, listed, dst *store.Object) (compared *store.Object, err error) {
	// A new object may resemble one of the job's earlier copies, but nothing that has arrived needs another.
	redundant := t.followsCutover(dst) && t.job.hasArrived(ctx, listed)
	if !t.protects(dst) && !redundant {
		return nil, nil
	}
	src, err := t.statCopySource(ctx, listed)
	if err != nil {
		return nil, err
	}
	compared = new(src)
	return compared, t.compareProtected(ctx, &src, dst)
}

// compareProtected returns errNewerEqual or errConflict, or the error that prevented the comparison.
func (t *taskRun) compareProtected(ctx context.Context, src, dst *store.Object) (err error) {
	same := dst.Kind == store.KindDir && (src.Kind == store.KindDir || t.job.rules().IsFilledMarker(src))
	if !same {
		same, err = t.contents().SameContent(ctx, src, dst)
	}
	if same && t.policy.refreshesHeaders {
		var v compare.Result
		v, err = t.compareHeaders(ctx, src, dst, new(contentCheck))
		same = v == compare.Equal
	}
	switch class := store.ClassOf(err); {
	case same:
		return errNewerEqual
	case isSourceErr(err):
		return err
	case err == nil:
		return errConflict
	case class == store.Precondition, class == store.Changed, class == store.NotFound:
		return errConflict // The object has just been written or deleted again.
	}
	return err
}

// checkFilled is called for an object that only one side has. It returns errConflict if both sides had
// it at the cutover or at an attempt to finish, because it has then been deleted on the other side.
func (e *taskEnv) checkFilled(ctx context.Context, key string) error {
	if e.job.Protection == nil || !e.protectsKey(key) && !e.keepsDeletion(key) {
		return nil
	}
	filled, err := e.job.Protection.Filled(ctx, key)
	if filled && (e.protectsKey(key) || !e.mayHaveDeleted(key)) {
		return errConflict
	}
	return err
}

// keepsDeletion reports whether Job.KeepNewer keeps a deleted copy from being written again.
func (e *taskEnv) keepsDeletion(key string) bool {
	switch {
	case !e.policy.keepsNewer:
		return false
	case !e.job.AfterAttempt, e.job.Attempted.IsZero(): // No application uses the destination yet.
		return false
	case strings.HasSuffix(key, "/"): // A folder holds no data.
		return false
	}
	return !e.job.Carried.Differs(key) // Deleting a copy that a check has rejected is a way to have it replaced.
}

// reportBlockedConflict turns a failed copy into a conflict if a protected file or directory is in
// its way. It returns an error only if the task must end.
func (t *taskRun) reportBlockedConflict(ctx context.Context, src *store.Object, done *keyResult) error {
	if !t.policy.protected {
		return nil
	}
	protected := false
	in, err := t.findObstacle(ctx, src.Key)
	if strings.HasSuffix(in.path, "/") {
		err = t.walkDirectory(ctx, in.path, func(o *store.Object) (bool, error) {
			protected = t.preserves(o)
			return !protected, nil
		})
	} else if in.path != "" {
		var file *store.Object
		file, err = t.statDestination(ctx, in.path)
		protected = t.preserves(file)
	}
	if request.IsAborted(err) {
		return err
	}
	if protected {
		*done = *t.settle(src, record.Filtered, record.ReasonConflict)
	}
	return nil
}
