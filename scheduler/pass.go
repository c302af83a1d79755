package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/follow"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	// rejectedCommandDelay is how long to wait before proposing another command for a job after one
	// has failed.
	rejectedCommandDelay = time.Second
	// stuckGracePeriod is how long a running job in a cluster may have no node that can work on it
	// before it is paused. The delay gives a suitable node time to come back.
	stuckGracePeriod = time.Minute
)

// passController starts, pauses, retries and finishes passes.
type passController struct {
	cfg        *LeaderConfig
	mu         *sync.Mutex
	began      time.Duration // start of the leadership
	batch      *batcher
	sessions   sessionTable
	yielding   yieldRequests
	policy     *passPolicy
	activeJobs *activeJobs
	blame      *blamer
	preflight  *preflightTracker
	comparer   *mountComparer
	chooser    *placeChooser
	progress   *progressTracker
	parents    *parentStarter
	afterRound func(state *fsm.State, active map[protocol.JobKey]bool) // called with mu held

	interrupter *interrupter

	memos memos[protocol.JobKey, passMemo]
	// by job ID: earliest time for the next command after a failed one
	retryAfter map[string]time.Duration
	// by job ID: since when no node has been able to work on the job
	stuckSince map[string]time.Duration
	located    bool // whether locateCommands has nothing left to do
}

// passMemo holds the controller's data about a pass for as long as the pass is active.
type passMemo struct {
	announced  bool // whether the polls have been woken because the pass is due
	waitLogged bool // whether the wait for late writes has been logged
}

func (ctl *passController) forget(state *fsm.State, active map[protocol.JobKey]bool, gone func(id string) bool) {
	deleteKeys(ctl.memos, func(key protocol.JobKey) bool { return !active[key] })
	deleteKeys(ctl.parents.aborts, func(key protocol.JobKey) bool { return !active[key] })
	deleteKeys(ctl.retryAfter, gone)
	deleteKeys(ctl.stuckSince, func(id string) bool {
		job := state.Job(id)
		return job != nil && !ctl.policy.runsOrIsDue(job) || gone(id)
	})
}

// round proposes the job-level commands that are due, such as starting or finishing a pass.
func (ctl *passController) round(ctx context.Context) {
	cmds, jobs := ctl.commands(ctx)
	for i, o := range ctl.batch.propose(ctx, cmds...) {
		err := cmp.Or(o.err, o.result.Err)
		if err == nil {
			ctl.logJob(cmds[i])
		}
		if err == nil || ctx.Err() != nil {
			continue
		}
		ctl.cfg.Logger.Warn("command for a job failed, will retry", "job", jobs[i], "command", fmt.Sprintf("%T", cmds[i]), "error", err)
		ctl.mu.Lock()
		ctl.retryAfter[jobs[i]] = ctl.cfg.Clock.Monotonic() + rejectedCommandDelay
		ctl.mu.Unlock()
	}
}

// commands returns the command that is due for each active job, if any, along with the jobs' IDs.
// It also samples the progress of running jobs.
func (ctl *passController) commands(ctx context.Context) (cmds []fsm.Command, jobs []string) {
	ctl.mu.Lock()
	defer ctl.mu.Unlock()
	now := ctl.cfg.Clock.Monotonic()
	ctl.cfg.Machine.Read(func(state *fsm.State) {
		if cmds, jobs = ctl.locateCommands(state); len(cmds) > 0 {
			return // No pass may start until the destinations have their records.
		}
		ctl.preflight.sweep(state)
		active := map[protocol.JobKey]bool{}
		room := freeJobSlots(state)
		for _, job := range sortByStartOrder(ctl.activeJobs.list(state)) {
			key, ok := ctl.activeJobs.activeKey(job)
			cmd := ctl.policy.planCommand(job)
			if cmd == nil {
				cmd = ctl.policy.resumeCommand(job)
			}
			if !ok && cmd == nil && !ctl.policy.retryDue(state, job) {
				continue
			}
			active[key] = ok
			ctl.announceDue(job, key)
			ctl.progress.sample(state, job, now)
			if at, rests := ctl.retryAfter[job.ID]; rests && now < at {
				continue
			}
			switch {
			case cmd != nil:
			case ok:
				ctl.comparer.startComparisons(ctx, job, key)
				cmd = ctl.commandFor(ctx, state, job, key)
			default:
				cmd = ctl.policy.retryCommand(state, job)
			}
			if startsJob(cmd) && job.Parent == "" { // a child is covered by its parent's turn
				if room == 0 || job.Pass == 0 && ctl.awaitsLateWrites(state, key, now) {
					continue
				}
				room--
			}
			if cmd != nil {
				cmds, jobs = append(cmds, cmd), append(jobs, job.ID)
			}
		}
		ctl.afterRound(state, active)
	})
	return cmds, jobs
}

// locateCommands returns the commands that give the jobs of earlier releases their records. The caller
// must hold mu.
func (ctl *passController) locateCommands(state *fsm.State) (cmds []fsm.Command, jobs []string) {
	if ctl.located || ctl.cfg.Locate == nil {
		return nil, nil
	}
	for _, job := range state.Unlocated() {
		if ends := ctl.cfg.Locate(job); ends != nil {
			cmds, jobs = append(cmds, fsm.LocateJob{Job: job.ID, Nonce: job.Nonce, Ends: *ends}), append(jobs, job.ID)
		}
	}
	ctl.located = len(cmds) == 0
	return cmds, jobs
}

// awaitsLateWrites reports whether a job must wait to start because a task of an earlier job may
// still be writing. It logs this once per pass. The caller must hold mu.
func (ctl *passController) awaitsLateWrites(state *fsm.State, key protocol.JobKey, now time.Duration) bool {
	node, found := ctl.sessions.lateWriter(state, now)
	if found && !ctl.memos.getOrCreate(key).waitLogged {
		ctl.memos.getOrCreate(key).waitLogged = true
		ctl.cfg.Logger.Info("job is waiting to start: a node is still working on a job that was removed or restarted from scratch", "job", key.ID, "node", node)
	}
	return found
}

// freeJobSlots returns how many more jobs the cluster settings allow to run, or -1 if there is no
// limit.
func freeJobSlots(state *fsm.State) int {
	limit := state.Limit(fsm.SettingMaxJobs)
	if limit == 0 {
		return -1
	}
	for _, job := range state.Active() {
		if takesJobSlot(job) {
			limit--
		}
	}
	return max(limit, 0)
}

// takesJobSlot reports whether a job counts toward the limit on concurrent jobs. One that a fault keeps
// waiting does not, so more jobs than the limit may run once it resumes.
func takesJobSlot(job *fsm.Job) bool {
	if job.State != fsm.Running || job.Parent != "" {
		return false
	}
	return job.Health == nil || job.Health.Wait == nil || isExcused(job.Health.Wait.Cause.Code)
}

// sortByStartOrder sorts jobs into the order in which they start: highest priority first, then
// oldest first.
func sortByStartOrder(jobs []*fsm.Job) []*fsm.Job {
	slices.SortStableFunc(jobs, func(a, b *fsm.Job) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Submitted, b.Submitted))
	})
	return jobs
}

// commandFor returns the command that is due for a job, or nil if there is none.
func (ctl *passController) commandFor(ctx context.Context, state *fsm.State, job *fsm.Job, key protocol.JobKey) fsm.Command {
	if ctl.interrupter.isPausing(job) {
		return nil
	}
	if job.State == fsm.Running && job.Unfinished > 0 && ctl.policy.isStopping(job) {
		return ctl.stopCommand(state, job)
	}
	if cmd := ctl.blame.bucketCommand(state, job); cmd != nil {
		return cmd
	}
	stamp := ctl.cfg.Clock.Now().UnixNano()
	if awaitsBucket(job) {
		failed := ctl.preflight.bucketFailure(job, key)
		if ctl.inGracePeriod(job, failed) {
			return nil
		}
		return ctl.failureCommand(job, key, failed, stamp)
	}
	if job.State == fsm.Running && job.Unfinished == 0 {
		if job.IsFollower() || ctl.cfg.Hold != nil && ctl.cfg.Hold(job) {
			return nil
		}
		if ctl.comparer.isProbing(job) { // Nothing may be left in the destination when the pass ends.
			return nil
		}
		return ctl.policy.finishCommand(state, job, stamp, ctl.blame.mayWorkElsewhere(state, job))
	}
	if job.State == fsm.Running && (job.IsParent() || ctl.preflight.anyReady(job)) {
		delete(ctl.stuckSince, job.ID)
		return nil
	}
	fix, wait, none := ctl.chooser.placeCommand(job, key)
	if fix != nil || wait {
		return fix
	}
	if ctl.chooser.waitReason(job, key) != "" {
		delete(ctl.stuckSince, job.ID)
		return nil
	}
	passed, failed := ctl.preflight.outcome(job, key)
	if none != nil {
		passed, failed = nil, none
	}
	if ctl.inGracePeriod(job, failed) {
		return nil
	}
	switch {
	case passed != nil && follow.AwaitsFeed(job):
		return nil
	case passed != nil && job.IsParent():
		listing := *cmp.Or(passed.Listing, &protocol.BucketListing{})
		return ctl.parents.command(ctx, job, listing, stamp)
	case passed != nil && job.State != fsm.Running:
		return fsm.StartPass{
			Job: job.ID, Nonce: job.Nonce, Pass: job.Pass + 1, At: stamp,
			Clock:      stamp + int64(passed.SourceClockOffset),
			SkewNanos:  int64(passed.DestinationClockOffset - passed.SourceClockOffset),
			LeftBehind: passed.FeatureNames(),
			Ends:       passed.ResolvedEnds().At(state.Level()), Survey: passed.Survey.At(state.Level()),
		}
	}
	return ctl.failureCommand(job, key, failed, stamp)
}

// failureCommand returns the command, if any, for a job that no node can work on. failed is nil if
// that is not known yet.
func (ctl *passController) failureCommand(job *fsm.Job, key protocol.JobKey, failed *protocol.Preflight, stamp int64) fsm.Command {
	switch {
	case failed == nil:
		return nil
	case job.State == fsm.Running || job.State == fsm.Pending:
		return fsm.PauseJob{
			Job: job.ID, Nonce: job.Nonce, At: stamp,
			Class: failed.Class, Reason: failed.Reason, Diagnosis: failed.Diagnosis,
		}
	}
	ctl.activeJobs.failRequest(job.ID, key, &PreflightError{Class: failed.Class, Reason: failed.Reason, Diagnosis: failed.Diagnosis})
	if ctl.policy.passDue(job) {
		return ctl.policy.postponeCommand(job, failed, stamp)
	}
	return nil
}

// startsJob reports whether a command increases the number of running jobs.
func startsJob(cmd fsm.Command) bool {
	switch cmd.(type) {
	case fsm.StartPass, fsm.RetryJob, fsm.ContinueJob:
		return true
	}
	return false
}

// announceDue wakes the waiting polls when a scheduled pass becomes due, because no state change
// would wake them. The caller must hold mu.
func (ctl *passController) announceDue(job *fsm.Job, key protocol.JobKey) {
	if ctl.policy.passDue(job) && !ctl.memos.getOrCreate(key).announced {
		ctl.memos.getOrCreate(key).announced = true
		ctl.sessions.wakeAll()
	}
}

// awaitsLiveNodes reports whether a live node has yet to call a leader whose term began at the given
// time. A live node calls within one lease period, so the wait ends after that.
func awaitsLiveNodes(cfg *LeaderConfig, sessions sessionTable, began time.Duration) bool {
	if cfg.Alive == nil || cfg.Clock.Monotonic()-began >= cfg.leaseTTL() {
		return false
	}
	return slices.ContainsFunc(cfg.Alive(), func(node string) bool { return sessions[node] == nil })
}

// inGracePeriod reports whether a job should keep waiting, instead of being paused, although no
// node can work on it now.
func (ctl *passController) inGracePeriod(job *fsm.Job, failed *protocol.Preflight) bool {
	// After an election, the first nodes to call may be the ones that lack a mount or credentials.
	if failed != nil && (failed.IsOutage() || awaitsLiveNodes(ctl.cfg, ctl.sessions, ctl.began)) {
		return true
	}
	if failed == nil || !ctl.policy.runsOrIsDue(job) {
		delete(ctl.stuckSince, job.ID)
		return false
	}
	if ctl.policy.passDue(job) && isTransient(failed.Class) {
		return true // The store may be back before the pass has to start.
	}
	if ctl.cfg.Node == "" || job.IsFollower() { // A follower resumes automatically, and its pause shows the reason.
		return false
	}
	now := ctl.cfg.Clock.Monotonic()
	if _, stuck := ctl.stuckSince[job.ID]; !stuck {
		ctl.stuckSince[job.ID] = now
	}
	return now-ctl.stuckSince[job.ID] < stuckGracePeriod
}

// stopGrace is how long tasks may take to finish their in-flight objects after a job has run out of
// time.
const stopGrace = 30 * time.Second

// stopCommand winds down a stopping job, and returns the command that pauses it once its tasks have
// been released. If the job is out of time, its tasks are asked to yield, and are interrupted and
// revoked by the end of stopGrace. If its quota is used up, copy tasks stop on their own after copying what they
// reserved. A parent winds down its children. The caller must hold mu.
func (ctl *passController) stopCommand(state *fsm.State, job *fsm.Job) fsm.Command {
	if job.Parent != "" {
		return nil
	}
	now := ctl.cfg.Clock.Now()
	late, held := timeUp(job, now), false
	overdue := late && timeUp(job, now.Add(blockedWindDown-stopGrace))
	for t := range familyTasks(state, job, state.LeasedOf) {
		held = true
		if overdue {
			ctl.interrupter.interrupt(t)
		}
		if _, asked := ctl.yielding[protocol.TaskEpochOf(t)]; !asked && (late || t.Kind == fsm.ScanTask) {
			ctl.yielding[protocol.TaskEpochOf(t)] = t.Node
			ctl.sessions.Wake(t.Node)
		}
	}
	if held && !(late && timeUp(job, now.Add(-stopGrace))) {
		return nil
	}
	pause := fsm.PauseJob{Job: job.ID, Nonce: job.Nonce, Class: fsm.WindowClass, Reason: "outside its time window", At: now.UnixNano()}
	if key := job.StopReached(pause.At); key != "" {
		pause.Class, pause.Reason = fsm.StopAfterClass, stopReason(key, job.Limits.StopAfter)
	}
	return pause
}

func stopReason(key string, s fsm.StopAfter) string {
	bounds := map[string]string{"bytes": humanize.Comma(s.Bytes), "objects": humanize.Comma(s.Objects), "duration": time.Duration(s.Duration).String()}
	return fmt.Sprintf("reached the limit stop_after.%s (%s)", key, bounds[key])
}

// logJob logs a job-level command after it has been committed, so that an operator can later
// reconstruct what happened to the job.
func (ctl *passController) logJob(cmd fsm.Command) {
	switch c := cmd.(type) {
	case fsm.StartPass:
		ctl.cfg.Logger.Info("pass started", "job", c.Job, "pass", c.Pass)
	case fsm.ContinueJob:
		ctl.cfg.Logger.Info("job resumed because its time window opened", "job", c.Job)
	case fsm.PauseJob:
		if c.Class == fsm.WindowClass {
			ctl.cfg.Logger.Info("job is waiting for its time window", "job", c.Job)
			return
		}
		ctl.cfg.Logger.Warn("job paused", "job", c.Job, "class", c.Class, "reason", c.Reason)
	case fsm.RetryJob:
		ctl.cfg.Logger.Info("retrying the job's failures", "job", c.Job)
	case fsm.FinishPass:
		ctl.logEndOfPass(c)
	case fsm.PlanPass:
		ctl.logPlan(c)
	}
}

func (ctl *passController) logEndOfPass(c fsm.FinishPass) {
	switch job := readJob(ctl.cfg.Machine, c.Job); {
	case job != nil && job.Pass == c.Pass+1 && job.Unordered.Restarted:
		ctl.cfg.Logger.Warn("a listing was out of order, starting a new pass with a sorted listing", "job", job.ID, "pass", job.Pass)
	case job != nil && job.Pass == c.Pass+1 && job.Relisted > 0:
		ctl.cfg.Logger.Warn("key lists were lost or tasks could not find all objects, starting a new pass to list the source again",
			"job", job.ID, "pass", job.Pass)
	case job != nil && job.Pass == c.Pass+1 && job.Started == c.At:
		ctl.cfg.Logger.Info("the job or its directory changed during the pass, starting another", "job", job.ID, "pass", job.Pass)
	case job == nil || job.Pass != c.Pass: // The job has been removed or restarted in the meantime.
	case job.BucketClosing():
		ctl.cfg.Logger.Info("finishing bucket settings", "job", job.ID, "pass", job.Pass)
	case job.State == fsm.Running && job.Finishing:
		ctl.cfg.Logger.Info("finishing hard links and directories", "job", job.ID, "pass", job.Pass)
	case job.State == fsm.Running && job.LostRetried && job.Deleting == 0:
		ctl.cfg.Logger.Info("retrying tasks whose segments were missing", "job", job.ID, "pass", job.Pass)
	case job.State == fsm.Running && job.Classes[fsm.ChangedClass] > 0 && job.Deleting == 0:
		ctl.cfg.Logger.Info("retrying objects that kept changing", "job", job.ID, "pass", job.Pass)
	case job.State == fsm.Running && job.Classes[fsm.PostponedClass] > 0:
		ctl.cfg.Logger.Info("settling the delete markers that have waited", "job", job.ID, "pass", job.Pass)
	case job.State == fsm.Running && job.Retried > job.Deleting:
		ctl.cfg.Logger.Info("retrying keys that were blocked by stale files or directories", "job", job.ID, "pass", job.Pass)
	case job.State == fsm.Running:
		ctl.cfg.Logger.Info("deleting objects that exist only at the destination", "job", job.ID, "pass", job.Pass, "objects", job.Counts.ToDelete)
	default:
		ctl.logSummary(job, c)
	}
}

func (ctl *passController) logSummary(job *fsm.Job, c fsm.FinishPass) {
	n := &job.Counts
	log := ctl.cfg.Logger.With("job", job.ID, "pass", job.Pass, "state", job.State, "found", n.Found(), "copied", n.Copied, "skipped", n.Skipped,
		"failed", n.Failed, "tasks_given_up", job.TasksLost, "bytes_moved", n.BytesMoved,
		"took", time.Duration(c.At-job.Started).Round(time.Millisecond))
	if c.RetryAt > 0 {
		log = log.With("retry_at", time.Unix(0, c.RetryAt).UTC().Format(time.RFC3339))
	}
	if job.NextAt != 0 {
		log = log.With("next_pass_at", time.Unix(0, job.NextAt).UTC().Format(time.RFC3339))
	}
	if job.State == fsm.Failed {
		log.Warn("pass finished")
		return
	}
	log.Info("pass finished")
}

func (ctl *passController) logPlan(c fsm.PlanPass) {
	log := ctl.cfg.Logger.With("job", c.Job, "next_pass", c.Pass+1)
	if c.Next != 0 {
		log = log.With("next_pass_at", time.Unix(0, c.Next).UTC().Format(time.RFC3339))
	}
	if c.Reason != "" {
		log.Warn("pass could not start", "class", c.Class, "reason", c.Reason)
		return
	}
	log.Info("next pass scheduled")
}
