package fsm

import "testing"

func TestAddMoveTask(t *testing.T) {
	type result struct{ tasks, folders, unsettled int }
	var task Task
	var c AdvanceTask
	takeOver := func() { task, c.Counts = Task{Move: true, Grants: 2}, Counts{Unmoved: 1} }
	given := func(s *scene) {
		s.job.Limits.Move, s.own.Moves = true, true
		task, c = Task{}, AdvanceTask{Counts: Counts{Copied: 1}, Audit: segment('a', 1)}
	}
	call := func(s *scene) result {
		s.addMoveTask(s.job, &task, &c)
		return result{s.job.Unfinished, len(s.job.Folders), len(s.entryOf("j", "to/").Unsettled)}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"copied", nil, result{tasks: 1}},
		{"skipped", func(s *scene) { c.Counts = Counts{Skipped: 1} }, result{tasks: 1}},
		{"failed", func(s *scene) { c.Counts = Counts{Failed: 1} }, result{}},
		{"no records", func(s *scene) { c.Audit = nil }, result{}},
		{"a copy job", func(s *scene) { s.job.Limits.Move = false }, result{}},
		{"the check of a move", func(s *scene) { s.job.Type = TypeVerify }, result{}},
		{"folders wait", func(s *scene) { c.Folders = c.Audit }, result{tasks: 1, folders: 1}},
		{"a follower's folders do not", func(s *scene) { s.job, c.Folders = s.follower(), c.Audit }, result{tasks: 1}},
		{"a takeover left an object", func(s *scene) { takeOver() }, result{unsettled: 1}},
		{"those records are known", func(s *scene) {
			takeOver()
			s.own.Unsettled = segmentsNamed("a")
		}, result{unsettled: 1}},
		{"the first owner left it", func(s *scene) { takeOver(); task.Grants = 1 }, result{}},
		{"a takeover of a copy", func(s *scene) { takeOver(); task.Move = false }, result{}},
		{"a takeover moved all", func(s *scene) { takeOver(); c.Counts = Counts{Moved: 1} }, result{}},
		{"a takeover without records", func(s *scene) { takeOver(); c.Audit = nil }, result{}},
		{"a takeover after a release", func(s *scene) {
			takeOver()
			s.own.Moves, s.entry.Moves = false, true
		}, result{}},
		{"a takeover at level 3", func(s *scene) { takeOver(); s.level = 3 }, result{}},
		{"a takeover before the job is located", func(s *scene) { takeOver(); s.job.Ends = nil }, result{}},
	})
}

func TestUnsettled(t *testing.T) {
	const handoff = `{"move":{"handoff":true}}`
	var task *Task
	given := func(s *scene) {
		s.job.Limits.Move, s.job.Audit = true, segmentsNamed("a")
		task = s.task(s.job, Task{Move: true, Segment: segment('t', 1)})
	}
	call := func(s *scene) string { return namesOf(s.unsettled(s.job.ID)) }
	checkRule(t, given, call, []ruleCase[string]{
		{"not begun", nil, ""},
		{"begun", func(s *scene) { task.Grants = 1 }, "t"},
		{"a copy task", func(s *scene) { s.spec(handoff); task.Move, task.Grants = false, 1 }, ""},
		{"a handoff", func(s *scene) { s.spec(handoff) }, "t"},
		{"a handoff at level 4", func(s *scene) { s.spec(handoff); s.level = 4 }, ""},
		{"a follower's records", func(s *scene) { s.job.Owner = "o" }, "a"},
		{"the follower of a copy", func(s *scene) { s.spec(handoff); s.job.Owner, s.job.Limits.Move = "o", false }, ""},
	})
}

func TestUnansweredWritesOfAnAdvance(t *testing.T) {
	var task Task
	given := func(s *scene) {
		task, s.job.Unanswered = Task{Kind: ListTask}, []Unanswered{{Keys: *segment('u', 1), Until: 301, Pass: 100}}
	}
	call := func(s *scene) string { return namesOf(s.rememberUnanswered(s.job, &task, &AdvanceTask{At: 300})) }
	checkRule(t, given, call, []ruleCase[string]{
		{"another list of the pass", nil, ""},
		{"a range", func(s *scene) { task.Kind = RangeTask }, "u"},
		{"a retry", func(s *scene) { task.Retry = true }, "u"},
		{"two retries", func(s *scene) { task.Retry, s.job.Unanswered[0].Pass = true, 0 }, "u"},
		{"a follower", func(s *scene) { s.job = s.follower(); s.job.Started = 100 }, "u"},
		{"an earlier pass", func(s *scene) { s.job.Started = 250 }, "u"},
		{"expired", func(s *scene) { task.Retry, s.job.Unanswered[0].Until = true, 300 }, ""},
	})
}

func TestLeavesObjects(t *testing.T) {
	given := func(s *scene) {
		s.job.Limits.Move, s.job.Counts = true, Counts{Copied: 1, Skipped: 1, Moved: 1, Unmoved: 1}
	}
	call := func(s *scene) bool { return s.job.leavesObjects() }
	checkRule(t, given, call, []ruleCase[bool]{
		{"one is left", nil, true},
		{"all were moved", func(s *scene) { s.job.Counts.Moved = 2 }, false},
		{"one stays on purpose", func(s *scene) { s.job.Counts.Stayed = 1 }, false},
		{"one was kept", func(s *scene) { s.job.Counts.Moved, s.job.Counts.Kept = 2, 1 }, true},
		{"the watch has it", func(s *scene) { s.job.Live = true }, false},
		{"a child's watch has it", func(s *scene) { s.job.Buckets = &Buckets{} }, false},
		{"a failed parent", func(s *scene) { s.job.Buckets, s.job.State = &Buckets{}, Failed }, true},
		{"running", func(s *scene) { s.job.State = Running }, false},
		{"a copy", func(s *scene) { s.job.Limits.Move = false }, false},
	})
}

func TestReasonAfterEndMoves(t *testing.T) {
	call := func(s *scene) string {
		s.job.endMoves()
		return s.job.Reason
	}
	checkRule(t, nil, call, []ruleCase[string]{
		{"one", func(s *scene) { s.job.Counts.Unmoved = 1 }, "1 object was not deleted from the source"},
		{"after a failure", func(s *scene) {
			s.job.Counts.Unmoved, s.job.State, s.job.Reason = 2, Failed, "x"
		}, "x; 2 objects were not deleted from the source"},
	})
}
