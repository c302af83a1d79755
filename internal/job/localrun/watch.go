package localrun

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/scheduler"
)

// WatchUI is the interface through which a watching run reports to the user. Its methods are not
// called concurrently.
type WatchUI interface {
	// Update is called with the current status after every change, and at least every few seconds.
	Update(WatchStatus) error
	// PassEnded reports a pass that has ended, paused or failed to start. An error ends the run.
	PassEnded(*Result) error
	// Stopped reports the status after a signal, and returns the error that the run should return.
	Stopped(WatchStatus) error
}

// WatchStatus is the status of a watching run.
type WatchStatus struct {
	Job     *fsm.Job // the counts in Job.Watch cover only this run
	Outages []scheduler.Outage
	// Unread is set if the run stopped before it had read all of the source's events.
	Unread bool
}

// statusEvery is how often a watching run checks the lag and the outages, which are not in the state.
const statusEvery = 2 * time.Second

// endEarlierWatch turns a job that an earlier run was watching into an ordinary job. Its
// subscription ended with that process, so its status is stale, and only a full pass can catch up.
// That pass also covers the changes that were pending. If this run watches too, begin turns
// watching on again, which opens a gap.
func (rn *Runner) endEarlierWatch(ctx context.Context) error {
	j := rn.engine.job(rn.want.ID)
	if j == nil || !j.Limits.Watch.Enabled() {
		return nil
	}
	if slices.ContainsFunc(j.Watch.Followers, rn.engine.hasTasks) {
		// Those tasks are dropped. Removing their uploads also removes those of an unfinished pass.
		rn.cleanUp()
		if err := rn.abandonPass(ctx, j); err != nil {
			return err
		}
	}
	spec, err := job.DecodeSpec(j)
	if err != nil {
		return err
	}
	spec.Watch, spec.Schedule = fsm.WatchSpec{}, fsm.Schedule{}
	cmd, _, err := job.LimitsCommand(j, spec)
	if err != nil {
		return err
	}
	return rn.engine.propose(ctx, cmd)
}

// hasTasks reports whether a job exists and has unfinished tasks.
func (e *engine) hasTasks(id string) bool {
	j := e.job(id)
	return j != nil && j.Unfinished > 0
}

// watchRun follows a job whose passes and changes the leader runs on its own.
type watchRun struct {
	*Runner
	display WatchUI
	earlier fsm.Watch // the counts of earlier runs

	pass         passMeter
	reported     passEnd        // zero until the first pass has ended
	lastStats    audit.RunStats // of the pass in reported
	hideProgress func()
	switchFailed chan error // see startSwitch; nil if no switch is running

	asked     fsm.CutoverStep   // the last step that the user was asked to take; "" if none
	confirmed <-chan struct{}   // closed when the user confirms that step; nil once it has been taken
	obstacles []client.Obstacle // those that the user was shown last

	notedLateWrite bool // a note has reported that writes arrive during the cutover
}

// passEnd identifies the end of a pass, of one of its retries, or of an attempt to start the next.
type passEnd struct {
	pass     uint64
	finished int64
	reason   string
}

// watch starts the job and reports on it until a signal arrives, or the job is paused or cut over.
func (rn *Runner) watch() error {
	w := &watchRun{Runner: rn, display: rn.opts.Watch}
	stored := rn.engine.job(rn.want.ID)
	if err := rn.begin(rn.stop.Soft); err != nil {
		return err
	}
	w.pass = rn.measurePass()
	if stored != nil && stored.Watch != nil && string(stored.Nonce) == string(w.pass.began.Nonce) {
		w.earlier = *stored.Watch
	}
	rn.ui.Started(w.pass.began)
	w.hideProgress = inBackground(rn.stop.Soft, func(ctx context.Context) {
		rn.ui.ShowProgress(ctx, func() Progress { return rn.engine.progress(rn.want.ID) })
	})
	stopSweeping := inBackground(rn.stop.Soft, func(ctx context.Context) {
		rn.engine.replica.SweepPeriodically(ctx, job.UsedSegments)
	})
	defer stopSweeping()

	stopSwitch := w.startSwitch()
	err := w.follow()
	stopSwitch()
	if err == nil && w.switcher != nil && !w.cutoverEnded() {
		err = w.interruptedSwitch()
	}
	w.hideProgress()
	if err != nil {
		if w.switcher != nil { // The last pass says nothing about the switch.
			w.ended = nil
		}
		rn.engine.drain(rn.stop.Hard)
		return err
	}
	if w.cutoverEnded() {
		defer rn.engine.drain(rn.stop.Hard) // That opens a gap, which must not be reported.
		return w.finishCutover()
	}
	last := w.finishChanges() // Stopping the worker ends the subscription, which opens a gap.
	rn.engine.drain(rn.stop.Hard)
	if w.asked == fsm.StepSwitched { // The cutover became ready after the last pass had ended.
		w.ended = last.Job
	}
	return w.display.Stopped(last)
}

// inBackground calls run in a goroutine. stop cancels it and waits for it, and may be called again.
func inBackground(ctx context.Context, run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// follow reports the job's passes and status. It returns nil when a signal arrives or the
// cutover has ended.
func (w *watchRun) follow() error {
	ticker := time.NewTicker(statusEvery)
	defer ticker.Stop()
	var outages []scheduler.Outage
	for {
		changed := w.engine.machine.Changed()
		if err := w.reportPass(w.current()); err != nil {
			return err
		}
		if err := w.display.Update(WatchStatus{Job: w.current(), Outages: outages}); err != nil {
			return exitcode.FatalError(fmt.Errorf("print: %w", err))
		}
		if w.cutoverEnded() {
			return nil
		}
		if err := w.guide(w.engine.job(w.want.ID)); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-w.confirmed:
			w.confirmed = nil
			if err := w.step(w.stop.Hard, w.asked); err != nil {
				return exitcode.FatalError(err)
			}
		case <-ticker.C:
			outages = w.outages()
		case err := <-w.switchFailed:
			return err
		case err := <-w.engine.failed:
			return exitcode.FatalError(err)
		case <-w.stop.Soft.Done():
			return nil
		}
	}
}

// current returns the job for WatchStatus.Job.
func (w *watchRun) current() *fsm.Job {
	j := *w.engine.job(w.want.ID)
	j.Watch = new(*j.Watch)
	j.Watch.Received -= w.earlier.Received
	j.Watch.Dropped -= w.earlier.Dropped
	j.Watch.Counts = j.Watch.Counts.Sub(w.earlier.Counts)
	return &j
}

// outages returns the unavailable stores that the job's pass or its changes are waiting for.
func (w *watchRun) outages() []scheduler.Outage {
	for _, id := range append([]string{w.want.ID}, w.engine.job(w.want.ID).Watch.Followers...) {
		if outages := w.engine.progress(id).Outages; len(outages) > 0 {
			return outages
		}
	}
	return nil
}

// reportPass writes the report files of a pass that has just ended, and shows its result.
func (w *watchRun) reportPass(j *fsm.Job) error {
	w.warnUnordered(j)
	end, paused := passEnd{j.Pass, j.Finished, j.Reason}, j.ShownState() == fsm.Paused
	if !paused && (!j.Rests() || end == w.reported) {
		return nil
	}
	if j.Cutover().Gated() && j.State == fsm.Waiting && j.Pass == w.reported.pass { // It has only installed settings.
		w.reported, w.ended = end, j
		return nil
	}
	w.hideProgress()
	defer w.engine.replica.Hold()() // The next pass may start, which releases this one's records.
	w.lastStats = w.statsSince(w.pass, j)
	result, err := w.collect(j, w.lastStats)
	w.reported, w.ended, w.pass = end, j, w.measurePass()
	switch {
	case err == nil:
		return w.display.PassEnded(result)
	case paused || errors.Is(err, context.Canceled):
		return exitcode.FatalError(err)
	}
	w.env.Warnf("cannot write the report of pass %d: %v", j.Pass, err)
	return nil
}
