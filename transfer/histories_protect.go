package transfer

import (
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/transfer/history"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/versions"
)

// Appending to a history deletes nothing, but hides the destination's current entry. The rules of
// protect.go therefore apply to that entry.

// errHidesMoved ends the replay of a history whose delete marker would hide a moved object.
var errHidesMoved = errors.New("it was moved to the destination, so its delete marker is not copied")

// checkAppend returns an error if the job must not append the pending entries of a replay. It returns
// errConflict or errHidesMoved if that is no failure.
func (t *taskRun) checkAppend(ctx context.Context, r *history.Replay, pending history.Pending) error {
	if !pending.Any() || pending.Optional {
		return nil
	}
	job := t.job
	src, _ := r.Histories()
	current, _ := r.Current()
	isVersion := current != nil && !current.Marker
	moved := isVersion && job.isMoved(&current.Object)
	movedFromElsewhere := isVersion && job.MovedHere != nil && job.MovedHere(&current.Object)
	switch {
	case src.Latest.Marker && (moved || movedFromElsewhere):
		return errHidesMoved
	case job.Type != TypeCopy:
		return nil
	case moved && job.isOnlyCopy(&current.Object) && !hasEqualSums(&src.Latest.Object, &current.Object):
		return job.checkOnlyCopy(&current.Object)
	}
	if t.protectsKey(src.Key) {
		if err := t.checkProtectedHistory(ctx, r, pending); err != nil {
			return err
		}
	}
	if undone, err := job.wasUndoneAtSource(ctx, r); undone || err != nil {
		return err
	}
	if t.policy.keepsNewer && !t.protectsKey(src.Key) {
		return t.checkForeignHistory(ctx, r)
	}
	if job.HideNewerVersions || !job.hidesUnknownEntry(r) || r.RepairsHeaders() {
		return nil
	}
	// Without records, an entry is known only if the previous pass has accepted it.
	return r.CheckNewer(ctx, r.Offered)
}

// Switch looks up entries in the records of the switch that a job reverses; see Job.Switch.
type Switch = history.Switch

// AtSwitch is the result of Switch.Find.
type AtSwitch = history.AtSwitch

// wasUndoneAtSource reports whether the job goes back, and the new server has had the destination's current
// entry. That entry is then no other client's write: an application has deleted its copy by ID, as it does
// to restore an object.
func (job *Job) wasUndoneAtSource(ctx context.Context, r *history.Replay) (bool, error) {
	if job.Switch == nil || !job.hidesUnknownEntry(r) {
		return false, nil
	}
	current, _ := r.Current()
	id, err := job.Switch.CopyOf(ctx, current)
	return id != "", err
}

// hidesUnknownEntry reports whether the destination has a current entry that is neither a copy of a source
// entry nor in the job's records.
func (job *Job) hidesUnknownEntry(r *history.Replay) bool {
	current, paired := r.Current()
	return current != nil && !paired && !job.hasRecorded(current, true)
}

// checkForeignHistory returns errConflict if Job.KeepNewer keeps the destination's current entry, or the
// deletion of its whole history. It returns errPostponed if that depends on the rest of the pass.
func (t *taskRun) checkForeignHistory(ctx context.Context, r *history.Replay) error {
	src, _ := r.Histories()
	current, _ := r.Current()
	switch {
	case current == nil:
		return t.checkFilled(ctx, src.Key)
	case !t.job.hidesUnknownEntry(r):
		return nil
	case t.job.AfterAttempt && t.job.writtenSinceAttempt(&current.Object) && !t.resumesHistory(src.Key):
		return errConflict // Another client has written it since an attempt to finish.
	case r.RepairsHeaders(): // The new version has the same content.
		return nil
	}
	err := r.CheckNewer(ctx, time.Time{})
	if errors.As(err, new(*history.Difference)) {
		return errConflict
	}
	if err == nil && src.Latest.Marker && !current.Marker {
		return t.task.Markers.check()
	}
	return err
}

// sightingOf returns what an aligned replay shows about an object that may have been moved to its key, provided
// that the replay succeeds.
func (job *Job) sightingOf(r *history.Replay) record.Sighting {
	if job.MovedObjects == nil {
		return ""
	}
	src, _ := r.Histories()
	switch current, _ := r.Current(); {
	case src.Latest.Marker:
		return record.SightingDropped
	case current == nil || current.Marker:
		return record.SightingGone
	}
	return record.SightingHeld
}

// checkProtectedHistory returns errConflict if the pending entries would undo an application's write or
// deletion, or carry a deletion that is not the job's to make.
func (t *taskRun) checkProtectedHistory(ctx context.Context, r *history.Replay, pending history.Pending) error {
	job := t.job
	// The old source carries no deletion, even one that a newer version follows.
	if job.Retired && pending.Markers > 0 {
		return errConflict
	}
	if err := t.checkCopiedBefore(ctx, r); err != nil {
		return err
	}
	src, dst := r.Histories()
	current, paired := r.Current()
	if current == nil {
		return t.checkFilled(ctx, src.Key)
	}
	isNew := r.Protects(versions.Written(current))
	switch {
	case isNew && current.Marker && job.Retired: // The old source must not undo a deletion.
		return errConflict
	case t.resumesHistory(src.Key) && paired && !job.hasRecorded(current, false):
		return nil // The interrupted replay wrote the entry.
	case isNew && !job.hasRecorded(current, true): // An application wrote the entry.
		return errConflict
	case current.Marker || !src.Latest.Marker: // No object is deleted.
		return nil
	}
	whole, err := history.ObjectOf(ctx, dst)
	if err == nil && t.preserves(&whole) {
		return errConflict
	}
	return err
}

// resumesHistory reports whether a replay of the key may have been interrupted, which leaves no record.
func (t *taskRun) resumesHistory(key string) bool {
	return t.task.Takeover || t.task.Retry || t.job.Carried.Failed(key)
}

// checkCopiedBefore returns errConflict if a pending entry has had a copy that an application has deleted
// by its ID. The old source must not make a superseded copy current again either.
func (t *taskRun) checkCopiedBefore(ctx context.Context, r *history.Replay) error {
	if t.job.Entries == nil {
		return nil
	}
	_, dst := r.Histories()
	current, _ := r.Current()
	return r.EachPending(ctx, func(v *store.Version) error {
		id, err := t.job.Entries.CopyOf(ctx, v)
		switch {
		case err != nil || id == "":
			return err
		case current == nil, t.job.Retired && id != current.ID:
			return errConflict
		}
		for d, err := range dst.Newest(ctx) {
			if err != nil || d.ID == id {
				return err
			}
		}
		return errConflict
	})
}

// EntryRecords looks up the entries of histories in the records of earlier passes.
type EntryRecords interface {
	// CopyOf returns the ID of the destination entry that any job has last paired with a source entry, or
	// "" if none has.
	CopyOf(ctx context.Context, src *store.Version) (id string, err error)
	// Recorded reports whether a job has written a destination entry, or found it equal to its source. If
	// own is set, other jobs do not count.
	Recorded(dst *store.Version, own bool) bool
	// OriginOf returns the origin of the destination's version with the given key and ID.
	OriginOf(ctx context.Context, key, id string) (VersionOrigin, error)
}

func (job *Job) hasRecorded(dst *store.Version, own bool) bool {
	return job.Entries != nil && job.Entries.Recorded(dst, own)
}
