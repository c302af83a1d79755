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

func TestCheckDerived(t *testing.T) {
	var c SubmitJob
	given := func(s *scene) { c = SubmitJob{Kind: TypeCopy, Derived: &Derived{Job: "j"}} }
	call := func(s *scene) error { return sentinel(s.checkDerived(&c)) }
	checkRule(t, given, call, []ruleCase[error]{
		{"a repair", nil, nil},
		{"the job is gone", func(s *scene) { c.Derived.Job = "x" }, ErrNoJob},
		{"another job has its ID", func(s *scene) { s.job.Nonce = testNonce }, ErrNoJob},
		{"edited", func(s *scene) { s.job.Generation = 1 }, ErrOutdated},
		{"a repair of a repair", func(s *scene) { s.job.Derived = &Derived{} }, ErrInvalid},
		{"a repair in a cutover", func(s *scene) { s.drain() }, sentinel(ErrRepairExpired)},
		{"a check in a cutover", func(s *scene) { s.drain(); c.Kind = TypeVerify }, nil},
	})
}

func TestRepairIsUnfinishedAndOpensAGap(t *testing.T) {
	given := func(s *scene) {
		s.watch()
		s.other.State, s.other.Derived = Running, &Derived{Job: "j"}
	}
	call := func(s *scene) [2]bool {
		s.abandonRepair(s.other)
		return [2]bool{s.UnfinishedRepair(s.job) != "", s.stored().Watch.Gap != nil}
	}
	checkRule(t, given, call, []ruleCase[[2]bool]{
		{"running", nil, [2]bool{true, true}},
		{"succeeded", func(s *scene) { s.other.State = Succeeded }, [2]bool{}},
		{"scheduled", func(s *scene) { s.other.State, s.other.NextAt = Succeeded, 1 }, [2]bool{true, false}},
		{"canceled before", func(s *scene) { s.other.State = Canceled }, [2]bool{}},
		{"a check", func(s *scene) { s.other.Type = TypeVerify }, [2]bool{}},
		{"an ordinary job", func(s *scene) { s.other.Derived = nil }, [2]bool{}},
		{"of another job", func(s *scene) { s.other.Derived.Job = "x" }, [2]bool{}},
		{"the job no longer follows", func(s *scene) { s.job.Watch.Cutover.Ready = 1 }, [2]bool{true, false}},
	})
}
