package fsm

import "testing"

func TestLoadDestinations(t *testing.T) {
	type result struct {
		entries, seen int
		segments      string // of the last entry
		disowned      bool
	}
	var e LoadedEntry
	given := func(s *scene) {
		s.other.Spec = []byte(`{"migration":{"keep_newer":true}}`)
		s.entry.Filled, s.entry.Moved = segmentsNamed("f"), segmentsNamed("m")
		e = LoadedEntry{ID: "x", Seen: Digests{"job": 1}, At: onS3("to/"), Writer: &Writer{Job: "o", Protected: 1}}
	}
	call := func(s *scene) result {
		if s.loadDestinations(LoadDestinations{[]LoadedEntry{e}}) != nil {
			return result{}
		}
		w := s.entryOf("o", "to/")
		return result{len(s.destinations[0].Writers), len(s.seenEntries), namesOf(w.Segments()), w.Disowned}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"an own move keeps its records", func(s *scene) { e.Writer.Moves = true }, result{2, 1, "fm", false}},
		{"a released move", nil, result{2, 1, "f", false}},
		{"an own entry that is gone", func(s *scene) { e.Writer.Left = 1 }, result{2, 1, "fm", false}},
		{"another state's job with the same name", func(s *scene) { s.entry.ID = "y" }, result{2, 1, "fm", false}},
		{"a new entry", func(s *scene) { e.Writer.ID = "x" }, result{3, 1, "", true}},
		{"a changed entry", func(s *scene) { e.Writer.ID, s.entry.ID = "x", "x" }, result{2, 1, "", true}},
		{"no longer shared", func(s *scene) { e.Writer, e.Seen = nil, nil }, result{2, 0, "fm", false}},
		{"an invalid segment", func(s *scene) { e.Writer.Moved = []Segment{{}} }, result{}},
	})
}

func TestPreviewIsBoundByASwitch(t *testing.T) {
	given := func(s *scene) { s.entry.Protected = 300 }
	call := func(s *scene) bool {
		return Preview(s.destinations, s.job, endsAt("from/", "to/")).Guard.ProtectedSince() != 0
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"wrote there before", nil, true},
		{"arrives now", func(s *scene) { s.job.Ends = nil }, false},
	})
}
