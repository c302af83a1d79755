package importer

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
func (im *Importer) run() (err error) {
	for _, side := range []*job.Side{im.sides.Source, im.sides.Destination} {
		if err := awaitMount(im.stop.Soft, side, im.opts.OutageTimeout, im.ui.Notef); err != nil {
			return exitcode.FatalError(err)
		}
	}
	if err := im.startInTurn(); err != nil {
		return err
	}
	defer func() {
		if im.stop.Hard.Err() != nil {
			return // exit immediately; the state is crash-safe
		}
		closed := errors.Join(im.leave(), im.engine.end(im.paths, im.began || im.mayOwnBucket()))
		if err == nil && closed != nil {
			err = exitcode.FatalError(fmt.Errorf("close state: %w", closed))
		}
	}()
	im.markRun()
	switched, err := im.recoverSwitch(im.stop.Soft)
	if err != nil {
		return err
	}
	if err := im.endEarlierWatch(im.stop.Soft); err != nil {
		return exitcode.FatalError(err)
	}
	if im.opts.Release {
		if err := im.release(im.stop.Soft); err != nil {
			return exitcode.FatalError(err)
		}
	}
	// The record keeps protecting the destination of a job that watches again.
	startsOver := im.opts.Release || im.want.Watch.Enabled() && !switched
	if j := im.engine.job(im.want.ID); j != nil && j.Cutover().Ready != 0 && startsOver {
		if err := im.step(im.stop.Soft, fsm.StepRelease); err != nil {
			return exitcode.FatalError(err)
		}
	}
	if im.want.Watch.Enabled() {
		return im.watch()
	}
	if j := im.movedMeanwhile(); j != nil {
		return im.reportOtherRun(j)
	}
	if err := im.begin(im.stop.Soft); err != nil {
		return err
	}
	im.ui.Started(im.engine.job(im.want.ID))
	return im.runPasses()
}

// leave publishes the job's entries as they are at the end of the run.
func (im *Importer) leave() error {
	if im.engine.closed {
		return nil
	}
	return im.engine.record.Leave(im.stop.Hard)
}

// mayOwnBucket reports whether the job has tried to create its bucket. Its state must then be kept
// even if no pass has started, or the next run would not configure the bucket.
func (im *Importer) mayOwnBucket() bool {
	j := im.engine.job(im.want.ID)
	return j != nil && j.Bucket != nil && j.Bucket.Intent != 0
}

// start starts the engine and, with --restart, resets the job.
func (im *Importer) start() error {
	halfRemoved := im.paths.restarting()
	im.opts.Restart = im.opts.Restart || halfRemoved
	err := im.startEngine()
	if err != nil || !im.opts.Restart {
		return err
	}
	j := im.engine.job(im.want.ID)
	switch {
	case j == nil:
		return nil
	case halfRemoved || !im.canRedo(j):
		return im.startOver()
	case job.IsMovingObject(j): // A new pass might find no source, and the only copy would have no record.
		im.ui.Notef("ignoring --restart, because pass %d may have deleted the source object already", j.Pass)
		im.opts.Restart = false
		return nil
	}
	return exitcode.FatalOrNil(im.redo(im.stop.Soft, j))
}

// begin submits, edits or resumes the job as needed, so that a pass is running when it returns.
func (im *Importer) begin(ctx context.Context) error {
	if err := im.addMigrationKeys(ctx); err != nil {
		return exitcode.FatalError(err)
	}
	j, before, err := im.storedJob()
	if err != nil {
		return err
	}
	if err := im.planSince(ctx, j); err != nil {
		return exitcode.FatalError(err)
	}
	if err := im.postponeNewDefaults(j, before); err != nil {
		return exitcode.FatalError(err)
	}
	act, diffs := decide(im.env.Stores, j, before, im.want)
	if replaced := im.replacedKeys(j, &before); len(replaced) > 0 {
		act, diffs = edit, append(diffs, replaced...)
	}
	act, err = im.repairSpool(ctx, j, act)
	if err != nil {
		return err
	}
	switch act {
	case resume, unpause, startPass:
		err = exitcode.FatalOrNil(im.updateLimits(ctx, j))
	case edit:
		im.noteAbandoning(j, diffs)
		err = im.edit(ctx, j)
	case submit:
		err = im.submit(ctx)
	}
	if err != nil {
		return err
	}
	if err := im.declareAttempt(ctx); err != nil {
		return exitcode.FatalError(err)
	}
	if act == resume || act == unpause {
		return exitcode.FatalOrNil(im.resume(ctx, j))
	}
	return exitcode.FatalOrNil(im.startPass(ctx))
}

// storedJob returns the stored job and its spec, or nil if there is none. If the stored job has a
// different type or locations, storedJob removes it with the user's consent, or else returns an
// error.
func (im *Importer) storedJob() (*fsm.Job, fsm.Spec, error) {
	j := im.engine.job(im.want.ID)
	before, err := im.unsealSpec(j)
	if err != nil {
		return nil, fsm.Spec{}, exitcode.FatalError(err)
	}
	im.keepDestination(before)
	im.keepDialect(before)
	act, diffs := decide(im.env.Stores, j, before, im.want)
	switch {
	case act != startOver:
		return j, before, nil
	case !im.ui.ConfirmStartOver(im.want.ID, diffs):
		return nil, fsm.Spec{}, startOverError(im.want.ID, diffs)
	}
	return nil, fsm.Spec{}, im.startOver()
}

// resume continues the job's unfinished pass.
func (im *Importer) resume(ctx context.Context, j *fsm.Job) error {
	im.noteResuming(j)
	im.resumed = j.Pass
	if err := im.continueJob(ctx, j); err != nil {
		return err
	}
	im.engine.startWorker()
	return nil
}

// slowOpen is how long a job may take to open its stores before the user is notified.
const slowOpen = 20 * time.Second

// requestPass asks the leader for the job's next pass. The leader waits for a store or a token service
// that is down, so requestPass reports that wait and limits it to Options.OutageTimeout.
func (im *Importer) requestPass(ctx context.Context, j *fsm.Job) error {
	var watcher sync.WaitGroup
	defer watcher.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watcher.Go(func() {
		slow := time.AfterFunc(slowOpen, func() {
			im.ui.Notef("%s: still opening the source and the destination after %v; a server or a mount may be hanging", j.ID, slowOpen)
		})
		defer slow.Stop()
		for range tick.Every(ctx, 200*time.Millisecond) {
			if st, _ := im.engine.leader.Status(j.ID); len(st.Outages) > 0 {
				slow.Stop()
				im.ui.Notef("%s: %s", j.ID, display.Printable(job.OutageText(st.Outages)))
				cancel(im.awaitOutage(ctx))
				return
			}
		}
	})
	_, err := im.engine.leader.RequestPass(ctx, j.ID, j.Pass)
	return err
}

// startPass starts the job's next pass.
func (im *Importer) startPass(ctx context.Context) error {
	j := im.engine.job(im.want.ID)
	if err := im.since.saveHistory(j); err != nil {
		return err
	}
	im.engine.startWorker()
	err := im.requestPass(ctx, j)
	now := im.engine.job(j.ID)
	if errors.Is(err, fsm.ErrJobState) && (now.State == fsm.Running || now.State == fsm.Paused && now.Pass > 0) {
		return nil // The leader has already started a retry that was due.
	}
	if err != nil {
		return err
	}
	im.began = true
	return im.since.saveDirs(j)
}

// useFilter applies the --since plan to the filter of an opened job, and saves the filter for the
// report.
func (im *Importer) useFilter(f *filter.Filter) {
	im.since.apply(f)
	im.filter.Store(f)
}

// continueJob resumes an unfinished job. It also resets the stop_after counters, because the limit
// applies per run and the leader may just have paused the job based on the previous run's counts.
func (im *Importer) continueJob(ctx context.Context, j *fsm.Job) error {
	renew := im.want.StopAfter != fsm.StopAfter{} || j.Limits.StopAfter != fsm.StopAfter{}
	if j.State != fsm.Paused && !renew {
		return nil
	}
	err := im.engine.propose(ctx, fsm.ContinueJob{Job: j.ID, Nonce: j.Nonce, Renew: renew})
	if errors.Is(err, fsm.ErrJobState) {
		return nil // no work remained, so the pass has already ended
	}
	return err
}

// updateLimits applies this run's limits to the stored job. Limits do not affect what is copied, so
// changing them does not require a new pass.
func (im *Importer) updateLimits(ctx context.Context, j *fsm.Job) error {
	cmd, changes, err := job.LimitsCommand(j, im.want)
	if err != nil || !changes {
		return err
	}
	return im.engine.propose(ctx, cmd)
}

func (im *Importer) noteAbandoning(j *fsm.Job, diffs []job.Difference) {
	if j.Pass > 0 && !j.Rests() && len(diffs) > 0 {
		im.ui.Notef("options changed (%s), so starting pass %d instead of resuming pass %d; objects that were "+
			"already copied are kept",
			display.Printable(job.JoinDifferences(diffs)), j.Pass+1, j.Pass)
	}
}

func (im *Importer) noteResuming(job *fsm.Job) {
	c := job.Counts
	// Objects are counted in batches, so the count can be 0 although some were copied. Omit it,
	// because "0 of 302" would suggest that work was lost.
	if c.Found() == 0 {
		im.ui.Notef("resuming pass %d; objects that were already copied will not be copied again", job.Pass)
		return
	}
	atLeast := ""
	if job.Listing > 0 {
		atLeast = "at least "
	}
	im.ui.Notef("resuming pass %d: %s of %s%s processed; objects that were already copied will not be copied again", job.Pass, humanize.Comma(c.Found()), atLeast,
		display.Plural(c.Listed, "object", "objects"))
}

// runPasses waits for the pass to end and reports the result. It repeats this if the pass turns out
// to be outdated, and for as long as the user asks to retry failures.
func (im *Importer) runPasses() error {
	var firstPass uint64
	for {
		meter := im.measurePass()
		j, err := im.waitConfirming()
		if err != nil {
			return err
		}
		stats := im.statsSince(meter, j)
		firstPass = cmp.Or(firstPass, j.Pass)
		j, err = im.concludePass(j)
		if err == nil && j != nil && j.State != fsm.Paused {
			j, err = im.finish(j)
		}
		if err != nil {
			return err
		}
		if j == nil {
			continue
		}
		im.ended = j
		result, err := im.collect(j, stats)
		if err != nil {
			return exitcode.FatalError(err)
		}
		im.summary, result.LaterPass = result.Summary, j.Pass > firstPass
		retry, err := im.ui.Finished(result)
		if err != nil || !retry {
			return err
		}
		if err := im.retry(j); err != nil {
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

func (im *Importer) measurePass() passMeter {
	return passMeter{time.Now(), im.engine.job(im.want.ID), im.engine.copier.Meter.ServerSide.Load()}
}

// statsSince returns the work that was done on j's pass since m was taken.
func (im *Importer) statsSince(m passMeter, j *fsm.Job) audit.RunStats {
	before := m.began.Counts
	if j.Pass != m.began.Pass { // The pass was replaced by a new one with fresh counts.
		before = fsm.Counts{}
	}
	serverSide := im.engine.copier.Meter.ServerSide.Load() - m.serverSide
	return audit.RunStats{
		Elapsed: time.Since(m.start), Bytes: bytesOfRun(j.Counts.Sub(before), j.Pass == im.resumed, serverSide),
		Objects: j.Counts.Found() - before.Found(), Bottleneck: jobstatus.NewBottleneck(im.engine.progress(j.ID).Bottleneck),
	}
}

// wait shows progress until the job is idle or awaits confirmation. If a signal arrives or an
// outage times out first, it stops the worker gracefully.
func (im *Importer) wait() (*fsm.Job, error) {
	ctx, cancel := context.WithCancelCause(im.stop.Soft)
	defer cancel(nil)
	var watchers sync.WaitGroup
	watchers.Go(func() { im.ui.ShowProgress(ctx, func() Progress { return im.engine.progress(im.want.ID) }) })
	watchers.Go(func() {
		select {
		case err := <-im.engine.failed:
			cancel(err)
		case <-ctx.Done():
		}
	})
	watchers.Go(func() {
		if err := im.awaitOutage(ctx); err != nil {
			cancel(err)
		}
	})
	notedRetry, suspended := int64(0), int64(0)
	j, err := im.engine.leader.Wait(ctx, im.want.ID, func(job *fsm.Job) bool {
		im.warnUnordered(job)
		if job.State == fsm.Failed && job.RetryAt != notedRetry {
			notedRetry = job.RetryAt
			if notedRetry != 0 {
				im.ui.Notef("%s: %s", job.ID, display.Printable(fsm.DisplayReason(job.Reason)))
			}
		}
		if job.Suspended() && job.IdleSince != suspended {
			suspended = job.IdleSince
			if why := jobstatus.NewJob(job).Reason; why != "" {
				im.ui.Notef("%s is waiting: %s", job.ID, why)
			}
		}
		return jobstatus.IsOver(new(jobstatus.NewJob(job))) || ctx.Err() == nil && im.gate.holds(job)
	})
	cancel(nil)
	watchers.Wait()
	if err == nil {
		return j, nil
	}
	var out *outageError
	if im.stop.Soft.Err() == nil && !errors.As(err, &out) {
		return nil, exitcode.FatalError(explainFullDisk(err, im.paths.dir))
	}
	if out != nil { // work that is waiting for the store is left for the next run
		im.engine.drain(im.stop.Hard)
		return im.afterStop(exitcode.FatalError(out))
	}
	im.ui.Notef("stopping: waiting up to %s for transfers in flight; interrupt again to exit immediately", job.StopTimeout)
	im.engine.drain(im.stop.Hard)
	return im.afterStop(process.InterruptedError(im.want.ID))
}

// afterStop is called after the worker was stopped early. It returns the job if it finished anyway.
// Otherwise it returns the given error.
func (im *Importer) afterStop(why error) (*fsm.Job, error) {
	j := im.engine.job(im.want.ID)
	if im.stop.Hard.Err() == nil && jobstatus.IsOver(new(jobstatus.NewJob(j))) {
		return j, nil
	}
	if err := im.ui.Stopped(j); err != nil {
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
func (im *Importer) awaitOutage(ctx context.Context) error {
	var done [3]int64        // the most tasks, objects and bytes that a parent has had done
	var progressed time.Time // when one of them last grew
	for now := range tick.Every(ctx, 200*time.Millisecond) {
		st, _ := im.engine.leader.Status(im.want.ID)
		for i, n := range [3]int64{st.Tasks.Done, st.Done.Objects, st.Done.Bytes} {
			if im.want.Buckets.All && n > done[i] {
				done[i], progressed = n, now
			}
		}
		if len(st.Outages) > 0 && min(now.Sub(st.Outages[0].Since), now.Sub(progressed)) >= im.opts.OutageTimeout {
			return &outageError{im.want.ID, st.Outages, im.opts.OutageTimeout}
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
