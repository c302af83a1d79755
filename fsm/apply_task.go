package fsm

import (
	"bytes"
	"slices"
)

func (s *State) assignTasks(c AssignTasks) error {
	for _, g := range c.Grants {
		t := s.tasks[g.Task]
		if !s.mayAssign(t, g.Node) {
			// The leader can tell from the epochs which grants took effect.
			continue
		}
		t = clone(t)
		t.Node, t.Epoch, t.Reserved, t.Used = g.Node, s.index, Quota{}, Quota{}
		t.Grants++
		s.putTask(t)
		if s.level >= 2 {
			s.addWorker(t.Job, g.Node)
		}
	}
	return nil
}

func (s *State) releaseTasks(c ReleaseTasks) error {
	for _, e := range c.Tasks {
		if t, err := s.leasedTask(e.Task, e.Epoch); err == nil {
			s.release(t)
			if c.Ahead != nil && len(c.Tasks) == 1 && s.level >= 7 {
				s.keepAhead(t, c.Ahead)
			}
		}
	}
	return nil
}

// release returns a leased task to the pending state.
func (s *State) release(t *Task) {
	t = clone(t)
	t.Node, t.Epoch = "", 0
	s.putTask(t)
}

func (s *State) failTask(c FailTask) error {
	t, err := s.leasedTask(c.Task, c.Epoch)
	if err != nil {
		return err
	}
	if s.level >= 2 && (c.Class == SourceOrderClass || c.Class == DestinationOrderClass) && t.Changes == nil {
		s.failUnordered(t, c)
		return nil
	}
	job := clone(s.jobs[t.Job])
	t = clone(t)
	t.Attempt++
	t.Node, t.Epoch, t.NotBefore = "", 0, c.NotBefore
	switch {
	case c.GiveUp && t.Kind == PartsTask:
		// Do not record a lost range for a parts task, because the task that owns the upload will
		// send those parts itself.
		s.endShare(t, &PartsResult{Class: truncate(c.Class), Reason: truncate(c.Reason)})
		s.endTask(job, s.tasks[t.ID])
	case c.GiveUp:
		s.endTask(job, s.tasks[t.ID])
		t.Uploads = withoutShares(t.Uploads)
		s.loseRange(job, t, c.Class, c.Reason)
	default:
		s.putTask(t)
	}
	if c.Pause && job.State == Running {
		s.pause(job, c.Reason, c.Class, c.At)
		s.notifyPause(job, c.At)
	}
	s.putJob(job)
	return nil
}

// loseRange records the unfinished part of an abandoned task in Job.LostRanges. Once that list has
// MaxLostRanges entries, the task is only counted, and its cut is dropped because the cut's totals
// can no longer be verified.
func (s *State) loseRange(job *Job, t *Task, class, reason string) {
	job.TasksLost++
	if t.mayHaveDeleted() {
		s.keepUnsettled(job.ID, *t.Segment)
	}
	if len(job.LostRanges) < MaxLostRanges {
		lost := LostRange{Task: *t, Class: truncate(class), Reason: truncate(reason)}
		job.LostRanges = append(slices.Clip(job.LostRanges), lost)
		s.countCut(job.ID, t.Cut, -1, 1)
	} else if s.Cut(job.ID, t.Cut) != nil {
		s.dropCut(job.ID, t.Cut)
	}
}

func (s *State) splitTask(c SplitTask) error {
	t, err := s.leasedTask(c.Task, c.Epoch)
	if err != nil {
		return err
	}
	head, tail := clone(t), &Task{
		Kind: t.Kind, From: t.From, To: t.To, Segment: t.Segment, Line: t.Line, EndLine: t.EndLine, Cut: t.Cut, Retry: t.Retry, Delete: t.Delete,
		// The new task inherits the earlier grants. The current lease holder has not worked past
		// the split point, but earlier holders may have.
		Grants: t.Grants - 1,
		Parts:  t.Parts.withCheckpoint(nil), Changes: t.Changes, Move: t.Move,
		Unanswered: t.Unanswered, SkipsFolders: t.SkipsFolders,
	}
	switch t.Kind {
	case ListTask, PartsTask:
		if c.AtLine == t.EndLine {
			return nil
		}
		if c.AtLine <= t.Line || c.AtLine > t.EndLine {
			return ErrBadRange
		}
		if t.Kind == PartsTask && s.sharesFull(t) {
			return invalid("the upload already has the maximum of %d shares", maxShares)
		}
		head.EndLine, tail.Line = c.AtLine, c.AtLine
	case RangeTask, ScanTask:
		if len(c.At) > 0 && bytes.Equal(c.At, t.To) {
			return nil
		}
		if bytes.Compare(c.At, t.From) <= 0 || !belowBound(c.At, t.To) || len(c.At) > maxKey {
			return ErrBadRange
		}
		head.To, tail.From = c.At, c.At
		head.Uploads, tail.Uploads = splitUploads(t.Uploads, c.At)
	default:
		return invalid("a %s task cannot be split", t.Kind)
	}
	job := clone(s.jobs[t.Job])
	job.forgetAhead(t.ID) // The new task may settle some of those keys.
	s.putTask(head)
	s.addTask(job, tail)
	s.putJob(job)
	if t.Kind == PartsTask {
		s.splitShare(head, tail)
	}
	s.adoptShares(tail)
	s.countCut(job.ID, t.Cut, 1, 0)
	return nil
}
