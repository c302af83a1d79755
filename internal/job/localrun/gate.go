package localrun

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/gatecheck"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/job/switchover"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// errUndecidedGate keeps a run from writing while it is unknown which server the applications use.
var errUndecidedGate = errors.New("a switch through a gate was interrupted, and may have taken effect; " +
	"repeat the command that began it")

// gateHost implements switchover.Host for a local job.
type gateHost struct{ rn *Runner }

// Job implements switchover.Host.
func (h gateHost) Job(context.Context) (*client.Job, error) {
	var d client.Job
	h.rn.engine.machine.Read(func(s *fsm.State) {
		j := *s.Job(h.rn.want.ID)
		j.Limits.Watch = h.rn.want.Watch // An earlier run may have ended between turning it off and on.
		d = jobstatus.NewJob(&j)
		jobstatus.AddMigration(&d, s, &j)
		h.rn.switchRemedy = cmp.Or(migration.Preparation(s, &j), migration.RemedyFor(s, &j))
		d.Leftovers = leftbehind.Shorten(leftbehind.Of(&j, s.Children(j.ID)))
	})
	return &d, nil
}

// Step implements switchover.Host. It also shares the step's effect with the other jobs of the state directory.
func (h gateHost) Step(ctx context.Context, step client.GateStep) error {
	e := h.rn.engine
	j := e.job(h.rn.want.ID)
	cmd := fsm.StepGate{Job: j.ID, Nonce: j.Nonce, Step: fsm.GateStep(step.Step), Gate: fsm.Gate{Attempt: step.Attempt, Servers: step.Servers}}
	err := e.propose(ctx, cmd)
	switch {
	case errors.Is(err, fsm.ErrJobState), errors.Is(err, fsm.ErrOutdated):
		return switchover.ErrRejected
	case err != nil:
		return err
	}
	if err := h.rn.share(ctx, j, nil); err != nil || cmd.Step != fsm.GateDecide {
		return err
	}
	jobs := append(e.children(j), j)
	return e.record.Carry(ctx, func(c *fsm.Carrier) { c.CrossGate(j.Cutover().Gate, jobs) })
}

// Inspect implements switchover.Host.
func (h gateHost) Inspect(ctx context.Context, query client.GateQuery) (*client.GateFindings, error) {
	rn := h.rn
	if rn.engine == nil {
		return gatecheck.Inspect(ctx, rn.env, rn.sides, rn.want, nil, query)
	}
	j := rn.engine.job(rn.want.ID)
	sides, _, err := rn.Unseal(j)
	if err != nil {
		return nil, err
	}
	return gatecheck.Inspect(ctx, rn.env, sides, rn.want, rn.engine.children(j), query)
}

// AdmitSwitch must precede Run if Options.NewSwitch is set. It refuses a job that the gate must not switch.
// If resumes is true, an earlier run has begun the switch, and Run should follow at once, because
// applications may be waiting.
func (rn *Runner) AdmitSwitch(ctx context.Context) (resumes bool, err error) {
	rn.switcher = rn.opts.NewSwitch(gateHost{rn})
	state, _ := peekJob(ctx, rn.env, rn.paths, rn.job.ID) // The plan reports an unreadable state.
	if j := state.Job; j != nil && j.Cutover().Gated() && !rn.releasesSwitch(j) {
		return true, nil
	}
	return false, rn.switcher.Admit(ctx)
}

// releasesSwitch reports whether the run starts from scratch after a switch that is settled.
func (rn *Runner) releasesSwitch(j *fsm.Job) bool {
	return rn.opts.Release && j.Cutover().Switched != 0
}

// recoverSwitch settles the switch of an earlier run, and reports whether this run only has to complete it.
func (rn *Runner) recoverSwitch(ctx context.Context) (switched bool, err error) {
	j := rn.engine.job(rn.want.ID)
	if j == nil || !j.Cutover().Gated() || rn.releasesSwitch(j) {
		return false, nil
	}
	if rn.switcher == nil {
		if j.Cutover().Stage == fsm.CutoverReady && !rn.opts.Release {
			return false, exitcode.UsageError(errUndecidedGate)
		}
		return false, nil
	}
	rn.opts.Release = false // The run that began the switch has done that.
	switched, err = rn.switcher.Recover(ctx)
	if err == nil && !switched {
		err = rn.switcher.Admit(ctx)
	}
	return switched, exitcode.FatalOrNil(err)
}

// startSwitch runs the switch beside the job, if one is due, and sends its failure to w.switchFailed. stop
// interrupts it, and returns once it has released the writes.
func (w *watchRun) startSwitch() (stop func()) {
	if w.switcher == nil || w.current().Cutover().Switched != 0 {
		return func() {}
	}
	w.switchFailed = make(chan error, 1)
	return inBackground(w.stop.Soft, func(ctx context.Context) {
		if err := w.switcher.Run(ctx); err != nil && ctx.Err() == nil {
			w.switchFailed <- exitcode.FatalOrNil(err)
		}
	})
}

// interruptedSwitch returns the error of a run that a signal has stopped before its switch was complete.
func (w *watchRun) interruptedSwitch() error {
	err := errors.New("interrupted before the switch; applications still use the source")
	switch c := w.current().Cutover(); {
	case c.Switched != 0:
		at := time.Unix(0, c.Switched).UTC().Format(time.RFC3339)
		err = errors.New("interrupted; applications have used the destination since " + at + ", so repeat the command for the final comparison")
	case c.Ready != 0:
		err = errUndecidedGate
	}
	return &exitcode.Error{Code: exitcode.Interrupted, Err: err}
}

// SwitchRemedy returns the remedy for the obstacle that has ended the switch of Run, or nil.
func (rn *Runner) SwitchRemedy() *migration.Remedy { return rn.switchRemedy }
