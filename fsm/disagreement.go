package fsm

import (
	"fmt"
	"slices"
)

// disagreementReason is the reason of a range whose three listings disagree. It is stored, and must
// not change.
const disagreementReason = "listings disagree: %d objects of %d bytes in the scan, %d of %d when worked through, %d of %d in a third"

// ListingsDisagree reports whether the pass of a job, or of one of its buckets, abandoned a range
// because its listings disagree. That needs a new pass, since this one can only compare further
// listings with the old ones.
func (s *State) ListingsDisagree(j *Job) bool {
	if j.IsParent() {
		return slices.ContainsFunc(s.Children(j.ID), func(child *Job) bool {
			return child.Child.State == BucketFailed && child.Child.Began && s.ListingsDisagree(child)
		})
	}
	return slices.ContainsFunc(j.LostRanges, func(l LostRange) bool { return l.Class == listingClass })
}

// OutrunBySource reports whether the pass failed only because of listings that differ as those of a
// changing source do. Unreliable listings can look the same, so such a pass proves nothing.
func (j *Job) OutrunBySource() bool {
	c := j.Counts
	if j.State != Failed || c.Failed+c.Changed > 0 || j.TasksLost == 0 || j.TasksLost != int64(len(j.LostRanges)) {
		return false
	}
	return !slices.ContainsFunc(j.LostRanges, func(l LostRange) bool { return !l.resemblesChange() })
}

// tasksMissedKeys reports whether a new pass must replace this one, because the listing of a task has omitted
// keys. The scans of a pass with Relisted name the keys to their tasks, so a second replacement would not help.
func (j *Job) tasksMissedKeys() bool {
	return j.Relisted == 0 && slices.ContainsFunc(j.LostRanges, func(l LostRange) bool {
		return l.Class == listingClass && !l.resemblesChange()
	})
}

// resemblesChange reports whether a changing source is a likely reason why a range was abandoned. It
// is not if the second listing lacked objects that the first and the third agree on.
func (l LostRange) resemblesChange() bool {
	var first, second, third struct{ objects, bytes int64 }
	_, err := fmt.Sscanf(l.Reason, disagreementReason,
		&first.objects, &first.bytes, &second.objects, &second.bytes, &third.objects, &third.bytes)
	return l.Class == listingClass && err == nil && (first != third || second.objects >= first.objects)
}
