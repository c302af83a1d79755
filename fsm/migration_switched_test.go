package fsm

import "testing"

func TestExpectsApplications(t *testing.T) {
	given := func(s *scene) {
		s.migrate()
		s.watch()
		s.job.Watch.Cutover = Cutover{Stage: CutoverComparing, Stopped: 1, Ready: 2, Switched: 3}
	}
	call := func(s *scene) bool { return s.expectsApplications(s.job) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"the final comparison", nil, true},
		{"not confirmed", func(s *scene) { s.job.Watch.Cutover.Switched = 0 }, false},
		{"a later pass", func(s *scene) { s.job.Watch.Cutover.Stage = CutoverDone }, false},
		{"a later pass behind a gate", func(s *scene) {
			s.job.Watch.Cutover.Stage, s.job.Watch.Cutover.Gate = CutoverDone, &Gate{}
		}, true},
		{"no migration", func(s *scene) { s.spec(`{}`) }, false},
		{"no longer watching", func(s *scene) { s.job.Limits = JobLimits{} }, false},
		{"level 4", func(s *scene) { s.level = 4 }, false},
	})
}

func TestLateCopies(t *testing.T) {
	given := func(s *scene) {
		s.switched()
		s.job.Started, s.job.FollowsSwitch, s.job.Counts.Copied = 300, true, 1
		s.job.Past = []PastPass{{Started: 100, Copied: 100}, {Started: 250, Copied: 10}}
	}
	call := func(s *scene) int64 { return s.job.LateCopies() }
	checkRule(t, given, call, []ruleCase[int64]{
		{"the passes since the switch", nil, 11},
		{"an ordinary pass", func(s *scene) { s.job.FollowsSwitch = false }, 1},
		{"no pass since", func(s *scene) { s.job.Started = 200 }, 0},
		{"no switch", func(s *scene) { s.job.Watch = nil }, 0},
	})
}
