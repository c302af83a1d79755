package fsm

import "slices"

// The error classes of a task that read a listing out of byte order. Workers use them only at level
// 2 and above, and only if the location's URL does not set list_order.
const (
	SourceOrderClass      = "source order"
	DestinationOrderClass = "destination order"
)

// Unordered records which of a job's stores were found to list out of byte order.
type Unordered struct {
	// Source and Destination make workers open that store as if its URL had list_order=none.
	Source      bool `json:"source,omitempty" level:"2"`
	Destination bool `json:"destination,omitempty" level:"2"`
	// Confirming is set if a listing that confirmed writes was out of order. It sets Destination
	// only in the next pass, so that a scan in progress still detects whether it was misled.
	Confirming bool `json:"confirming,omitempty" level:"2"`
	// Misled is set if this pass may have drawn wrong conclusions from a listing. The pass deletes
	// nothing more, and is replaced by a new one.
	Misled bool `json:"misled,omitempty" level:"2"`
	// Restarted is set if this pass replaces one that was misled.
	Restarted bool `json:"restarted,omitempty" level:"2"`
}

// next returns the value with which the following pass starts.
func (u Unordered) next() Unordered {
	return Unordered{Source: u.Source, Destination: u.Destination || u.Confirming}
}

// Sides returns "source", "destination", both or neither.
func (u Unordered) Sides() (sides []string) {
	if u.Source {
		sides = append(sides, "source")
	}
	if u.Destination || u.Confirming {
		sides = append(sides, "destination")
	}
	return sides
}

// failUnordered handles a task that read a listing out of order. The task runs again with a sorted
// listing, unless the pass has been misled. In that case the task is abandoned along with all
// pending ones, except for those that have uploads to complete.
func (s *State) failUnordered(t *Task, c FailTask) {
	job := clone(s.jobs[t.Job])
	source := c.Class == SourceOrderClass
	u := &job.Unordered
	u.Source, u.Destination = u.Source || source, u.Destination || !source
	u.Misled = u.Misled || job.misledBy(t, source)
	s.release(t)
	if u.Misled {
		for _, other := range slices.Collect(s.TasksOf(job.ID)) {
			if !other.Leased() && other.Kind != PartsTask && len(other.Uploads) == 0 {
				s.endTask(job, other)
				s.loseRange(job, other, c.Class, c.Reason)
			}
		}
	}
	s.putJob(job)
}

// misledBy reports whether the disorder that t found casts doubt on the pass's results so far.
func (j *Job) misledBy(t *Task, source bool) bool {
	switch {
	case t.Kind == ScanTask && len(t.From) == 0 && j.Unfinished == 1 && j.TasksDone+j.TasksLost == 0:
		return false // nothing has been settled or cut yet
	case source, t.Kind == ScanTask, j.Type == TypeVerify:
		return true
	}
	// A destination key that a copy task overlooked is merely copied again. A job that deletes must
	// also find every extra object, which is in doubt if a scan is still reading the destination
	// or the destination was not empty.
	return j.Limits.Delete.Apply && (j.Listing > 0 || j.Counts.Skipped+j.Counts.Extra > 0)
}

// restartMisled replaces a pass that was misled with a new one, which relies on none of its results.
func (s *State) restartMisled(old *Job, at int64) error {
	unseen := clone(old)
	unseen.Unseen = true
	if err := s.relist(unseen, replacedForOrder, at); err != nil {
		s.putJob(old)
		return err
	}
	job := clone(s.jobs[old.ID])
	job.Unordered.Restarted = true
	s.putJob(job)
	return nil
}
