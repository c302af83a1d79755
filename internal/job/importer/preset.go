package importer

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
func (im *Importer) addMigrationKeys(ctx context.Context) error {
	j := im.engine.job(im.want.ID)
	if j == nil || !j.IsMigration() {
		return nil
	}
	stored, err := job.DecodeSpec(j)
	if err != nil || !lacksMigrationKeys(&stored, &im.want) {
		return err
	}
	return im.editLive(ctx, j, func(spec *fsm.Spec) { takeMigrationKeys(spec, &im.want) })
}

// postponeNewDefaults leaves the other new defaults to the next run, if only they would keep this one
// from resuming the pass of the stored job j. A run that can finish the migration needs them now.
func (im *Importer) postponeNewDefaults(j *fsm.Job, stored fsm.Spec) error {
	mayFinish := im.opts.Final || im.want.Watch.Enabled()
	if act, _ := decide(im.env.Stores, j, stored, im.want); act != edit || mayFinish {
		return nil
	}
	earlier, sides, err := job.KeepPreset(im.job, im.sides, stored)
	if err != nil {
		return err
	}
	want := job.SpecOf(im.env.Stores, earlier, sides)
	want.Filter = im.want.Filter // planSince may have changed it
	if act, _ := decide(im.env.Stores, j, stored, want); act == resume || act == unpause {
		im.want, im.sides.Source.At = want, sides.Source.At
	}
	return nil
}
