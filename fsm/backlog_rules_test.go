package fsm

import "testing"

func TestNextPassTrustsTimes(t *testing.T) {
	given := func(s *scene) { s.job.PassClock = 100 }
	call := func(s *scene) bool {
		start, _, _ := s.job.passWindow(s.level)
		return start != 0
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"succeeded", nil, true},
		{"a conflict", func(s *scene) { s.job.Counts.Conflicts = 1 }, false},
		{"a conflict at level 4", func(s *scene) { s.job.Counts.Conflicts, s.level = 1, 4 }, true},
		{"a conflict without a source", func(s *scene) {
			s.job.Counts.Conflicts, s.job.Counts.ExtraConflicts = 1, 1
		}, true},
		{"a conflict of histories", func(s *scene) {
			s.job.Counts.Conflicts, s.job.Survey = 1, &Survey{Mode: ModeHistories}
		}, true},
		{"restarted", func(s *scene) { s.job.State = Pending }, false},
		{"a queued child", func(s *scene) { s.job.State, s.job.Held = Pending, &Held{} }, true},
		{"unchecked objects", func(s *scene) { s.job.Unseen = true }, false},
	})
}

func TestEditWithdrawsTrust(t *testing.T) {
	const follow = `{"source":{"url":"file:///a?links=follow"}}`
	call := func(s *scene) bool {
		s.refilter(s.other, s.job)
		return s.job.Unseen
	}
	checkRule(t, nil, call, []ruleCase[bool]{
		{"priority", func(s *scene) { s.spec(`{"priority":1}`) }, false},
		{"filter", func(s *scene) { s.spec(`{"filter":{"exclude":["x"]}}`) }, true},
		{"list", func(s *scene) { s.spec(`{"list":"eA=="}`) }, true},
		{"compare", func(s *scene) { s.spec(`{"compare":"size"}`) }, true},
		{"archived", func(s *scene) { s.spec(`{"archived":"skip"}`) }, true},
		{"update", func(s *scene) { s.spec(`{"update":true}`) }, true},
		{"versions", func(s *scene) { s.spec(`{"versions":"all"}`) }, true},
		{"at", func(s *scene) { s.spec(`{"at":1}`) }, true},
		{"record_md5", func(s *scene) { s.spec(`{"record_md5":true}`) }, true},
		{"links", func(s *scene) { s.spec(follow) }, true},
		{"links at level 1", func(s *scene) { s.spec(follow); s.level = 1 }, false},
		{"level 0", func(s *scene) { s.spec(`{"update":true}`); s.level = 0 }, false},
		{"an unreadable spec", func(s *scene) { s.spec(`[]`) }, true},
		{"an unreadable old spec", func(s *scene) { s.other.Spec = nil }, true},
	})
}

func TestBacklogOfTasks(t *testing.T) {
	var task *Task
	var ends bool
	given := func(s *scene) { task, ends = s.task(s.job, Task{Kind: RangeTask, Grants: 1}), true }
	call := func(s *scene) int { return len(s.backlog(s.job, ends)) }
	checkRule(t, given, call, []ruleCase[int]{
		{"interrupted", nil, 1},
		{"never assigned", func(s *scene) { task.Grants = 0 }, 0},
		{"keeps running", func(s *scene) { ends = false }, 0},
		{"a retry", func(s *scene) { task.Grants, task.Retry = 0, true }, 1},
		{"deletions", func(s *scene) { task.Delete = true }, 0},
		{"a move", func(s *scene) { task.Move = true }, 0},
		{"parts", func(s *scene) { task.Kind = PartsTask }, 0},
		{"finishing", func(s *scene) { task.Kind = FinishTask }, 0},
		{"a verify job", func(s *scene) { s.job.Type = TypeVerify }, 0},
		{"and a lost range", func(s *scene) { s.job.LostRanges = []LostRange{{}} }, 2},
		{"and lost deletions", func(s *scene) { s.job.LostRanges = []LostRange{{Task: Task{Delete: true}}} }, 1},
		{"and an unrecorded range", func(s *scene) { s.job.TasksLost = 1 }, 2},
	})
}

func TestKeptAfterAPass(t *testing.T) {
	const gone, filtered, shifting = -1, `{"filter":{"exclude":["x"]}}`, `{"filter":{"keys_from":"l"}}`
	var u BacklogEntry
	given := func(s *scene) { u = BacklogEntry{From: []byte("k")} }
	call := func(s *scene) int {
		s.job.Carried = []BacklogEntry{u}
		for _, next := range s.backlog(s.job, true) {
			if next.From != nil {
				return next.Kept
			}
		}
		return gone
	}
	checkRule(t, given, call, []ruleCase[int]{
		{"checked", func(s *scene) { s.spec(filtered) }, gone},
		{"an interrupted pass", func(s *scene) { s.job.State = Canceled }, 0},
		{"a lost range", func(s *scene) { s.job.TasksLost = 1 }, 0},
		{"a list that may change", func(s *scene) { s.spec(shifting) }, keptIdle},
		{"that list at level 1", func(s *scene) { s.spec(shifting); s.level = 1 }, gone},
		{"due in the next pass", func(s *scene) { u.Kept = keptNext }, keptNow},
		{"kept and checked", func(s *scene) { u.Kept = keptNow }, gone},
		{"kept at level 1", func(s *scene) { u.Kept, s.level = keptNow, 1 }, keptIdle},
		{"kept and filtered", func(s *scene) { s.spec(filtered); u.Kept = keptNow }, keptIdle},
		{"a repaired finding", func(s *scene) { u.Verified = &Rekey{} }, gone},
		{"a finding and a kept object", func(s *scene) { u.Verified, s.job.Counts.Kept = &Rekey{}, 1 }, keptNow},
		{"a finding and a conflict", func(s *scene) { u.Verified, s.job.Counts.Conflicts = &Rekey{}, 1 }, keptNow},
		{"a conflict without a finding", func(s *scene) { s.job.Counts.Conflicts = 1 }, gone},
	})
}

func TestNextDoubts(t *testing.T) {
	given := func(s *scene) {
		s.spec(`{"update":true}`)
		s.job.Carried, s.other.Spec = []BacklogEntry{{Kept: keptIdle}}, s.job.Spec
	}
	call := func(s *scene) int { return len(s.job.NextDoubts(nil, s.other.Spec)) }
	checkRule(t, given, call, []ruleCase[int]{
		{"the same options", nil, 0},
		{"stricter options", func(s *scene) { s.other.Spec = []byte(`{}`) }, 1},
	})
}

func TestBacklogEntryWithin(t *testing.T) {
	if later := (BacklogEntry{Since: 1, Window: 1, Ended: 1}); !later.within(BacklogEntry{}) {
		t.Error("within(an earlier entry for the same keys) = false, want true")
	}
	key := []byte("k")
	for _, v := range []BacklogEntry{
		{Since: 1}, {Window: 1}, {Ended: 1}, {Segment: key}, {Line: 1}, {EndLine: 1}, {From: key}, {To: key},
		{Failed: true}, {Verified: &Rekey{}},
	} {
		if (BacklogEntry{}).within(v) {
			t.Errorf("within(%+v) = true, want false", v)
		}
	}
}
