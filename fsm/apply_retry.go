package fsm

func (s *State) retryJob(old *Job, c RetryJob) error {
	if old.Retried == c.At && old.Retried != 0 {
		return nil
	}
	if c.Approves != "" {
		return s.approveDeletions(old, c)
	}
	if !old.CanRetry() || c.Auto && old.RetryAt == 0 {
		return ErrJobState
	}
	if s.level >= 3 && !c.Auto && s.ListingsDisagree(old) {
		job := clone(old)
		job.NextAt, job.RetryAt = c.At, 0
		s.recordResumption(job, old, c.At)
		s.putJob(job)
		return nil
	}
	job := s.retried(old, c)
	if job.IsParent() {
		s.retryParent(job)
		return nil
	}
	s.putJob(job)
	return nil
}

// retried creates the tasks that retry a failed job and returns the running job, which the caller
// must store.
func (s *State) retried(old *Job, c RetryJob) *Job {
	job := clone(old)
	job.State, job.Reason, job.Class, job.Finished, job.Retried = Running, "", "", 0, c.At
	job.Retries, job.RetryAt, job.NextAt = 0, 0, 0
	job.LostRetried, job.RepairedBy = false, ""
	if s.level >= 1 {
		job.Idle += max(0, c.At-old.Finished)
	}
	if c.Auto {
		job.Retries = old.Retries + 1
	} else {
		job.Awaiting = 0
		s.recordResumption(job, old, c.At)
	}
	job.Tolerated = job.Counts.Failed - job.Awaited()
	if s.level >= 1 && !old.IsParent() && old.retryNeedsScan() {
		s.rescan(job)
	}
	if !c.Auto {
		s.retryDeadLinks(job)
	}
	s.retryFailedKeys(job)
	for _, lost := range job.LostRanges {
		s.retryRange(job, lost.Task)
	}
	job.TasksLost -= int64(len(job.LostRanges))
	job.LostRanges = nil
	return job
}

// retryFailedKeys turns the segments of failed keys into tasks. The caller must own job.
func (s *State) retryFailedKeys(job *Job) {
	for _, seg := range job.Failed {
		s.addTask(job, &Task{Kind: ListTask, Segment: &seg, EndLine: seg.Lines, Retry: true})
	}
	job.Failed = nil
}

// CanRetry reports whether an operator can retry the job's last pass.
func (j *Job) CanRetry() bool {
	switch j.State {
	case Failed:
		return !j.Abandoned
	case Succeeded, Waiting:
		return len(j.DeadLinks) > 0
	}
	return false
}

// retryNeedsScan reports whether the pass failed for lack of objects that none of its lists names.
func (j *Job) retryNeedsScan() bool {
	switch {
	case j.SourceEmptied():
		return true
	case j.lacksOnlyDeadLinks():
		return false
	}
	lacksObjects := j.lacksKeys() || j.lacksMatch() || j.hasGoneDirs()
	return j.FoundNothing() || lacksObjects && j.Counts.Failed+j.TasksLost == 0
}

// retryRange recreates an abandoned task. The new task resumes where the old one stopped.
func (s *State) retryRange(job *Job, lost Task) {
	if lost.Kind == FinishTask {
		job.Finishing = false // beginFinishing creates it again after all other tasks
		return
	}
	lost.Attempt, lost.NotBefore, lost.Grants = 0, 0, max(lost.Grants, 1)
	s.addTask(job, &lost)
	s.countCut(job.ID, lost.Cut, 1, -1)
}

// needsRelisting reports whether a new pass must replace one whose retries have cleared its failures, but
// may have missed renamed objects or the contents of a directory. After maxRelists such passes in a row,
// the verdict has DoubtRetryMissed instead. Counts.RetryMissed is 0 below level 7.
func (j *Job) needsRelisting() bool {
	hasFailures := j.Counts.Failed+j.TasksLost > 0
	return j.Counts.RetryMissed > 0 && !hasFailures && j.Relisted < maxRelists
}
