package scheduler

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/schedule"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// passPolicy decides when a job may run, based on its time window, schedule and retries. It has no
// state.
type passPolicy struct{ cfg *LeaderConfig }

// inWindow reports whether the job's time window is open now.
func (pp *passPolicy) inWindow(job *fsm.Job) bool {
	return schedule.WindowOf(job).Open(pp.cfg.Clock.Now())
}

// isStopping reports whether a running job must not get new tasks, because its time window has
// closed or it has reached a stop_after limit.
func (pp *passPolicy) isStopping(job *fsm.Job) bool {
	if job.Limits.Window == "" && job.Limits.StopAfter == (fsm.StopAfter{}) {
		return false
	}
	return !pp.inWindow(job) || job.StopReached(pp.cfg.Clock.Now().UnixNano()) != ""
}

// timeUp reports whether a job is outside its time window or has run for stop_after.duration.
func timeUp(job *fsm.Job, at time.Time) bool {
	return !schedule.WindowOf(job).Open(at) || job.OutOfTime(at.UnixNano())
}

// admittedParts returns the pending parts tasks of a job's uploads in progress. They may still be
// assigned while the job is stopping, unless it has run out of time. Their objects already count
// against the stop_after quota, and could take hours to finish on a single node.
func (pp *passPolicy) admittedParts(state *fsm.State, job *fsm.Job) (parts []*fsm.Task) {
	if timeUp(job, pp.cfg.Clock.Now()) {
		return nil
	}
	for owner := range state.LeasedOf(job.ID) {
		if owner.Reserved.Objects == 0 {
			continue // the task inherited these uploads, and has no quota to resume them
		}
		for _, u := range owner.Uploads {
			for _, share := range u.Shares {
				if t := state.Task(share.Task); t != nil && !t.Leased() {
					parts = append(parts, t)
				}
			}
		}
	}
	return parts
}

// resumeCommand returns the command that resumes a suspended job if its time window has opened, or
// nil.
func (pp *passPolicy) resumeCommand(job *fsm.Job) fsm.Command {
	if !job.Suspended() || !pp.inWindow(job) {
		return nil
	}
	return fsm.ContinueJob{Job: job.ID, Nonce: job.Nonce, Window: true, At: pp.cfg.Clock.Now().UnixNano()}
}

// nextPassAt returns the start time of the job's next pass, given the time at which the current one
// ends. It returns 0 if no further pass is scheduled.
func nextPassAt(job *fsm.Job, end int64) int64 {
	if job.ScheduleEnded() {
		return 0
	}
	next := schedule.Next(job.Limits.Schedule, time.Unix(0, scheduleBase(job, end)))
	if next.IsZero() {
		return 0
	}
	return next.UnixNano()
}

// finishCommand returns the command that finishes the job's pass and plans any retry and the next
// pass. untriedNode is true if the job has a node on which nothing has failed.
func (pp *passPolicy) finishCommand(state *fsm.State, job *fsm.Job, now int64, untriedNode bool) fsm.Command {
	c := fsm.FinishPass{Job: job.ID, Nonce: job.Nonce, Pass: job.Pass, At: now}
	if job.Parent != "" {
		return c // the parent plans retries and passes
	}
	c.RetryAt = pp.retryAt(state, withChildFailures(state, job), now, untriedNode)
	c.Settled = job.Limits.Schedule.UntilSettled && !job.Settled && schedule.Settles(job, time.Unix(0, now))
	if !c.Settled {
		c.NextAt = nextPassAt(job, now)
	}
	return c
}

// scheduleBase returns the time from which the next pass is scheduled. Retries can continue for
// days, and must not delay the schedule. An interval is therefore measured from the end of the pass
// before any retries, and a cron time that was reached during a retry still triggers a pass.
func scheduleBase(job *fsm.Job, end int64) int64 {
	switch {
	case job.State != fsm.Running || job.Retried == 0 || job.Ended == 0:
		return end
	case job.Limits.Schedule.Every > 0:
		return min(job.Ended, end)
	}
	return min(job.Retried, end)
}

// passDue reports whether the job is between passes and its next pass should start now.
func (pp *passPolicy) passDue(job *fsm.Job) bool {
	return job.Rests() && job.NextAt != 0 && job.NextAt <= pp.cfg.Clock.Now().UnixNano() && pp.inWindow(job)
}

// runsOrIsDue reports whether the job is running, or has a scheduled pass that is due.
func (pp *passPolicy) runsOrIsDue(job *fsm.Job) bool {
	return job.State == fsm.Running || pp.passDue(job)
}

// planCommand returns a command that sets the start time of a job's next pass, if it is unset or
// was set with a wrong clock. Otherwise it returns nil.
func (pp *passPolicy) planCommand(job *fsm.Job) fsm.Command {
	if !job.Limits.Schedule.Repeats() || !job.Rests() {
		return nil
	}
	now := pp.cfg.Clock.Now()
	plan := fsm.PlanPass{Job: job.ID, Nonce: job.Nonce, Pass: job.Pass, Next: nextPassAt(job, now.UnixNano()), At: now.UnixNano()}
	switch {
	case job.NextAt != 0 && schedule.Believable(job.Limits.Schedule, time.Unix(0, job.NextAt), now):
		return nil
	case plan.Next == 0:
		return nil // the schedule was written by a newer version
	case job.NextAt == 0 && job.Limits.Schedule.Every > 0:
		plan.Next = min(plan.Next, nextPassAt(job, job.Finished))
	}
	return plan
}

// postponeCommand returns the command that skips a scheduled pass which cannot start without an
// operator's help. The following pass keeps its regular time.
func (pp *passPolicy) postponeCommand(job *fsm.Job, failed *protocol.Preflight, now int64) fsm.Command {
	next := nextPassAt(job, now)
	if next != 0 {
		next = max(next, now+int64(fsm.MinEvery))
	}
	return fsm.PlanPass{
		Job: job.ID, Nonce: job.Nonce, Pass: job.Pass, Next: next, At: now,
		Class: failed.Class, Reason: failed.Reason, Diagnosis: failed.Diagnosis,
	}
}

// DefaultRetries is the default number of automatic retries for a failed job in a cluster.
const DefaultRetries = 3

// retryDelay returns the delay before retry n, counting from 0. The delays are 1, 5 and then always
// 15 times LeaderConfig.RetryAfter, which defaults to a minute.
func (pp *passPolicy) retryDelay(n int) time.Duration {
	growth := []time.Duration{1, 5, 15}
	return growth[min(n, len(growth)-1)] * pp.cfg.RetryAfter
}

// retryAt returns when to automatically retry a job whose pass ends now. It returns 0 if the job
// has used up its retries, or if a retry would fix none of its failures.
func (pp *passPolicy) retryAt(state *fsm.State, job *fsm.Job, now int64, untriedNode bool) int64 {
	if at := pp.archivedCheckAt(state, job, now); at != 0 {
		return at
	}
	maxRetries := pp.cfg.Retries
	if job.Limits.Retries != nil {
		maxRetries = *job.Limits.Retries
	}
	// Denied requests may succeed with replaced credentials, or from another node's address.
	renewed := job.Renewed > max(job.Started, job.Retried)
	switch {
	case job.Retries >= maxRetries:
	case (renewed || untriedNode) && hasFailure(job, func(class string) bool { return store.Class(class) == store.Auth }):
		return now + int64(min(pp.retryDelay(job.Retries), deniedRetryDelay))
	case hasFailure(job, isTransient):
		return now + int64(pp.retryDelay(job.Retries))
	}
	return 0
}

// deniedRetryDelay is the delay before retrying objects to which access was denied. It gives the workers
// time to switch to new credentials.
const deniedRetryDelay = 5 * time.Second

// hasFailure reports whether an object or a range of the job failed with a class that matches.
func hasFailure(job *fsm.Job, matches func(class string) bool) bool {
	for class := range job.Classes {
		if matches(class) {
			return true
		}
	}
	return slices.ContainsFunc(job.LostRanges, func(r fsm.LostRange) bool { return matches(r.Class) })
}

// isTransient reports whether a failure of the given class may succeed if it is retried later.
func isTransient(class string) bool { return store.Class(class).MayPass() }

// retryDue reports whether a job should be retried now. A retry time beyond the maximum delay was
// set by a leader whose clock was wrong, and counts as due.
func (pp *passPolicy) retryDue(state *fsm.State, job *fsm.Job) bool {
	left, maxDelay := time.Duration(job.RetryAt-pp.cfg.Clock.Now().UnixNano()), pp.retryDelay(job.Retries)
	if job.Awaited() > 0 {
		maxDelay = max(maxDelay, archivedDelay(durationSetting(state, fsm.SettingArchivedEvery, pp.cfg.ArchivedEvery), job.Retries))
	}
	return job.State == fsm.Failed && job.RetryAt != 0 && (left <= 0 || left > maxDelay) && pp.inWindow(job)
}

// retryCommand returns the command that retries a job, or nil if no retry is due.
func (pp *passPolicy) retryCommand(state *fsm.State, job *fsm.Job) fsm.Command {
	if !pp.retryDue(state, job) {
		return nil
	}
	return fsm.RetryJob{Job: job.ID, Nonce: job.Nonce, Auto: true, At: pp.cfg.Clock.Now().UnixNano()}
}

// Tasks do not wait for archived objects to be restored. Instead, such objects count as failures,
// the pass ends, and it is retried until none of its failures is an archived object.
const (
	defaultArchivedEvery = 5 * time.Minute
	// maxArchivedInterval is the longest interval between checks, unless the initial interval is
	// longer. Each check costs two requests per object.
	maxArchivedInterval = time.Hour
	// archivedChecksPerStep is the number of checks after which the interval doubles.
	archivedChecksPerStep = 6
	// maxArchivedWait is how long a pass waits for archived objects in total. The slowest vendors
	// take two days to restore one.
	maxArchivedWait = 72 * time.Hour
)

// archivedDelay returns the delay before the next check for archived objects, given the initial
// interval and the number of checks so far.
func archivedDelay(every time.Duration, n int) time.Duration {
	maxDelay := max(every, maxArchivedInterval)
	for ; n >= archivedChecksPerStep && every < maxDelay; n -= archivedChecksPerStep {
		every *= 2
	}
	return min(every, maxDelay)
}

// archivedCheckAt returns when a job whose pass ends now should next check its archived objects. It
// returns 0 if the job is not waiting for any, or has waited for maxArchivedWait.
func (pp *passPolicy) archivedCheckAt(state *fsm.State, job *fsm.Job, now int64) int64 {
	if job.Awaited() == 0 || job.Awaiting != 0 && time.Duration(now-job.Awaiting) >= maxArchivedWait {
		return 0
	}
	return now + int64(archivedDelay(durationSetting(state, fsm.SettingArchivedEvery, pp.cfg.ArchivedEvery), job.Retries))
}
