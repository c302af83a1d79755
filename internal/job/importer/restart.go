package importer

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// canRedo reports whether the stored job has the wanted type and locations, and its spec and key
// file are readable.
func (im *Importer) canRedo(j *fsm.Job) bool {
	before, err := im.unsealSpec(j)
	if err != nil {
		return false
	}
	_, err = job.LoadSealer(im.paths.key)
	act, _ := decide(im.env.Stores, j, before, im.want)
	return err == nil && act != startOver
}

// redo resets the job as `ctl redo` does. It discards the job's recorded mounts and passes, but
// keeps its deletion limits, the keys that must be copied again and the evidence of its copies.
func (im *Importer) redo(ctx context.Context, j *fsm.Job) error {
	im.cleanUp()
	if err := im.abandonPass(ctx, j); err != nil {
		return err
	}
	if im.engine.job(j.ID).State == fsm.Pending { // RedoJob rejects a pending job.
		if err := im.engine.propose(ctx, fsm.PauseJob{Job: j.ID, Nonce: j.Nonce}); err != nil {
			return err
		}
	}
	return im.engine.propose(ctx, fsm.RedoJob{Job: j.ID, Nonce: j.Nonce})
}

// evidenceDropped is the warning for a restart that cannot keep the job's ledger.
const evidenceDropped = "the job's saved state is discarded, including the records of its earlier copies; " +
	"later reports will have no evidence for objects that are already at the destination"

// startOver removes the job's temporary files and uploads, then its state, and restarts the engine.
func (im *Importer) startOver() error {
	if err := im.paths.beginRestart(); err != nil {
		return exitcode.FatalError(fmt.Errorf("restart from scratch: %w", err))
	}
	old := im.engine.job(im.want.ID)
	if old.Ledger != nil || old.Counts.Copied > 0 {
		im.env.Warnf("%s", evidenceDropped)
	}
	im.inherit(old)
	im.cleanUp()
	if err := im.leave(); err != nil {
		return exitcode.FatalError(err)
	}
	if err := im.engine.record.Remember(im.stop.Hard); err != nil {
		return exitcode.FatalError(err)
	}
	if err := im.engine.discard(im.paths); err != nil {
		return exitcode.FatalError(err)
	}
	return im.startEngine()
}

// inherit saves two things from a job that is about to be removed: its deletion limits, and the
// time of its earliest unconfirmed write. The new job compares all objects written since that time
// by content.
func (im *Importer) inherit(j *fsm.Job) {
	im.held = j.HeldFor(&im.want)
	if j.Type != fsm.TypeCopy {
		return
	}
	if j.State != fsm.Succeeded {
		im.doubted = j.PassClock
	}
	for _, u := range j.Carried {
		open := j.State != fsm.Succeeded || u.Kept != 0
		if open && u.Since != 0 && (im.doubted == 0 || u.Since < im.doubted) {
			im.doubted = u.Since
		}
	}
}

// restartName is the name of a marker file that exists while a job's state is being discarded. If
// the process is killed partway through, the next run sees the marker and finishes the removal.
const restartName = "restart"

// beginRestart creates the restart marker. It must be called before any part of the state is
// removed.
func (p jobPaths) beginRestart() error {
	return os.WriteFile(filepath.Join(p.dir, restartName), nil, 0o600)
}

// restarting reports whether an earlier run was interrupted while discarding the state.
func (p jobPaths) restarting() bool {
	_, err := os.Lstat(filepath.Join(p.dir, restartName))
	return err == nil
}

// cleanUp removes the stored job's multipart uploads and temporary files from its destination. It
// must run before the tasks or the nonce that identify them are dropped. Errors are only logged,
// because the next pass does not depend on the removal.
func (im *Importer) cleanUp() {
	j := im.engine.job(im.want.ID)
	if !j.IsParent() {
		im.cleanUpJob(j)
		return
	}
	for _, child := range job.JobsWithUploads(im.engine.machine, j) {
		im.cleanUpJob(child)
	}
}

func (im *Importer) cleanUpJob(j *fsm.Job) {
	spec, err := job.DecodeSpec(j)
	if err == nil && spec.Destination == nil {
		return
	}
	if err == nil {
		err = im.cleanDestination(j, spec)
	}
	if err != nil {
		im.engine.log.Warn("could not remove all temporary files and uploads of the previous run from the destination",
			"job", j.ID, "error", err)
	}
}

func (im *Importer) cleanDestination(j *fsm.Job, spec fsm.Spec) error {
	at, err := im.storedDestination(j, spec)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(im.stop.Soft, job.StopTimeout)
	defer cancel()
	dst, err := im.env.OpenSide(ctx, at.ForCleanup(), hex.EncodeToString(j.Nonce), im.opts.Limits.Concurrency)
	if err != nil {
		return err
	}
	if s, ok := dst.Store.(store.TempSweeper); ok {
		// no timeout; this takes about as long as the listing that follows
		err = s.SweepTemp(im.stop.Soft)
	}
	return errors.Join(err, job.AbortUploads(ctx, dst.Store, job.UploadsOf(im.engine.machine, j.ID)))
}

// storedDestination returns the stored job's destination, which may have a different location and
// credentials than the one wanted now.
func (im *Importer) storedDestination(j *fsm.Job, spec fsm.Spec) (*job.Side, error) {
	if now := im.sides.Of(j).Destination; now != nil && now.At.String() == spec.Destination.URL {
		return im.unseal(j, now, spec.Destination)
	}
	at, err := store.Parse(spec.Destination.URL)
	if err != nil {
		return nil, fmt.Errorf("parse the job's previous destination: %w", err)
	}
	return im.unseal(j, &job.Side{Role: store.RoleDestination, At: job.Canonical(at), Remote: spec.Destination.Remote}, spec.Destination)
}
