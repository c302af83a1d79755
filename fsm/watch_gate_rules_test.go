package fsm

import (
	"strings"
	"testing"
)

func TestEachGateStepAtEachStage(t *testing.T) {
	const no, same = "rejected", "unchanged"
	gate := &Gate{Attempt: "a"}
	steps := []GateStep{GateCompare, GatePrepare, GateHeld, GateDecide, GateSwitched, GateAbort, GateLapsed}
	for _, c := range []struct {
		name string
		was  Cutover
		want []string // for each step
	}{
		{"no cutover", Cutover{},
			[]string{"gap", "preparing", no, no, no, same, same}},
		{"another attempt", Cutover{Gate: &Gate{Attempt: "b"}, Stage: CutoverDraining, Drained: 1},
			[]string{no, no, no, no, no, same, same}},
		{"preparing", Cutover{Gate: gate, Stage: CutoverPreparing, Drained: 1},
			[]string{no, same, "draining", no, no, "", no}},
		{"holding", Cutover{Gate: gate, Stage: CutoverDraining},
			[]string{no, same, same, no, no, "", no}},
		{"drained", Cutover{Gate: gate, Stage: CutoverDraining, Drained: 1},
			[]string{no, same, same, "ready protected", no, "", no}},
		{"decided", Cutover{Gate: gate, Stage: CutoverReady, Ready: 2},
			[]string{no, same, same, same, "comparing gap", no, "gap"}},
		{"switched", Cutover{Gate: gate, Stage: CutoverComparing, Ready: 2, Switched: 3},
			[]string{no, same, same, same, same, no, no}},
	} {
		for i, step := range steps {
			s := newScene()
			s.watch()
			s.job.Watch.Cutover = c.was
			if got := s.cutoverAfter(s.stepGate(s.job, StepGate{Step: step, Gate: *gate, At: 300})); got != c.want[i] {
				t.Errorf("%s: stepGate(%s) leaves %q, want %q", c.name, step, got, c.want[i])
			}
		}
	}
}

func TestPrepareGate(t *testing.T) {
	var c StepGate
	long := strings.Repeat("x", maxName+1)
	given := func(s *scene) {
		s.watch()
		c = StepGate{Step: GatePrepare, Gate: Gate{Attempt: "a"}, At: 300}
	}
	call := func(s *scene) error { return sentinel(s.stepGate(s.job, c)) }
	checkRule(t, given, call, []ruleCase[error]{
		{"in sync", nil, nil},
		{"no time", func(s *scene) { c.At = 0 }, ErrInvalid},
		{"no ID", func(s *scene) { c.Gate.Attempt = "" }, ErrInvalid},
		{"a long ID", func(s *scene) { c.Gate.Attempt = long }, ErrInvalid},
		{"a long address", func(s *scene) { c.Gate.Servers = []string{long} }, ErrInvalid},
		{"many addresses", func(s *scene) { c.Gate.Servers = make([]string, MaxGateServers+1) }, ErrInvalid},
		{"not watching", func(s *scene) { s.job.Watch = nil }, ErrJobState},
		{"comparing without watching", func(s *scene) { s.job.Watch, c.Step = nil, GateCompare }, ErrJobState},
		{"in a pass", func(s *scene) { s.job.State = Running }, ErrJobState},
		{"a gap", func(s *scene) { s.job.Watch.Gap = &Gap{} }, ErrJobState},
		{"no events", func(s *scene) { s.job.Watch.Feed.State = FeedPolling }, ErrJobState},
		{"min_age", func(s *scene) { s.spec(`{"filter":{"min_age":{"nanos":1}}}`) }, sentinel(ErrCutoverMinAge)},
	})
}

func TestGateMayHold(t *testing.T) {
	given := func(s *scene) {
		s.drain()
		s.job.Watch.Cutover.Stage, s.job.Watch.Cutover.Gate = CutoverPreparing, &Gate{}
		s.job.Attempt = &Attempt{Began: 210, Watched: true}
	}
	call := func(s *scene) error { return s.stepGate(s.job, StepGate{Step: GateHeld, At: 300}) }
	checkRule(t, given, call, []ruleCase[error]{
		{"prepared", nil, nil},
		{"installing settings", func(s *scene) { s.job.State = Running }, ErrJobState},
		{"installing users", func(s *scene) {
			s.spec(`{"migration":{"users":true}}`)
			s.job.Buckets = &Buckets{}
		}, ErrJobState},
	})
}

func TestNoteGateDrained(t *testing.T) {
	given := func(s *scene) {
		s.drain()
		s.job.Watch.Cutover.Gate = &Gate{}
	}
	call := func(s *scene) error { return s.noteGateDrained(s.job, 300) }
	checkRule(t, given, call, []ruleCase[error]{
		{"holding", nil, nil},
		{"no gate", func(s *scene) { s.job.Watch.Cutover.Gate = nil }, ErrJobState},
		{"not yet holding", func(s *scene) { s.job.Watch.Cutover.Stage = CutoverPreparing }, ErrJobState},
		{"no events", func(s *scene) { s.job.Watch.Feed.State = FeedPolling }, ErrJobState},
		{"queued changes", func(s *scene) { s.job.Watch.Batches = []ChangeBatch{{}} }, ErrJobState},
	})
}
