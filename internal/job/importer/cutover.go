package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/exitcode"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/process"
	"github.com/bucketbrigade/brigade/scheduler/follow"
)

// A local job is cut over after a last pass (Importer.Complete), or step by step while it watches
// (Options.Cutover). Either way the record then protects what applications write to the destination.

// CutoverUI guides the user through the cutover of a watching run. Its method is not called
// concurrently with those of WatchUI.
type CutoverUI interface {
	// Ask asks the user to take fsm.StepStopped or fsm.StepSwitched. It returns a channel that is closed
	// when the user confirms the step. leftovers lists what stays behind.
	Ask(step fsm.CutoverStep, leftovers []client.Leftover) <-chan struct{}
}

// Migration is the plan of a migration's next run.
type Migration struct {
	*plan.Forecast
	// Protected is the time of the earliest cutover that protects a destination of the job, or zero.
	Protected time.Time
	// First is set if the job has not run before, so that no object at the destination is its own.
	First bool
}

// PlanMigration forecasts the next pass, taking the job's state and the record of destinations into account.
// It may be called before Run.
func (im *Importer) PlanMigration(ctx context.Context) (*Migration, error) {
	state, err := peekJob(ctx, im.env, im.paths, im.job.ID)
	if err != nil && !im.opts.Restart {
		return nil, exitcode.FatalError(err)
	}
	m, s, record := &Migration{First: state.Job == nil}, im.Survey(), &recordPreview{im: im}
	s.Stored, s.Restrict, s.BucketRecords = state.Find, record.restrict, record.bucketRecords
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
	err := im.engine.propose(ctx, fsm.StepCutover{Job: j.ID, Nonce: j.Nonce, Step: step, Strict: step == fsm.StepStopped})
	return cmp.Or(err, im.share(ctx, j, nil))
}

// Complete protects the destination after Run has ended the last pass, applies the settings that have
// waited for that, and reports the pass to ui. Call it only if it is safe to switch: a protected pass
// cannot update tags and holds, because an application may have set them.
func (im *Importer) Complete(ctx context.Context, ui UI) (ended *fsm.Job, err error) {
	im.ui, im.stop = ui, process.WatchSignals(ctx, im.opts.Signals)
	defer im.stop.Close()
	if err := im.openEngine(im.stop.Hard); err != nil {
		return im.ended, exitcode.FatalError(fmt.Errorf("protect the destination: %w", err))
	}
	err = im.complete()
	return im.ended, cmp.Or(err, exitcode.FatalOrNil(errors.Join(im.leave(), im.engine.close())))
}

func (im *Importer) complete() error {
	j := im.engine.job(im.want.ID)
	if j == nil || !j.Rests() || j.Finished != im.ended.Finished {
		return exitcode.FatalError(errors.New("another run has changed the job since its last pass; run the command again"))
	}
	im.completing.Store(true)
	if err := im.protectAfter(j); err != nil {
		return exitcode.FatalError(err)
	}
	im.engine.startWorker()
	j, err := im.wait()
	if err != nil {
		return err
	}
	im.ended = j
	result, err := im.collect(j, im.stats)
	if err != nil {
		return exitcode.FatalError(err)
	}
	_, err = im.ui.Finished(result)
	return err
}

// protectAfter completes the cutover of a job whose last pass has ended.
func (im *Importer) protectAfter(j *fsm.Job) error {
	if j.Cutover().Ready == 0 && j.Counts.Copied+j.Counts.Failed > 0 { // Its writes must not look like an application's.
		awaitQuiet(im.stop.Soft, j)
	}
	if err := im.step(im.stop.Hard, fsm.StepFinal); err != nil {
		return fmt.Errorf("protect the destination: %w", err)
	}
	return nil
}

// awaitQuiet waits until stores, which report whole seconds, show all of a job's writes as past.
func awaitQuiet(ctx context.Context, j *fsm.Job) {
	wait := follow.QuietPeriod
	if j.Rests() && !j.Limits.Watch.Enabled() {
		wait = min(wait, time.Until(time.Unix(0, j.Finished).Add(wait)))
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

// guide asks for the next step of the cutover once that step is due. The cutover is strict, so that
// every bucket has its settings before applications use it.
func (w *watchRun) guide(j *fsm.Job) error {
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
			return err
		}
	}
	w.asked, w.confirmed = due, w.opts.Cutover.Ask(due, leftbehind.Shorten(leftbehind.Of(j, w.engine.children(j))))
	return nil
}

// isCutOver reports whether this run has completed a cutover.
func (w *watchRun) isCutOver() bool {
	return w.asked == fsm.StepSwitched && w.current().Cutover().Stage == fsm.CutoverDone
}

// finishCutover reports the final comparison of a completed cutover.
func (w *watchRun) finishCutover() error {
	w.ended = w.engine.job(w.want.ID)
	result, err := w.collect(w.ended, w.lastStats)
	if err != nil {
		return exitcode.FatalError(err)
	}
	_, err = w.ui.Finished(result)
	return err
}
