package fsm

import (
	"slices"
	"testing"
)

func TestSettleFindingsByACopy(t *testing.T) {
	given := func(s *scene) {
		s.entry.Source, s.entry.Left, s.entry.Found, s.job.Adopted = s.own.Source, 5, &Finding{}, 5
	}
	call := func(s *scene) bool {
		s.settleFindings(s.job)
		return len(s.destinations[0].Writers) == 1
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"a whole pass", nil, true},
		{"a wider pass", func(s *scene) { s.entry.Source, s.record.At = onS3("from/a/"), onS3("to/a/") }, true},
		{"one object", func(s *scene) { s.job.Ends = endsAt("from/a", "to/a") }, false},
		{"another source", func(s *scene) { s.entry.Source = onS3("x/") }, false},
		{"perhaps another machine", func(s *scene) { s.record.At.Machine = "m" }, false},
		{"not located", func(s *scene) { s.job.Ends = nil }, false},
		{"a lost range", func(s *scene) { s.job.TasksLost = 1 }, false},
		{"edited", func(s *scene) { s.job.Generation = 1 }, false},
		{"failed", func(s *scene) { s.job.State = Failed }, false},
		{"found during the pass", func(s *scene) { s.entry.Left = 6 }, false},
		{"a kept object", func(s *scene) { s.job.Counts.Kept = 1 }, false},
		{"a conflict", func(s *scene) { s.job.Counts.Conflicts = 1 }, false},
		{"a filter", func(s *scene) { s.spec(`{"filter":{"exclude":["x"]}}`) }, false},
	})
}

func TestSettleFindingsByACheck(t *testing.T) {
	given := func(s *scene) {
		s.job.Type, s.entry.Left, s.entry.Found = TypeVerify, 5, &Finding{Began: 50, Spec: s.job.specDigest()}
	}
	call := func(s *scene) bool { return s.job.settles(s.entry) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"the same check", nil, true},
		{"new differences", func(s *scene) {
			s.job.Counts.Failed, s.job.Classes = 2, map[string]int64{"missing": 1, "differs": 1}
		}, true},
		{"an unreadable object", func(s *scene) { s.job.Counts.Failed = 1 }, false},
		{"another check", func(s *scene) { s.spec(`{"verify":"size"}`) }, false},
		{"a list that may change", func(s *scene) {
			s.spec(`{"filter":{"keys_from":"l"}}`)
			s.entry.Found.Spec = s.job.specDigest()
		}, false},
		{"the run that made the finding", func(s *scene) { s.entry.Found.Began = 100 }, false},
	})
}

func TestFindingsAfterRecordFinding(t *testing.T) {
	given := func(s *scene) { s.entry.Found = &Finding{Began: 100, Failed: segmentsNamed("f")} }
	call := func(s *scene) int {
		s.recordFinding(s.other)
		return len(s.destinations[0].Writers) - 1
	}
	checkRule(t, given, call, []ruleCase[int]{
		{"the same run", nil, 1},
		{"an earlier run", func(s *scene) { s.entry.Found.Began = 50 }, 2},
		{"another job", func(s *scene) { s.entry.Job = "x" }, 2},
		{"merged findings", func(s *scene) { s.entry.Found.Failed = nil }, 2},
		{"the job's entry as a writer", func(s *scene) { s.entry.Found = nil }, 2},
		{"too many", func(s *scene) {
			s.record.Writers = append(slices.Repeat([]Writer{{Found: &Finding{}}}, maxFindings), *s.own)
		}, 1},
	})
}

func TestAdoptFindings(t *testing.T) {
	given := func(s *scene) { s.entry.Left, s.entry.Found = 5, &Finding{Failed: segmentsNamed("fg")} }
	call := func(s *scene) int {
		s.adoptFindings(s.job)
		return len(s.job.Carried)
	}
	checkRule(t, given, call, []ruleCase[int]{
		{"new", nil, 2},
		{"merged", func(s *scene) { s.entry.Found.Failed = nil }, 1},
		{"adopted before", func(s *scene) { s.job.Adopted = 5 }, 0},
		{"none", func(s *scene) { s.entry.Found = nil }, 0},
		{"a verify job", func(s *scene) { s.job.Type = TypeVerify }, 0},
	})
}
