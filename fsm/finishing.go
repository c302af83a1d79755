package fsm

// beginFinishing creates the task that finishes the destination's hard links and directories, and
// reports whether it did. The task runs once nothing else in the pass can change the destination,
// so a pass that is about to be retried postpones it.
func (s *State) beginFinishing(job *Job, c FinishPass) bool {
	failed := job.Counts.Failed+job.Counts.Changed+job.TasksLost > 0
	willBeRetried := failed && c.RetryAt > 0
	switch {
	case s.level < 2, job.Type != TypeCopy, job.Finishing, willBeRetried, !needsFinishing(job.Spec):
		return false
	case job.SourceEmptied(), job.hasGoneDirs(): // The copies must not get the attributes of a mount point.
		return false
	}
	s.addTask(job, &Task{Kind: FinishTask})
	return true
}

// MayStillDelete reports whether a retry of the pass could begin to delete objects. The FinishTask
// then leaves directories alone, because a directory whose time was set during a pass looks as if it
// had been moved into place, which protects the objects in it.
func (j *Job) MayStillDelete() bool {
	return j.Limits.Delete.Apply && j.Deleting == 0 && j.Counts.ToDelete+j.TasksLost > 0
}

// RecordsToFinish returns the records from which the FinishTask of a pass may take its keys, or nil if it
// must list the stores.
func (j *Job) RecordsToFinish() []Segment {
	switch {
	case !j.NeedsCheck(): // Nothing else would notice a hard link that was made during the pass.
		return nil
	case j.TasksLost > 0, j.Counts.EmptyDirs > 0: // Some directories have no records.
		return nil
	case j.Watch != nil && !j.InAttempt: // A follower may have made directories and links.
		return nil
	}
	return j.Audit
}
