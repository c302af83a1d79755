package fsm

import "fmt"

// DeleteSpec says what a job does with objects that only the destination has.
type DeleteSpec struct {
	Mode     string `json:"mode,omitempty" level:"1"`      // plan or apply; "" leaves them alone
	Max      int64  `json:"max,omitempty" level:"1"`       // objects
	MaxShare string `json:"max_share,omitempty" level:"1"` // percent, such as 1%
	Trash    string `json:"trash,omitempty" level:"1"`     // folder below the destination that objects are moved to
}

// DeleteLimits bound what one pass deletes. The zero value deletes nothing.
type DeleteLimits struct {
	Apply   bool    `json:"apply,omitempty" level:"1"`
	Max     int64   `json:"max,omitempty" level:"1"`
	Percent float64 `json:"percent,omitempty" level:"1"` // of the objects that the destination held before the pass, and that the job is about
	// Brought is how many objects passes have copied that left undecided what is deleted. They are there before the next one: a wrong source would
	// need only two passes to have everything else deleted.
	Brought int64 `json:"brought,omitempty" level:"1"`
}

// After is these limits for a job that had others: what passes have brought is no matter of what the user wants.
func (l DeleteLimits) After(old DeleteLimits) DeleteLimits {
	l.Brought = old.Brought
	return l
}

func (l DeleteLimits) check() error {
	if l.Max < 0 || l.Brought < 0 || !(l.Percent >= 0 && l.Percent <= 100) || !l.Apply && l.After(DeleteLimits{}) != (DeleteLimits{}) {
		return invalid("%d objects and %g%% to be deleted at most", l.Max, l.Percent)
	}
	return nil
}

// beginDeletes makes tasks of all that a pass found to be deleted, once it has looked at everything, and if nothing speaks against the whole
// of it. It reports whether there is something to do now.
func (s *State) beginDeletes(job *Job, at int64) bool {
	if !job.Limits.Delete.Apply || job.Deleting != 0 || job.Counts.ToDelete == 0 || job.WhyNotDeleted() != "" {
		return false
	}
	job.Deleting = at
	for _, seg := range job.ToDelete {
		s.addTask(job, &Task{Kind: ListTask, Segment: &seg, EndLine: seg.Lines, Delete: true})
	}
	job.ToDelete = nil
	return true
}

// WhyNotDeleted is why a pass that found objects to be deleted deletes none of them; "" where it does. A pass that has not seen everything as it
// should does not know what the source lacks, and one that would delete much is more likely wrong than right.
func (j *Job) WhyNotDeleted() string {
	c, l := j.Counts, j.Limits.Delete
	if !l.Apply || c.ToDelete == 0 || j.Deleting != 0 {
		return ""
	}
	listed := int64(0)
	for _, seg := range j.ToDelete {
		listed += seg.Lines
	}
	if why := j.SparesAll(); why != "" {
		return why
	}
	if listed != c.ToDelete {
		return fmt.Sprintf("%d objects were found and %d are listed", c.ToDelete, listed)
	}
	return ""
}

// SparesAll is what speaks against all that a pass would delete, also where it only plans; "" for nothing.
func (j *Job) SparesAll() string {
	c := j.Counts
	switch {
	case c.ToDelete == 0 || j.Deleting != 0:
		return ""
	case c.Failed+c.Changed+j.TasksLost > 0:
		return "the pass has failures, so what it found is not certain"
	case c.Found() == c.Filtered+c.Vanished:
		return "the source has no object that the job is about"
	}
	return j.beyondBounds()
}

// beyondBounds is which bound a pass exceeds, with all that it found to be deleted; "" for none.
func (j *Job) beyondBounds() string {
	c, l := j.Counts, j.Limits.Delete
	there := j.heldBefore()
	switch {
	case c.ToDelete > l.Max:
		return fmt.Sprintf("%d objects would go, more than delete.max: %d", c.ToDelete, l.Max)
	case float64(c.ToDelete)*100 > l.Percent*float64(there):
		return fmt.Sprintf("%d of %d objects at the destination would go, more than delete.max_share: %g%%", c.ToDelete, there, l.Percent)
	}
	return ""
}

// heldBefore is how many objects the destination held that the job is about, without what this pass has brought, or those before it that left
// undecided what is deleted.
func (j *Job) heldBefore() int64 {
	return max(j.Counts.Held-j.Limits.Delete.Brought, 0) + j.Counts.ToDelete
}

// HeldUntilNow are the bounds of what is deleted for whatever comes after this pass: the next one, or a job that takes the place of this one.
func (j *Job) HeldUntilNow() DeleteLimits {
	c, l := j.Counts, j.Limits.Delete
	stopped := (j.State == Paused || j.State == Canceled || j.State == Running) && (j.Ended == 0 || j.Retried != 0)
	switch {
	case j.Deleting != 0: // it was decided by what there was
	case stopped && (l.Apply || c.ToDelete > 0): // tasks may have copied what they had not settled yet
		l.Brought += max(c.Listed-(c.Found()-c.Copied-c.Skipped)-c.Held, 0)
	case c.ToDelete > 0 || l.Apply && j.TasksLost > 0: // what was not listed may hide what would go
		l.Brought += max(c.Copied+c.Skipped-c.Held, 0)
	case c.Extra > 0 && c.Held == 0: // it may have been made without delete, which is turned on since
		l.Brought += c.Copied
	}
	return l
}

// WhyNoMoreDeleted is why a pass that has begun to delete stops with that: its job was changed since. The bounds are for all that it found, so what
// has gone already counts.
func (j *Job) WhyNoMoreDeleted() string {
	if !j.Limits.Delete.Apply {
		return "the job does not delete any more"
	}
	return j.beyondBounds()
}

// endDeletes has a pass fail that did not delete what it should have.
func (j *Job) endDeletes() {
	if !j.Limits.Delete.Apply {
		return // also where it was turned off meanwhile
	}
	defer func() {
		if j.State == Succeeded && (j.Deleting != 0 || j.Counts.Extra == 0) { // else its filter may have left out what would go
			j.Limits.Delete.Brought = 0
		}
	}()
	why := ""
	if reason := j.WhyNotDeleted(); reason != "" {
		why = "nothing was deleted: " + reason
	} else if n := j.Counts.Undeleted; n > 0 {
		why = fmt.Sprintf("%d objects could not be deleted, and need another pass", n)
		if reason := j.beyondBounds(); reason != "" {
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
