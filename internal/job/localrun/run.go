package localrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/transfer/filter"
)

// run starts the engine, runs the job and closes the engine.
func (rn *Runner) run() (err error) {
	for _, side := range []*job.Side{rn.sides.Source, rn.sides.Destination} {
		if err := awaitMount(rn.stop.Soft, side, rn.opts.OutageTimeout, rn.ui.Notef); err != nil {
			return exitcode.FatalError(err)
		}
	}
	if err := rn.startInTurn(); err != nil {
		return err
	}
	defer func() {
		if rn.stop.Hard.Err() != nil {
			return // exit immediately; the state is crash-safe
		}
		closed := errors.Join(rn.leave(), rn.engine.end(rn.paths, rn.began || rn.mayOwnBucket()))
		if err == nil && closed != nil {
			err = exitcode.FatalError(fmt.Errorf("close state: %w", closed))
		}
	}()
	rn.markRun()
	switched, err := rn.recoverSwitch(rn.stop.Soft)
	if err != nil {
		return err
	}
	if err := rn.endEarlierWatch(rn.stop.Soft); err != nil {
		return exitcode.FatalError(err)
	}
	if rn.opts.Release {
		if err := rn.release(rn.stop.Soft); err != nil {
			return exitcode.FatalError(err)
		}
	}
	// The record keeps protecting the destination of a job that watches again.
	startsOver := rn.opts.Release || rn.want.Watch.Enabled() && !switched
	if j := rn.engine.job(rn.want.ID); j != nil && j.Cutover().Ready != 0 && startsOver {
		if err := rn.step(rn.stop.Soft, fsm.StepRelease); err != nil {
			return exitcode.FatalError(err)
		}
	}
	if rn.want.Watch.Enabled() {
		return rn.watch()
	}
	if j := rn.movedMeanwhile(); j != nil {
		return rn.reportOtherRun(j)
	}
	if err := rn.begin(rn.stop.Soft); err != nil {
		return err
	}
	rn.ui.Started(rn.engine.job(rn.want.ID))
	return rn.runPasses()
}

// leave publishes the job's entries as they are at the end of the run.
func (rn *Runner) leave() error {
	if rn.engine.closed {
		return nil
	}
	return rn.engine.record.Leave(rn.stop.Hard)
}

// mayOwnBucket reports whether the job has tried to create its bucket. Its state must then be kept
// even if no pass has started, or the next run would not configure the bucket.
func (rn *Runner) mayOwnBucket() bool {
	j := rn.engine.job(rn.want.ID)
	return j != nil && j.Bucket != nil && j.Bucket.Intent != 0
}

// start starts the engine and, with --restart, resets the job.
func (rn *Runner) start() error {
	halfRemoved := rn.paths.restarting()
	rn.opts.Restart = rn.opts.Restart || halfRemoved
	err := rn.startEngine()
	if err != nil || !rn.opts.Restart {
		return err
	}
	j := rn.engine.job(rn.want.ID)
	switch {
	case j == nil:
		return nil
	case halfRemoved || !rn.canRedo(j):
		return rn.startOver()
	case job.IsMovingObject(j): // A new pass might find no source, and the only copy would have no record.
		rn.ui.Notef("ignoring --restart, because pass %d may have deleted the source object already", j.Pass)
		rn.opts.Restart = false
		return nil
	}
	return exitcode.FatalOrNil(rn.redo(rn.stop.Soft, j))
}

// begin submits, edits or resumes the job as needed, so that a pass is running when it returns.
func (rn *Runner) begin(ctx context.Context) error {
	if err := rn.addMigrationKeys(ctx); err != nil {
		return exitcode.FatalError(err)
	}
	j, before, err := rn.storedJob()
	if err != nil {
		return err
	}
	if err := rn.keepAcceptingDeadLinks(&before); err != nil {
		return exitcode.FatalError(err)
	}
	if err := rn.planSince(ctx, j); err != nil {
		return exitcode.FatalError(err)
	}
	if err := rn.postponeNewDefaults(j, before); err != nil {
		return exitcode.FatalError(err)
	}
	act, diffs := decide(rn.env.Stores, j, before, rn.want)
	if replaced := rn.replacedKeys(j, &before); len(replaced) > 0 {
		act, diffs = edit, append(diffs, replaced...)
	}
	act, err = rn.repairSpool(ctx, j, act)
	if err != nil {
		return err
	}
	switch act {
	case resume, unpause, startPass:
		err = exitcode.FatalOrNil(rn.updateLimits(ctx, j))
	case edit:
		rn.noteAbandoning(j, diffs)
		err = rn.edit(ctx, j)
	case submit:
		err = rn.submit(ctx)
	}
	if err != nil {
		return err
	}
	if err := rn.declareAttempt(ctx); err != nil {
		return exitcode.FatalError(err)
	}
	if act == resume || act == unpause {
		return exitcode.FatalOrNil(rn.resume(ctx, j))
	}
	if rn.retriesInstead(act, j) {
		return exitcode.FatalOrNil(rn.retryEarlierRun(j))
	}
	return exitcode.FatalOrNil(rn.startPass(ctx))
}

// storedJob returns the stored job and its spec, or nil if there is none. If the stored job has a
// different type or locations, storedJob removes it with the user's consent, or else returns an
// error.
func (rn *Runner) storedJob() (*fsm.Job, fsm.Spec, error) {
	j := rn.engine.job(rn.want.ID)
	before, err := rn.unsealSpec(j)
	if err != nil {
		return nil, fsm.Spec{}, exitcode.FatalError(err)
	}
	rn.keepDestination(before)
	rn.keepDialect(before)
	rn.keepAcceptedLoss(before)
	act, diffs := decide(rn.env.Stores, j, before, rn.want)
	switch {
	case act != startOver:
		return j, before, nil
	case !rn.ui.ConfirmStartOver(rn.want.ID, diffs):
		return nil, fsm.Spec{}, startOverError(rn.want.ID, diffs)
	}
	return nil, fsm.Spec{}, rn.startOver()
}

// resume continues the job's unfinished pass.
func (rn *Runner) resume(ctx context.Context, j *fsm.Job) error {
	rn.noteResuming(j)
	rn.resumed = j.Pass
	if err := rn.continueJob(ctx, j); err != nil {
		return err
	}
	rn.engine.startWorker()
	return nil
}

// slowOpen is how long a job may take to open its stores before the user is notified.
const slowOpen = 20 * time.Second

// requestPass asks the leader for the job's next pass. The leader waits for a store or a token service
// that is down, so requestPass reports that wait and limits it to Options.OutageTimeout.
func (rn *Runner) requestPass(ctx context.Context, j *fsm.Job) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watcher.Go(func() {
		slow := time.AfterFunc(slowOpen, func() {
			rn.ui.Notef("%s: still opening the source and the destination after %v; a server or a mount may be hanging", j.ID, slowOpen)
		})
		defer slow.Stop()
		for range tick.Every(ctx, 200*time.Millisecond) {
			if st, _ := rn.engine.leader.Status(j.ID); len(st.Outages) > 0 {
				slow.Stop()
				rn.ui.Notef("%s: %s", j.ID, display.Printable(job.OutageText(st.Outages)))
				cancel(rn.awaitOutage(ctx))
				return
			}
		}
	})
	_, err := rn.engine.leader.RequestPass(ctx, j.ID, j.Pass)
	return err
}

// startPass starts the job's next pass.
func (rn *Runner) startPass(ctx context.Context) error {
	j := rn.engine.job(rn.want.ID)
	if err := rn.since.saveHistory(j); err != nil {
		return err
	}
	rn.engine.startWorker()
	err := rn.requestPass(ctx, j)
	now := rn.engine.job(j.ID)
	if errors.Is(err, fsm.ErrJobState) && (now.State == fsm.Running || now.State == fsm.Paused && now.Pass > 0) {
		return nil // The leader has already started a retry that was due.
	}
	if err != nil {
		return err
	}
	rn.began = true
	return rn.since.saveDirs(j)
}

// useFilter applies the --since plan to the filter of an opened job, and saves the filter for the
// report.
func (rn *Runner) useFilter(f *filter.Filter) {
	rn.since.apply(f)
	rn.filter.Store(f)
}

// continueJob resumes an unfinished job. It also resets the stop_after counters, because the limit
// applies per run and the leader may just have paused the job based on the previous run's counts.
func (rn *Runner) continueJob(ctx context.Context, j *fsm.Job) error {
	renew := rn.want.StopAfter != fsm.StopAfter{} || j.Limits.StopAfter != fsm.StopAfter{}
	if j.State != fsm.Paused && !renew {
		return nil
	}
	err := rn.engine.propose(ctx, fsm.ContinueJob{Job: j.ID, Nonce: j.Nonce, Renew: renew})
	if errors.Is(err, fsm.ErrJobState) {
		return nil // no work remained, so the pass has already ended
	}
	return err
}

// updateLimits applies this run's limits to the stored job. Limits do not affect what is copied, so
// changing them does not require a new pass.
func (rn *Runner) updateLimits(ctx context.Context, j *fsm.Job) error {
	cmd, changes, err := job.LimitsCommand(j, rn.want)
	if err != nil || !changes {
		return err
	}
	return rn.engine.propose(ctx, cmd)
}

func (rn *Runner) noteAbandoning(j *fsm.Job, diffs []job.Difference) {
	if j.Pass > 0 && !j.Rests() && len(diffs) > 0 {
		rn.ui.Notef("options changed (%s), so starting pass %d instead of resuming pass %d; objects that were "+
			"already copied are kept",
			display.Printable(job.JoinDifferences(diffs)), j.Pass+1, j.Pass)
	}
}

func (rn *Runner) noteResuming(job *fsm.Job) {
	c := job.Counts
	// Objects are counted in batches, so the count can be 0 although some were copied. Omit it,
	// because "0 of 302" would suggest that work was lost.
	if c.Found() == 0 {
		rn.ui.Notef("resuming pass %d; objects that were already copied will not be copied again", job.Pass)
		return
	}
	atLeast := ""
	if job.Listing > 0 {
		atLeast = "at least "
	}
	rn.ui.Notef("resuming pass %d: %s of %s%s processed; objects that were already copied will not be copied again", job.Pass, humanize.Comma(c.Found()), atLeast,
		display.Plural(c.Listed, "object", "objects"))
}

// runPasses waits for the pass to end and reports the result. It repeats this if the pass turns out
// to be outdated, and for as long as the user asks to retry failures.
func (rn *Runner) runPasses() error {
	var firstPass uint64
	for {
		meter := rn.measurePass()
		j, err := rn.waitConfirming()
		if err != nil {
			return err
		}
		stats := rn.statsSince(meter, j)
		firstPass = cmp.Or(firstPass, j.Pass)
		j, err = rn.concludePass(j)
		if err == nil && j != nil && j.State != fsm.Paused {
			j, err = rn.finish(j)
		}
		if err != nil {
			return err
		}
		if j == nil {
			continue
		}
		rn.ended = j
		result, err := rn.collect(j, stats)
		if err != nil {
			return exitcode.FatalError(err)
		}
		rn.summary, result.LaterPass = result.Summary, j.Pass > firstPass
		retry, err := rn.ui.Finished(result)
		if err != nil || !retry {
			return err
		}
		if err := rn.retry(j); err != nil {
			return exitcode.FatalError(err)
		}
	}
}

// passMeter holds the values from which the work of one run on a pass is measured.
type passMeter struct {
	start      time.Time
	began      *fsm.Job
	serverSide int64 // bytes that this process had copied server-side
}

func (rn *Runner) measurePass() passMeter {
	return passMeter{time.Now(), rn.engine.job(rn.want.ID), rn.engine.copier.Meter.ServerSide.Load()}
}

// countsBefore returns the counts of j's pass that precede the measured work, for a run that began at runStart.
func (m passMeter) countsBefore(j *fsm.Job, runStart time.Time) fsm.Counts {
	replaced := j.Pass != m.began.Pass
	// A pass that this run has started may have done some of its work before m was taken.
	startedHere := j.Started >= runStart.UnixNano() && j.Retried < j.Started
	if replaced || startedHere {
		return fsm.Counts{}
	}
	return m.began.Counts
}

// statsSince returns the work that was done on j's pass since m was taken.
func (rn *Runner) statsSince(m passMeter, j *fsm.Job) audit.RunStats {
	before := m.countsBefore(j, rn.started)
	serverSide := rn.engine.copier.Meter.ServerSide.Load() - m.serverSide
	return audit.RunStats{
		Elapsed: time.Since(m.start), Bytes: bytesOfRun(j.Counts.Sub(before), j.Pass == rn.resumed, serverSide),
		Objects: j.Counts.Found() - before.Found(), Bottleneck: jobstatus.NewBottleneck(rn.engine.progress(j.ID).Bottleneck),
	}
}

// wait shows progress until the job is idle or awaits confirmation. If a signal arrives or an
// outage times out first, it stops the worker gracefully.
func (rn *Runner) wait() (*fsm.Job, error) {
	ctx, cancel := context.WithCancelCause(rn.stop.Soft)
	defer cancel(nil)
	var watchers sync.WaitGroup
	watchers.Go(func() { rn.ui.ShowProgress(ctx, func() Progress { return rn.engine.progress(rn.want.ID) }) })
	watchers.Go(func() {
		select {
		case err := <-rn.engine.failed:
			cancel(err)
		case <-ctx.Done():
		}
	})
	watchers.Go(func() {
		if err := rn.awaitOutage(ctx); err != nil {
			cancel(err)
		}
	})
	notedRetry, suspended := int64(0), int64(0)
	j, err := rn.engine.leader.Wait(ctx, rn.want.ID, func(job *fsm.Job) bool {
		rn.warnUnordered(job)
		if job.State == fsm.Failed && job.RetryAt != notedRetry {
			notedRetry = job.RetryAt
			if notedRetry != 0 {
				rn.ui.Notef("%s: %s", job.ID, display.Printable(fsm.DisplayReason(job.Reason)))
			}
		}
		if job.Suspended() && job.IdleSince != suspended {
			suspended = job.IdleSince
			if why := jobstatus.NewJob(job).Reason; why != "" {
				rn.ui.Notef("%s is waiting: %s", job.ID, why)
			}
		}
		return jobstatus.IsOver(new(jobstatus.NewJob(job))) || ctx.Err() == nil && rn.gate.holds(job)
	})
	cancel(nil)
	watchers.Wait()
	if err == nil {
		return j, nil
	}
	var out *outageError
	if rn.stop.Soft.Err() == nil && !errors.As(err, &out) {
		return nil, exitcode.FatalError(explainFullDisk(err, rn.paths.dir))
	}
	if out != nil { // work that is waiting for the store is left for the next run
		rn.engine.drain(rn.stop.Hard)
		return rn.afterStop(exitcode.FatalError(out))
	}
	rn.ui.Notef("stopping: waiting up to %s for transfers in flight; interrupt again to exit immediately", job.StopTimeout)
	rn.engine.drain(rn.stop.Hard)
	return rn.afterStop(process.InterruptedError(rn.want.ID))
}

// afterStop is called after the worker was stopped early. It returns the job if it finished anyway.
// Otherwise it returns the given error.
func (rn *Runner) afterStop(why error) (*fsm.Job, error) {
	j := rn.engine.job(rn.want.ID)
	if rn.stop.Hard.Err() == nil && jobstatus.IsOver(new(jobstatus.NewJob(j))) {
		return j, nil
	}
	if err := rn.ui.Stopped(j); err != nil {
		return nil, exitcode.FatalError(fmt.Errorf("print: %w", err))
	}
	return nil, why
}

// outageError ends a run when a store has been unavailable for longer than --patience.
type outageError struct {
	job     string
	outages []scheduler.Outage
	timeout time.Duration
}

// Error names the unavailable store and explains how to resume.
func (e *outageError) Error() string {
	return fmt.Sprintf("%s: %s, which exceeds --patience %s; the job's state is saved, so run the same command to resume", e.job, job.OutageText(e.outages), e.timeout)
}

// awaitOutage returns an error once an endpoint has been unavailable for longer than
// Options.OutageTimeout. A parent must also have made no progress for that long, because the outage
// may affect only some of its buckets. awaitOutage returns nil when ctx is done.
func (rn *Runner) awaitOutage(ctx context.Context) error {
	var done [3]int64        // the most tasks, objects and bytes that a parent has had done
	var progressed time.Time // when one of them last grew
	for now := range tick.Every(ctx, 200*time.Millisecond) {
		st, _ := rn.engine.leader.Status(rn.want.ID)
		for i, n := range [3]int64{st.Tasks.Done, st.Done.Objects, st.Done.Bytes} {
			if rn.want.Buckets.All && n > done[i] {
				done[i], progressed = n, now
			}
		}
		if len(st.Outages) > 0 && min(now.Sub(st.Outages[0].Since), now.Sub(progressed)) >= rn.opts.OutageTimeout {
			return &outageError{rn.want.ID, st.Outages, rn.opts.OutageTimeout}
		}
	}
	return nil
}

// bytesOfRun returns the bytes that arrived through the work of one run, given the counts that the
// run added and the bytes that it copied server-side. A run that resumes a pass also counts objects
// and parts that an earlier run wrote, but it cannot have transferred more than it sent.
func bytesOfRun(added fsm.Counts, resumed bool, serverSide int64) int64 {
	if !resumed {
		return added.BytesCopied
	}
	return min(added.BytesCopied, added.BytesMoved+serverSide)
}
