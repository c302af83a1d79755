package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// An object that a move has brought to the destination is the only copy, so a job neither deletes nor
// replaces it. A job records sightings of such keys, which show later passes when that no longer applies.

// MovedObjects holds what has become of moved objects since their moves. It is safe for concurrent use.
type MovedObjects interface {
	// HasLeft reports whether the object that was moved to a key had left the destination when the
	// present one was stored.
	HasLeft(key string, stored time.Time) bool
	// Held reports whether the job's source had the content of the object again, and has had its key since.
	Held(key string) bool
	// Sight adds a sighting to a record and returns true, if its key was moved and the sighting is news.
	Sight(*record.Record, record.Sighting) bool
}

// reasonMoving is the reason to keep an object that a pass would delete but for Deletes.Moving.
const reasonMoving = "a move to this location is at work, and may rely on it"

func (job *Job) movedHasLeft(dst *store.Object) bool {
	return job.MovedObjects != nil && job.MovedObjects.HasLeft(dst.Key, storedAt(dst))
}

// isMoved reports whether dst may be an object that was moved to the destination. dst may be nil.
func (job *Job) isMoved(dst *store.Object) bool {
	if job.OnlyCopy == nil || dst == nil {
		return false
	}
	return job.OnlyCopy(dst) && !job.movedHasLeft(dst)
}

// isOnlyCopy reports whether dst is a moved object whose content the job's source has not had again.
func (job *Job) isOnlyCopy(dst *store.Object) bool {
	return job.isMoved(dst) && (job.MovedObjects == nil || !job.MovedObjects.Held(dst.Key))
}

// checkOnlyCopy returns an error if overwriting dst would destroy a moved object.
func (job *Job) checkOnlyCopy(dst *store.Object) error {
	if job.BackupDir != "" || !job.isOnlyCopy(dst) {
		return nil
	}
	var hint string
	if job.Histories == nil {
		hint = "to save and replace it, set backup_dir"
	}
	if job.OnlyCopyRemedy != nil {
		if release := job.OnlyCopyRemedy(dst.Key); release != "" {
			hint = record.JoinReasons(hint, "to give it up, run "+release)
		}
	}
	return &store.Error{
		Op: "put", Key: dst.Key, Class: store.Permanent, Hint: hint,
		Err: errors.New("the destination object was moved there from the source, so it may be the only copy"),
	}
}

// checkReplacesMoved is like checkOnlyCopy, but returns nil if the source has the same content.
func (t *taskRun) checkReplacesMoved(ctx context.Context, listed, dst *store.Object) error {
	if t.job.BackupDir == "" && t.awaitsSighting(dst) {
		same, err := t.sourceHolds(ctx, listed, dst)
		if same || err != nil {
			return err
		}
	}
	return t.job.checkOnlyCopy(dst)
}

// sourceHolds reports whether the source has the content of dst. Equal sizes and times are not enough.
func (t *taskRun) sourceHolds(ctx context.Context, listed, dst *store.Object) (bool, error) {
	src, err := t.statCopySource(ctx, listed)
	if err != nil {
		return false, err
	}
	return t.contents().SameContent(ctx, &src, dst)
}

// awaitsSighting reports whether it is worth comparing the content of dst with its source. dst may be nil.
func (e *taskEnv) awaitsSighting(dst *store.Object) bool {
	if e.job.MovedObjects == nil || e.job.Histories != nil || e.policy.keepsExisting {
		return false
	}
	return e.job.isOnlyCopy(dst)
}

// sightSkipped notes that the source has the content of a moved object, if the key was skipped and that is
// so. After an error, the object stays protected until the next pass.
func (t *taskRun) sightSkipped(ctx context.Context, it *item, done *keyResult) {
	if done.Record.Outcome != record.Skipped || !t.awaitsSighting(it.dst) {
		return
	}
	if same, _ := t.sourceHolds(ctx, it.src, it.dst); same {
		t.job.sight(done, record.SightingHeld)
	}
}

// sight adds a sighting, which may be "", to the result of a key if later passes need it.
func (job *Job) sight(done *keyResult, s record.Sighting) {
	if job.MovedObjects == nil || s == "" {
		return
	}
	r := done.Record // Passing the result itself through the interface would move it to the heap.
	if job.MovedObjects.Sight(&r, s) {
		done.Record, done.Counts.Sighted = r, 1
	}
}

// sighting returns what a successful copy shows about an object that may have been moved to its key.
func (r *replacer) sighting(res *Result) record.Sighting {
	switch {
	case res.Outcome != record.Copied:
		return ""
	case r.seen == nil && !res.Found:
		return record.SightingGone
	case r.saved != "" && r.job.isOnlyCopy(r.seen): // The moved object is now in the backup directory.
		return record.SightingGone
	}
	return record.SightingHeld
}

// waitsForMove reports whether a move that is at work keeps the job from deleting a key.
func (d *Deletes) waitsForMove(key string) bool { return d != nil && d.Moving != nil && d.Moving(key) }

// withholds reports whether keeping o leaves requested work undone. An object that has arrived since the
// move began is taken for one of the move's own.
func (job *Job) withholds(o *store.Object) bool {
	since := job.Deletes.MovingSince
	arrived, _ := job.writtenSince(o, since.Add(-arrivalSlack))
	return job.Deletes.Apply && (since.IsZero() || !arrived)
}
