package fsm

import "testing"

// postponingPass ends the scan of a pass in which one marker waits, with the given further counts.
func postponingPass(t *testing.T, more Counts) *bench {
	t.Helper()
	b := deleting(t)
	b.must(RaiseLevel{Level: markersLevel})
	b.wantMarkerRule("during the pass", MarkersPostpone)
	counts := more.Add(Counts{Skipped: 90, Held: 90, Failed: 1, Extra: 1, ToDelete: 1})
	counts.Listed = counts.Found()
	b.must(AdvanceTask{
		Task: 1, Epoch: b.lease(1), Done: true, Counts: counts, ToDelete: segment('d', 1),
		Failed: segment('f', counts.Failed), Classes: map[string]int64{PostponedClass: 1, "auth": more.Failed},
	}, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300})
	return b
}

func (b *bench) wantMarkerRule(when string, want MarkerRule) {
	b.tb.Helper()
	if got := b.m.state.MarkerRuleFor(b.job("j")); got != want {
		b.tb.Errorf("%s, MarkerRuleFor = %q, want %q", when, got, want)
	}
}

func TestPostponedMarkersPrecedeTheDeletions(t *testing.T) {
	b := postponingPass(t, Counts{})
	b.wantMarkerRule("after a pass without conflicts", MarkersCopy)
	copied := AdvanceTask{Counts: Counts{Failed: -1, Copied: 1}, Classes: map[string]int64{PostponedClass: -1}}
	b.finishOnlyTask(true, copied)
	b.finishOnlyTask(false, AdvanceTask{Counts: Counts{Deleted: 1}})
	if j := b.job("j"); j.State != Succeeded || j.Retried != 0 {
		t.Errorf("the job is %s (%s) with Retried %d, want a success without a retry", j.State, j.Reason, j.Retried)
	}
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 2, At: 400, Clock: 400})
	b.wantMarkerRule("in the next pass", MarkersPostpone)
}

func TestConflictsWithholdPostponedMarkers(t *testing.T) {
	postponingPass(t, Counts{Filtered: 1, Conflicts: 1}).wantMarkerRule("after a conflict", MarkersWithhold)
}

func TestPostponedMarkersAreRetriedOnce(t *testing.T) {
	b := postponingPass(t, Counts{})
	b.finishOnlyTask(true, AdvanceTask{Failed: segment('g', 1)})
	if j := b.job("j"); j.State != Failed {
		t.Errorf("the job is %s, want it to have failed", j.State)
	}
}

func TestPostponedMarkersWaitForOtherFailures(t *testing.T) {
	b := postponingPass(t, Counts{Failed: 1})
	if j := b.job("j"); j.State != Failed {
		t.Fatalf("the job is %s, want it to have failed", j.State)
	}
	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 310})
	b.wantMarkerRule("during the retry", MarkersPostpone)
	b.finishOnlyTask(true, AdvanceTask{
		Counts: Counts{Failed: -1, Copied: 1}, Classes: map[string]int64{"auth": -1}, Failed: segment('g', 1),
	})
	b.wantMarkerRule("after the retry", MarkersCopy)
}

func TestPostponedMarkersDoNotPauseAJob(t *testing.T) {
	const n = 20000
	j := &Job{Counts: Counts{Failed: n}, Classes: map[string]int64{PostponedClass: n}}
	if tooManyFailures(j, MaxLevel) {
		t.Errorf("tooManyFailures = true for %d postponed markers, want false", n)
	}
}

func TestMarkerRuleOfAFollower(t *testing.T) {
	for name, c := range map[string]struct {
		level  int
		change func(owner *Job)
		want   MarkerRule
	}{
		"no conflicts":       {markersLevel, func(*Job) {}, MarkersCopy},
		"first pass":         {markersLevel, func(j *Job) { j.State = Running }, MarkersPostpone},
		"later pass":         {markersLevel, func(j *Job) { j.State, j.Pass = Running, 2 }, MarkersCopy},
		"conflict of a pass": {markersLevel, func(j *Job) { j.Counts.Conflicts = 1 }, MarkersWithhold},
		"earlier conflict":   {markersLevel, func(j *Job) { j.Watch.Differing.Conflicts = 1 }, MarkersWithhold},
		"older nodes":        {markersLevel - 1, func(j *Job) { j.State = Running }, MarkersCopy},
	} {
		owner := &Job{ID: "j", State: Waiting, Pass: 1, Watch: &Watch{}}
		owner.Limits.Watch.Source = WatchAuto
		c.change(owner)
		s := &State{level: c.level, jobs: map[string]*Job{"j": owner}}
		if got := s.MarkerRuleFor(&Job{ID: FollowerID("j"), Parent: "j", Owner: "j"}); got != c.want {
			t.Errorf("%s: MarkerRuleFor = %q, want %q", name, got, c.want)
		}
	}
}

func TestWaitsOnly(t *testing.T) {
	for name, c := range map[string]struct {
		job  Job
		want bool
	}{
		"postponed and blocked": {
			Job{Counts: Counts{Failed: 2}, Classes: map[string]int64{PostponedClass: 1, BlockedClass: 1}}, true,
		},
		"another failure":    {Job{Counts: Counts{Failed: 2}, Classes: map[string]int64{PostponedClass: 1}}, false},
		"an abandoned range": {Job{TasksLost: 1}, false},
	} {
		if got := c.job.waitsOnly(MaxLevel); got != c.want {
			t.Errorf("%s: waitsOnly = %t, want %t", name, got, c.want)
		}
	}
}
