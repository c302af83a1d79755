package fsm

import "fmt"

// DeleteSpec configures how a job handles objects that exist only at the destination.
type DeleteSpec struct {
	// Mode is "plan" or "apply". If it is empty, nothing is deleted.
	Mode     string `json:"mode,omitempty" level:"1"`
	Max      int64  `json:"max,omitempty" level:"1"`       // maximum number of objects to delete
	MaxShare string `json:"max_share,omitempty" level:"1"` // maximum percentage to delete, such as 1%
	// Allowance is the number of deletions up to which MaxShare does not apply.
	Allowance int64 `json:"allowance,omitempty" level:"3"`
	// AllowEmpty lets a pass delete although the source has no objects.
	AllowEmpty bool `json:"allow_empty,omitempty" level:"4"`
	// Strict applies the default limits to a migration's own copies too, as any other limits are.
	Strict bool `json:"strict,omitempty" level:"5"`
	// Trash is a directory within the destination to which deleted objects are moved.
	Trash string `json:"trash,omitempty" level:"1"`
	// Excluded also deletes the destination objects that the job's filters exclude.
	Excluded bool `json:"excluded,omitempty" level:"2"`
	// PruneDirs removes the destination directories that deleting has emptied.
	PruneDirs bool `json:"prune_dirs,omitempty" level:"2"`
}

// DeleteLimits limits how many destination-only objects one pass may delete. The zero value deletes
// nothing.
//
// The percentage limit (delete.max_share) is measured against a baseline: the number of objects
// that match the job's filters and were already at the destination before the pass. The fields
// from Brought onward keep the job's own copies from inflating that baseline.
type DeleteLimits struct {
	Apply bool  `json:"apply,omitempty" level:"1"`
	Max   int64 `json:"max,omitempty" level:"1"`
	// Percent is the maximum number of objects to delete, as a percentage of the baseline.
	Percent float64 `json:"percent,omitempty" level:"1"`
	// Allowance is the number of deletions up to which Percent does not apply. Max still does.
	Allowance int64 `json:"allowance,omitempty" level:"3"`
	// AllowEmpty is DeleteSpec.AllowEmpty.
	AllowEmpty bool `json:"allow_empty,omitempty" level:"4"`
	// Strict is DeleteSpec.Strict.
	Strict bool `json:"strict,omitempty" level:"5"`
	// Brought is the number of objects that earlier passes copied without carrying out their
	// deletions. It is subtracted from the baseline. Otherwise a job with the wrong source could
	// fill the destination with its own copies in one pass, and then delete all the original
	// objects in the next without exceeding Percent.
	Brought int64 `json:"brought,omitempty" level:"1"`
	// MaxHeld is an upper limit on the baseline, or 0 for none. It is set after a cluster is
	// restored from a backup, because Brought then lacks the objects that were copied after the
	// backup was taken.
	MaxHeld int64 `json:"max_held,omitempty" level:"2"`
	// Restored is true from the time the cluster is restored from a backup until the job's next
	// pass starts. MaxHeld is then computed from the counts of the restored pass.
	Restored bool `json:"restored,omitempty" level:"2"`
	// PendingFilter identifies the filter under which the pending deletions were found. It is set
	// only if the filter has been edited since.
	PendingFilter string `json:"pending_filter,omitempty" level:"2"`
	// Shelved is the value that Brought had when a pass with another filter than PendingFilter
	// reset it. That pass may not have seen the pending deletions, so the next edit of the filter
	// adds Shelved to Brought again.
	Shelved int64 `json:"shelved,omitempty" level:"2"`
}

// After returns l with the fields from Brought onward copied from the job's previous limits. Those
// fields describe earlier passes, so editing the job must not reset them.
func (l DeleteLimits) After(old DeleteLimits) DeleteLimits {
	l.Brought, l.MaxHeld, l.Restored = old.Brought, old.MaxHeld, old.Restored
	l.PendingFilter, l.Shelved = old.PendingFilter, old.Shelved
	return l
}

func (l DeleteLimits) check() error {
	negative := min(l.Max, l.Allowance, l.Brought, l.MaxHeld, l.Shelved) < 0
	isPercentage := l.Percent >= 0 && l.Percent <= 100
	unused := !l.Apply && l.After(DeleteLimits{}) != (DeleteLimits{})
	if negative || !isPercentage || unused {
		return invalid("invalid delete limits (max %d, max_share %g%%)", l.Max, l.Percent)
	}
	return nil
}

// BlockedClass is the error class of a copy that failed only because its path is occupied by a
// destination-only file or directory that the pass may delete. At feature level 2 and above, such
// failures do not prevent the deletions, and the copies are retried once after the deletions.
const BlockedClass = "blocked"

// blocked returns the number of failures of BlockedClass. It returns 0 below level 2, where that
// class does not exist.
func (j *Job) blocked(level int) int64 {
	if level < 2 {
		return 0
	}
	return j.Classes[BlockedClass]
}

// beginDeletes creates the tasks that run after a pass has finished copying, and reports whether it
// created any. The first call creates the deletion tasks, provided that all deletions are allowed.
// A later call creates tasks that retry the keys that failed with BlockedClass.
func (s *State) beginDeletes(job *Job, at int64) bool {
	if job.Deleting == 0 {
		recent := s.recentDeletions(job, at)
		job.RecentDeletions, job.RecentOwnDeletions = recent.all, recent.own
	}
	switch {
	case !job.appliesDeletions():
		return false
	case job.Deleting != 0 || job.Counts.ToDelete == 0:
		return s.retryBlocked(job, at)
	case job.whyNotDeleted(s.level) != "":
		return false
	}
	if job.blocked(s.level) > 0 {
		// retryBlocked treats Retried > Deleting as "already retried". Keep Deleting from being the
		// earlier of the two, which could happen if a new leader's clock is behind.
		at = max(at, job.Retried)
	}
	job.Deleting = at
	job.countDeletions(deletionCount{job.Counts.ToDelete, job.Counts.OwnToDelete}, at)
	for _, seg := range job.ToDelete {
		s.addTask(job, &Task{Kind: ListTask, Segment: &seg, EndLine: seg.Lines, Delete: true})
	}
	job.ToDelete = nil
	return true
}

// retryBlocked creates tasks that retry a pass's failed keys, and reports whether it did. It does
// so only if every failure has BlockedClass or ChangedClass, and only once after the deletions began. A pass
// with nothing to delete can have such failures too, because an empty directory can block a copy.
func (s *State) retryBlocked(job *Job, at int64) bool {
	n := job.blocked(s.level)
	onlyBlocked := n != 0 && n == job.Counts.Failed-job.changing(s.level) && job.TasksLost == 0
	alreadyRetried := job.Retried > job.Deleting
	if !onlyBlocked || alreadyRetried || len(job.Failed) == 0 {
		return false
	}
	job.Retried = max(at, job.Deleting+1)
	s.retryFailedKeys(job)
	return true
}

// whyNotDeleted returns the reason why the pass must skip all of its deletions, or "" if it may
// carry them out or has none. A pass with failures skips them because it cannot be sure which
// objects are missing from the source. A pass that exceeds a delete limit skips them because an
// unusually large deletion is probably a mistake.
//
// The text is stored in Job.Reason and must not change; see DisplayReason.
func (j *Job) whyNotDeleted(level int) string {
	c := j.Counts
	if !j.appliesDeletions() || c.ToDelete == 0 || j.Deleting != 0 {
		return ""
	}
	listed := countLines(j.ToDelete)
	if why := j.whyNoneMayBeDeleted(level); why != "" {
		return why
	}
	if listed != c.ToDelete {
		return fmt.Sprintf("%d objects were found and %d are listed", c.ToDelete, listed)
	}
	return ""
}

// SparesAll returns the reason, worded for display, why the pass must not delete any of the
// destination-only objects that it found, or "" if nothing prevents that. It also works for a job
// that only plans its deletions.
func (j *Job) SparesAll() string { return DisplayReason(j.whyNoneMayBeDeleted(MaxLevel)) }

func (j *Job) whyNoneMayBeDeleted(level int) string {
	c := j.Counts
	switch {
	case c.ToDelete == 0 || j.Deleting != 0:
		return ""
	case j.failuresHoldingDeletions(level) > 0:
		return "the pass has failures, so what it found is not certain"
	case selectedObjects(c) == 0 && !j.Limits.Delete.AllowEmpty:
		return "the source has no object that the job is about"
	case j.hasGoneDirs():
		return "a part of the source has gone"
	case j.findsOtherWriter():
		return "applications may have written them, because other objects are in conflict"
	}
	return j.exceededDeleteBound(level)
}

// selectedObjects returns the number of objects that a pass has found at the source and not excluded.
func selectedObjects(c Counts) int64 {
	excluded := c.Filtered - (c.Conflicts - c.ExtraConflicts) // A conflict is selected, but counts as filtered.
	return c.Found() - excluded - c.Vanished
}

// findsOtherWriter reports whether a pass has found conflicts at a destination that cutovers protect at
// most in part. The objects that exist only there may then be the other writer's too.
func (j *Job) findsOtherWriter() bool {
	return j.Counts.Conflicts > 0 && !j.Guard.ProtectsAll() && j.keepsNewer()
}

// exceededDeleteBound returns a description of the delete limit that the pass's deletions would
// exceed, or "" if they are within the limits.
func (j *Job) exceededDeleteBound(level int) string {
	c, l := j.Counts, j.Limits.Delete
	held := j.heldBefore()
	if l.MaxHeld > 0 {
		held = min(held, max(l.MaxHeld, c.ToDelete))
	}
	if j.DeletionsApproved() {
		return ""
	}
	budget := DeleteBudget{l, deletionCount{j.RecentDeletions, j.RecentOwnDeletions}, held + j.RecentDeletions}
	if j.RecentDeletions > 0 && l.Apply {
		return budget.ExceededBy(c.ToDelete, c.OwnToDelete)
	}
	return budget.exceededWith(deletionCount{c.ToDelete, c.OwnToDelete}, func(_, selected int64) string {
		return j.exceededInPass(selected, held, level)
	})
}

// exceededInPass describes the limit that the deletion of selected objects would exceed, or returns "".
// The argument held is the baseline.
func (j *Job) exceededInPass(selected, held int64, level int) string {
	c, l := j.Counts, j.Limits.Delete
	switch {
	case selected > l.Max:
		return fmt.Sprintf("%d objects would go, more than delete.max: %d", selected, l.Max)
	case selected > l.Allowance && float64(selected)*100 > l.Percent*float64(held):
		why := fmt.Sprintf("%d of %d objects at the destination would go, more than delete.max_share: %g%%", selected, held, l.Percent)
		if n := min(l.Brought, c.Held); n > 0 && level >= 2 {
			why += fmt.Sprintf("; %d more do not count, because they were copied by passes whose deletions were not carried out", n)
		}
		if n := j.heldBefore() - held; n > 0 {
			why += fmt.Sprintf("; %d more do not count, because the restored snapshot did not know them", n)
		}
		return why
	}
	return ""
}

// heldBefore returns the baseline for delete.max_share (see DeleteLimits), before MaxHeld is
// applied.
func (j *Job) heldBefore() int64 {
	return max(j.Counts.Held-j.Limits.Delete.Brought, 0) + j.Counts.ToDelete
}

// HeldUntilNow returns the delete limits for the next pass, or for a job that replaces this one. It
// updates Brought and MaxHeld with the results of the current pass.
func (j *Job) HeldUntilNow() DeleteLimits { return j.heldUntilNow(MaxLevel) }

// heldLevel returns the level at which edits, abandoned passes and followers call heldUntilNow. They
// have never applied the rules of level 1.
func (s *State) heldLevel() int { return max(s.level, 2) }

func (j *Job) heldUntilNow(level int) DeleteLimits {
	l := j.Limits.Delete
	if j.Deleting == 0 { // Otherwise the pass carried out its deletions, so its copies count toward the baseline.
		pending := level >= 2 && l.Brought > 0
		copies := j.copiesOutsideBaseline(level, pending)
		if j.Counts.ToDelete > 0 || copies > 0 || pending {
			copies += j.Followed // A follower's copies are no different from those of the pass.
		}
		l.Brought += copies
	}
	if l.Restored {
		l.Restored = false
		l.capHeld(j.knownHeld(l.Brought))
	}
	return l
}

// copiesOutsideBaseline returns the number of objects that a pass adds to DeleteLimits.Brought if it has
// not begun to delete. pending is set if earlier passes have left deletions pending.
func (j *Job) copiesOutsideBaseline(level int, pending bool) int64 {
	c, applies := j.Counts, j.Limits.Delete.Apply
	mayDelete := applies || c.ToDelete > 0 || pending
	switch {
	case mayDelete && j.passInterrupted():
		// The pass's tasks may have copied objects that they never reported. Assume that they did.
		return max(c.Listed-(c.Found()-c.Copied-c.Skipped)-c.Held, 0)
	case c.ToDelete > 0 || applies && j.mayHaveMissedDeletions(level):
		// The pass did not delete the objects that it found, or an abandoned range may contain
		// objects to delete. Exclude the pass's new copies from the baseline.
		return max(c.Copied+c.Skipped-c.Held, 0)
	case pending:
		// The pass did not look for the pending deletions, or its filter hid them. Held is 0 if it
		// did not look, and then overwritten objects are excluded too.
		return max(c.Copied+min(c.Skipped-c.Held, 0), 0)
	case level < 2 && c.Extra > 0 && c.Held == 0:
		// Below level 2, also exclude the copies of a first pass that found destination-only
		// objects but selected none for deletion.
		return c.Copied
	}
	return 0
}

// passInterrupted reports whether the pass, or a retry of it, may not have run to its end.
func (j *Job) passInterrupted() bool {
	unfinished := j.State == Paused || j.State == Canceled || j.State == Running
	return unfinished && (j.Ended == 0 || j.Retried != 0)
}

// mayHaveMissedDeletions reports whether the pass abandoned a range before it had compared the range
// with the destination. A RelistTask only runs after that comparison, and lists only the source.
func (j *Job) mayHaveMissedDeletions(level int) bool {
	uncompared := j.TasksLost
	for _, lost := range j.LostRanges {
		if level >= 3 && lost.Task.Kind == RelistTask {
			uncompared--
		}
	}
	return uncompared > 0
}

// knownHeld returns the number of objects that are known to be at the destination after this pass
// and that count toward the baseline. The parameter brought is the value of DeleteLimits.Brought
// for the next pass.
func (j *Job) knownHeld(brought int64) int64 {
	c := j.Counts
	return max(c.Held-j.Limits.Delete.Brought, c.Copied+c.Skipped-brought, 0) + max(c.ToDelete-c.Deleted, 0)
}

// capHeld lowers MaxHeld to n, but not below 1, because 0 means no limit. Using 1 instead of 0
// makes no difference, because the baseline always includes the objects to be deleted.
func (l *DeleteLimits) capHeld(n int64) {
	if l.MaxHeld == 0 || n < l.MaxHeld {
		l.MaxHeld = max(n, 1)
	}
}

// WhyNoMoreDeleted rechecks a pass that has started deleting against the job's current settings,
// which an edit may have changed. It returns the reason why the deletions must stop, or "" if they
// may continue. The limits apply to all of the pass's deletions, including those already carried
// out.
func (j *Job) WhyNoMoreDeleted() string {
	if !j.appliesDeletions() {
		return "the job is no longer configured to delete objects"
	}
	return DisplayReason(j.exceededDeleteBound(MaxLevel))
}

// endDeletes fails the pass if it did not delete all the objects that it should have.
func (j *Job) endDeletes(level int) {
	if !j.appliesDeletions() || j.Deleting == 0 && j.findsOtherWriter() {
		// The job does not delete, an edit turned deletion off during the pass, or the conflicts already
		// make the verdict negative.
		return
	}
	defer func() {
		// After a successful pass, reset Brought and MaxHeld, but only if the pass carried out its
		// deletions or found no destination-only objects. Otherwise the job's filter may have
		// hidden objects that a later pass will delete.
		if j.State == Succeeded && (j.Deleting != 0 || j.Counts.Extra == 0) {
			j.resetBaseline()
		}
	}()
	why := ""
	if reason := j.whyNotDeleted(level); reason != "" {
		why = "nothing was deleted: " + reason
	} else if n := j.Counts.Undeleted; n > 0 {
		why = fmt.Sprintf("%d objects could not be deleted, and need another pass", n)
		if reason := j.exceededDeleteBound(level); reason != "" {
			why = fmt.Sprintf("%d objects were deleted, and no more: %s", j.Counts.Deleted, reason)
		}
	}
	switch {
	case why == "":
	case j.State == Failed:
		j.Reason += "; " + why
	default:
		j.State, j.Reason = Failed, why
	}
}
