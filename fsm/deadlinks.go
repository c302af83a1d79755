package fsm

import "fmt"

// A dead link is a URL of a URL list that returns 404 or 410. It counts as vanished and not as failed,
// so it neither pauses a job nor causes an automatic retry. JobLimits.KeysRequired decides whether it
// fails the pass. From level 7, Counts.DeadLinks and Job.DeadLinks have such objects too.

// DeadLinkClass is the class of the records of dead links. Job.Classes does not count it.
const DeadLinkClass = "dead-link"

// InvalidLineClass is the error class of the lines of a list that cannot be used.
const InvalidLineClass = "invalid-line"

// lacksOnlyDeadLinks reports whether the pass has vanished objects, and has listed all as dead links. A
// pass that began below level 7 may have others.
func (j *Job) lacksOnlyDeadLinks() bool {
	return j.Counts.DeadLinks > 0 && j.Counts.DeadLinks == j.Counts.Vanished
}

// lackedKeysReason returns the failure reason for a job for which lacksKeys is true.
func (j *Job) lackedKeysReason() string {
	if j.lacksOnlyDeadLinks() {
		const format = "the list has %d dead links; to accept dead links, set filter.keys_required=false"
		return fmt.Sprintf(format, j.Counts.DeadLinks)
	}
	return fmt.Sprintf("the source lacks %d of the objects that the list names", j.Counts.Vanished)
}

// retryDeadLinks creates the tasks that request the job's dead links again. The caller must own job.
func (s *State) retryDeadLinks(job *Job) {
	for _, seg := range job.DeadLinks {
		s.addTask(job, &Task{Kind: ListTask, Segment: &seg, EndLine: seg.Lines, Retry: true})
	}
	job.DeadLinks = nil
}
