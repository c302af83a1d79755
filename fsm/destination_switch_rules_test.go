package fsm

import "testing"

func TestGuardAgainstASwitch(t *testing.T) {
	given := func(s *scene) { s.entry.Protected, s.job.Arrived = 50, 60 }
	call := func(s *scene) string { return s.restrictions() }
	checkRule(t, given, call, []ruleCase[string]{
		{"an application", nil, ""},
		{"a migration", func(s *scene) { s.migrate() }, "protected shared"},
		{"a forgotten job", func(s *scene) { s.entry.Source = onS3("from/x/") }, "protected retired"},
		{"a forgotten migration", func(s *scene) {
			s.migrate()
			s.entry.Source = onS3("from/x/")
		}, "protected retired shared"},
		{"forgotten, and partly released", func(s *scene) {
			s.entry.Source, s.entry.Released = onS3("from/x/"), pathsOf("b/")
		}, "protected retired shared"},
		{"a renamed source", func(s *scene) {
			s.entry.SourceInode, s.job.Ends.SourceInode = "i", "i"
		}, "protected retired"},
		{"its own switch from another source", func(s *scene) {
			s.own.Protected, s.own.Source = 50, onS3("x/")
		}, "protected retired"},
		{"an earlier writer", func(s *scene) { s.job.Arrived = 40 }, "earlier protected"},
		{"earlier, and also fully bound", func(s *scene) {
			s.job.Arrived, s.own.Protected = 40, 50
		}, "protected retired"},
		{"earlier than two switches", func(s *scene) { s.job.Arrived, *s.own = 40, *s.entry }, "earlier protected"},
		{"an earlier writer at another address", func(s *scene) {
			s.entry.Earlier = []Location{s.own.Source}
		}, "earlier protected"},
		{"a copied switch names its earlier writers", func(s *scene) { s.job.Arrived, s.entry.Origin = 40, "x" }, ""},
		{"a switch without a source", func(s *scene) { s.entry.Source = Location{} }, "earlier protected"},
		{"the old source at level 4", func(s *scene) { s.entry.Source, s.level = s.own.Source, 4 }, "protected retired"},
		{"the old source at level 3", func(s *scene) { s.entry.Source, s.level = s.own.Source, 3 }, "protected"},
		{"another source at level 4", func(s *scene) { s.level = 4 }, "protected shared"},
		{"a migration between two waves", func(s *scene) {
			s.migrate()
			s.entry.Waves = []Wave{{At: 70, Only: pathsOf("a/")}}
		}, "protected shared"},
		{"the key was switched again", func(s *scene) {
			s.entry.Released = pathsOf("a/")
			s.entry.noteWave(70)
			s.entry.Released = nil
		}, "earlier protected"},
		{"other keys were switched again", func(s *scene) {
			s.entry.Waves = []Wave{{At: 70, Released: pathsOf("b/")}}
		}, "earlier"},
	})
}

func TestArrivesAt(t *testing.T) {
	call := func(s *scene) bool { return s.job.arrivesAt(s.other.Ends) }
	checkRule(t, nil, call, []ruleCase[bool]{
		{"the same destination", nil, false},
		{"the first pass", func(s *scene) { s.job.Ends = nil }, true},
		{"another bucket", func(s *scene) { s.other.Ends.Destination = onS3("x/") }, true},
		{"a moved directory", func(s *scene) { s.other.Ends.Destination = onServer("file", "/x/") }, false},
	})
}

func TestRetiredInodes(t *testing.T) {
	call := func(s *scene) int { return len(RetiredInodes(s.destinations, &s.record.At)) }
	checkRule(t, nil, call, []ruleCase[int]{
		{"none", nil, 0},
		{"one", func(s *scene) { s.entry.SourceInode = "i" }, 1},
	})
}
