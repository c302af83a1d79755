package fsm

import (
	"fmt"
	"strings"
	"testing"
)

// carrier returns a Carrier for the scene's records.
func (s *scene) carrier() *Carrier {
	jobs := func() []*Job { return s.AllJobs("") }
	return &Carrier{Records: s.destinations, Links: s.links, Index: s.index, Complete: s.Complete, Jobs: jobs}
}

// formerMove makes o a removed move.
func (s *scene) formerMove() {
	s.entry.Left, s.entry.Moves, s.entry.Moved = 1, true, segmentsNamed("m")
}

// copiesIn describes the entries that a Carrier has made.
func copiesIn(records []*Destination) string {
	var all []string
	for _, d := range records {
		for _, w := range d.Writers {
			if w.Origin != "" {
				all = append(all, fmt.Sprintf("%s:%s from %s:%s", d.At.Server, d.At.Path, w.Source.Server, w.Source.Path))
			}
		}
	}
	return strings.Join(all, ", ")
}

func TestInheritTwice(t *testing.T) {
	var from, to string
	given := func(s *scene) {
		s.formerMove()
		from, to = "to/", "new/"
	}
	call := func(s *scene) string {
		c := s.carrier()
		for range 2 {
			c.Inherit(new(onS3(from)), new(onS3(to)))
		}
		return copiesIn(c.Records)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"moved objects", nil, "s3:new/ from s3:other/"},
		{"a part", func(s *scene) { from = "to/a/" }, "s3:new/ from s3:other/a/"},
		{"a released part", func(s *scene) { from, s.entry.ReleasedMoves = "to/a/", pathsOf("a/") }, ""},
		{"sightings", func(s *scene) {
			s.entry.Moves, s.entry.Sightings = false, s.entry.Moved
		}, "s3:new/ from s3:other/"},
		{"copied objects", func(s *scene) { s.entry.Moves = false }, ""},
		{"into a subdirectory", func(s *scene) { to = "to/a/" }, "s3:to/a/ from s3:other/"},
		{"objects that have been there before", func(s *scene) {
			s.entry.Via = []Location{onS3("to/")}
		}, "s3:new/ from s3:other/"},
		{"from one object", func(s *scene) { from = "to/a" }, ""},
		{"to one object", func(s *scene) { to = "new/a" }, ""},
	})
}

func TestRelocate(t *testing.T) {
	given := func(s *scene) {
		s.formerMove()
		s.job.Ends.Moved = []Move{{From: []byte("to/"), To: []byte("new/")}}
	}
	call := func(s *scene) string {
		c := s.carrier()
		c.Relocate(s.job.Ends)
		return copiesIn(c.Records)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"newly moved", nil, "s3:new/ from s3:other/"},
		{"the switch has followed", func(s *scene) {
			s.destinations = s.destinations.with(new(onS3("new/")), []Writer{{Protected: 1}})
		}, ""},
	})
}

func TestUpgradeCarries(t *testing.T) {
	given := func(s *scene) {
		s.formerMove()
		s.job.Ends, s.other.Ends = endsAt("to/", "new/"), nil
	}
	call := func(s *scene) string {
		c := s.carrier()
		c.Upgrade()
		return copiesIn(c.Records)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"a copy", nil, ""},
		{"a migration", func(s *scene) { s.migrate() }, "s3:new/ from s3:other/"},
		{"the switch of a removed job", func(s *scene) {
			s.destinations = s.destinations.with(new(onS3("new/")), []Writer{{Source: onS3("to/"), Protected: 1}})
		}, "s3:new/ from s3:other/"},
	})
}

func TestArriveCarries(t *testing.T) {
	given := func(s *scene) {
		s.formerMove()
		s.migrate()
	}
	call := func(s *scene) string {
		s.arrive(s.job, endsAt("to/", "new/"), 300)
		return copiesIn(s.destinations)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"a migration", nil, "s3:new/ from s3:other/"},
		{"a copy", func(s *scene) { s.spec(`{}`) }, ""},
		{"a local job", func(s *scene) { s.seenEntries = map[string]Digests{"x": nil} }, ""},
		{"level 4", func(s *scene) { s.level = 4 }, ""},
	})
}

func TestFollowARemote(t *testing.T) {
	var was, now string
	given := func(s *scene) { was, now, s.entry.Protected, s.entry.Source.Server = "s3", "new", 1, "old" }
	call := func(s *scene) string {
		c := s.carrier()
		c.Follow(Address{"r", was}, Address{"r", now})
		return copiesIn(c.Records)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"a switch", nil, "new:to/ from old:other/"},
		{"a switch within the server", func(s *scene) { s.entry.Source.Server = "s3" }, "new:to/ from new:other/"},
		{"moved objects", func(s *scene) { s.formerMove(); s.entry.Protected = 0 }, "new:to/ from old:other/"},
		{"ordinary copies", func(s *scene) { s.entry.Protected = 0 }, ""},
		{"an unknown address", func(s *scene) { now = "" }, ""},
		{"another server", func(s *scene) { was = "x" }, ""},
		{"a copy does not return", func(s *scene) {
			s.entry.Origin, s.entry.Via = "x", []Location{onServer("new", "to/")}
		}, "s3:to/ from old:other/"},
		{"a copy follows to a known address", func(s *scene) {
			s.entry.Origin, s.links.Changes = "x", []AddressChange{{"q", "s3", "new"}}
		}, "new:to/ from old:other/, s3:to/ from old:other/"},
	})
}

func TestEarlierSources(t *testing.T) {
	given := func(s *scene) { s.entry.Protected = 300 }
	call := func(s *scene) int { return len(s.carrier().earlierSources(&s.record.At, s.entry)) }
	checkRule(t, given, call, []ruleCase[int]{
		{"wrote before", nil, 1},
		{"already known", func(s *scene) { s.entry.Earlier = []Location{s.own.Source} }, 1},
		{"released", func(s *scene) { s.entry.Earlier, s.entry.Exempt = []Location{s.own.Source}, []string{"j"} }, 0},
		{"arrived later", func(s *scene) { s.job.Arrived = 400 }, 0},
		{"wrote elsewhere", func(s *scene) { s.job.Ends = endsAt("from/", "x/") }, 0},
		{"only read", func(s *scene) { s.job.Type = TypeVerify }, 0},
	})
}

func TestRefreshACopy(t *testing.T) {
	type result struct {
		segments         string
		released, reread bool
	}
	var copied Writer
	var direct bool
	given := func(s *scene) {
		s.formerMove()
		s.entry.ReleasedMoves = pathsOf("a/")
		copied, direct = Writer{Left: 9, Moves: true, MovedRecords: MovedRecords{Moved: s.entry.Moved}}, true
	}
	call := func(s *scene) result {
		s.entry.refresh(&copied, direct)
		return result{namesOf(s.entry.Segments()), s.entry.ReleasedMoves != nil, s.entry.Left == 9}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"unchanged", nil, result{"m", true, false}},
		{"the move ran again", func(s *scene) { copied.Moved = segmentsNamed("no") }, result{"no", false, true}},
		{"an indirect copy only adds", func(s *scene) {
			copied.Moved, direct = segmentsNamed("n"), false
		}, result{"mn", false, true}},
		{"the original was released", func(s *scene) {
			copied.Moves, copied.Moved = false, nil
		}, result{"m", true, false}},
		{"new sightings", func(s *scene) { copied.Sightings = segmentsNamed("s") }, result{"ms", true, true}},
		{"a switch", func(s *scene) {
			copied.Protected, copied.Filled = 1, segmentsNamed("f")
		}, result{"fm", true, true}},
		{"an indirect switch", func(s *scene) {
			copied.Protected, copied.Filled, direct = 1, segmentsNamed("f"), false
		}, result{"m", true, false}},
	})
}
