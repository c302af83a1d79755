package fsm

// role is the part that a job plays. It determines which commands the job accepts.
type role int

const (
	roleSubmitted role = iota // a job that a user submitted, which may be a parent
	roleChild                 // copies one bucket for its parent
	roleFollower              // applies the changes of a watching job
	roleExpired               // a repair whose job has been cut over
)

func (j *Job) role() role {
	switch {
	case j.IsFollower():
		return roleFollower
	case j.Parent != "":
		return roleChild
	case j.Derived != nil && j.Derived.Expired:
		return roleExpired
	}
	return roleSubmitted
}

// checkRole returns an error unless the job's role allows a command. Children and followers accept
// only the leader's commands, because users change them through the job that they submitted.
func (s *State) checkRole(job *Job, c jobCommand) error {
	switch job.role() {
	case roleChild:
		return checkChildCommand(job, c)
	case roleFollower:
		switch c := c.(type) {
		case CollectChanges, FoldSegments:
			return nil
		case PauseJob:
			return errUnless(c.isFailure(), ErrChildJob)
		case ContinueJob:
			return errUnless(s.jobs[job.Parent].AppliesChanges(), ErrChildJob)
		}
		return ErrChildJob
	case roleExpired:
		switch c.(type) {
		case StartPass, PlanPass, RetryJob, RedoJob, ContinueJob, AbandonPass, EditJob, DispatchChanges:
			return ErrRepairExpired
		}
	case roleSubmitted:
	}
	return nil
}

func checkChildCommand(child *Job, c jobCommand) error {
	notRunning := errUnless(child.Child.State == BucketRunning, ErrJobState)
	switch c := c.(type) {
	case FoldSegments, CarryEvidence, FinishPass, SetBucket, DispatchChanges, LocateJob:
		return nil
	case StartPass, FixPlaces:
		return notRunning
	case PauseJob:
		if c.isFailure() {
			return notRunning
		}
	}
	return ErrChildJob
}

func errUnless(ok bool, err error) error {
	if ok {
		return nil
	}
	return err
}

// isFailure reports whether a pause is caused by an error, and not by an operator or a time window.
func (c PauseJob) isFailure() bool {
	return c.Class != "" && c.Class != OperatorClass && c.Class != WindowClass
}
