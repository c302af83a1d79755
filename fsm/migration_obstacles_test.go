package fsm

import "testing"

func TestSourceMayBeMistyped(t *testing.T) {
	given := func(s *scene) {
		s.migrate()
		s.job.Ends.Source, s.job.Totals = onS3("b/typo/"), &Totals{}
	}
	call := func(s *scene) bool { return s.job.SourceMayBeMistyped() }
	checkRule(t, given, call, []ruleCase[bool]{
		{"a prefix", func(s *scene) { s.job.Totals = nil }, true},
		{"a directory", func(s *scene) { s.job.Ends.Source = onServer("file", "/") }, true},
		{"watching", func(s *scene) { s.watch() }, true},
		{"a bucket", func(s *scene) { s.job.Ends.Source = onS3("b/") }, false},
		{"a parent", func(s *scene) { s.job.Buckets = &Buckets{} }, false},
		{"not located", func(s *scene) { s.job.Ends = nil }, false},
		{"running", func(s *scene) { s.job.State = Running }, false},
		{"has objects", func(s *scene) { s.job.Counts.Listed = 1 }, false},
		{"had objects", func(s *scene) { s.job.PrevListed = 1 }, false},
		{"had changes", func(s *scene) { s.job.Totals.ByChanges.Copied = 1 }, false},
		{"delete.allow_empty", func(s *scene) { s.job.Limits.Delete.AllowEmpty = true }, false},
		{"migration.allow_empty", func(s *scene) { s.spec(`{"migration":{"allow_empty":true}}`) }, false},
		{"a copy", func(s *scene) { s.spec(`{}`) }, false},
	})
}

func TestFailingStep(t *testing.T) {
	set := func(s *scene, f *StepFailure) {
		if err := s.setStepFailure(s.job, SetStepFailure{Failure: f}); err != nil {
			t.Fatal(err)
		}
	}
	given := func(s *scene) { s.attempt() }
	call := func(s *scene) bool { return s.stored().FailingStep() != nil }
	checkRule(t, given, call, []ruleCase[bool]{
		{"no record", nil, false},
		{"failing", func(s *scene) { set(s, &StepFailure{Attempt: 95}) }, true},
		{"cleared", func(s *scene) { set(s, nil) }, false},
		{"an earlier attempt", func(s *scene) { set(s, &StepFailure{Attempt: 1}) }, false},
		{"the attempt has ended", func(s *scene) { s.job.Attempt = nil; set(s, &StepFailure{Attempt: 95}) }, false},
	})
}

func TestEndedAttempts(t *testing.T) {
	given := func(s *scene) { s.attempt() }
	call := func(s *scene) int { return len(s.EndedAttempts()) }
	checkRule(t, given, call, []ruleCase[int]{
		{"done", func(s *scene) { s.job.Attempt.Done = true }, 1},
		{"running", func(s *scene) { s.job.State = Running }, 0},
	})
}
