package localrun

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// submit adds the job to the state.
func (rn *Runner) submit(ctx context.Context) error {
	nonce, err := job.NewNonce()
	if err != nil {
		return exitcode.FatalError(err)
	}
	text, err := rn.encodeSpec(ctx, nonce, &fsm.Spec{})
	if err != nil {
		return exitcode.FatalError(err)
	}
	limits := job.LimitsOf(rn.want)
	limits.Delete = limits.Delete.After(rn.held)
	return rn.proposeSpec(ctx, fsm.SubmitJob{
		ID: rn.want.ID, Nonce: nonce, Kind: rn.want.Type, Spec: text, Limits: limits, Doubted: rn.doubted,
	})
}

// edit applies this run's options to the stored job and leaves it ready for its next pass. The job
// keeps its recorded mounts, its history, its deletion limits and the keys that must be copied
// again.
//
// An unfinished pass is abandoned, because it skipped keys and planned deletions under the old
// options. If the process dies partway through, the next run completes the remaining steps.
func (rn *Runner) edit(ctx context.Context, j *fsm.Job) error {
	stored, err := job.DecodeSpec(j)
	if err != nil {
		return exitcode.FatalError(err)
	}
	text, err := rn.encodeSpec(ctx, j.Nonce, &stored)
	if err != nil {
		return exitcode.FatalError(err)
	}
	var spoils bool
	rn.engine.machine.Read(func(s *fsm.State) { spoils = s.SpoilsHistories(j, text) })
	if spoils {
		return spoiledError(j.ID)
	}
	if j.Pass > 0 && (!j.Rests() || j.IsParent()) { // A failed parent may have unfinished children.
		rn.cleanUp()
	}
	if err := rn.abandonPass(ctx, j); err != nil {
		return exitcode.FatalError(err)
	}
	base := j.SpecHash()
	err = rn.proposeSpec(ctx, fsm.EditJob{
		Job: j.ID, Nonce: j.Nonce, Base: base[:], Spec: text, Kind: j.Type, Limits: job.LimitsOf(rn.want),
		Scope: fsm.EditRest,
	})
	if err != nil || rn.engine.job(j.ID).State != fsm.Paused {
		return err
	}
	return exitcode.FatalOrNil(rn.engine.propose(ctx, fsm.ContinueJob{Job: j.ID, Nonce: j.Nonce}))
}

// editLive makes a change to the stored spec that leaves the job's pass and its results valid.
func (rn *Runner) editLive(ctx context.Context, j *fsm.Job, change func(*fsm.Spec)) error {
	spec, err := job.DecodeSpec(j)
	if err != nil {
		return err
	}
	change(&spec)
	text, err := job.EncodeSpec(spec)
	if err != nil {
		return err
	}
	base := j.SpecHash()
	return rn.engine.propose(ctx, fsm.EditJob{
		Job: j.ID, Nonce: j.Nonce, Base: base[:], Spec: text, Kind: j.Type, Limits: job.LimitsOf(spec), Scope: fsm.EditLive, Harmless: true,
	})
}

// spoiledError returns the error for a run that would spoil the histories of a job's earlier runs.
func spoiledError(id string) error {
	return exitcode.UsageError(fmt.Errorf("job %s has copied histories, which a pass with only current versions would spoil; "+
		"add --versions all, or use --restart to give up the histories", id))
}

// abandonPass ends the job's pass if it is unfinished, and cancels any scheduled retry.
func (rn *Runner) abandonPass(ctx context.Context, j *fsm.Job) error {
	if err := rn.engine.propose(ctx, fsm.AbandonPass{Job: j.ID, Nonce: j.Nonce}); err != nil {
		return err
	}
	return rn.forgetListVersion()
}

// proposeSpec commits a command that contains the job's spec.
func (rn *Runner) proposeSpec(ctx context.Context, cmd fsm.Command) error {
	err := rn.engine.propose(ctx, cmd)
	if errors.Is(err, fsm.ErrTooLarge) {
		return exitcode.UsageError(fmt.Errorf("the job's configuration, including its credentials, is too large: %w", err))
	}
	return exitcode.FatalOrNil(err)
}

// encodeSpec stores the job's list in the spool and returns the wanted spec as JSON, with
// credentials and secret URLs encrypted. stored is the spec being replaced, or an empty spec.
func (rn *Runner) encodeSpec(ctx context.Context, nonce []byte, stored *fsm.Spec) ([]byte, error) {
	if err := rn.list.Upload(ctx, rn.engine.spool.Put); err != nil {
		return nil, err
	}
	sealer, err := job.LoadSealer(rn.paths.key)
	if err != nil {
		return nil, err
	}
	spec := rn.want
	job.SealCredentials(sealer, nonce, rn.sides, &spec)
	job.Sealing{Sealer: sealer, Job: spec.ID, Nonce: nonce, Side: rn.sides.Source}.Hide(&spec, stored)
	return job.EncodeSpec(spec)
}
