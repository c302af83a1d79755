package fsm

import "testing"

func TestNoteProgress(t *testing.T) {
	type effect struct{ outdated, disputed, gap, finding bool }
	var c AdvanceTask
	differs := func(s *scene) { s.other.Type, c.Counts = TypeVerify, Counts{Failed: 1} }
	given := func(s *scene) {
		s.watch()
		c = AdvanceTask{Counts: Counts{Copied: 1}}
	}
	call := func(s *scene) effect {
		s.noteProgress(s.other, &c)
		w := s.stored().Watch
		return effect{w.Outdated != nil && w.Outdated.Pass == 3, w.Disputed, w.Gap != nil, s.entryOf("o", "to/").Found != nil}
	}
	checkRule(t, given, call, []ruleCase[effect]{
		{"a copy", nil, effect{outdated: true}},
		{"a deletion", func(s *scene) { c.Counts = Counts{Deleted: 1} }, effect{outdated: true}},
		{"a follower's copy", func(s *scene) { s.other = &Job{Owner: "o"} }, effect{outdated: true}},
		{"a failed copy", func(s *scene) { c.Counts = Counts{Failed: 1} }, effect{}},
		{"a check without differences", func(s *scene) { s.other.Type = TypeVerify }, effect{}},
		{"a missing object", func(s *scene) { differs(s) }, effect{outdated: true, disputed: true}},
		{"a corrupt object", func(s *scene) {
			differs(s)
			c.Classes = map[string]int64{"differs": 1}
		}, effect{outdated: true, disputed: true, finding: true}},
		{"the job's own check", func(s *scene) { s.other = s.addJob(CheckID("j"), s.other.Ends); differs(s) }, effect{}},
		{"the same ID at level 3", func(s *scene) {
			s.other, s.level = s.addJob(CheckID("j"), s.other.Ends), 3
			differs(s)
		}, effect{outdated: true, disputed: true}},
		{"the job itself", func(s *scene) { s.other = s.job }, effect{}},
		{"not located", func(s *scene) { s.other.Ends = nil }, effect{}},
		{"the job has left", func(s *scene) { s.own.Left = 1 }, effect{}},
		{"canceled", func(s *scene) { s.job.State = Canceled }, effect{}},
		{"in a cutover", func(s *scene) { s.drain() }, effect{outdated: true, gap: true}},
		{"after the switch", func(s *scene) { s.job.Watch.Cutover.Switched = 1 }, effect{}},
		{"again during the next pass", func(s *scene) {
			s.job.Watch.Outdated, s.job.Watch.Disputed = &Gap{Pass: 2}, true
		}, effect{outdated: true, disputed: true}},
		{"a difference after a write", func(s *scene) {
			differs(s)
			s.job.Watch.Outdated = &Gap{Pass: 3}
		}, effect{outdated: true, disputed: true}},
	})
}
