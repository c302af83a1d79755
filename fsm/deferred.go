package fsm

// checkDeferred rejects deferred lines that could not be those of the task.
func checkDeferred(t *Task, c *AdvanceTask) error {
	copies := t.Kind == ListTask && !t.Delete && !t.Move
	switch {
	case c.Deferred == nil:
		return nil
	case !copies, t.Changes != nil:
		return invalid("only a list task that copies or verifies may defer keys")
	case c.Deferred.Manifest, c.Deferred.Lines > c.ToLine-c.FromLine:
		return invalid("the deferred keys must be a plain segment with some of the advanced lines")
	}
	return checkSegment(c.Deferred)
}

// addDeferredTask creates the task for the keys that t has deferred, if there are any.
func (s *State) addDeferredTask(job *Job, t *Task, c *AdvanceTask) {
	if c.Deferred == nil {
		return
	}
	s.addTask(job, &Task{
		Kind: ListTask, Segment: c.Deferred, EndLine: c.Deferred.Lines, Retry: t.Retry, NotBefore: c.At,
		Grants: t.Grants - 1, // The holder has not worked on these keys, but earlier holders may have.
	})
}
