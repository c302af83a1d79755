package fsm

import (
	"slices"
	"testing"
)

func (b *bench) step(id string, step CutoverStep) {
	b.tb.Helper()
	b.must(StepCutover{Job: id, Nonce: testNonce, Step: step, Again: step == StepStopped, At: b.now()})
}

// writerOf returns the current entry of a job.
func (b *bench) writerOf(id string) Writer {
	b.tb.Helper()
	writers := b.m.state.destinations.writersAt(&b.job(id).Ends.Destination)
	return writers[slices.IndexFunc(writers, func(w Writer) bool { return w.is(id) })]
}

func TestEarliestAttemptIsKeptUntilAnAbortOrASuccess(t *testing.T) {
	b, ends := newBench(t), endsAt("from/", "to/")
	b.must(RaiseLevel{Level: 4}, submit("j"))
	want := func(when string, attempted int64) {
		t.Helper()
		if got := b.writerOf("j").Attempted; got != attempted {
			t.Errorf("%s, Attempted = %d, want %d", when, got, attempted)
		}
	}
	first := b.now()
	b.step("j", StepStopped)
	b.copyPass("j", ends, Counts{})
	want("after a first pass that is also the last", first)
	b.step("j", StepStopped)
	b.step("j", StepPostpone)
	want("after a second attempt was postponed", first)
	b.step("j", StepAbort)
	want("after an abort", 0)

	b.step("j", StepStopped)
	b.copyPass("j", ends, Counts{})
	b.refuses(StepCutover{Job: "j", Nonce: testNonce, Step: StepFinal, Attempt: first, At: b.now()}, ErrOutdated)
	b.step("j", StepFinal)
	b.step("j", StepStopped)
	want("during an attempt at a protected destination", 0)
	for _, protected := range []bool{true, false} { // The first abort only gives up the attempt.
		b.step("j", StepAbort)
		if got := b.writerOf("j").Protected != 0; got != protected {
			t.Errorf("after an abort, the destination is protected: %t, want %t", got, protected)
		}
	}
}

func TestAttemptConcernsOnlyTheSelectedBuckets(t *testing.T) {
	b := newParent(t)
	b.must(RaiseLevel{Level: 4})
	b.startBuckets(2, "a", "b")
	for _, name := range []string{"a", "b"} {
		b.must(StartPass{Job: ChildID("p", name), Nonce: testNonce, Pass: 1, At: b.now(), Ends: endsAt(name+"/", "new-"+name+"/")})
	}
	b.must(AbandonPass{Job: "p", Nonce: testNonce, At: b.now()})
	b.must(b.editParent(EditRest, func(s *Spec) { s.Buckets.Include = []string{"a"} }))
	b.step("p", StepStopped)
	for name, want := range map[string]bool{"a": true, "b": false} {
		if got := b.writerOf(ChildID("p", name)).Attempted != 0; got != want {
			t.Errorf("the entry of bucket %s has an attempt: %t, want %t", name, got, want)
		}
	}
}

func TestDerivedCheckCountsAgainstTheVerdict(t *testing.T) {
	b, ends := newBench(t), endsAt("from/", "to/")
	check := repairOf("j", "check")
	check.Kind = TypeVerify
	b.must(RaiseLevel{Level: 4}, submit("j"))
	b.copyPass("j", ends, Counts{Listed: 1, Copied: 1})
	b.must(check, StartPass{Job: "check", Nonce: testNonce, Pass: 1, At: b.now()})
	scan := b.m.state.LastTask()
	b.must(AdvanceTask{
		Task: scan, Epoch: b.lease(scan), Done: true, Counts: Counts{Listed: 1, Failed: 1},
		Classes: map[string]int64{missingClass: 1}, Failed: segment('f', 1),
	}, FinishPass{Job: "check", Nonce: testNonce, Pass: 1, At: b.now()})
	if v := b.job("j").Verdict(); !slices.Equal(v.Doubts, []Doubt{DoubtDifferences}) {
		t.Errorf("after a check has failed, the doubts are %v, want %s", v.Doubts, DoubtDifferences)
	}
	if v := b.copyPass("j", ends, Counts{Listed: 1, Copied: 1}).Verdict(); !v.Proven() {
		t.Errorf("after the next pass, the doubts are %v, want none", v.Doubts)
	}
}
