package localrun

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
)

// A local job adopts the defaults that its preset has gained, but never gives up a pass for them.

// lacksMigrationKeys reports whether a stored job is a migration that release 0.7.0 began, and the
// wanted one has the keys that later releases add.
func lacksMigrationKeys(stored, want *fsm.Spec) bool {
	var none fsm.MigrationSpec
	return stored.Buckets.LateSettings == fsm.LateAtCutover && stored.Migration == none && want.Migration != none
}

// takeMigrationKeys copies the keys that such a migration can gain in the middle of a pass.
func takeMigrationKeys(to, from *fsm.Spec) {
	to.Migration = from.Migration
	to.Buckets.Existing = from.Buckets.Existing
	to.Buckets.ChangedRules = from.Buckets.ChangedRules
	to.Buckets.Retained = from.Buckets.Retained
}

// addMigrationKeys adds the keys of takeMigrationKeys to a stored job that lacks them.
func (rn *Runner) addMigrationKeys(ctx context.Context) error {
	j := rn.engine.job(rn.want.ID)
	if j == nil || !j.IsMigration() {
		return nil
	}
	stored, err := job.DecodeSpec(j)
	if err != nil || !lacksMigrationKeys(&stored, &rn.want) {
		return err
	}
	return rn.editLive(ctx, j, func(spec *fsm.Spec) { takeMigrationKeys(spec, &rn.want) })
}

// postponeNewDefaults leaves the other new defaults to the next run, if only they would keep this one
// from resuming the pass of the stored job j. A run that can finish the migration needs them now.
func (rn *Runner) postponeNewDefaults(j *fsm.Job, stored fsm.Spec) error {
	mayFinish := rn.opts.Final || rn.want.Watch.Enabled()
	if act, _ := decide(rn.env.Stores, j, stored, rn.want); act != edit || mayFinish {
		return nil
	}
	earlier, sides, err := job.KeepPreset(rn.job, rn.sides, stored)
	if err != nil {
		return err
	}
	want := job.SpecOf(rn.env.Stores, earlier, sides)
	want.Filter = rn.want.Filter // planSince may have changed it
	if act, _ := decide(rn.env.Stores, j, stored, want); act == resume || act == unpause {
		rn.want, rn.sides.Source.At = want, sides.Source.At
	}
	return nil
}
