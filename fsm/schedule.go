package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Schedule determines when a job starts its next pass automatically: at an interval after the
// previous pass ends, at the times of a cron expression, or back to back until the passes converge.
type Schedule struct {
	Every int64  `json:"every,omitempty" level:"1"` // interval in nanoseconds
	Cron  string `json:"cron,omitempty" level:"1"`
	Zone  string `json:"zone,omitempty" level:"1"` // IANA time zone for Cron and timetables; "" means UTC for Cron
	// UntilSettled runs passes back to back until the next pass is not expected to be much shorter
	// than the last.
	UntilSettled bool `json:"until_settled,omitempty" level:"1"`
}

// MinEvery is the minimum interval between two passes.
const MinEvery = time.Minute

// maxCron is the maximum length in bytes of a cron expression or a time zone name.
const maxCron = 256

// zoneAloneLevel is the lowest level at which a schedule may have a zone without a cron expression.
const zoneAloneLevel = 7

// Repeats reports whether passes start automatically. Otherwise further passes start only on request.
func (s Schedule) Repeats() bool { return s.Every != 0 || s.Cron != "" || s.UntilSettled }

// check rejects a schedule that is contradictory or out of range. The proposer is responsible for
// checking that a cron expression is valid and ever matches.
func (s Schedule) check(level int) error {
	switch {
	case s.UntilSettled && (s.Every != 0 || s.Cron != ""):
		return invalid("until_settled cannot be combined with another schedule")
	case s.Every != 0 && (s.Every < int64(MinEvery) || s.Cron != ""), len(s.Cron) > maxCron, len(s.Zone) > maxCron:
		return invalid("invalid schedule: interval %d ns, cron expression %q, time zone %q", s.Every, truncate(s.Cron), truncate(s.Zone))
	case s.Zone != "" && s.Cron == "" && level < zoneAloneLevel:
		return &LevelError{What: "schedule.zone", Need: zoneAloneLevel, Have: level}
	}
	return nil
}

// PlanPass sets the start time of the next pass of a job that is between passes. If Next is 0, no
// pass is planned. If Now is set, a user has requested the pass, and it starts immediately. Pass
// must be the number of the job's most recent pass, so that outdated commands are rejected.
//
// If Reason is set, the pass that was due could not start, and the job is marked as failed until
// its next pass.
type PlanPass struct {
	Job    string `json:"job,omitempty" level:"1"`
	Nonce  []byte `json:"nonce,omitempty" level:"1"`
	Pass   uint64 `json:"pass,omitempty" level:"1"`
	Next   int64  `json:"next,omitempty" level:"1"`
	Now    bool   `json:"now,omitempty" level:"1"`
	Class  string `json:"class,omitempty" level:"1"`
	Reason string `json:"reason,omitempty" level:"1"`
	At     int64  `json:"at,omitempty" level:"1"`
	// Diagnosis holds the facts of Reason, and may be nil.
	Diagnosis *Diagnosis `json:"diagnosis,omitempty" level:"5"`
}

// Held saves the state of a job that was paused between passes. The job returns to that state when
// it is resumed.
type Held struct {
	State   JobState `json:"state,omitempty" level:"1"`
	Reason  string   `json:"reason,omitempty" level:"1"`
	Class   string   `json:"class,omitempty" level:"1"`
	RetryAt int64    `json:"retry_at,omitempty" level:"1"`
	// Diagnosis holds the facts of Reason, and may be nil.
	Diagnosis *Diagnosis `json:"diagnosis,omitempty" level:"5"`
}

// Rests reports whether the job is between passes or has finished its last pass.
func (j *Job) Rests() bool { return j.State == Waiting || j.State == Succeeded || j.State == Failed }

// passCompleted reports whether the job's most recent pass ran to completion, successfully or not.
func (j *Job) passCompleted() bool { return !j.Abandoned && (j.Rests() || j.Held != nil) }

// Scheduled reports whether the job is between passes and has another pass coming, even if the
// leader has not set its start time yet. A watching job always has.
func (j *Job) Scheduled() bool {
	return j.Rests() && (j.NextAt != 0 || j.Watching() || j.Limits.Schedule.Repeats() && !j.ScheduleEnded())
}

// ScheduleEnded reports whether the job's schedule starts no more passes.
func (j *Job) ScheduleEnded() bool {
	return j.Settled || j.Cutover().Stage != "" || j.OpenAttempt() != nil
}

// PastPass summarizes a completed pass. It is used to forecast the duration of later passes.
type PastPass struct {
	Started int64 `json:"s,omitempty" level:"1"`
	Ended   int64 `json:"e,omitempty" level:"1"`
	Copied  int64 `json:"c,omitempty" level:"1"`
	Bytes   int64 `json:"b,omitempty" level:"1"`
}

// maxPast is the maximum length of Job.Past.
const maxPast = 8

// LastPass returns a summary of the job's most recent pass. ok is false unless that pass has
// completed.
func (j *Job) LastPass() (last PastPass, ok bool) {
	last = PastPass{Started: j.Started, Ended: cmp.Or(j.Ended, j.Finished), Copied: j.Counts.Copied, Bytes: j.Counts.BytesCopied}
	return last, j.passCompleted() && last.Started != 0 && last.Ended != 0
}

// pastPasses returns the value of Job.Past for a pass that starts now, oldest first. A pass that
// did not complete is omitted.
func (j *Job) pastPasses() []PastPass {
	last, ok := j.LastPass()
	if !ok {
		return j.Past
	}
	return append(slices.Clone(j.Past[max(0, len(j.Past)+1-maxPast):]), last)
}

func (s *State) planPass(old *Job, c PlanPass) error {
	if !old.Rests() || old.Pass != c.Pass {
		return ErrJobState
	}
	if c.Next < 0 {
		return invalid("the start time of the next pass is negative (%d)", c.Next)
	}
	job := clone(old)
	if c.Reason != "" {
		// Cancel any planned retry, because a successful retry would clear the failure reason.
		job.State, job.Class, job.RetryAt = Failed, truncate(c.Class), 0
		job.Reason = truncate(fmt.Sprintf("pass %d could not begin: %s", job.Pass+1, c.Reason))
		job.Diagnosis = c.Diagnosis.clipped()
		if a := job.OpenAttempt(); a != nil {
			job.Attempt = clone(a)
			job.Attempt.Stalled = true
		}
	}
	job.NextAt = c.Next
	if c.Now {
		job.NextAt = c.At
	}
	job.updateRestState()
	if c.Reason != "" {
		s.recordFailure(job, old, true, c.At)
		s.notifyFailure(NoticeJobFailed, job, c.At)
	} else if old.NextAt == 0 && !old.Scheduled() {
		s.recordResumption(job, old, c.At) // Only an operator starts a pass of a finished job.
	}
	s.putJob(job)
	return nil
}

// updateRestState switches a successful job between Succeeded and Waiting, depending on whether
// another pass is planned or the job is watching.
func (j *Job) updateRestState() {
	switch {
	case j.State == Succeeded && (j.NextAt != 0 || j.Watching()):
		j.State = Waiting
	case j.State == Waiting && j.NextAt == 0 && !j.Watching():
		j.State = Succeeded
	}
}

// reschedule is called after a job's limits are replaced. If the schedule changed, it clears the
// planned start of the next pass, so that the leader plans it again. It also preserves the
// bookkeeping fields of the old delete limits.
func (j *Job) reschedule(old *Job) {
	j.Limits.Delete = j.Limits.Delete.After(old.Limits.Delete)
	if j.Limits.Schedule != old.Limits.Schedule {
		j.NextAt, j.Settled = 0, false
		j.updateRestState()
	}
}

// inheritPassStats carries over the previous pass's results, so that a scheduled pass can be
// compared with them.
func (j *Job) inheritPassStats(old *Job) {
	j.PrevFailed = old.State == Failed
	if !old.Unseen {
		j.PrevListed = cmp.Or(old.Counts.Listed, old.PrevListed)
	}
}

// isRoutinePass reports whether a scheduled pass needs no notification: it succeeded without
// copying or deleting anything, and does not end a failure. A watching job is expected to find changes.
func (j *Job) isRoutinePass(endsFailure bool) bool {
	if j.Watching() {
		return j.State == Waiting && j.Pass > 1 && !endsFailure && !j.inLastPass(MaxLevel)
	}
	return j.State == Waiting && j.PrevListed > 0 && !endsFailure && j.Counts.Copied+j.Counts.Deleted == 0
}

// WindowClass is the class of the pause in which a job waits for its time window. The leader starts
// and ends this pause, and no notification is sent.
const WindowClass = "window"

// MaxWindow is the maximum length in bytes of a time window's text, which package schedule parses.
const MaxWindow = 256

// Suspended reports whether the job is waiting for its time window in the middle of a pass.
func (j *Job) Suspended() bool { return j.State == Paused && j.Class == WindowClass }

// ShownState returns the state to show to users. A suspended job is shown as pending, because users
// and scripts take "paused" to mean that the job will not resume without intervention.
func (j *Job) ShownState() JobState {
	if j.Suspended() {
		return Pending
	}
	return j.State
}
