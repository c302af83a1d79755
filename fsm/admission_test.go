package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
)

// guard returns the Guard that the records give j, which is never nil.
func (s *scene) guard() *Guard { return cmp.Or(s.destinations.guardOf(s.job, s.level), &Guard{}) }

// restrictions names the parts of j's guard that apply to the key a/key.
func (s *scene) restrictions() string {
	g := s.guard()
	applies := map[string]bool{
		"protected": g.Protected.JobOf("a/key") != "",
		"shared":    g.KeepReason("a/key") != "",
		"selected":  g.Selected.JobOf("a/key") != "",
		"moving":    g.Moving.JobOf("a/key") != "",
		"moved":     g.Moved,
		"retired":   g.Retired,
		"earlier":   g.Earlier,
	}
	maps.DeleteFunc(applies, func(_ string, ok bool) bool { return !ok })
	return strings.Join(slices.Sorted(maps.Keys(applies)), " ")
}

func TestGuardAmong(t *testing.T) {
	ends := map[string]*Ends{"a": endsAt("a/", "to/"), "b": endsAt("b/", "to/"), "c": endsAt("c/", "x/"), "d": nil}
	for job, want := range map[string]bool{"a": true, "c": false, "d": false} {
		if got := GuardAmong(job, ends); (got != nil) != want {
			t.Errorf("GuardAmong(%s) = %+v, want a guard: %t", job, got, want)
		}
	}
}

func TestGuardAgainstAnotherWriter(t *testing.T) {
	const excluded = `{"delete":{"excluded":true}}`
	call := func(s *scene) string { return s.restrictions() }
	checkRule(t, nil, call, []ruleCase[string]{
		{"another source", nil, "shared"},
		{"another source at level 4", func(s *scene) { s.level = 4 }, "shared"},
		{"disowned", func(s *scene) { s.entry.Disowned = true }, ""},
		{"disowned at level 4", func(s *scene) { s.entry.Disowned, s.level = true, 4 }, ""},
		{"the same source", func(s *scene) { s.entry.Source = s.own.Source }, ""},
		{"the same path on another server", func(s *scene) { s.entry.Source = onServer("gs", "from/") }, "shared"},
		{"delete.excluded", func(s *scene) { s.spec(excluded); s.entry.Source = s.own.Source }, "selected"},
		{"delete.excluded at level 3", func(s *scene) {
			s.spec(excluded)
			s.entry.Source, s.level = s.own.Source, 3
		}, ""},
		{"it copies more", func(s *scene) { s.job.Ends = endsAt("other/x/", "to/x/") }, ""},
		{"it copies a directory of the job", func(s *scene) {
			s.entry.Source, s.record.At = onS3("from/a/"), onS3("to/a/")
		}, "shared"},
		{"it copies an object of the job", func(s *scene) {
			s.entry.Source, s.record.At = onS3("from/a/key"), onS3("to/a/key")
		}, ""},
		{"it copies another object", func(s *scene) {
			s.entry.Source, s.record.At = onS3("from/x"), onS3("to/a/key")
		}, "shared"},
		{"it writes other keys", func(s *scene) { s.record.At = onS3("to/b/") }, ""},
		{"it writes longer keys", func(s *scene) { s.record.At = onS3("to/a/key/x/") }, ""},
		{"a move with records", func(s *scene) { s.entry.Moves, s.entry.Activity = true, MoveStopped }, "moved"},
		{"switched", func(s *scene) { s.entry.Protected = 1 }, ""},
		{"switched at level 4", func(s *scene) { s.entry.Protected, s.level = 1, 4 }, "protected shared"},
		{"the key is switched", func(s *scene) { s.entry.Protected, s.entry.Only = 1, pathsOf("a/") }, ""},
		{"other keys are switched", func(s *scene) { s.entry.Protected, s.entry.Only = 1, pathsOf("b/") }, "shared"},
		{"within a switched part", func(s *scene) {
			s.entry.Protected, s.entry.Only, s.job.Ends = 1, pathsOf("b/"), endsAt("from/", "to/b/c/")
		}, ""},
		{"beside a switched part", func(s *scene) {
			s.entry.Protected, s.entry.Only, s.job.Ends = 1, pathsOf("a/"), endsAt("from/", "to/b/")
		}, "shared"},
	})
}

func TestGuardAgainstAMoveBelowLevel5(t *testing.T) {
	given := func(s *scene) { s.level, s.entry.Moves, s.entry.Source = 4, true, s.own.Source }
	call := func(s *scene) string { return s.restrictions() }
	checkRule(t, given, call, []ruleCase[string]{
		{"the same source", nil, "moved shared"},
		{"another source", func(s *scene) { s.entry.Source = onS3("x/") }, "moved shared"},
		{"the same source at level 3", func(s *scene) { s.level = 3 }, "moved shared"},
		{"another source at level 3", func(s *scene) { s.level, s.entry.Source = 3, onS3("x/") }, "shared"},
		{"a copy", func(s *scene) { s.entry.Moves = false }, ""},
		{"released", func(s *scene) {
			s.entry.ReleasedMoves, s.job.Ends = pathsOf("b/"), endsAt("from/b/", "to/b/")
		}, ""},
		{"removed without moving anything", func(s *scene) { s.entry.Disowned = true }, ""},
		{"removed during a pass", func(s *scene) { s.entry.Disowned, s.entry.Moving = true, true }, "moved shared"},
		{"removed after a pass", func(s *scene) { s.entry.Disowned, s.entry.Moved = true, segmentsNamed("m") }, "moved"},
	})
}

func TestGuardAccounted(t *testing.T) {
	given := func(s *scene) { s.own.Accounted, s.entry.Wrote, s.entry.Source = 10, 20, s.own.Source }
	call := func(s *scene) int64 { return s.guard().Accounted }
	checkRule(t, given, call, []ruleCase[int64]{
		{"a later migration from the same source", nil, 20},
		{"from another source", func(s *scene) { s.entry.Source = onS3("x/") }, 10},
		{"no pass has compared all keys", func(s *scene) { s.own.Accounted = 0 }, 0},
	})
}

func TestProtectsAll(t *testing.T) {
	call := func(s *scene) bool { return s.job.Guard.ProtectsAll([]byte("a/b/")) }
	checkRule(t, nil, call, []ruleCase[bool]{
		{"no guard", nil, false},
		{"a parent", func(s *scene) { s.job.Guard = &Guard{Protected: Spans{{Prefix: []byte("a/")}}} }, true},
		{"a sibling", func(s *scene) { s.job.Guard = &Guard{Protected: Spans{{Prefix: []byte("b/")}}} }, false},
		{"a released part", func(s *scene) {
			s.job.Guard = &Guard{Protected: Spans{{Except: pathsOf("a/b/c")}}}
		}, false},
	})
}

func TestSpansAfterAddingOne(t *testing.T) {
	var list Spans
	var span Span
	given := func(s *scene) { list, span = Spans{{Prefix: []byte("a/")}}, Span{Prefix: []byte("a/b/")} }
	call := func(s *scene) int { return len(list.with(span)) }
	checkRule(t, given, call, []ruleCase[int]{
		{"covered", nil, 1},
		{"covered with an exception", func(s *scene) { list[0].Except = pathsOf("a/b/") }, 2},
		{"other keys", func(s *scene) { span.Prefix = []byte("b/") }, 2},
		{"all keys", func(s *scene) { span = Span{} }, 1},
		{"almost all keys", func(s *scene) { span = Span{Except: pathsOf("a/")} }, 2},
		{"too many", func(s *scene) { list, span.Prefix = slices.Repeat(list, maxSpans), []byte("b/") }, 1},
	})
}

func TestLeasesAfterAdmit(t *testing.T) {
	given := func(s *scene) {
		s.task(s.job, Task{Node: "n", Epoch: 7})
		s.task(s.follower(), Task{Node: "n", Epoch: 7})
	}
	call := func(s *scene) int {
		s.admitAround(&s.record.At)
		return s.TaskCounts("j").Leased + s.TaskCounts(FollowerID("j")).Leased
	}
	checkRule(t, given, call, []ruleCase[int]{
		{"the job only copies", nil, 2},
		{"the job deletes", func(s *scene) {
			s.job.Limits.Delete.Apply, s.follower().Limits.Delete.Apply = true, true
		}, 0},
		{"a cutover", func(s *scene) { s.entry.Protected = 300 }, 0},
		{"the same guard", func(s *scene) { s.job.Limits.Delete.Apply, s.job.Guard = true, s.guard() }, 2},
	})
}

func TestFilledAfterAdmit(t *testing.T) {
	given := func(s *scene) {
		s.job.Audit, s.own.Filled, s.entry.Protected = segmentsNamed("b"), segmentsNamed("a"), 300
	}
	call := func(s *scene) string {
		s.admit(s.job)
		return namesOf(s.entryOf("j", "to/").Filled)
	}
	checkRule(t, given, call, []ruleCase[string]{
		{"still protected", nil, "a"},
		{"newly protected", func(s *scene) { s.own.Filled = nil }, "b"},
		{"released", func(s *scene) { s.entry.Protected = 0 }, ""},
	})
}

func TestFollowerMayDeleteAfterAnEdit(t *testing.T) {
	given := func(s *scene) { s.task(s.follower(), Task{Changes: &Changes{MayDelete: true}}) }
	call := func(s *scene) bool {
		s.revokeChanges(s.follower())
		return s.tasks[1].Changes.MayDelete
	}
	checkRule(t, given, call, []ruleCase[bool]{
		{"one task", nil, false},
		{"beside a move", func(s *scene) { s.task(s.follower(), Task{Move: true}) }, false},
	})
}

func TestOtherWriters(t *testing.T) {
	call := func(s *scene) string {
		ids, busy := s.OtherWriters(s.job)
		return fmt.Sprint(ids, busy)
	}
	checkRule(t, nil, call, []ruleCase[string]{
		{"at rest", nil, "[o]"},
		{"running", func(s *scene) { s.other.State = Running }, "[o]o"},
		{"applying changes", func(s *scene) { s.task(s.addJob(FollowerID("o"), nil), Task{Node: "n"}) }, "[o]o"},
		{"removed", func(s *scene) { s.entry.Left = 1 }, "[]"},
		{"the job does not write", func(s *scene) { s.job.Type = TypeVerify }, "[]"},
	})
}
