package fsm

import (
	"fmt"
	"slices"
)

// expectsApplications reports whether a pass that starts now compares both sides after a confirmed switch,
// and takes the applications' changes at the destination as normal. Other jobs report those as conflicts.
func (s *State) expectsApplications(root *Job) bool {
	c := root.Cutover()
	switch {
	case s.level < 5, c.Switched == 0, root.OpenAttempt() != nil:
		return false
	case !root.Limits.Watch.Enabled(): // A later local command has taken over the job's state.
		return false
	case c.Gated():
		return true
	}
	// Scripts may rely on exit code 4 from the passes that follow a finished cutover.
	return root.IsMigration() && c.Stage != CutoverDone
}

// skipDeletedBucket ends a child's part in the comparison after a switch, without a pass. It keeps its records.
func (s *State) skipDeletedBucket(child *Job) error {
	if child.Child == nil || !child.Child.MayBeDeleted {
		return ErrJobState
	}
	s.endChild(child, BucketSucceeded)
	parent := clone(s.jobs[child.Parent])
	if len(parent.Buckets.Warnings) < MaxBucketWarnings {
		warning := fmt.Sprintf("bucket %q was deleted at the destination after the switch, and was not compared",
			child.Child.Bucket.Destination)
		parent.Buckets = clone(parent.Buckets)
		parent.Buckets.Warnings = append(slices.Clip(parent.Buckets.Warnings), warning)
		s.storeJob(parent)
	}
	s.markFamily(parent.ID, false)
	return nil
}

// LateCopies returns the number of objects that the job's recent passes have copied since it became safe to
// switch. Each is a write that reached only the source, or whose event was lost.
func (j *Job) LateCopies() (n int64) {
	ready := j.Cutover().Ready
	if ready == 0 || j.Started <= ready {
		return 0
	}
	for _, pass := range j.Past {
		if j.FollowsSwitch && pass.Started > ready {
			n += pass.Copied
		}
	}
	return n + j.Counts.Copied
}
