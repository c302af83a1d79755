package localrun

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/follow"
	"github.com/bucketbrigade/brigade/transfer"
)

// A local job is cut over after a last pass (Options.Final), or step by step while it watches
// (Options.Cutover). Either way package migration decides the steps, as it does for a node, and the record
// then protects what applications write to the destination.

// CutoverUI guides the user through the cutover of a watching run. Its methods are not called
// concurrently with those of WatchUI.
type CutoverUI interface {
	// Ask asks the user to take fsm.StepStopped or fsm.StepSwitched for job id. It returns a channel that is
	// closed when the user confirms the step. leftovers lists what stays behind, and final describes the pause.
	Ask(id string, step fsm.CutoverStep, leftovers []client.Leftover, final *client.Final) <-chan struct{}
	// Blocked warns the user not to stop writes. remedy may be nil.
	Blocked(obstacles []client.Obstacle, remedy *migration.Remedy)
}

// Migration is the plan of a migration's next run.
type Migration struct {
	*plan.Forecast
	// Protected is the time of the earliest cutover that protects a destination of the job, or zero.
	Protected time.Time
	// First is set if the job has not run before, so that no object at the destination is its own.
	First bool
	// Continues is set if the run builds on an earlier one, without restarting or releasing it.
	Continues bool
	// Unlisted is set if the forecast covers only the buckets and their settings.
	Unlisted bool
}

// PlanMigration forecasts the next pass, taking the job's state and the record of destinations into account.
// It may be called before Run. If writes have stopped, it does not prolong the pause by listing objects that
// an earlier run has planned: the pass still applies the limits on deletions.
func (rn *Runner) PlanMigration(ctx context.Context, stopped bool) (*Migration, error) {
	state, err := peekJob(ctx, rn.env, rn.paths, rn.job.ID)
	if err != nil && !rn.opts.Restart {
		return nil, exitcode.FatalError(err)
	}
	if state.Job != nil {
		if before, err := job.DecodeSpec(state.Job); err == nil { // The run reports a spec that cannot be read.
			rn.keepAcceptedLoss(before)
		}
	}
	m, s, record := &Migration{First: state.Job == nil}, rn.Survey(), &recordPreview{rn: rn}
	s.Stored, s.BucketRecords, s.Switches = state.Find, record.bucketRecords, record.switchRecords
	action := submit
	if state.Job != nil && state.Job.Pass > 0 && !rn.opts.Restart {
		action = nextAction(rn.env.Stores, state.Job, rn.want)
	}
	s.Restrict = func(ctx context.Context, work *transfer.Job, spec fsm.Spec, ends *fsm.Ends) error {
		if stored := state.Find(spec.ID); stored != nil && action == startPass {
			plan.FollowPass(work, stored)
		}
		return record.restrict(ctx, work, spec, ends)
	}
	m.Continues = action != submit && action != startOver && !rn.opts.Release
	m.Unlisted = stopped && m.Continues
	s.Unlisted = m.Unlisted
	if rn.opts.Final && state.Job != nil { // A pass deletes no object that has only just been written.
		awaitQuiet(ctx, state.Job)
	}
	if m.Forecast, err = s.Forecast(ctx, plan.Options{Grows: !rn.opts.Limits.ExplicitConcurrency}); err != nil || record.since == 0 {
		return m, err
	}
	m.Protected = time.Unix(0, record.since)
	if !record.open && !rn.opts.Release && rn.want.Watch.Enabled() {
		return nil, exitcode.UsageError(errors.New("the migration has been cut over, so it no longer follows changes; " +
			"use --final to compare again, or --release if applications never switched"))
	}
	return m, nil
}

// step commits a step of the job's cutover, and shares its effect with other jobs.
func (rn *Runner) step(ctx context.Context, step fsm.CutoverStep) error {
	j := rn.engine.job(rn.want.ID)
	begins := step == fsm.StepStopped
	err := rn.engine.propose(ctx, fsm.StepCutover{
		Job: j.ID, Nonce: j.Nonce, Step: step, Strict: begins && !rn.opts.ShortCutover, Again: begins && rn.opts.Final,
	})
	return cmp.Or(err, rn.share(ctx, j, nil))
}

// declareAttempt begins an attempt to finish before the pass of a final run. Any other run gives up the
// attempt of an earlier one.
func (rn *Runner) declareAttempt(ctx context.Context) error {
	switch j := rn.engine.job(rn.want.ID); {
	case rn.opts.Final:
		return rn.step(ctx, fsm.StepStopped)
	case j.OpenAttempt() != nil && !j.Watching():
		return rn.step(ctx, fsm.StepPostpone)
	}
	return nil
}

// finish takes the steps that follow j's pass, and returns the job to report. If it has had to start
// another pass, it returns nil.
func (rn *Runner) finish(j *fsm.Job) (*fsm.Job, error) {
	for ; rn.opts.Final; j = rn.engine.job(j.ID) {
		step, err := rn.takeStep(j)
		if err != nil && step == migration.Check {
			err = cmp.Or(exitcode.FatalOrNil(rn.ui.Stopped(j)), err)
		}
		if err != nil || step == migration.Pass {
			return nil, err
		}
		switch step {
		case migration.Settings:
			if _, err := rn.wait(); err != nil {
				return nil, err
			}
		case migration.None, migration.Wait, migration.Done, migration.Blocked:
			return j, nil
		}
	}
	return j, nil
}

// takeStep takes the step of j's attempt that is due.
func (rn *Runner) takeStep(j *fsm.Job) (migration.Step, error) {
	executor := migration.Executor{Host: migrationHost{rn}, Quiet: follow.QuietPeriod}
	step, err := executor.Take(rn.stop.Soft, j)
	return step, rn.stop.WrapError(exitcode.FatalOrNil(err))
}

// migrationHost implements migration.Host for a local run.
type migrationHost struct{ rn *Runner }

func (h migrationHost) StartPass(ctx context.Context, _ *fsm.Job) error { return h.rn.startPass(ctx) }

func (h migrationHost) Check(_ context.Context, j *fsm.Job) error { return h.rn.runCheck(j) }

func (h migrationHost) InstallUsers(ctx context.Context, j *fsm.Job) error {
	j, err := h.rn.withSwitchRecords(ctx, j)
	if err != nil {
		return err
	}
	return h.rn.env.InstallUsers(ctx, h.rn, j, h.rn.engine.children(j), h.rn.engine.propose)
}

// Propose also shares the command's effect with other jobs. A first signal does not separate the two.
func (h migrationHost) Propose(_ context.Context, cmd fsm.Command) error {
	rn := h.rn
	j := rn.engine.job(rn.want.ID)
	err := rn.engine.propose(rn.stop.Hard, cmd)
	return cmp.Or(err, rn.share(rn.stop.Hard, j, nil))
}

// runCheck runs the check of j's attempt as a job with a state of its own, and stores its result. It
// returns an error only if the check did not finish.
func (rn *Runner) runCheck(j *fsm.Job) error {
	check := *rn.check
	migration.MakeCheck(&check.Spec, j)
	check.Migration.AllowEmpty = true // The migration decides that. In a cluster, fsm.Derived shows whose check it is.
	checker, ui, err := rn.opts.NewCheck(rn.stop.Soft, &check)
	if err != nil {
		return err
	}
	checker.opts.Restart, checker.checked = true, rn
	if err := checker.MakeStateDir(); err != nil {
		return err
	}
	ended, err := checker.runUntil(rn.stop, ui)
	if code := exitcode.Of(err); ended == nil || code == exitcode.Fatal || code == exitcode.Interrupted {
		return err
	}
	result := migration.Result(j, ended, audit.ComparedIn(check.Verify, checker.summary.Compared))
	result.Check.Passed = result.Check.Passed && err == nil
	return exitcode.FatalOrNil(rn.engine.propose(rn.stop.Hard, result))
}

// awaitQuiet waits until stores, which report whole seconds, show all of a job's writes as past.
func awaitQuiet(ctx context.Context, j *fsm.Job) {
	wait := follow.QuietPeriod
	if j.Rests() && !j.Limits.Watch.Enabled() {
		wait = migration.QuietIn(migration.LastWrite(j), time.Now(), wait)
	}
	tick.Sleep(ctx, wait)
}

// children returns the children of a parent, or nil for any other job.
func (e *engine) children(j *fsm.Job) (children []*fsm.Job) {
	e.machine.Read(func(s *fsm.State) { children = s.Children(j.ID) })
	return children
}

// guide takes the next step of the cutover, or asks the user to take it.
func (w *watchRun) guide(j *fsm.Job) error {
	if _, err := w.takeStep(j); err != nil || w.opts.Cutover == nil {
		return err
	}
	return w.prompt(j)
}

// showObstacles shows the obstacles to the user, unless they are those that were shown last.
func (w *watchRun) showObstacles(j *fsm.Job, obstacles []client.Obstacle) {
	if slices.EqualFunc(obstacles, w.obstacles, func(a, b client.Obstacle) bool { return a.Code == b.Code }) {
		return
	}
	var remedy *migration.Remedy
	w.engine.machine.Read(func(s *fsm.State) { remedy = cmp.Or(migration.Preparation(s, j), migration.RemedyFor(s, j)) })
	w.opts.Cutover.Blocked(obstacles, remedy)
	w.obstacles, w.asked, w.confirmed = obstacles, "", nil
}

// dueStep returns the step that the user may take now, or "". It shows what is in the way.
func (w *watchRun) dueStep(j *fsm.Job) fsm.CutoverStep {
	begun := j.Cutover().Stage != ""
	if !begun && j.State != fsm.Waiting {
		return ""
	}
	status := jobstatus.NewJob(j)
	if !begun {
		status.Final = &client.Final{Obstacles: migration.Readiness(j, w.engine.children(j))}
	}
	g := migration.Guide(&status, migration.DefaultMaxLag)
	switch {
	case g.Due == fsm.StepStopped:
		w.obstacles = nil
	case g.Obstacles != nil:
		w.showObstacles(j, g.Obstacles)
	case g.LateWrite > 0 && !w.notedLateWrite:
		w.notedLateWrite = true
		w.ui.Notef("%s", g.LateWriteText())
	}
	return g.Due
}

// prompt asks the user for the next step of the cutover once that step is due.
func (w *watchRun) prompt(j *fsm.Job) error {
	due := w.dueStep(j)
	if due == "" || due == w.asked {
		return nil
	}
	if due == fsm.StepSwitched {
		if err := w.share(w.stop.Hard, j, nil); err != nil {
			return exitcode.FatalError(err)
		}
	}
	children := w.engine.children(j)
	leftovers := leftbehind.Shorten(leftbehind.Of(j, children))
	w.asked, w.confirmed = due, w.opts.Cutover.Ask(j.ID, due, leftovers, migration.Outlook(j, children))
	return nil
}

// cutoverEnded reports whether this run has completed a cutover, or has found it blocked. A pass with
// failed objects is repeated instead.
func (w *watchRun) cutoverEnded() bool {
	j := w.engine.job(w.want.ID)
	if w.switcher != nil { // The switch reports its obstacles itself.
		return j.Cutover().Stage == fsm.CutoverDone && j.Rests()
	}
	blocked := migration.Next(j) == migration.Blocked && j.Counts.Failed+j.Counts.Changed+j.TasksLost == 0 && j.Class == ""
	return blocked || w.asked == fsm.StepSwitched && j.Cutover().Stage == fsm.CutoverDone
}

// finishCutover reports the final comparison of a cutover that has ended.
func (w *watchRun) finishCutover() error {
	w.ended = w.engine.job(w.want.ID)
	result, err := w.collect(w.ended, w.lastStats)
	if err != nil {
		return exitcode.FatalError(err)
	}
	_, err = w.ui.Finished(result)
	return err
}
