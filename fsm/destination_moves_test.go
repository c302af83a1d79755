package fsm

import "testing"

func TestActivityOf(t *testing.T) {
	given := func(s *scene) { s.job.Limits.Move = true }
	call := func(s *scene) Activity {
		s.noteMover(s.job)
		s.updateMovers()
		return s.entryOf("j", "to/").Activity
	}
	checkRule(t, given, call, []ruleCase[Activity]{
		{"ended", nil, MoveStopped},
		{"running", func(s *scene) { s.job.State = Running }, MoveBusy},
		{"waiting for events", func(s *scene) { s.watch(); s.follower() }, MoveIdle},
		{"applying changes", func(s *scene) { s.watch(); s.follower().Unfinished = 1 }, MoveBusy},
		{"edited into a copy", func(s *scene) { s.noteMover(s.job); s.job.Limits.Move = false }, ""},
		{"removed", func(s *scene) { delete(s.jobs, "j") }, ""},
		{"level 4", func(s *scene) { s.level = 4 }, ""},
	})
}

func TestGuardAgainstAMove(t *testing.T) {
	waited := &Guard{Moving: Spans{{}}}
	given := func(s *scene) { s.entry.Moves, s.entry.Activity, s.entry.Source = true, MoveIdle, s.own.Source }
	call := func(s *scene) string { return s.restrictions() }
	checkRule(t, given, call, []ruleCase[string]{
		{"idle", nil, "moved"},
		{"busy", func(s *scene) { s.entry.Activity = MoveBusy }, "moved moving"},
		{"both watch", func(s *scene) { s.watch() }, "moved moving"},
		{"the pass has not had to wait", func(s *scene) { s.job.State = Running }, "moved"},
		{"the pass has had to wait", func(s *scene) { s.job.State, s.job.Guard = Running, waited }, "moved moving"},
		{"that pass has ended", func(s *scene) { s.job.Guard = waited }, "moved"},
		{"released", func(s *scene) { s.entry.Moves = false }, ""},
		{"released here", func(s *scene) {
			s.entry.ReleasedMoves, s.job.Ends = pathsOf("b/"), endsAt("from/b/", "to/b/")
		}, ""},
		{"inherited through this migration", func(s *scene) { s.migrate(); s.entry.Via = []Location{s.own.Source} }, ""},
		{"a migration from elsewhere", func(s *scene) { s.migrate() }, "moved"},
		{"a sync from the same place", func(s *scene) { s.entry.Via = []Location{s.own.Source} }, "moved"},
		{"now a copy", func(s *scene) { s.entry.Activity, s.entry.Moved = "", segmentsNamed("m") }, "moved shared"},
		{"expired without records", func(s *scene) { s.entry.Activity, s.entry.Left = "", 1 }, "moved shared"},
		{"expired with records", func(s *scene) {
			s.entry.Activity, s.entry.Left, s.entry.Moved = "", 1, segmentsNamed("m")
		}, "moved"},
		{"removed with nothing moved", func(s *scene) {
			s.entry.Activity, s.entry.Left, s.entry.Disowned = "", 1, true
		}, ""},
	})
}

func TestGuardMovingSince(t *testing.T) {
	given := func(s *scene) {
		s.entry.Moves, s.entry.Activity, s.entry.BusySince = true, MoveBusy, 20
		s.job.Guard = &Guard{Moving: Spans{{}}, MovingSince: 10}
	}
	call := func(s *scene) int64 { return s.guard().MovingSince }
	checkRule(t, given, call, []ruleCase[int64]{
		{"a new wait", nil, 20},
		{"a watching job keeps waiting", func(s *scene) { s.watch() }, 10},
	})
}

func TestKeepSightings(t *testing.T) {
	var c AdvanceTask
	given := func(s *scene) { c = AdvanceTask{Counts: Counts{Sighted: 1}, Audit: segment('a', 1)} }
	call := func(s *scene) string {
		s.keepSightings(s.job, &c)
		return namesOf(s.stored().Sightings)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"a pass", nil, "a"},
		{"a follower", func(s *scene) { s.job = s.follower() }, "a"},
		{"no sighting", func(s *scene) { c.Counts.Sighted = 0 }, ""},
		{"no records", func(s *scene) { c.Audit = nil }, ""},
	})
}

func TestKeepMovedChanges(t *testing.T) {
	call := func(s *scene) string {
		s.keepMovedChanges(s.job, segmentsNamed("c"))
		return namesOf(s.job.Moved)
	}
	checkRule(t, nil, call, []ruleCase[string]{
		{"a copy", nil, ""},
		{"a move", func(s *scene) { s.moved() }, "c"},
		{"level 4", func(s *scene) { s.moved(); s.level = 4 }, ""},
	})
}
