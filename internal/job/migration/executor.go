package migration

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

// Host does the parts of the steps that differ between a node and a local command.
type Host interface {
	// StartPass starts another pass of a job, and does not wait for its end.
	StartPass(ctx context.Context, j *fsm.Job) error
	// Check advances a job's check. It is called until it has proposed Result.
	Check(ctx context.Context, j *fsm.Job) error
	// InstallUsers installs and verifies a job's users.
	InstallUsers(ctx context.Context, j *fsm.Job) error
	// Propose commits a command.
	Propose(ctx context.Context, cmd fsm.Command) error
}

// Executor takes the steps that finish a migration. It has no state, so a new leader or a new run
// continues where the last one ended.
type Executor struct {
	Host Host
	// Quiet is how long it takes until stores, which report whole seconds, show a write as past.
	Quiet time.Duration
}

// Settle is returned by Take, and never by Next. It means that Take has only waited for Executor.Quiet.
// The job may have changed meanwhile, so the caller must read it again.
const Settle Step = "settle"

// failureRefresh is the least time between two updates of a stored error, whose text may vary each time.
const failureRefresh = 30 * time.Second

// Take takes the step that is due for a job, if it is one for an executor, and returns it. An error is
// also stored in the job's health record, until a later call succeeds.
func (e Executor) Take(ctx context.Context, j *fsm.Job) (Step, error) {
	step := Next(j)
	if wait := QuietIn(LastWrite(j), time.Now(), e.Quiet); wait > 0 && needsQuiet(step, j.Cutover().Ready != 0) {
		tick.Sleep(ctx, wait)
		return Settle, ctx.Err()
	}
	err := e.run(ctx, j, step)
	if ctx.Err() == nil && !errors.Is(err, fsm.ErrOutdated) {
		e.record(ctx, j, step, err)
	}
	return step, err
}

func (e Executor) run(ctx context.Context, j *fsm.Job, step Step) error {
	switch step {
	case Pass:
		return e.Host.StartPass(ctx, j)
	case Check:
		return e.Host.Check(ctx, j)
	case Users:
		return e.Host.InstallUsers(ctx, j)
	case Protect:
		cmd := fsm.StepCutover{Job: j.ID, Nonce: j.Nonce, Step: fsm.StepFinal, Attempt: j.Attempt.Began}
		if err := e.Host.Propose(ctx, cmd); err != nil {
			return fmt.Errorf("protect the destination: %w", err)
		}
	}
	return nil
}

// record updates the job's health record with the result of a step.
func (e Executor) record(ctx context.Context, j *fsm.Job, step Step, err error) {
	stored, now := j.FailingStep(), time.Now().UnixNano()
	cmd := fsm.SetStepFailure{Job: j.ID, Nonce: j.Nonce}
	switch {
	case err == nil && stored == nil:
		return
	case err == nil:
	case stored != nil && time.Duration(now-stored.At).Abs() < failureRefresh:
		return
	default:
		text := fmt.Sprintf("step %s: %v", step, err)
		cmd.Failure = &fsm.StepFailure{Attempt: j.Attempt.Began, Since: now, At: now, Error: text}
		if stored != nil {
			cmd.Failure.Since = stored.Since
		}
	}
	_ = e.Host.Propose(ctx, cmd) // It is rejected during an upgrade. The next call tries again.
}

// needsQuiet reports whether a step must wait until the job's writes are past. A pass deletes no object
// that looks as new as the pass, and a new protection must not take those writes for an application's.
func needsQuiet(step Step, protected bool) bool { return step == Pass || step == Protect && !protected }

// QuietIn returns how much of a quiet period remains after the last write. A write that is in the future
// was timed by another clock, and is not waited for.
func QuietIn(lastWrite, now time.Time, quiet time.Duration) time.Duration {
	since := now.Sub(lastWrite)
	if since < -time.Second {
		return 0
	}
	return max(0, quiet-since)
}
