package destinations

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// scene is an exchange of one entry. Both sides and the base agree that it is the job's own, and has a cutover.
type scene struct {
	exchange
	contents        contents
	inState, record *fsm.Writer // nil if that side lacks the entry
	own, wanted     bool
}

func newScene() *scene {
	w := fsm.Writer{ID: "e", Job: "j", Source: at("from/a/"), Left: 1, Disowned: true, Protected: 9}
	s := &scene{contents: contents{ID: 7}, inState: new(w), record: new(w), own: true, wanted: true}
	s.seen = map[string]fsm.Digests{recordKey: {"id": 7}, "e": digestsOf(&w)}
	return s
}

// merge runs the exchange, and describes each thing that it has done.
func (s *scene) merge(t *testing.T) string {
	if s.inState != nil {
		e := entry{Writer: *s.inState, at: at("to/")}
		if !s.own {
			e.stored = e.Writer
		}
		s.state = map[string]entry{"e": e}
	}
	if s.record != nil {
		s.contents.put(&entry{Writer: *s.record, at: at("to/")})
	}
	published := false
	s.wants = func(*entry) bool { return s.wanted }
	s.publishing = func(*fsm.Writer) error {
		published = true
		return nil
	}
	loads, err := s.run(&s.contents)
	must(t, err)
	var done []string
	if published {
		done = append(done, "publish "+factsOf(entriesIn(s.contents.Destinations)["e"].Writer))
	}
	for _, load := range loads {
		if load.Writer != nil {
			done = append(done, "load "+factsOf(*load.Writer))
			if (load.Writer.ID == "") != s.own {
				t.Errorf("run() loads an entry with the ID %q, want one only for another job's entry", load.Writer.ID)
			}
		}
		switch {
		case load.ID == recordKey:
			done = append(done, "new ID")
		case load.Seen == nil:
			done = append(done, "no base")
		default:
			done = append(done, "new base")
		}
	}
	return strings.Join(done, ", ")
}

// factsOf lists the fields of an entry that are numbers or strings, apart from its identity.
func factsOf(w fsm.Writer) string {
	w.ID, w.Job, w.Source, w.Left, w.Disowned = "", "", fsm.Location{}, 0, false
	text, _ := json.Marshal(w)
	return strings.ReplaceAll(string(text), `"`, "")
}

// ruleCase changes the facts of a scene, and states what a rule must then return.
type ruleCase[R comparable] struct {
	name   string
	change func(*scene) // may be nil
	want   R
}

// checkRule runs each case on a new scene: first given, which may be nil, then the case's change, then call.
func checkRule[R comparable](t *testing.T, given func(*scene), call func(*scene) R, cases []ruleCase[R]) {
	t.Helper()
	for _, c := range cases {
		s := newScene()
		if given != nil {
			given(s)
		}
		if c.change != nil {
			c.change(s)
		}
		if got := call(s); got != c.want {
			t.Errorf("%s: %s = %+v, want %+v", c.name, strings.TrimPrefix(t.Name(), "Test"), got, c.want)
		}
	}
}

func TestMergeOfAnOwnEntry(t *testing.T) {
	call := func(s *scene) string { return s.merge(t) }
	checkRule(t, nil, call, []ruleCase[string]{
		{"no change", nil, ""},
		{"the first cutover", func(s *scene) { s.record, s.seen = nil, nil }, "publish {protected:9}, new base, new ID"},
		{"an ordinary job", func(s *scene) { s.record, s.seen, s.inState.Protected = nil, nil, 0 }, ""},
		{"changed in the state", func(s *scene) { s.inState.Brought = 2 }, "publish {protected:9,brought:2}, new base"},
		{"aborted in the state", func(s *scene) { s.inState.Protected = 0 }, "publish {}, no base"},
		{"released in the record", func(s *scene) { s.record = nil }, "load {}, no base"},
		{"different fields have changed", func(s *scene) {
			s.inState.Brought, s.record = 2, nil
		}, "publish {brought:2}, load {brought:2}, new base"},
		{"the state wins a conflict", func(s *scene) {
			s.inState.Protected, s.record.Protected = 1, 2
		}, "publish {protected:1}, new base"},
		{"gone from both", func(s *scene) { s.inState, s.record = nil, nil }, "no base"},
		{"the record has folded its segments", func(s *scene) { s.record.Filled = []fsm.Segment{{Lines: 1}} }, ""},
		{"released after a rebuild", func(s *scene) {
			s.contents, s.record = contents{ID: 8, Rebuilt: s.seen}, nil
		}, "load {}, no base, new ID"},
		{"known to be unchanged", func(s *scene) {
			s.unchanged, s.record = map[string]entry{"e": {Writer: *s.inState, at: at("to/")}}, nil
		}, ""},
		{"changed since the last exchange", func(s *scene) {
			s.unchanged, s.inState.Protected = map[string]entry{}, 1
		}, "publish {protected:1}, new base"},
	})
}

func TestMergeOfAnotherJobsEntry(t *testing.T) {
	given := func(s *scene) { s.own = false }
	call := func(s *scene) string { return s.merge(t) }
	checkRule(t, given, call, []ruleCase[string]{
		{"new", func(s *scene) { s.inState, s.seen["e"] = nil, nil }, "load {protected:9}, new base"},
		{"new and of no concern", func(s *scene) { s.inState, s.seen["e"], s.wanted = nil, nil, false }, ""},
		{"new in a rebuilt record", func(s *scene) {
			s.inState, s.seen, s.contents.Rebuilt = nil, nil, s.seen
		}, "load {protected:9}, new base, new ID"},
		{"a loaded entry stays current", func(s *scene) {
			s.record.Protected, s.wanted = 1, false
		}, "load {protected:1}, new base"},
		{"released", func(s *scene) { s.record = nil }, "load {}, no base"},
		{"removed by this job", func(s *scene) { s.inState = nil }, "publish {}, no base"},
		{"a running move", func(s *scene) {
			s.record.Activity = fsm.MoveBusy
		}, "load {protected:9,activity:busy}, new base"},
		{"a killed move", func(s *scene) { s.record.Activity, s.killed = fsm.MoveBusy, map[string]bool{"e": true} }, ""},
		{"missing from a rebuilt record", func(s *scene) {
			s.contents, s.record, s.seen = contents{ID: 8, Rebuilt: s.seen}, nil, nil
		}, "publish {protected:9}, new base, new ID"},
	})
}

func TestSegmentsOfAnOwnEntry(t *testing.T) {
	one := []fsm.Segment{{}}
	given := func(s *scene) {
		s.inState = &fsm.Writer{
			Filled: one, MoveActivity: fsm.MoveActivity{Sightings: one},
			MovedRecords: fsm.MovedRecords{Moved: one, Unsettled: one}, Found: &fsm.Finding{Failed: one},
		}
	}
	call := func(s *scene) int {
		w := withSegmentsOf(*s.record, s.inState)
		return len(w.Segments())
	}
	checkRule(t, given, call, []ruleCase[int]{
		{"released and settled", nil, 2},
		{"a move", func(s *scene) { s.record.Moves = true }, 4},
		{"a finding", func(s *scene) { s.record.Found = &fsm.Finding{} }, 3},
	})
}
