package destinations

import (
	"slices"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// The entry is that of a job from from/a/ to to/a/.
func TestConcerns(t *testing.T) {
	var e entry
	var l fsm.Location
	moved := func() { e.Moves, e.Moved = true, []fsm.Segment{{}} }
	given := func(s *scene) {
		e, l = entry{Writer: fsm.Writer{Source: at("from/a/")}, at: at("to/a/")}, at("elsewhere/")
	}
	call := func(s *scene) bool { return e.concerns(l) }
	checkRule(t, given, call, []ruleCase[bool]{
		{"the destination", func(s *scene) { l = at("to/") }, true},
		{"elsewhere", func(s *scene) { moved(); e.Bucket, e.Protected = &fsm.Bucket{}, 1 }, false},
		{"the source of a copy", func(s *scene) { l = at("from/") }, false},
		{"the source of a move", func(s *scene) { moved(); l = at("from/") }, true},
		{"the source of a running move", func(s *scene) { moved(); l, e.Activity = at("from/"), fsm.MoveBusy }, false},
		{"the same bucket", func(s *scene) { l = at("to/b/") }, false},
		{"the same managed bucket", func(s *scene) { l, e.Bucket = at("to/b/"), &fsm.Bucket{} }, true},
		{"the same switched bucket", func(s *scene) { l, e.Protected = at("to/b/"), 1 }, true},
		{"the original of a managed bucket", func(s *scene) { l, e.Bucket = at("from/b/"), &fsm.Bucket{} }, true},
		{"the server of that original", func(s *scene) { l, e.Bucket, e.at.Server = at(""), &fsm.Bucket{}, "gs" }, true},
		{"another directory", func(s *scene) { l.Server, e.at.Server = "file", "file" }, false},
		{"another switched directory", func(s *scene) { l.Server, e.at.Server, e.Protected = "file", "file", 1 }, true},
		{"a directory and a switched bucket", func(s *scene) { l.Server, e.Protected = "file", 1 }, false},
	})
}

func TestSharedForm(t *testing.T) {
	type result struct {
		brought              int64
		moving, busy, filled bool
	}
	var w fsm.Writer
	var j fsm.Job
	var ended bool
	given := func(s *scene) {
		w, ended = fsm.Writer{
			MovedRecords: fsm.MovedRecords{Moving: true},
			MoveActivity: fsm.MoveActivity{Activity: fsm.MoveBusy}, Filled: []fsm.Segment{{}},
		}, false
		j = fsm.Job{State: fsm.Running, Counts: fsm.Counts{Listed: 5}}
		j.Limits.Delete.Brought = 2
	}
	call := func(s *scene) result {
		got := sharedForm(w, &j, ended)
		return result{got.Brought, got.Moving, got.Activity != "", got.Filled != nil}
	}
	checkRule(t, given, call, []ruleCase[result]{
		{"running with an inherited baseline", nil, result{2, true, true, true}},
		{"running with a saved baseline", func(s *scene) { w.Brought = 3 }, result{3, true, true, true}},
		{"interrupted", func(s *scene) { ended = true }, result{7, true, false, true}},
		{"an interrupted copy", func(s *scene) { ended, w.Moving = true, false }, result{7, false, false, true}},
		{"finished", func(s *scene) { ended, j.State = true, fsm.Succeeded }, result{2, false, false, true}},
		{"paused", func(s *scene) { w.Activity = fsm.MoveStopped }, result{2, true, false, true}},
		{"another job's entry", func(s *scene) { ended, w.ID, w.Left = true, "e", 5 }, result{0, true, true, false}},
	})
}

func TestStoredFormIsMoving(t *testing.T) {
	given := func(s *scene) { s.record.Moving = true }
	call := func(s *scene) bool { return storedForm(*s.record, s.inState).Moving }
	checkRule(t, given, call, []ruleCase[bool]{
		{"a former move", nil, true},
		{"a former copy", func(s *scene) { s.record.Moving = false }, false},
		{"a current move", func(s *scene) { s.inState.Left = 0 }, false},
	})
}

func TestPutKeepsOtherEntries(t *testing.T) {
	var c contents
	for id, path := range map[string]string{"a": "to/", "b": "to/", "c": "to/x/"} {
		for range 2 {
			c.put(&entry{Writer: fsm.Writer{ID: id, Protected: 1}, at: at(path)})
		}
	}
	var got []int
	for _, d := range c.Destinations {
		got = append(got, len(d.Writers))
	}
	if want := []int{2, 1}; !slices.Equal(got, want) {
		t.Errorf("put() leaves records with %v entries, want %v", got, want)
	}
}
