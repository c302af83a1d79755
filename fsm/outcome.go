package fsm

import "fmt"

// decideOutcome sets the state and the reason of a pass that has run all of its tasks. The reasons are
// stored, and must not change. The caller must own j.
func (j *Job) decideOutcome(c FinishPass, level int) {
	j.State, j.Reason, j.Class = Succeeded, "", ""
	// Below level 1, objects that changed every time they were read are counted separately and do
	// not fail the pass.
	changed := level >= 1 && j.missedChanges() > 0
	if j.Counts.Failed > 0 || j.TasksLost > 0 || changed {
		j.State, j.RetryAt = Failed, max(c.RetryAt, 0)
		if j.Awaited() > 0 && j.Awaiting == 0 {
			j.Awaiting = c.At
		}
		j.Reason = failedReason(j)
		if changed {
			j.Reason += fmt.Sprintf("; %d objects changed while they were read, and need another pass", j.Counts.Changed)
		}
	}
	if j.State != Failed && j.lacksKeys() {
		j.State, j.Reason = Failed, j.lackedKeysReason()
	}
	if level >= 1 && j.FoundNothing() {
		j.State, j.Reason = Failed, j.NothingReason()
	}
	if j.State != Failed && j.lacksMatch() {
		j.State, j.Reason = Failed, "nothing at the source matches; to accept that, set require_match=false"
	}
	if j.SourceEmptied() {
		j.State, j.Reason = Failed, fmt.Sprintf("the source lists nothing any more, where it listed %d objects before; nothing was changed at the destination", j.PrevListed)
	}
	if j.hasGoneDirs() {
		reason := j.goneReason()
		if j.Counts.Failed+j.TasksLost > 0 {
			reason = j.Reason + "; " + reason
		}
		j.State, j.Reason = Failed, reason
	}
	j.endDeletes(level)
	j.endMoves()
}

// ForeseenFailure returns the reason why a pass that ends with j's counts would fail, or "". It lets a
// plan apply the rules of a real pass.
func (j *Job) ForeseenFailure() string {
	ended := clone(j)
	ended.decideOutcome(FinishPass{}, MaxLevel)
	return DisplayReason(ended.Reason)
}

// SourceEmptied reports whether the source of a scheduled job is empty although an earlier pass
// found objects in it. Scheduled jobs run unattended, so a renamed prefix could otherwise go unnoticed.
// A directory with SourceDirs may be emptied, because GoneDirs shows whether it is still the same.
func (j *Job) SourceEmptied() bool {
	mayBeEmpty := j.Limits.Move || j.Limits.Delete.AllowEmpty || j.SourceDirs != nil
	if !j.Limits.recurs() || mayBeEmpty {
		return false
	}
	return j.Counts.Listed == 0 && j.PrevListed > 0 && j.TasksLost == 0
}

// forgetDeletedObjects lets the next pass of a migration find its source empty, if events have reported as
// many deletions as an earlier pass listed objects. Such a pass still fails if it finds a copy to delete.
func (s *State) forgetDeletedObjects(job *Job) {
	if s.level < 6 || !job.Watching() {
		return
	}
	if job.IsMigration() && job.Watch.Counts.Deleted >= job.PrevListed {
		job.PrevListed = 0
	}
}

// FoundNothing reports whether the job selects its objects by a list, and the last pass found none
// of them at the source. This usually means that the list belongs to another source, or that the
// source is not ready yet. Below level 1, such a pass succeeds.
func (j *Job) FoundNothing() bool {
	if c := j.Counts; c.Vanished == 0 || c.Vanished != c.Found() || j.TasksLost > 0 {
		return false
	}
	return j.State == Failed || j.State == Succeeded && selectsByList(j.Spec)
}

// lacksKeys reports whether the pass did not find all keys that the job requires.
func (j *Job) lacksKeys() bool { return j.Limits.KeysRequired && j.Counts.Vanished > 0 }

// lacksMatch reports whether the pass has selected no object, although the job requires one.
func (j *Job) lacksMatch() bool {
	return j.Limits.RequireMatch && j.Type == TypeCopy && selectedObjects(j.Counts)+j.Counts.Kept == 0
}
