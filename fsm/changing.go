package fsm

// An object that keeps changing, such as a dump that is being written, fails with ChangedClass. The pass
// tries it again when nothing else is left to copy. The source certainly has its key, so the failure casts no
// doubt on the deletions.

// changingLevel is the feature level from which these rules apply.
const changingLevel = 8

// ChangedClass is the error class of an object that changed while it was read.
const ChangedClass = "changed"

// changing returns the number of failures of ChangedClass, or 0 below changingLevel.
func (j *Job) changing(level int) int64 {
	if level < changingLevel {
		return 0
	}
	return j.Classes[ChangedClass]
}

// failuresHoldingDeletions returns the number of failed keys and ranges that make a pass delete nothing.
func (j *Job) failuresHoldingDeletions(level int) int64 {
	n := j.Counts.Failed - j.blocked(level) - j.changing(level) + j.TasksLost
	if level < changingLevel {
		n += j.missedChanges()
	}
	return n
}

// retryChanging retries the failed keys of a copy job, once in each pass, if some of them kept changing. It
// reports whether it did.
func (s *State) retryChanging(old *Job) bool {
	switch {
	case old.Type != TypeCopy, old.changing(s.level) == 0:
		return false
	case old.ChangingRetried:
		return false
	}
	job := clone(old)
	job.ChangingRetried = true
	s.retryFailedKeys(job)
	s.putJob(job)
	return true
}
