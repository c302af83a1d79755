package localrun

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// action is what a run must do, given the stored state of its job.
type action int

const (
	submit    action = iota // the job does not exist yet
	edit                    // the options changed or no pass has started, so edit the job and start one
	resume                  // the job's pass is unfinished
	unpause                 // the job is paused
	startPass               // the job has finished, so start the next pass
	startOver               // the type or locations differ, which needs confirmation or --restart
)

// decide returns the action needed to turn the stored job j into the wanted one. j is nil if no job
// is stored, and the argument before is its spec. For startOver and edit, decide also returns the
// differences.
func decide(stores store.Registry, j *fsm.Job, before, want fsm.Spec) (action, []job.Difference) {
	if j == nil {
		return submit, nil
	}
	want.Watch, want.Schedule = before.Watch, before.Schedule // They do not affect what a pass copies.
	if lacksMigrationKeys(&before, &want) {
		takeMigrationKeys(&before, &want)
	}
	diffs := job.CompareSpecs(before, want)
	for _, d := range diffs {
		if d.Key == "type" {
			// Omit the differences that are merely a consequence of the changed type.
			return startOver, slices.DeleteFunc(diffs, func(d job.Difference) bool { return !conf.IsIdentity(d.Key) })
		}
		if d.ChangesIdentity(stores) {
			return startOver, diffs
		}
	}
	switch {
	case len(diffs) > 0 || j.Pass == 0 || j.State == fsm.Canceled:
		return edit, diffs
	case j.Rests():
		return startPass, nil
	case j.State == fsm.Paused:
		return unpause, nil
	}
	return resume, nil
}

// replacedKeys returns a difference for each customer key of this run that is not the one of the stored
// job j, which may be nil. The specs cannot show that, because the keys are sealed.
func (rn *Runner) replacedKeys(j *fsm.Job, before *fsm.Spec) (diffs []job.Difference) {
	check := func(side *job.Side, stored *fsm.Side) {
		if side == nil || side.CustomerKey == "" || stored == nil || !stored.CustomerKey {
			return
		}
		var kept store.CustomerKey
		sealer, err := job.LoadSealer(rn.paths.key)
		if err == nil {
			kept, err = job.SealingOf(sealer, j, side).OpenCustomerKey(stored)
		}
		if err != nil || kept != side.CustomerKey {
			diffs = append(diffs, job.ReplacedCustomerKey(side.Role))
		}
	}
	check(rn.sides.Source, &before.Source)
	check(rn.sides.Destination, before.Destination)
	return diffs
}

// startOverError returns an error that lists the differences from the stored job and explains how
// to proceed.
func startOverError(id string, diffs []job.Difference) error {
	return exitcode.UsageError(fmt.Errorf("job %s already exists with a different configuration: %s; use a different "+
		"--id, or --restart to restart it from scratch",
		id, job.JoinDifferences(diffs)))
}

// repairSpool prepares a stored job whose spool files may have been deleted or corrupted, and
// returns the action to take, which may differ from act. It stores the key list again if necessary.
// A pass that has lost records is abandoned, because no other node has a copy and its report could
// never be complete.
func (rn *Runner) repairSpool(ctx context.Context, j *fsm.Job, act action) (action, error) {
	if act != resume && act != unpause && act != startPass {
		return act, nil
	}
	if !rn.listIsStored(ctx) {
		if err := rn.list.Upload(ctx, rn.engine.spool.Put); err != nil {
			return act, exitcode.FatalError(err)
		}
	}
	if j.Rests() && j.RetryAt == 0 {
		return act, nil
	}
	err := audit.CheckRecords(ctx, j, rn.engine.spool, rn.engine.buckets(j)...)
	if !spool.IsLost(err) {
		return act, exitcode.FatalOrNil(err)
	}
	rn.ui.Notef("records of pass %d are missing from %s, so pass %d starts instead of resuming; objects that were "+
		"already copied are kept",
		j.Pass, rn.engine.dir.Spool(), j.Pass+1)
	return edit, nil
}

// listIsStored reports whether the job's list is complete in the spool. It also returns true if the
// job has no uploaded list.
func (rn *Runner) listIsStored(ctx context.Context) bool {
	if len(rn.want.List) != sha256.Size {
		return true
	}
	parts, err := keylist.TextSegments(ctx, rn.engine.spool, [32]byte(rn.want.List))
	for i := 0; err == nil && i < len(parts); i++ {
		_, err = rn.engine.spool.Get(ctx, parts[i])
	}
	return err == nil
}
