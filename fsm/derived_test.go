package fsm

import "testing"

func repairOf(base, id string) SubmitJob {
	c := submit(id)
	c.Derived = &Derived{Job: base, Nonce: testNonce}
	return c
}

func TestCutoverWaitsForARepairAndThenExpiresIt(t *testing.T) {
	b := watching(t, false)
	b.watchedPass(Counts{})
	b.refuses(repairOf("gone", "r"), ErrNoJob)
	b.must(repairOf("p", "r"), b.cutover(StepStopped, false))
	b.refuses(repairOf("p", "late"), ErrInvalid)
	b.refuses(repairOf("r", "nested"), ErrInvalid)
	for _, c := range []Command{
		PauseJob{Job: "r", Nonce: testNonce, Class: OperatorClass},
		RedoJob{Job: "r", Nonce: testNonce},
		StartPass{Job: "r", Nonce: testNonce, Pass: 1},
	} {
		b.must(Stamp(c, b.now()))
		b.refuses(b.cutover(StepDrained, false), ErrJobState)
	}
	b.endTask(b.m.state.LastTask(), Counts{Listed: 1, Copied: 1})
	b.must(FinishPass{Job: "r", Nonce: testNonce, Pass: 1, At: b.now()})
	b.must(b.cutover(StepDrained, false), RemoveJob{Job: "p", Nonce: testNonce})
	for _, c := range []Command{
		StartPass{Job: "r", Nonce: testNonce, Pass: 2},
		PlanPass{Job: "r", Nonce: testNonce, Pass: 1, Now: true},
		RetryJob{Job: "r", Nonce: testNonce},
		RedoJob{Job: "r", Nonce: testNonce},
	} {
		b.refuses(Stamp(c, b.now()), ErrInvalid)
	}
	b.must(RemoveJob{Job: "r", Nonce: testNonce})
}

func TestAbandonedRepairOpensAGap(t *testing.T) {
	for _, c := range []Command{CancelJob{Job: "r", Nonce: testNonce}, RemoveJob{Job: "r", Nonce: testNonce}} {
		b := watching(t, false)
		b.watchedPass(Counts{})
		b.must(repairOf("p", "r"), b.cutover(StepStopped, false), c)
		b.refuses(b.cutover(StepDrained, false), ErrJobState)
		b.watchedPass(Counts{})
		b.must(b.cutover(StepDrained, false))
	}
}
