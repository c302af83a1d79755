package fsm

import "slices"

// SegmentLostClass is the error class of a task whose segment is not available on any node and
// cannot be rebuilt.
const SegmentLostClass = "segment lost"

// maxRelists is the number of consecutive passes that may be started because the previous pass's
// listings cannot be used. It prevents an endless loop, as on a disk that corrupts everything it stores.
const maxRelists = 3

// WithoutKeyRanges returns c without the key ranges of its segments.
func (c AdvanceTask) WithoutKeyRanges() AdvanceTask {
	bare := func(s *Segment) *Segment {
		if s == nil {
			return nil
		}
		return &Segment{Name: s.Name, Lines: s.Lines, Manifest: s.Manifest}
	}
	c.Audit, c.Failed, c.ToDelete = bare(c.Audit), bare(c.Failed), bare(c.ToDelete)
	c.Folders, c.Unanswered, c.DeadLinks = bare(c.Folders), bare(c.Unanswered), bare(c.DeadLinks)
	c.Cuts = slices.Clone(c.Cuts)
	for i := range c.Cuts {
		c.Cuts[i].Segment = bare(c.Cuts[i].Segment)
	}
	return c
}

func (l LostRange) segmentLost() bool { return l.Class == SegmentLostClass }

// LostSegments reports whether the current pass abandoned a task because its segment was lost.
func (j *Job) LostSegments() bool { return slices.ContainsFunc(j.LostRanges, LostRange.segmentLost) }

// recoverLostSegments handles a pass that abandoned tasks because their segments were lost, and
// reports whether the job keeps running. It first retries the tasks once, because a node that has
// their segments may have come back. If they fail again, it starts a new pass, which finds their
// keys by listing the source.
func (s *State) recoverLostSegments(old *Job, at int64) (bool, error) {
	// Abandoned tasks that did not fit into LostRanges cannot be retried.
	unrecorded := old.LostRetried && old.TasksLost > int64(len(old.LostRanges))
	switch {
	case s.level < 2 || !old.LostSegments() && !unrecorded:
		return false, nil
	case !old.LostRetried:
		s.retryLostSegments(old)
		return true, nil
	case old.Relisted < maxRelists:
		return true, s.relist(old, replacedForLostKeys, at)
	}
	return false, nil
}

func (s *State) retryLostSegments(old *Job) {
	job := clone(old)
	job.LostRetried, job.LostRanges = true, nil
	for _, lost := range old.LostRanges {
		if !lost.segmentLost() {
			job.LostRanges = append(job.LostRanges, lost)
			continue
		}
		job.TasksLost--
		s.retryRange(job, lost.Task)
	}
	s.putJob(job)
}

// relist replaces a pass whose listings cannot be used.
func (s *State) relist(old *Job, reason string, at int64) error {
	if err := s.replacePass(old, reason, at); err != nil {
		return err
	}
	job := clone(s.jobs[old.ID])
	job.Relisted = old.Relisted + 1
	s.putJob(job)
	return nil
}

// replacedClass is the Class of a job between the two steps of replacePass. Only the journal sees it.
const replacedClass = "replaced"

// The reasons for replacing a pass, which the journal stores.
const (
	replacedForEdit      = "the job was edited"
	replacedForDirectory = "the job's directory has changed"
	replacedForLostKeys  = "some of its key lists were lost"
	replacedForOrder     = "a listing was out of order"
	replacedForOmission  = "a listing of a key range omitted objects"
	replacedForRetry     = "some of its failed objects are no longer at the source"
)

// outdatedReason returns why passOutdated is true.
func (j *Job) outdatedReason() string {
	if j.Revision >= j.Generation {
		return replacedForEdit
	}
	return replacedForDirectory
}

// replacePass fails the current pass and starts the next one in the same step, so that the job never
// appears to have finished. The new pass keeps the old one's stop_after usage and recorded
// directories.
func (s *State) replacePass(old *Job, reason string, at int64) error {
	ended := clone(old)
	ended.State, ended.Finished = Failed, at
	if s.level >= journalLevel { // Older entries must replay unchanged.
		ended.Reason, ended.Class = reason, replacedClass
	}
	s.putJob(ended)
	err := s.startPass(ended, StartPass{
		Job: old.ID, Nonce: old.Nonce, Pass: old.Pass + 1, At: at, Clock: at + old.PassClock - old.Started,
		SkewNanos: old.SkewNanos, LeftBehind: old.LeftBehind,
	})
	if err != nil {
		s.putJob(old)
		return err
	}
	job := clone(s.jobs[old.ID])
	job.Reserved, job.TimedFrom = old.Reserved, old.TimedFrom-int64(old.RunTime(at))
	if old.Places != nil {
		job.Places = clone(old.Places)
		job.Places.Pass = job.Pass
	}
	for i := range old.LostRanges {
		s.addAbortTask(job, &old.LostRanges[i].Task)
	}
	s.putJob(job)
	return nil
}

// addAbortTask moves the open uploads of an abandoned task to a new, empty list task, which will
// abort them. It skips uploads that were only planned, because they cannot be distinguished from
// uploads that the new pass starts.
func (s *State) addAbortTask(job *Job, lost *Task) {
	var open []*Upload
	for _, u := range lost.Uploads {
		if u.ID != "" {
			open = append(open, &Upload{Key: u.Key, Planned: u.Planned, ID: u.ID, Part: u.Part})
		}
	}
	if len(open) == 0 || lost.Segment == nil {
		return
	}
	unread := &Segment{Name: lost.Segment.Name, Lines: lost.Segment.Lines}
	s.addTask(job, &Task{Kind: ListTask, Segment: unread, Line: unread.Lines, EndLine: unread.Lines, Uploads: open})
}
