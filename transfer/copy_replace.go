package transfer

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/hardlink"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// replacer copies one object for a job that checks the destination before overwriting it, either to
// keep existing or newer objects or to back them up first.
type replacer struct {
	*taskRun
	copier      *copier
	failedClass string        // in a retry, the class of the key's last failure
	seen        *store.Object // the destination object that was approved for overwriting
	saved       string        // the directory that holds its backup
}

// checksBeforeOverwrite reports whether the job examines a destination object before overwriting
// it.
func (job *Job) checksBeforeOverwrite() bool { return job.readsBeforeOverwrite() || job.isProtected() }

// readsBeforeOverwrite reports whether that examination needs more than a listing entry.
func (job *Job) readsBeforeOverwrite() bool { return job.Update || job.BackupDir != "" }

// replaceObject runs the copy of an item for a job that checks before overwriting, or that never
// overwrites.
func (t *taskRun) replaceObject(ctx context.Context, c *copier, it *item) Result {
	r := &replacer{taskRun: t, copier: c, failedClass: it.failedClass}
	c.verifier.mayReplace = r.mayReplace
	c.meta.beforeCommit = func() error { return r.checkUnchanged(ctx) }
	if t.job.isProtected() {
		// A server-side copy is verified with a Stat, which could mistake another client's write for a
		// corrupt copy.
		c.serverSide = false
	}
	if t.needsGuard(&c.src) {
		c.guard = r.checkSeen
	}
	var err error
	if t.needsLookup(&c.src, it.verdict) {
		err = r.begin(ctx)
	}
	if err == nil {
		err = c.copy(ctx)
	}
	res := c.result(err)
	res.Saved = r.saved
	return res
}

// isSingleWrite reports whether the object is uploaded in one request. Many servers ignore the
// condition of a server-side copy or of a multipart upload.
func (e *taskEnv) isSingleWrite(src *store.Object) bool {
	return src.Size < e.job.multipartThreshold(&e.engine.Tuning) && !e.job.copiesServerSide()
}

// needsGuard reports whether a replacer must examine the key again just before the write of src
// becomes visible, because its condition might not be enforced if another client has written the key.
func (e *taskEnv) needsGuard(src *store.Object) bool {
	a := e.job.Destination.Abilities()
	switch {
	case e.job.isProtected():
		return true
	case a.WritesByRename():
		return false // checkUnchanged runs before the rename, which also fails if a new name is taken
	}
	honored := a.Conditional || a.ConditionalCreate && e.job.keepsExisting()
	return !honored || !e.isSingleWrite(src) || store.MayIgnoreHeaders(e.job.Destination)
}

// needsLookup reports whether a replacer must examine the key before it begins to copy src. It need
// not if the listing lacked the key and little work is at stake, because the write checks that again.
func (e *taskEnv) needsLookup(src *store.Object, listed compare.Result) bool {
	switch {
	case listed != compare.Absent, e.job.isProtected():
		return true
	case e.job.Destination.Abilities().WritesByRename():
		return e.job.readsBeforeOverwrite()
	}
	return !e.isSingleWrite(src)
}

// begin checks the object that is at the destination key now. The listing may be hours old, and
// some servers ignore conditions on writes.
func (r *replacer) begin(ctx context.Context) error {
	for try := 1; ; try++ {
		now, err := r.current(ctx)
		if now == nil && err == nil {
			err = r.job.checkFilled(ctx, r.copier.key)
		}
		if now != nil && r.copier.cond.Absent {
			err = r.copier.verifier.checkListed(ctx)
		}
		if now != nil && err == nil {
			err = r.mayReplace(ctx, r.requests, now)
		}
		if store.ClassOf(err) != store.Precondition || try == maxRounds {
			r.copier.cond = conditionOn(r.job, now)
			return err
		}
	}
}

// mayReplace returns nil if the object may be overwritten, after backing it up if the job requires
// that.
func (r *replacer) mayReplace(ctx context.Context, requests request.Client, now *store.Object) error {
	// Run the checks without the bandwidth reservation, which is meant for the main copy.
	t := r.with(requests.WithReservation(nil))
	if err := t.checkProtected(ctx, r.copier, now); err != nil {
		return err
	}
	if err := t.checkKept(ctx, &r.copier.src, now, r.failedClass); err != nil {
		// Make the record describe the destination version that is kept.
		r.copier.res.Destination = *now
		return err
	}
	if r.job.BackupDir != "" && now.Kind != store.KindDir {
		folder, err := t.backUp(ctx, r.job.BackupDir, now)
		if err != nil {
			return err
		}
		r.saved = folder
	}
	r.seen, r.copier.verifier.previousFile = now, now.Identity
	return nil
}

// checkUnchanged emulates a conditional write on a file system by statting the destination again
// just before the rename.
func (r *replacer) checkUnchanged(ctx context.Context) error {
	if !r.copier.cond.Absent && r.job.Destination.Abilities().WritesByRename() {
		if err := r.checkSeen(ctx); err != nil {
			return err
		}
	}
	return r.lease.Check()
}

// checkSeen returns an error of class Precondition if the key has an object that mayReplace has not
// approved, and that this copy did not write.
func (r *replacer) checkSeen(ctx context.Context) error {
	now, err := r.current(ctx)
	if now == nil || sameVersion(r.copier.verifier.damaged, now) || sameVersion(r.seen, now) && hardlink.Untouched(r.seen, now) {
		return err
	}
	return &store.Error{Op: "put", Key: r.copier.key, Class: store.Precondition, Err: errors.New("the destination object changed during the copy")}
}

// current returns the object that is at the destination key now, or nil if there is none.
func (r *replacer) current(ctx context.Context) (*store.Object, error) {
	if r.job.readsBeforeOverwrite() {
		return r.statDestination(ctx, r.copier.key)
	}
	now, err := r.lookUp(ctx, r.copier.key, true)
	if store.ClassOf(err) == store.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	now.Key = r.copier.key
	return &now, nil
}

// sameVersion reports whether two descriptions refer to the same version of an object. The first
// may be nil.
func sameVersion(was, now *store.Object) bool {
	return was != nil && now.ETag == was.ETag && now.Size == was.Size && (now.ETag != "" || now.ModTime.Equal(was.ModTime))
}

// previewReplace adjusts the preview of a copy that would overwrite an object, to account for
// kept objects and backups.
func (t *taskRun) previewReplace(ctx context.Context, p listing.Pair, v *Preview) {
	var err error
	if t.job.mayKeep() {
		v.Effort.Reads++ // count the request that checkKept makes
		var now *store.Object
		if now, err = t.statDestination(ctx, p.Src.Key); now != nil {
			err = t.checkKept(ctx, p.Src, now, "")
		}
	}
	switch {
	case keptError(err) != nil:
		v.Action, v.Reason = "filter", keptError(err).Error()
	case errors.Is(err, errNewerEqual):
		v.Action, v.Reason = "skip", ""
	case err != nil:
		v.Reason = "comparison failed: " + err.Error()
	case t.job.BackupDir != "":
		v.SavedIn = t.job.BackupDir
		t.addBackupCost(&v.Effort, p.Dst)
	}
	if v.Action != "copy" {
		v.Effort = Cost{Reads: 1, Looks: 1}
	}
}
