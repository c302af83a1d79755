package fsm

// A watching job sees only its source. If another job writes to its destination or finds differences
// there, Watch.Outdated records that, so that the cutover does not rely on an earlier pass.

// noteProgress is called with the results that a task of a job has committed.
func (s *State) noteProgress(job *Job, c *AdvanceTask) {
	if job.IsFollower() {
		job = s.jobs[job.Owner]
	}
	wrote := job.Type == TypeCopy && c.Counts.Copied+c.Counts.Deleted > 0
	differs := job.Type == TypeVerify && c.Counts.Failed > 0
	if job.Ends == nil || !wrote && !differs {
		return
	}
	if c.Classes[differsClass] > 0 {
		s.recordFinding(job)
	}
	for d := range s.destinations.overlapping(&job.Ends.Destination) {
		for _, w := range d.Writers {
			if w.Left != 0 {
				continue
			}
			root := s.jobs[s.jobs[w.Job].Root()]
			switch {
			case root.ID == job.Root() || !root.Watching() || root.Cutover().Switched != 0:
			case s.level >= 4 && job.Root() == CheckID(root.ID): // The next attempt begins with a pass.
			case wrote:
				s.outdate(root, "job "+job.Root()+" has written to the destination", false)
			default:
				s.outdate(root, "job "+job.Root()+" has found differences at the destination", true)
			}
		}
	}
}

// outdate makes the cutover of a watching job wait for another pass. If the destination is known to
// differ, the job is not in sync until then either.
func (s *State) outdate(old *Job, reason string, differs bool) {
	w := old.Watch
	awaitsNextPass := w.Outdated != nil && w.Outdated.Pass > old.Pass
	newlyDisputed := differs && !w.Disputed
	if awaitsNextPass && !newlyDisputed {
		return
	}
	job := old.withOwnWatch()
	job.Watch.Outdated = &Gap{Reason: reason, Pass: job.Pass + 1}
	job.Watch.Disputed = job.Watch.Disputed || differs
	if c := job.Cutover(); c.Stage != "" {
		job.openGap(reason, c.Stopped)
	}
	s.putJob(job)
}
