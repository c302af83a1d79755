package fsm

import (
	"fmt"
	"time"
)

// deleteWindowHours is the period over which a watching job's deletions count against its limits.
const deleteWindowHours = 24

// HourCount is a number of objects in one hour.
type HourCount struct {
	Hour    int64 `json:"h,omitempty" level:"2"` // hours since the Unix epoch
	Objects int64 `json:"n,omitempty" level:"2"`
	Own     int64 `json:"o,omitempty" level:"5"` // the job's own copies among Objects
}

func hourOf(at int64) int64 { return at / int64(time.Hour) }

// countDeletions adds n deletions to a watching job's window. The caller must own j.
func (j *Job) countDeletions(n deletionCount, at int64) {
	if n.all == 0 || !j.Limits.Watch.Enabled() {
		return
	}
	now := HourCount{hourOf(at), n.all, n.own}
	var kept []HourCount
	for _, c := range j.Deletions {
		switch {
		case c.Hour >= now.Hour: // also after the clock was set back
			now.Objects += c.Objects
			now.Own += c.Own
		case c.Hour >= now.Hour-deleteWindowHours:
			kept = append(kept, c)
		default:
			j.Grown = max(j.Grown-c.Objects, 0)
		}
	}
	kept = append(kept, now)
	j.Deletions = kept
}

// countGrowth adds the new objects in a follower's counts to the baseline of its owner, which the caller
// must own. They do not count while deletions are pending, so that they cannot dilute those, or while a
// pass runs, which may count them too. The counts of histories do not show which keys are new.
func (s *State) countGrowth(owner *Job, c Counts) {
	leftByPass := owner.Counts.ToDelete > 0 && owner.Deleting == 0
	pending := leftByPass || owner.heldUntilNow(s.level).Brought > 0 || s.jobs[owner.Root()].Watch.Queue.Held > 0
	counts := owner.Limits.Delete.Apply && owner.passCompleted() && owner.Survey.PassMode() != ModeHistories
	if s.level >= 4 && counts && !pending {
		owner.Grown += max(c.Copied+c.Skipped-c.Held, 0)
	}
}

// recentDeletions returns the number of objects that a watching job has deleted within the window,
// or that its follower has been allowed to delete.
func (s *State) recentDeletions(owner *Job, at int64) (n deletionCount) {
	if !owner.Limits.Watch.Enabled() {
		return n
	}
	for _, c := range owner.Deletions {
		if c.Hour >= hourOf(at)-deleteWindowHours {
			n = n.plus(deletionCount{c.Objects, c.Own})
		}
	}
	if follower := s.jobs[FollowerID(owner.ID)]; follower != nil {
		n = n.plus(deletionCount{follower.Counts.Deleted, follower.Counts.OwnDeleted})
	}
	for t := range s.TasksOf(FollowerID(owner.ID)) {
		if t.Changes != nil && t.Changes.MayDelete {
			n = n.plus(t.Changes.deletions(t.EndLine - t.Line))
		}
	}
	return n
}

// deletions returns the deletions that a task with MayDelete can make for a number of keys.
func (c *Changes) deletions(keys int64) deletionCount {
	if c.OnlyOwn {
		return deletionCount{keys, keys}
	}
	return deletionCount{all: keys}
}

// DeleteBudget decides whether a watching job may delete more objects.
type DeleteBudget struct {
	limits   DeleteLimits
	recent   deletionCount // deletions within the window
	baseline int64         // the number of objects that limits.Percent refers to
}

// DeleteBudget returns the budget of the owner of a follower. The baseline comes from the last pass
// that has counted the destination's objects, and from the objects that the follower has added since.
func (s *State) DeleteBudget(owner *Job, at int64) DeleteBudget {
	limits, held, deleted := owner.Limits.Delete, owner.PrevHeld, owner.PrevDeleted
	// A pass keeps its counts while it deletes, and when an approval or a retry reopens it.
	counted := !owner.Abandoned && (owner.Deleting != 0 || owner.Ended != 0)
	if owner.passCompleted() || s.level >= 3 && counted {
		limits = owner.heldUntilNow(s.heldLevel())
		held, deleted = owner.knownHeld(limits.Brought)+owner.Grown, owner.RecentDeletions+owner.Counts.Deleted
	}
	b := DeleteBudget{limits: s.jobs[owner.Root()].Limits.Delete, recent: s.recentDeletions(owner, at)}
	// The objects that were deleted within the window existed when it began.
	b.baseline = held + min(b.recent.all, deleted)
	if limits.MaxHeld > 0 {
		b.baseline = min(b.baseline, limits.MaxHeld)
	}
	return b
}

// ExceededBy describes the limit that n more deletions would exceed, or returns "" if they are allowed.
// own of them are the job's own unchanged copies.
func (b DeleteBudget) ExceededBy(n, own int64) string {
	return b.exceededWith(deletionCount{n, own}, b.exceededInWindow)
}

// allows reports whether the given deletions are within the limits.
func (b DeleteBudget) allows(n deletionCount) bool { return b.ExceededBy(n.all, n.own) == "" }

func (b DeleteBudget) exceededInWindow(recent, more int64) string {
	total := recent + more
	switch {
	case !b.limits.Apply:
		return "the job is not configured to delete objects"
	case total > b.limits.Max:
		return fmt.Sprintf("%d deletions in 24 hours would exceed delete.max: %d", total, b.limits.Max)
	case total <= b.limits.Allowance || b.limits.Percent >= 100:
	case total > b.baseline:
		// The follower has copied objects that do not count yet. Apply never stores this text,
		// because the baseline of a pass includes all of its deletions.
		return fmt.Sprintf("%d deletions in 24 hours would exceed delete.max_share: %g%%", total, b.limits.Percent)
	case float64(total)*100 > b.limits.Percent*float64(b.baseline):
		return fmt.Sprintf("deleting %d of %d objects in 24 hours would exceed delete.max_share: %g%%", total, b.baseline, b.limits.Percent)
	}
	return ""
}
