package fsm

import "bytes"

// Each key has one writer at a time, and is counted once. A command about a task is accepted only with the
// epoch of its current lease, and an advance only if it begins at the task's current lower bound.

// mayAssign reports whether a task, which may be nil, can be leased to a node now.
func (s *State) mayAssign(t *Task, node string) bool {
	switch {
	case t == nil, t.Leased(): // The leader chose it in an earlier state.
		return false
	case node == "", len(node) > maxName:
		return false
	}
	return s.jobs[t.Job].State == Running && !s.MustWait(t)
}

// leasedTask returns the task that a worker's command refers to. It returns ErrNoTask if the task
// does not exist, and ErrStaleEpoch if the worker no longer holds the lease.
func (s *State) leasedTask(id, epoch uint64) (*Task, error) {
	t := s.tasks[id]
	switch {
	case t == nil:
		return nil, ErrNoTask
	case !t.Leased() || t.Epoch != epoch:
		return nil, ErrStaleEpoch
	default:
		return t, nil
	}
}

// checkBounds validates the range of an AdvanceTask against the task's range. repeat is true if the
// command was already applied, in which case it must not be counted again.
func checkBounds(t *Task, c *AdvanceTask) (repeat bool, err error) {
	if t.byLine() {
		return checkLines(t, c)
	}
	if !bytes.Equal(c.From, t.From) {
		if !c.Done && bytes.Equal(c.To, t.From) && bytes.Compare(c.From, c.To) < 0 {
			return true, nil
		}
		return false, ErrStaleFrom
	}
	if c.Done {
		return false, errUnless(bytes.Equal(c.To, t.To), ErrBadRange)
	}
	forward := bytes.Compare(c.To, c.From) > 0
	inRange := len(t.To) == 0 || bytes.Compare(c.To, t.To) <= 0
	return false, errUnless(forward && inRange && len(c.To) <= maxKey, ErrBadRange)
}

func checkLines(t *Task, c *AdvanceTask) (repeat bool, err error) {
	if c.FromLine != t.Line {
		if !c.Done && c.ToLine == t.Line && c.FromLine < c.ToLine {
			return true, nil
		}
		return false, ErrStaleFrom
	}
	if c.Done {
		return false, errUnless(c.ToLine == t.EndLine, ErrBadRange)
	}
	return false, errUnless(c.ToLine > c.FromLine && c.ToLine <= t.EndLine, ErrBadRange)
}

// Writes returns the keys that a task of a pass may still write or delete. ok is false if there are
// none.
func (t *Task) Writes() (keys KeyRange, ok bool) {
	switch t.Kind {
	case RangeTask:
		return KeyRange{t.From, t.To}, true
	case ListTask: // Only a list cut has bounds.
		return KeyRange{t.Segment.From, t.Segment.To}, !t.Move
	default:
		return KeyRange{}, t.Kind == FinishTask
	}
}

// conflicts reports whether a task of a pass may write one of the changed keys.
func (c *Changes) conflicts(t *Task) bool {
	keys, ok := t.Writes()
	if !ok || t.ID <= c.After {
		return false
	}
	return belowBound(keys.From, c.Keys.To) && belowBound(c.Keys.From, keys.To)
}

// WaitsForChanges reports whether a pending task must not be assigned yet, because an older task of
// its job's follower may write the same key.
func (s *State) WaitsForChanges(t *Task) bool {
	if t.Changes != nil || !s.jobs[t.Job].Limits.Watch.Enabled() {
		return false
	}
	for other := range s.TasksOf(FollowerID(t.Job)) {
		if other.Changes != nil && other.Changes.conflicts(t) {
			return true
		}
	}
	return false
}
