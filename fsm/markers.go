package fsm

// A delete marker that would hide another client's object is a deletion, so a pass with conflicts must not
// copy it. A task cannot know whether the others will find one. It fails the key with PostponedClass, and the
// pass retries that key when nothing else is left to copy.

// markersLevel is the feature level from which such markers wait.
const markersLevel = 7

// PostponedClass is the error class of a key whose delete marker waits for the rest of the pass.
const PostponedClass = "postponed"

// MarkerRule is what a task does with a delete marker that would hide an object of another client.
type MarkerRule string

// The rules for such markers.
const (
	MarkersCopy     MarkerRule = ""
	MarkersPostpone MarkerRule = "postpone" // the key fails with PostponedClass
	MarkersWithhold MarkerRule = "withhold" // the key is a conflict
)

// MarkerRuleFor returns the rule for a task of the job that begins now. Only a job with
// migration.keep_newer applies it.
func (s *State) MarkerRuleFor(job *Job) MarkerRule {
	switch {
	case s.level < markersLevel:
		return MarkersCopy
	case job.Counts.Conflicts > 0:
		return MarkersWithhold
	case job.IsFollower():
		return s.followerMarkerRule(s.jobs[job.Owner])
	case job.MarkersDue:
		return MarkersCopy
	}
	return MarkersPostpone
}

// followerMarkerRule returns the rule for the changes of a watching job, which depends on its passes.
func (s *State) followerMarkerRule(owner *Job) MarkerRule {
	root := s.jobs[owner.Root()]
	switch {
	case owner.Counts.Conflicts > 0, root.Watching() && root.Watch.Differing.Conflicts > 0:
		return MarkersWithhold
	case owner.Pass <= 1 && !owner.passCompleted(): // No pass has seen all keys yet.
		return MarkersPostpone
	}
	return MarkersCopy
}

// postponed returns the number of failures of PostponedClass. No task reports one below markersLevel.
func (j *Job) postponed() int64 { return j.Classes[PostponedClass] }

// waitsOnly reports whether all failures of a pass, if it has any, merely wait for its end, or are
// objects that keep changing.
func (j *Job) waitsOnly(level int) bool {
	return j.Counts.Failed-j.blocked(level)-j.changing(level)-j.postponed()+j.TasksLost == 0
}

// retryPostponed creates the tasks that settle the postponed markers, and reports whether it did. Any other
// failure could hide a conflict, so they then wait for a retry of the pass.
func (s *State) retryPostponed(old *Job) bool {
	if old.postponed() == 0 || old.MarkersDue || !old.waitsOnly(s.level) {
		return false
	}
	job := clone(old)
	s.retryFailedKeys(job)
	job.MarkersDue = true
	s.putJob(job)
	return true
}
