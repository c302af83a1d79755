package scheduler

import (
	"cmp"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/schedule"
)

const (
	// DefaultStalled is the default of the setting fsm.SettingStalled.
	DefaultStalled = 30 * time.Minute
	// failingPasses is the number of consecutive failed passes that make a job failing, even if each
	// of them has retries left.
	failingPasses = 3
	// maxPatience is the longest that a job may wait for its turn before it is overdue, and the
	// shortest that a scheduled pass may run.
	maxPatience = 24 * time.Hour
	// stepGracePeriod is how long a step of a migration may fail before the job is blocked. It is short,
	// because writes are stopped.
	stepGracePeriod = 5 * time.Second
)

// Health is a job's condition, and the facts behind it. Its times are in Unix nanoseconds, and are 0
// if they are unknown or do not apply.
type Health struct {
	Condition fsm.Condition
	// Cause is why the job is not healthy. A healthy job has one while it waits for something.
	Cause fsm.Cause
	Since int64 // start of the failures, the wait or the lag that Cause explains

	Succeeded  int64 // end of the last successful pass
	Progressed int64 // last committed progress
	// Due is when the next success is expected: the end of a scheduled pass, if it takes as long as the
	// previous one, or the time by which a watching job must apply its oldest change.
	Due int64

	// Lagging is set if the job is overdue because it exceeds watch.max_lag.
	Lagging bool
	// Clear is set if the job is healthy with a margin: it has no failed pass, no lasting wait and at
	// most half of its allowed lag. Only then can it count as recovered.
	Clear bool
}

// Sick reports whether the job needs attention.
func (h *Health) Sick() bool { return h.Condition != "" && h.Condition != fsm.ConditionOK }

// HealthOf returns the health of a job according to the replicated state. Below fsm.HealthLevel, only
// the leader's Status knows about waits.
func HealthOf(state *fsm.State, job *fsm.Job, now time.Time) Health {
	return assess(state, job, job.HealthRecord(), now)
}

// StalledAfter returns how long a job may be in trouble before its condition changes.
func StalledAfter(state *fsm.State) time.Duration {
	return durationSetting(state, fsm.SettingStalled, DefaultStalled)
}

// RecordAfter returns how long a job must go without progress before its record has a wait.
func RecordAfter(state *fsm.State) time.Duration {
	return min(max(StalledAfter(state)/4, minQuiet), time.Minute)
}

// assess derives a job's health from its record. It is the only function that decides a condition.
func assess(state *fsm.State, job *fsm.Job, record fsm.Health, now time.Time) Health {
	if job.Parent != "" {
		return Health{}
	}
	h := Health{Condition: fsm.ConditionOK, Succeeded: record.Succeeded, Progressed: record.Progressed}
	with := func(condition fsm.Condition, cause fsm.Cause, since int64) Health {
		h.Condition, h.Cause, h.Since = condition, cause, since
		return h
	}
	switch {
	case job.PausedItself():
		cause := fsm.Cause{Code: fsm.CausePaused, Class: job.Class, Detail: job.Reason}
		return with(fsm.ConditionBlocked, cause, job.IdleSince)
	case job.ShownState() == fsm.Paused, job.State == fsm.Canceled:
		return h
	case endedWithDifferences(job):
		return h
	}
	if f := job.FailingStep(); f != nil && now.Sub(time.Unix(0, f.Since)) >= stepGracePeriod {
		return with(fsm.ConditionBlocked, fsm.Cause{Code: fsm.CauseCutoverStep, Detail: f.Error}, f.Since)
	}
	stalled, wait, failure := StalledAfter(state), record.Wait, record.Failure
	if !hasWork(job, now) {
		wait = nil
	}
	lag := lagOf(state, job, record, now)
	h.Due = cmp.Or(lag.due, passDueAt(job, record))
	h.Clear = isClear(record, wait, lag)
	byWait := fsm.ConditionOK
	if wait != nil && passHasWork(job, now) { // The lag decides about changes.
		byWait = conditionOfWait(job, *wait, stalled, now)
	}
	switch {
	case byWait != fsm.ConditionOK && lag.late <= lag.limit:
		return with(byWait, wait.Cause, wait.Since)
	case isFailing(job, record, stalled, now):
		return with(fsm.ConditionFailing, failure.Cause, failure.Since)
	case lag.late > lag.limit:
		h.Lagging = true
		if wait != nil && explainsLag(wait.Cause.Code, lag.cause.Code) {
			lag.cause = wait.Cause
		}
		return with(fsm.ConditionOverdue, lag.cause, now.Add(-lag.late).UnixNano())
	case record.BucketWait != nil && job.State == fsm.Running:
		return with(conditionOfFault(record.BucketWait.Cause.Code), record.BucketWait.Cause, record.BucketWait.Since)
	case record.Restoring != 0 && now.Sub(time.Unix(0, record.Restoring)) > maxArchivedWait && job.Scheduled():
		return with(fsm.ConditionOverdue, fsm.Cause{Code: fsm.CauseArchive}, record.Restoring)
	case runsTooLong(job, record, now):
		return with(fsm.ConditionOverdue, fsm.Cause{Code: fsm.CauseLongPass}, job.Started)
	case wait != nil:
		return with(fsm.ConditionOK, wait.Cause, wait.Since)
	case job.State == fsm.Failed && failure != nil:
		return with(fsm.ConditionOK, failure.Cause, failure.Since)
	case job.State == fsm.Failed && record.Restoring != 0:
		return with(fsm.ConditionOK, fsm.Cause{Code: fsm.CauseArchive}, record.Restoring)
	}
	return h
}

// endedWithDifferences reports whether a job's only comparison is complete, and has found differences.
// They are its result, and no fault.
func endedWithDifferences(job *fsm.Job) bool {
	if job.Scheduled() || job.RetryAt != 0 {
		return false
	}
	return job.Rests() && job.Differences() > 0
}

// isClear returns the value of Health.Clear. wait is the record's wait, if that still applies.
func isClear(record fsm.Health, wait *fsm.Wait, lag watchLag) bool {
	switch {
	case record.Failure != nil:
		return false
	case wait != nil || record.BucketWait != nil:
		return false
	}
	return lag.late <= lag.limit/2 // A lag near its limit would end and reopen the alert again and again.
}

// explainsLag reports whether the cause of a job's wait should replace the cause of its lag.
func explainsLag(wait, lag fsm.CauseCode) bool {
	switch {
	case lag == fsm.CauseChanges: // Any wait shows why the changes are late.
		return true
	case wait == fsm.CauseFeed: // The lag has the current state of the subscription.
		return false
	}
	return !isExcused(wait) // A fault may be why the subscription is down.
}

// passHasWork reports whether a job has a pass that is unfinished, or whose start or retry is due. It
// ignores the job's time window.
func passHasWork(job *fsm.Job, now time.Time) bool {
	if job.Rests() {
		return plannedAt(job) != 0 && plannedAt(job) <= now.UnixNano()
	}
	return job.ShownState() == fsm.Running || job.ShownState() == fsm.Pending
}

// plannedAt returns the time of a resting job's next pass or retry, or 0 if neither is planned.
func plannedAt(job *fsm.Job) int64 {
	return min(cmp.Or(job.NextAt, job.RetryAt), cmp.Or(job.RetryAt, job.NextAt))
}

// hasWork reports whether a job has a pass to work on, or changes to apply.
func hasWork(job *fsm.Job, now time.Time) bool {
	return passHasWork(job, now) || job.AppliesChanges() && len(job.Watch.Batches) > 0
}

// Persistent reports whether a failure has outlasted its retries, or several passes.
func Persistent(f *fsm.Failure) bool { return f != nil && (f.Final || f.Passes >= failingPasses) }

// isFailing reports whether a job's failures have outlasted what retries are for. It then stays
// failing until a pass succeeds.
func isFailing(job *fsm.Job, record fsm.Health, stalled time.Duration, now time.Time) bool {
	f := record.Failure
	switch {
	case f == nil:
		return false
	case Persistent(f):
		return true
	case record.Alert != nil: // The job has been reported, and has not recovered.
		return true
	}
	// A long retry that has not failed yet may still succeed, unless it is stuck too.
	stuck := record.Wait != nil && !isExcused(record.Wait.Cause.Code)
	since := min(f.Since, max(record.Progressed, record.Resumed, job.Started)) // A stall may have preceded the failure.
	return (job.State == fsm.Failed || stuck) && now.Sub(time.Unix(0, since)) >= stalled
}

// isExcused reports whether waiting for a cause is part of normal operation.
func isExcused(code fsm.CauseCode) bool {
	switch code {
	case fsm.CauseWindow, fsm.CauseMaxJobs, fsm.CauseBusy, fsm.CauseRateLimit, fsm.CauseArchive, fsm.CauseChanges,
		fsm.CauseApproval:
		return true
	}
	return false
}

// accrue adds the time since w.At to the total that w's cause belongs to. A closed window belongs to
// neither.
func accrue(w fsm.Wait, now time.Time) fsm.Wait {
	elapsed := max(0, now.UnixNano()-w.At)
	switch w.At = now.UnixNano(); {
	case w.Cause.Code == fsm.CauseWindow:
	case isExcused(w.Cause.Code):
		w.Queued += elapsed
	default:
		w.Stuck += elapsed
	}
	return w
}

// conditionOfWait returns the condition of a job whose pass has the given wait.
func conditionOfWait(job *fsm.Job, w fsm.Wait, stalled time.Duration, now time.Time) fsm.Condition {
	w = accrue(w, now)
	if isExcused(w.Cause.Code) {
		// A repeating job is late once it has missed a whole turn.
		patience := min(max(cmp.Or(periodOf(job, now), maxPatience), stalled), maxPatience)
		if w.Cause.Code == fsm.CauseWindow || time.Duration(w.Queued+w.Stuck) < patience {
			return fsm.ConditionOK
		}
		return fsm.ConditionOverdue
	}
	switch {
	case time.Duration(w.Stuck) < stalled:
		return fsm.ConditionOK
	case job.Rests():
		return fsm.ConditionOverdue
	}
	return conditionOfFault(w.Cause.Code)
}

// conditionOfFault returns the condition of a running job that a fault has held up for too long.
func conditionOfFault(code fsm.CauseCode) fsm.Condition {
	switch code {
	case fsm.CauseFileCall, fsm.CauseNoResponse, fsm.CauseObjectsFail, fsm.CauseResending, fsm.CauseBackoff, fsm.CauseUnknown:
		return fsm.ConditionStalled
	}
	return fsm.ConditionBlocked
}

// periodOf returns the time between two passes of a job's schedule, or 0 if it has none.
func periodOf(job *fsm.Job, now time.Time) time.Duration {
	next := schedule.Next(job.Limits.Schedule, now)
	return max(0, schedule.Next(job.Limits.Schedule, next).Sub(next))
}

// previousPassTook returns the duration of a job's latest completed pass, or 0 if there is none.
func previousPassTook(job *fsm.Job) int64 {
	last, ok := job.LastPass()
	if !ok && len(job.Past) > 0 {
		last, ok = job.Past[len(job.Past)-1], true
	}
	if !ok {
		return 0
	}
	return max(0, last.Ended-last.Started)
}

// passDueAt returns when a job's next successful pass is or was expected to end, or 0 if there is no
// such time. A job without a schedule takes as long as it takes.
func passDueAt(job *fsm.Job, record fsm.Health) int64 {
	switch {
	case record.Failure != nil:
		return record.Failure.Since
	case job.Rests() && job.NextAt != 0:
		if opens := schedule.WindowOf(job).Opens(time.Unix(0, max(job.NextAt, record.Resumed))); !opens.IsZero() {
			return opens.UnixNano() + previousPassTook(job)
		}
	case !job.Rests() && job.Limits.Schedule.Repeats() && len(job.Past) > 0:
		return job.Started + job.Idle + previousPassTook(job)
	}
	return 0
}

// runsTooLong reports whether the pass of a scheduled job that has succeeded before is so slow that
// the job no longer serves its schedule. Pauses and closed windows do not count.
func runsTooLong(job *fsm.Job, record fsm.Health, now time.Time) bool {
	took := job.RunTime(now.UnixNano())
	if job.State != fsm.Running || record.Succeeded == 0 || took < maxPatience {
		return false
	}
	period := periodOf(job, now)
	return period > 0 && took > max(period, 2*time.Duration(previousPassTook(job)))
}

// watchLag is how far a watching job is behind its source. It is zero for other jobs.
type watchLag struct {
	late, limit time.Duration
	due         int64 // when the oldest pending change exceeds limit; 0 if there is none
	cause       fsm.Cause
}

// lagOf returns the age of a job's oldest pending change, or for how long its subscription has not
// worked, whichever is longer. Changes do not age before the job is resumed or its window opens.
func lagOf(state *fsm.State, job *fsm.Job, record fsm.Health, now time.Time) (lag watchLag) {
	if !job.Following() {
		return lag
	}
	w, window := job.Watch, schedule.WindowOf(job)
	lag.limit = cmp.Or(time.Duration(job.Limits.Watch.MaxLag), fsm.DefaultMaxLag)
	if oldest := w.OldestChange(); oldest != 0 && window.Open(now) {
		from := window.Opens(time.Unix(0, max(oldest, record.Resumed)))
		lag.late, lag.due = now.Sub(from), from.Add(lag.limit).UnixNano()
		lag.cause = fsm.Cause{Code: fsm.CauseChanges, Detail: w.Queue.Problem}
	}
	if w.Feed.State == fsm.FeedDown || w.Feed.State == fsm.FeedConnecting {
		if down := now.Sub(time.Unix(0, max(cmp.Or(record.Unsubscribed, w.Feed.Since), record.Resumed))); down > lag.late {
			lag.late, lag.cause = down, feedCause(state, job)
		}
	}
	return lag
}

// feedCause explains why a job has no working subscription. If no node has one, it names the node
// with the job's directory.
func feedCause(state *fsm.State, job *fsm.Job) fsm.Cause {
	feed := job.Watch.Feed
	cause, node := fsm.Cause{Code: fsm.CauseFeed, Detail: feed.Detail}, feed.Node
	if node == "" && job.Origin != nil {
		node = cmp.Or(job.Origin.Chosen, job.Origin.Node)
	}
	if node != "" {
		cause.Nodes = []fsm.NodeName{{ID: node}}
		for _, n := range state.NodeNames() {
			if n.ID == node {
				cause.Nodes[0] = n
			}
		}
	}
	return cause.Clipped()
}
