package fsm

// A watching job sees only its source. If another job writes to its destination or finds differences
// there, Watch.Disturbed records that, so that the cutover does not rely on an earlier pass.

// noteProgress is called with the counts that a task of a job has committed.
func (s *State) noteProgress(job *Job, c *Counts) {
	if job.IsFollower() {
		job = s.jobs[job.Owner]
	}
	switch {
	case job.Ends == nil:
	case job.Type == TypeCopy && c.Copied+c.Deleted > 0:
		s.disturbWatchers(job, "has written to the destination")
	case job.Type == TypeVerify && c.Failed > 0:
		s.disturbWatchers(job, "has found differences at the destination")
	}
}

func (s *State) disturbWatchers(by *Job, what string) {
	for d := range s.destinations.overlapping(&by.Ends.Destination) {
		for i := range d.Writers {
			if w := &d.Writers[i]; w.Left == 0 && s.jobs[w.Job].Root() != by.Root() {
				s.disturb(s.jobs[s.jobs[w.Job].Root()], "job "+by.Root()+" "+what)
			}
		}
	}
}

func (s *State) disturb(old *Job, reason string) {
	if !old.Watching() || old.Cutover().Switched != 0 || old.Watch.Disturbed != nil && old.Watch.Disturbed.Pass > old.Pass {
		return
	}
	job := old.withOwnWatch()
	job.Watch.Disturbed = &Gap{Reason: reason, Pass: job.Pass + 1}
	if c := job.Cutover(); c.Stage != "" {
		job.openGap(reason, c.Stopped)
	}
	s.putJob(job)
}
