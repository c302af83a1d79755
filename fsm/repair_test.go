package fsm

import "testing"

// checkAndRepair makes the other job a check of j that has found two wrong objects. It returns the repair,
// which has copied both.
func (s *scene) checkAndRepair() *Job {
	check := s.other
	check.Type, check.State, check.Started, check.Finished = TypeVerify, Failed, 200, 210
	check.Ends, check.Derived, check.Spec = s.job.Ends, &Derived{Job: "j"}, []byte(`{"verify":"checksum"}`)
	check.Counts, check.Classes = Counts{Failed: 2}, map[string]int64{missingClass: 1, differsClass: 1}
	s.entry.Job, s.entry.Left, s.entry.Found = check.ID, 5, &Finding{Began: 200, Failed: segmentsNamed("f")}
	s.job.Check = &Check{Job: check.ID, At: 200, Pass: s.job.Pass, Wrong: 2}
	return &Job{
		ID: "r", Type: TypeCopy, State: Succeeded, Counts: Counts{Copied: 2},
		Derived: &Derived{Job: "j", Check: &CheckRun{Job: check.ID, Finished: 210}},
	}
}

func TestNoteRepair(t *testing.T) {
	type result struct{ checkRepaired, jobDiffers bool }
	var repair *Job
	earlierCheck := func(s *scene, mode string, began int64) {
		s.jobs["e"] = &Job{ID: "e", Type: TypeVerify, Derived: &Derived{Job: "j"}, Spec: []byte(`{"verify":"` + mode + `"}`)}
		s.record.Writers = append(s.record.Writers, Writer{Job: "e", Left: 4, Found: &Finding{Began: began, Failed: segmentsNamed("g")}})
	}
	dispute := func(s *scene) {
		s.watch()
		s.job.Watch.Disputed = true
	}
	given := func(s *scene) { repair = s.checkAndRepair() }
	call := func(s *scene) result {
		s.level = 7
		s.noteRepair(repair)
		return result{s.jobs[s.other.ID].IsRepaired(), s.stored().isKnownToDiffer()}
	}
	resolved, unresolved := result{true, false}, result{false, true}
	checkRule(t, given, call, []ruleCase[result]{
		{"everything was copied", nil, resolved},
		{"the repair failed", func(*scene) { repair.State = Failed }, unresolved},
		{"too few copies", func(*scene) { repair.Counts.Copied = 1 }, unresolved},
		{"an object was kept", func(*scene) { repair.Counts.Filtered = 1 }, unresolved},
		{"the repair was edited", func(*scene) { repair.Generation = 1 }, unresolved},
		{"the job was edited", func(s *scene) { s.job.Generation = 1 }, unresolved},
		{"the check has run again", func(s *scene) { s.other.Finished = 300 }, unresolved},
		{"another check has the ID", func(s *scene) { s.other.Nonce = testNonce }, unresolved},
		{"an unreadable object", func(s *scene) { s.other.Counts.Failed = 3 }, unresolved},
		{"a lost range", func(s *scene) { s.other.TasksLost = 1 }, unresolved},
		{"an extra object", func(s *scene) { s.other.Counts.Extra = 1 }, result{false, false}},
		{"the check of an attempt", func(s *scene) { s.job.Check.Attempt = 1 }, result{true, true}},
		{"a later check failed", func(s *scene) { s.job.Check.Job = "x" }, result{true, true}},
		{"the same check failed before", func(s *scene) { earlierCheck(s, "checksum", 150) }, resolved},
		{"the same check failed meanwhile", func(s *scene) { earlierCheck(s, "checksum", 205) }, result{true, true}},
		{"a stricter check failed before", func(s *scene) { earlierCheck(s, "reread", 150) }, result{true, true}},
		{"a check of metadata failed before", func(s *scene) { earlierCheck(s, "headers", 150) }, result{true, true}},
		{"a watching job", dispute, resolved},
		{"a watching job with a running check", func(s *scene) {
			dispute(s)
			s.jobs["e"] = &Job{ID: "e", Type: TypeVerify, Ends: s.job.Ends, Counts: Counts{Failed: 1}}
		}, result{true, true}},
	})
}

func TestRetryOfACheckForgetsItsRepair(t *testing.T) {
	s := newScene()
	s.noteRepair(s.checkAndRepair())
	check := s.jobs[s.other.ID]
	if got := s.retried(check, RetryJob{At: 300}); check.RepairedBy != "r" || got.RepairedBy != "" {
		t.Errorf("RepairedBy = %q, and %q after a retry; want r, and none", check.RepairedBy, got.RepairedBy)
	}
}

// A finding that stayed would keep the job in doubt after each later repair, once its check is removed.
func TestRepairDropsTheFindingOfItsCheck(t *testing.T) {
	var repair *Job
	call := func(s *scene) int {
		s.noteRepair(repair)
		return len(s.destinations[0].Writers) - 1
	}
	checkRule(t, func(s *scene) { repair = s.checkAndRepair() }, call, []ruleCase[int]{
		{"its own", nil, 0},
		{"of an earlier run", func(s *scene) { s.entry.Found.Began = 50 }, 1},
		{"merged with others", func(s *scene) { s.entry.Found.Failed = nil }, 1},
	})
}
