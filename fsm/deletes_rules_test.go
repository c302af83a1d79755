package fsm

import "testing"

// selectForDeletion makes j a sync whose pass has selected 10 of 100 objects, which is exactly its limit.
func (s *scene) selectForDeletion() {
	s.spec(`{"delete":{"mode":"apply"}}`)
	s.job.Limits.Delete = DeleteLimits{Apply: true, Max: 10, Percent: 10}
	s.job.Counts, s.job.ToDelete = Counts{Skipped: 90, Held: 90, Extra: 10, ToDelete: 10}, []Segment{*segment('d', 10)}
}

func TestBeginDeletes(t *testing.T) {
	given := func(s *scene) { s.selectForDeletion() }
	call := func(s *scene) bool { return s.beginDeletes(s.job, 200) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"at the limits", nil, true},
		{"over max", func(s *scene) { s.job.Limits.Delete.Max = 9 }, false},
		{"over max_share", func(s *scene) { s.job.Limits.Delete.Percent = 9.9 }, false},
		{"within the allowance", func(s *scene) {
			s.job.Limits.Delete.Percent, s.job.Limits.Delete.Allowance = 1, 10
		}, true},
		{"the allowance does not lift max", func(s *scene) {
			s.job.Limits.Delete.Max, s.job.Limits.Delete.Allowance = 9, 10
		}, false},
		{"earlier copies do not count", func(s *scene) { s.job.Limits.Delete.Brought = 1 }, false},
		{"a restored baseline", func(s *scene) { s.job.Limits.Delete.MaxHeld = 99 }, false},
		{"recent deletions count", func(s *scene) { s.watch(); s.job.Deletions = []HourCount{{Objects: 1}} }, false},
		{"mode plan", func(s *scene) { s.job.Limits.Delete.Apply = false }, false},
		{"approved", func(s *scene) {
			s.job.Limits.Delete, s.job.Approved = DeleteLimits{}, s.job.DeletionReview()
		}, true},
		{"another list was approved", func(s *scene) { s.job.Limits.Delete.Max, s.job.Approved = 9, "x" }, false},
		{"begun before", func(s *scene) { s.job.Deleting = 1 }, false},
		{"a failure", func(s *scene) { s.job.Counts.Failed = 1 }, false},
		{"a copy waits for a deletion", func(s *scene) {
			s.job.Counts.Failed, s.job.Classes = 1, map[string]int64{BlockedClass: 1}
		}, true},
		{"a changing object", func(s *scene) { s.job.Counts.Changed = 1 }, true},
		{"a changing object at level 7", func(s *scene) { s.job.Counts.Changed, s.level = 1, 7 }, false},
		{"a lost range", func(s *scene) { s.job.TasksLost = 1 }, false},
		{"an empty source", func(s *scene) { s.job.Counts.Skipped = 0 }, false},
		{"everything was filtered", func(s *scene) { s.job.Counts.Skipped, s.job.Counts.Filtered = 0, 1 }, false},
		{"everything has vanished", func(s *scene) { s.job.Counts.Skipped, s.job.Counts.Vanished = 0, 1 }, false},
		{"allow_empty", func(s *scene) { s.job.Counts.Skipped, s.job.Limits.Delete.AllowEmpty = 0, true }, true},
		{"a migration", func(s *scene) { s.migrate() }, true},
		{"a migration with a conflict", func(s *scene) { s.migrate(); s.job.Counts.Conflicts = 1 }, false},
		{"a conflict under a cutover", func(s *scene) {
			s.migrate()
			s.job.Counts.Conflicts, s.job.Guard = 1, &Guard{Protected: Spans{{}}}
		}, true},
		{"an incomplete list", func(s *scene) { s.job.ToDelete[0].Lines = 9 }, false},
	})
}

func TestSparesAll(t *testing.T) {
	given := func(s *scene) {
		s.selectForDeletion()
		s.job.Counts.Failed = 1
	}
	call := func(s *scene) bool { return s.job.SparesAll() != "" }
	checkRule(t, given, call, []ruleCase[bool]{
		{"a failure", nil, true},
		{"nothing to delete", func(s *scene) { s.job.Counts.ToDelete = 0 }, false},
		{"already deleting", func(s *scene) { s.job.Deleting = 1 }, false},
	})
}

func TestRetryBlocked(t *testing.T) {
	given := func(s *scene) {
		s.job.Counts.Failed, s.job.Classes, s.job.Failed = 1, map[string]int64{BlockedClass: 1}, segmentsNamed("f")
	}
	call := func(s *scene) bool { return s.retryBlocked(s.job, 200) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"only blocked keys", nil, true},
		{"no failure", func(s *scene) { s.job.Counts.Failed, s.job.Classes = 0, nil }, false},
		{"another failure", func(s *scene) { s.job.Counts.Failed = 2 }, false},
		{"a lost range", func(s *scene) { s.job.TasksLost = 1 }, false},
		{"retried before", func(s *scene) { s.job.Retried = 1 }, false},
		{"no list of keys", func(s *scene) { s.job.Failed = nil }, false},
	})
}

// The pass has listed 50 new objects and reported 20 copies, and the follower has made 3.
func TestBroughtAfterAPass(t *testing.T) {
	given := func(s *scene) { s.job.Counts, s.job.Followed = Counts{Listed: 50, Copied: 20}, 3 }
	call := func(s *scene) int64 { return s.job.heldUntilNow(s.level).Brought }
	checkRule(t, given, call, []ruleCase[int64]{
		{"a plain copy", nil, 0},
		{"an interrupted copy", func(s *scene) { s.job.State = Paused }, 0},
		{"a copy with a lost range", func(s *scene) { s.job.TasksLost = 1 }, 0},
		{"nothing to delete", func(s *scene) { s.job.Limits.Delete.Apply = true }, 0},
		{"deletions were refused", func(s *scene) { s.job.Counts.ToDelete = 1 }, 23},
		{"refused, and only the follower copied", func(s *scene) { s.job.Counts = Counts{ToDelete: 1} }, 3},
		{"deletions were made", func(s *scene) { s.job.Counts.ToDelete, s.job.Deleting = 1, 1 }, 0},
		{"a sync with a lost range", func(s *scene) { s.job.Limits.Delete.Apply, s.job.TasksLost = true, 1 }, 23},
		{"paused", func(s *scene) { s.job.Limits.Delete.Apply, s.job.State = true, Paused }, 53},
		{"canceled after finding a deletion", func(s *scene) { s.job.Counts.ToDelete, s.job.State = 1, Canceled }, 53},
		{"running with pending deletions", func(s *scene) {
			s.job.Limits.Delete.Brought, s.job.State = 100, Running
		}, 153},
		{"paused between passes", func(s *scene) {
			s.job.Limits.Delete.Apply, s.job.State, s.job.Ended = true, Paused, 200
		}, 0},
		{"paused during a retry", func(s *scene) {
			s.job.Limits.Delete.Apply, s.job.State, s.job.Ended, s.job.Retried = true, Paused, 200, 300
		}, 53},
		{"pending deletions", func(s *scene) { s.job.Limits.Delete.Brought = 100 }, 123},
		{"pending, and only the follower copied", func(s *scene) {
			s.job.Limits.Delete.Brought, s.job.Counts = 100, Counts{}
		}, 103},
		{"pending at level 1", func(s *scene) { s.job.Limits.Delete.Brought, s.level = 100, 1 }, 100},
		{"extra objects", func(s *scene) { s.job.Counts.Extra = 1 }, 0},
		{"extra objects at level 1", func(s *scene) { s.job.Counts.Extra, s.level = 1, 1 }, 23},
		{"the same in a later pass", func(s *scene) { s.job.Counts.Extra, s.job.Counts.Held, s.level = 1, 1, 1 }, 0},
	})
}

func TestMaxHeldAfterARestore(t *testing.T) {
	given := func(s *scene) {
		s.selectForDeletion()
		s.job.Limits.Delete.Restored = true
	}
	call := func(s *scene) int64 { return s.job.HeldUntilNow().MaxHeld }
	checkRule(t, given, call, []ruleCase[int64]{
		{"the first restore", nil, 100},
		{"a higher cap", func(s *scene) { s.job.Limits.Delete.MaxHeld = 200 }, 100},
		{"a lower cap", func(s *scene) { s.job.Limits.Delete.MaxHeld = 50 }, 50},
	})
}

func TestBroughtAfterEndDeletes(t *testing.T) {
	given := func(s *scene) { s.job.Limits.Delete.Apply, s.job.Limits.Delete.Brought = true, 5 }
	call := func(s *scene) int64 {
		s.job.endDeletes(s.level)
		return s.job.Limits.Delete.Brought
	}
	checkRule(t, given, call, []ruleCase[int64]{
		{"no extra objects", nil, 0},
		{"filtered extra objects", func(s *scene) { s.job.Counts.Extra = 1 }, 5},
		{"deletions were made", func(s *scene) { s.job.Counts.Extra, s.job.Deleting = 1, 1 }, 0},
		{"failed", func(s *scene) { s.job.State = Failed }, 5},
		{"a plain copy", func(s *scene) { s.job.Limits.Delete.Apply = false }, 5},
	})
}
