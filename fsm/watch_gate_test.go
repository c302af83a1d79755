package fsm

import (
	"slices"
	"testing"
)

func (b *bench) gate(step GateStep, attempt string) StepGate {
	return StepGate{Job: "p", Nonce: testNonce, Step: step, Gate: Gate{Attempt: attempt}, At: b.now()}
}

// drainedAtGate returns a bench whose job p may take the decision of the attempt a.
func drainedAtGate(t *testing.T) *bench {
	b := watching(t, false)
	b.must(RaiseLevel{Level: 5})
	b.refuses(b.gate(GatePrepare, "a"), ErrJobState)
	b.watchedPass(Counts{})
	b.must(b.gate(GatePrepare, "a"))
	b.refuses(b.cutover(StepDrained, false), ErrJobState)
	b.must(b.gate(GateHeld, "a"))
	b.refuses(b.gate(GateDecide, "a"), ErrJobState)
	b.must(b.cutover(StepDrained, false))
	return b
}

func TestNewsPreventsTheDecisionToSwitch(t *testing.T) {
	for name, news := range map[string]func(*bench){
		"change": func(b *bench) { b.must(b.oneChange()...) },
		"gap":    func(b *bench) { b.must(QueueChanges{Job: "p", Nonce: testNonce, Gap: "lost"}) },
		"pause":  func(b *bench) { b.must(PauseJob{Job: "p", Nonce: testNonce}) },
		"no feed": func(b *bench) {
			b.must(b.feed(FeedDown))
			b.watchedPass(Counts{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := drainedAtGate(t)
			news(b)
			b.refuses(b.gate(GateDecide, "a"), ErrJobState)
		})
	}
}

func TestOnlyItsOwnLapseWithdrawsADecision(t *testing.T) {
	b := drainedAtGate(t)
	b.refuses(b.gate(GateDecide, "other"), ErrOutdated)
	b.refuses(b.gate(GateSwitched, "a"), ErrJobState)
	b.must(b.gate(GateDecide, "a"))
	b.refuses(b.gate(GateAbort, "a"), ErrJobState)
	b.refuses(b.gate(GatePrepare, "other"), ErrJobState)
	b.unchanged(b.gate(GateLapsed, "other"))
	b.must(b.gate(GateLapsed, "a"))
	if j := b.job("p"); !j.Following() || j.Watch.Gap == nil {
		t.Errorf("after a lapse, Following = %v with the gap %v, want true and a gap", j.Following(), j.Watch.Gap)
	}

	b = drainedAtGate(t)
	b.must(b.gate(GateDecide, "a"), b.gate(GateSwitched, "a"))
	b.refuses(b.gate(GateLapsed, "a"), ErrJobState)
}

func TestMovedObjectsCrossAGate(t *testing.T) {
	at := func(server, path string) *Location { return &Location{Server: server, Path: []byte(path)} }
	c := &Carrier{Index: 1, Complete: func(w Writer) Writer { return w }}
	for _, l := range []*Location{at("s3 alias", "data/a/"), at("s3 new", "data/b/"), at("s3 alias", "data2/"), at("gs gs", "data/c/")} {
		c.Records = WithWriters(c.Records, l, []Writer{{
			Job: "move", Left: 1, Moves: true,
			MovedRecords: MovedRecords{Moved: []Segment{*segment('m', 1)}},
		}})
	}
	job := &Job{Type: TypeCopy, Ends: &Ends{Source: *at("s3 old", "data/"), Destination: *at("s3 new", "data/")}}
	for range 2 {
		c.CrossGate(&Gate{Servers: []string{"s3 gate"}}, []*Job{job})
	}
	for _, server := range []string{"s3 new", "s3 gate"} {
		var got []string
		for _, d := range c.Records {
			if d.At.Server == server && len(d.Writers) == 1 {
				got = append(got, string(d.At.Path))
			}
		}
		if want := []string{"data/a/", "data/b/"}; !slices.Equal(got, want) {
			t.Errorf("%s has one entry at each of %q, want %q", server, got, want)
		}
	}
}
