package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/scheduler/follow"
	"github.com/bucketbrigade/brigade/transfer"
)

// A local job is cut over after a last pass (Options.Final), or step by step while it watches
// (Options.Cutover). Either way package migration decides the steps, as it does for a node, and the record
// then protects what applications write to the destination.

// CutoverUI guides the user through the cutover of a watching run. Its method is not called
// concurrently with those of WatchUI.
type CutoverUI interface {
	// Ask asks the user to take fsm.StepStopped or fsm.StepSwitched for job id. It returns a channel that is
	// closed when the user confirms the step. leftovers lists what stays behind, and final describes the pause.
	Ask(id string, step fsm.CutoverStep, leftovers []client.Leftover, final *client.Final) <-chan struct{}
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
func (im *Importer) PlanMigration(ctx context.Context, stopped bool) (*Migration, error) {
	state, err := peekJob(ctx, im.env, im.paths, im.job.ID)
	if err != nil && !im.opts.Restart {
		return nil, exitcode.FatalError(err)
	}
	m, s, record := &Migration{First: state.Job == nil}, im.Survey(), &recordPreview{im: im}
	s.Stored, s.BucketRecords = state.Find, record.bucketRecords
	action := submit
	if state.Job != nil && state.Job.Pass > 0 && !im.opts.Restart {
		action = nextAction(state.Job, im.want)
	}
	s.Restrict = func(ctx context.Context, work *transfer.Job, spec fsm.Spec, ends *fsm.Ends) error {
		if stored := state.Find(spec.ID); stored != nil && action == startPass {
			plan.FollowPass(work, stored)
		}
		return record.restrict(ctx, work, spec, ends)
	}
	m.Continues = action != submit && action != startOver && !im.opts.Release
	m.Unlisted = stopped && m.Continues
	s.Unlisted = m.Unlisted
	if im.opts.Final && state.Job != nil { // A pass deletes no object that has only just been written.
		awaitQuiet(ctx, state.Job)
	}
	if m.Forecast, err = s.Forecast(ctx, plan.Options{Grows: !im.opts.Limits.ExplicitConcurrency}); err != nil || record.since == 0 {
		return m, err
	}
	m.Protected = time.Unix(0, record.since)
	if !record.open && !im.opts.Release && im.want.Watch.Enabled() {
		return nil, exitcode.UsageError(errors.New("the migration has been cut over, so it no longer follows changes; " +
			"use --final to compare again, or --release if applications never switched"))
	}
	return m, nil
}

// step commits a step of the job's cutover, and shares its effect with other jobs.
func (im *Importer) step(ctx context.Context, step fsm.CutoverStep) error {
	j := im.engine.job(im.want.ID)
	begins := step == fsm.StepStopped
	err := im.engine.propose(ctx, fsm.StepCutover{
		Job: j.ID, Nonce: j.Nonce, Step: step, Strict: begins && !im.opts.ShortCutover, Again: begins && im.opts.Final,
	})
	return cmp.Or(err, im.share(ctx, j, nil))
}

// declareAttempt begins an attempt to finish before the pass of a final run. Any other run gives up the
// attempt of an earlier one.
func (im *Importer) declareAttempt(ctx context.Context) error {
	switch j := im.engine.job(im.want.ID); {
	case im.opts.Final:
		return im.step(ctx, fsm.StepStopped)
	case j.OpenAttempt() != nil && !j.Watching():
		return im.step(ctx, fsm.StepPostpone)
	}
	return nil
}

// finish takes the steps that follow j's pass, and returns the job to report. If it has had to start
// another pass, it returns nil.
func (im *Importer) finish(j *fsm.Job) (_ *fsm.Job, err error) {
	for ; im.opts.Final; j = im.engine.job(j.ID) {
		switch migration.Next(j) {
		case migration.Pass:
			return nil, exitcode.FatalOrNil(im.startPass(im.stop.Soft))
		case migration.Check:
			if err = im.runCheck(j); err != nil {
				return nil, cmp.Or(exitcode.FatalOrNil(im.ui.Stopped(j)), err)
			}
		case migration.Users:
			if err = im.installUsers(j); err != nil {
				return nil, err
			}
		case migration.Protect:
			if j.Cutover().Ready == 0 { // Its writes must not look like an application's.
				awaitQuiet(im.stop.Soft, j)
			}
			if err = im.step(im.stop.Hard, fsm.StepFinal); err != nil {
				return nil, exitcode.FatalError(fmt.Errorf("protect the destination: %w", err))
			}
		case migration.Settings:
			if _, err = im.wait(); err != nil {
				return nil, err
			}
		default:
			return j, nil
		}
	}
	return j, nil
}

// runCheck runs the check of j's attempt as a job with a state of its own, and stores its result. It
// returns an error only if the check did not finish.
func (im *Importer) runCheck(j *fsm.Job) error {
	check := *im.check
	migration.MakeCheck(&check.Spec, j)
	checker, ui, err := im.opts.NewCheck(im.stop.Soft, &check)
	if err != nil {
		return err
	}
	checker.opts.Restart, checker.checked = true, im
	if err := checker.MakeStateDir(); err != nil {
		return err
	}
	ended, err := checker.runUntil(im.stop, ui)
	if code := exitcode.Of(err); ended == nil || code == exitcode.Fatal || code == exitcode.Interrupted {
		return err
	}
	result := migration.Result(j, ended, audit.ComparedIn(check.Verify, checker.summary.Compared))
	result.Check.Passed = result.Check.Passed && err == nil
	return exitcode.FatalOrNil(im.engine.propose(im.stop.Hard, result))
}

// installUsers takes the step migration.Users.
func (im *Importer) installUsers(j *fsm.Job) error {
	err := im.env.InstallUsers(im.stop.Soft, im, j, im.engine.children(j), im.engine.propose)
	return im.stop.WrapError(exitcode.FatalOrNil(err))
}

// awaitQuiet waits until stores, which report whole seconds, show all of a job's writes as past.
func awaitQuiet(ctx context.Context, j *fsm.Job) {
	wait := follow.QuietPeriod
	if j.Rests() && !j.Limits.Watch.Enabled() {
		wait = min(wait, time.Until(migration.LastWrite(j).Add(wait)))
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
	}
}

// children returns the children of a parent, or nil for any other job.
func (e *engine) children(j *fsm.Job) (children []*fsm.Job) {
	e.machine.Read(func(s *fsm.State) { children = s.Children(j.ID) })
	return children
}

// guide asks for the next step of the cutover once that step is due.
func (w *watchRun) guide(j *fsm.Job) error {
	switch migration.Next(j) {
	case migration.Check:
		return w.runCheck(j)
	case migration.Users:
		return w.installUsers(j)
	}
	c := j.Cutover()
	var due fsm.CutoverStep
	switch polling := j.Watch.Feed.State == fsm.FeedPolling; {
	case c.Stage == "" && j.State == fsm.Waiting && (j.InSync() || polling):
		due = fsm.StepStopped
	case c.Stage == fsm.CutoverReady && j.Verdict().Proven():
		due = fsm.StepSwitched
	}
	if w.opts.Cutover == nil || due == "" || due == w.asked {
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
