package localrun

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
func (rn *Runner) canRedo(j *fsm.Job) bool {
	before, err := rn.unsealSpec(j)
	if err != nil {
		return false
	}
	_, err = job.LoadSealer(rn.paths.key)
	act, _ := decide(rn.env.Stores, j, before, rn.want)
	return err == nil && act != startOver
}

// redo resets the job as `ctl redo` does. It discards the job's recorded mounts and passes, but
// keeps its deletion limits, the keys that must be copied again and the evidence of its copies.
func (rn *Runner) redo(ctx context.Context, j *fsm.Job) error {
	rn.cleanUp()
	if err := rn.abandonPass(ctx, j); err != nil {
		return err
	}
	if rn.engine.job(j.ID).State == fsm.Pending { // RedoJob rejects a pending job.
		if err := rn.engine.propose(ctx, fsm.PauseJob{Job: j.ID, Nonce: j.Nonce}); err != nil {
			return err
		}
	}
	return rn.engine.propose(ctx, fsm.RedoJob{Job: j.ID, Nonce: j.Nonce})
}

// evidenceDropped is the warning for a restart that cannot keep the job's ledger.
const evidenceDropped = "the job's saved state is discarded, including the records of its earlier copies; " +
	"later reports will have no evidence for objects that are already at the destination"

// startOver removes the job's temporary files and uploads, then its state, and restarts the engine.
func (rn *Runner) startOver() error {
	if err := rn.paths.beginRestart(); err != nil {
		return exitcode.FatalError(fmt.Errorf("restart from scratch: %w", err))
	}
	old := rn.engine.job(rn.want.ID)
	if old.Ledger != nil || old.Counts.Copied > 0 {
		rn.env.Warnf("%s", evidenceDropped)
	}
	rn.inherit(old)
	rn.cleanUp()
	if err := rn.leave(); err != nil {
		return exitcode.FatalError(err)
	}
	if err := rn.engine.record.Remember(rn.stop.Hard); err != nil {
		return exitcode.FatalError(err)
	}
	if err := rn.engine.discard(rn.paths); err != nil {
		return exitcode.FatalError(err)
	}
	return rn.startEngine()
}

// inherit saves two things from a job that is about to be removed: its deletion limits, and the
// time of its earliest unconfirmed write. The new job compares all objects written since that time
// by content.
func (rn *Runner) inherit(j *fsm.Job) {
	rn.held = j.HeldFor(&rn.want)
	if j.Type != fsm.TypeCopy {
		return
	}
	if j.State != fsm.Succeeded {
		rn.doubted = j.PassClock
	}
	for _, u := range j.Carried {
		open := j.State != fsm.Succeeded || u.Kept != 0
		if open && u.Since != 0 && (rn.doubted == 0 || u.Since < rn.doubted) {
			rn.doubted = u.Since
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
func (rn *Runner) cleanUp() {
	j := rn.engine.job(rn.want.ID)
	if !j.IsParent() {
		rn.cleanUpJob(j)
		return
	}
	for _, child := range job.JobsWithUploads(rn.engine.machine, j) {
		rn.cleanUpJob(child)
	}
}

func (rn *Runner) cleanUpJob(j *fsm.Job) {
	spec, err := job.DecodeSpec(j)
	if err == nil && spec.Destination == nil {
		return
	}
	if err == nil {
		err = rn.cleanDestination(j, spec)
	}
	if err != nil {
		rn.engine.log.Warn("could not remove all temporary files and uploads of the previous run from the destination",
			"job", j.ID, "error", err)
	}
}

func (rn *Runner) cleanDestination(j *fsm.Job, spec fsm.Spec) error {
	at, err := rn.storedDestination(j, spec)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(rn.stop.Soft, job.StopTimeout)
	defer cancel()
	dst, err := rn.env.OpenSide(ctx, at.ForCleanup(), hex.EncodeToString(j.Nonce), rn.opts.Limits.Concurrency)
	if err != nil {
		return err
	}
	if s, ok := dst.Store.(store.TempSweeper); ok {
		// no timeout; this takes about as long as the listing that follows
		err = s.SweepTemp(rn.stop.Soft)
	}
	return errors.Join(err, job.AbortUploads(ctx, dst.Store, job.UploadsOf(rn.engine.machine, j.ID)))
}

// storedDestination returns the stored job's destination, which may have a different location and
// credentials than the one wanted now.
func (rn *Runner) storedDestination(j *fsm.Job, spec fsm.Spec) (*job.Side, error) {
	if now := rn.sides.Of(j).Destination; now != nil && now.At.String() == spec.Destination.URL {
		return rn.unseal(j, now, spec.Destination)
	}
	at, err := store.Parse(spec.Destination.URL)
	if err != nil {
		return nil, fmt.Errorf("parse the job's previous destination: %w", err)
	}
	return rn.unseal(j, &job.Side{Role: store.RoleDestination, At: job.Canonical(at), Remote: spec.Destination.Remote}, spec.Destination)
}
