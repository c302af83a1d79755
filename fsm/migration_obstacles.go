package fsm

import "bytes"

// AwaitsSwitch reports whether the job is a migration that has yet to become safe to switch.
func (j *Job) AwaitsSwitch() bool {
	return j.IsMigration() && (j.Cutover().Ready == 0 || j.OpenAttempt() != nil)
}

// SourceMayBeMistyped reports whether the job migrates a folder in which no run has found an object. A
// mistyped prefix and a mount point without its mount look like that. A mistyped bucket causes an error.
func (j *Job) SourceMayBeMistyped() bool {
	switch {
	case j.IsParent(), j.Ends == nil, !j.Ends.Source.isFolder():
		return false
	case j.State != Succeeded && j.State != Waiting, j.hasFoundObjects():
		return false
	case j.Limits.Delete.AllowEmpty, j.migratesEmptySource():
		return false
	}
	return j.IsMigration()
}

// FiltersMayBeMistyped reports whether a migration's source has objects, and every run has left out all
// of them.
func (j *Job) FiltersMayBeMistyped() bool {
	c := j.Counts
	switch {
	case j.State != Succeeded && j.State != Waiting, j.hasWorked():
		return false
	case c.Filtered == 0, c.Copied+c.Skipped+c.Conflicts+c.Kept > 0:
		return false
	case j.FollowsSwitch: // The objects that applications have changed count as filtered.
		return false
	case j.migratesEmptySource():
		return false
	}
	return j.Parent == "" && j.IsMigration()
}

// isFolder reports whether the location is a directory, or a prefix within a bucket.
func (l *Location) isFolder() bool {
	return l.Server == "file" || bytes.Count(l.Path, []byte("/")) > 1
}

// hasFoundObjects reports whether a pass or a change has shown that the source has had an object.
func (j *Job) hasFoundObjects() bool { return j.hasWorked() || j.Counts.Listed+j.PrevListed > 0 }

// hasWorked reports whether a pass or a change has added to the job's totals.
func (j *Job) hasWorked() bool {
	return j.Totals != nil && j.Totals.ByPasses.Add(j.Totals.ByChanges) != Work{}
}

// StepFailure describes a step of an attempt that keeps returning an error. It is immutable.
type StepFailure struct {
	Attempt int64  `json:"attempt,omitempty" level:"5"` // the Attempt.Began of the attempt
	Since   int64  `json:"since,omitempty" level:"5"`   // the time of the first error
	At      int64  `json:"at,omitempty" level:"5"`      // the time of Error
	Error   string `json:"error,omitempty" level:"5"`
}

// FailingStep returns the failure that holds up the job's open attempt, or nil.
func (j *Job) FailingStep() *StepFailure {
	a := j.OpenAttempt()
	if a == nil || j.Health == nil {
		return nil
	}
	if f := j.Health.StepFailure; f != nil && f.Attempt == a.Began {
		return f
	}
	return nil
}

// SetStepFailure sets or, if Failure is nil, clears a job's Health.StepFailure.
type SetStepFailure struct {
	Job     string       `json:"job,omitempty" level:"5"`
	Nonce   []byte       `json:"nonce,omitempty" level:"5"`
	Failure *StepFailure `json:"failure,omitempty" level:"5"`
}

func (c SetStepFailure) target() (string, []byte) { return c.Job, c.Nonce }

func (s *State) setStepFailure(old *Job, c SetStepFailure) error {
	job := clone(old)
	h := s.ownHealth(job, old)
	if h == nil {
		return ErrChildJob
	}
	h.StepFailure = nil
	if c.Failure != nil {
		h.StepFailure = clone(c.Failure)
		h.StepFailure.Error = truncate(c.Failure.Error)
	}
	s.putJob(job)
	return nil
}

// EndedAttempts returns the jobs that have an attempt and are not among Active, in no particular order.
func (s *State) EndedAttempts() (jobs []*Job) {
	for _, job := range s.jobs {
		if job.Attempt != nil && !job.active() {
			jobs = append(jobs, job)
		}
	}
	return jobs
}
