package fsm

import (
	"fmt"
	"testing"
)

// A remote has pointed at the servers old, s3 and new. The result counts the peers of the first and the last.
func TestPeers(t *testing.T) {
	given := func(s *scene) {
		s.links.Changes = []AddressChange{{"r", "old", "s3"}, {"r", "s3", "new"}}
		s.entry.Source, s.entry.Protected = onServer("old", "to/"), 1
	}
	call := func(s *scene) [2]int {
		c := s.carrier()
		return [2]int{len(c.peers("old")), len(c.peers("new"))}
	}
	checkRule(t, given, call, []ruleCase[[2]int]{
		{"migrated from the first to the second", nil, [2]int{0, 1}},
		{"migrated from the first to the last", func(s *scene) { s.record.At.Server = "new" }, [2]int{1, 1}},
		{"only copied", func(s *scene) { s.entry.Protected = 0 }, [2]int{2, 2}},
		{"a copy of a switch", func(s *scene) { s.entry.Origin = "x" }, [2]int{2, 2}},
		{"to another path", func(s *scene) { s.entry.Source.Path = []byte("x/") }, [2]int{2, 2}},
		{"from another server", func(s *scene) { s.entry.Source.Server = "x" }, [2]int{2, 2}},
	})
}

func TestNewAliases(t *testing.T) {
	given := func(s *scene) {
		s.links.Changes = []AddressChange{{"r", "old", "a"}, {"r", "a", "s3"}, {"q", "b", "old"}, {"p", "x", "y"}}
		s.entry.Source.Server, s.entry.Protected = "old", 1
	}
	call := func(s *scene) string {
		c := s.carrier()
		c.addAliases()
		return fmt.Sprint(c.Records[0].Writers[1].Aliases)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"all addresses but the destination", nil, "[a b]"},
		{"a former address of the destination", func(s *scene) {
			s.entry.Via = []Location{onServer("a", "to/")}
		}, "[b]"},
		{"no switch", func(s *scene) { s.entry.Protected = 0 }, "[]"},
	})
}

func TestMirroredActivity(t *testing.T) {
	given := func(s *scene) {
		s.links.Changes = []AddressChange{{"r", "s3", "new"}}
		s.entry.Moves, s.other.Limits.Move = true, true
	}
	call := func(s *scene) string {
		c := s.carrier()
		c.Mirror()
		var all []Activity
		for _, w := range destinations(c.Records).writersAt(new(onServer("new", "to/"))) {
			all = append(all, w.Activity)
		}
		return fmt.Sprintf("%q", all)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"ended with nothing moved", nil, `[]`},
		{"removed", func(s *scene) { s.formerMove() }, `[""]`},
		{"running", func(s *scene) { s.other.State = Running }, `["busy"]`},
		{"watching", func(s *scene) { s.other.Watch, s.other.Limits.Watch.Source = &Watch{}, WatchAuto }, `["idle"]`},
		{"from the other address", func(s *scene) {
			s.other.State, s.entry.Source = Running, onServer("new", "to/")
		}, `[]`},
		{"a copy is not mirrored", func(s *scene) { s.formerMove(); s.entry.Origin = "x" }, `[]`},
	})
}

func TestLinksEqual(t *testing.T) {
	call := func(s *scene) bool { return s.links.Equal(Links{}) }
	checkRule(t, nil, call, []ruleCase[bool]{
		{"empty", nil, true},
		{"a change", func(s *scene) { s.links.Changes = []AddressChange{{}} }, false},
		{"a version", func(s *scene) { s.links.Mirrored = []string{"v"} }, false},
	})
}
