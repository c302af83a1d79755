package localrun

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// This file holds what distinguishes a local command from a node when it opens a job. See job.Service.

// Unseal implements job.Host. It uses the stored credentials for a side that has none in this run.
func (rn *Runner) Unseal(j *fsm.Job) (sides job.Sides, spec fsm.Spec, err error) {
	if spec, err = rn.unsealSpec(j); err != nil {
		return sides, spec, err
	}
	given := rn.sides.Of(j)
	if sides.Source, err = rn.unseal(j, given.Source, &spec.Source); err != nil {
		return sides, spec, err
	}
	sides.Destination, err = rn.unseal(j, given.Destination, spec.Destination)
	return sides, spec, err
}

// unsealSpec returns a job's spec with its secret URLs decrypted. It returns an empty spec if j is
// nil.
func (rn *Runner) unsealSpec(j *fsm.Job) (fsm.Spec, error) {
	if j == nil {
		return fsm.Spec{}, nil
	}
	return job.UnsealSpec(j, func() (*keyring.Sealer, error) { return job.LoadSealer(rn.paths.key) })
}

// unseal returns s with the decrypted credentials from stored, unless s already has credentials.
// A side with a remote gets the remote's current credentials instead.
func (rn *Runner) unseal(j *fsm.Job, s *job.Side, stored *fsm.Side) (*job.Side, error) {
	if s != nil && s.Remote != "" {
		return rn.env.RefreshRemote(s)
	}
	if s == nil || stored == nil || len(stored.Sealed) == 0 || s.Credentials != (store.Credentials{}) {
		return s, nil
	}
	sealer, err := job.LoadSealer(rn.paths.key)
	if err != nil {
		return nil, err
	}
	own := *s
	own.Credentials, err = job.SealingOf(sealer, j, s).Open(*stored)
	return &own, err
}

// Adopt implements job.Host.
func (rn *Runner) Adopt(ctx context.Context, j *fsm.Job, o *job.Opened) error {
	work := o.Work
	if work.Destination != nil {
		rn.hashed.Store(work.Destination.Abilities().HashedBeforeWrite)
	}
	rn.single.Store(work.SingleKey != nil)
	if old := rn.outdated.Load(); old != nil { // PassStart is the present time by the source's clock.
		work.FollowOutdated(work.PassStart.Add(-time.Since(time.Unix(0, old.Started))))
	}
	work.KeepNewer = work.KeepNewer && !rn.opts.Release
	ends := o.Preflight.Ends
	view, err := rn.loadRecords(ctx, j, ends)
	if err != nil {
		return err
	}
	if err := rn.accountForMoves(ctx, j, work, ends, view, rn.engine.machine); err != nil {
		return err
	}
	if remedy := work.OnlyCopyRemedy; remedy != nil {
		work.OnlyCopyRemedy = func(key string) string {
			rn.releases.Store([2]string{j.ID, key}, remedy(key))
			return remedy(key)
		}
	}
	return checkPendingDeletes(j, work)
}

// subscribe runs the job's subscription, so that a run that is stopping can wait for its last events.
func (rn *Runner) subscribe(ctx context.Context, j *fsm.Job, sink change.Sink) error {
	return rn.engine.stores.Watch(ctx, j, struct {
		observedSink
		change.Checker
	}{observedSink{sink, rn.caughtUp}, sink.(change.Checker)}) // The worker's sink is both.
}

// setUpBucket creates or configures a job's destination bucket.
func (rn *Runner) setUpBucket(ctx context.Context, j *fsm.Job, commit protocol.CommitBucket) error {
	if err := rn.share(ctx, j, job.LocateStored(rn.env.Stores, j)); err != nil {
		return err
	}
	if rn.opts.Repeats && j.BucketClosing() { // The state does not know that a run repeats its passes.
		j = new(*j)
		j.Bucket = new(*j.Bucket)
		j.Bucket.Final = false
	}
	return rn.engine.stores.SetUpBucket(ctx, rn.withBucketRecords(j), commit)
}

// openLedger implements worker.Config.Ledger. The check of a migration borrows the migration's ledger.
func (rn *Runner) openLedger(j *fsm.Job) transfer.LedgerReader {
	if rn.checked == nil {
		return rn.engine.stores.Ledger(j)
	}
	check, owner := *j, rn.checked.engine
	owner.machine.Read(func(s *fsm.State) { check.Ledger = s.LedgerForCheck(rn.checked.want.ID, j) })
	return owner.stores.Ledger(&check)
}
