package fsm

import (
	"strings"
	"testing"
	"time"
)

// daily is a job of one pass a day.
func daily() JobLimits { return JobLimits{Schedule: Schedule{Every: int64(24 * time.Hour)}} }

// following returns a bench with job j in its first pass, and a schedule.
func following(tb testing.TB) *bench {
	tb.Helper()
	b := newBench(tb)
	c := submit("j")
	c.Limits = daily()
	b.must(RaiseLevel{Level: 1}, c, StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200, Clock: 200})
	return b
}

// passes ends the scan of job j with these counts, and its pass. The next one is to begin at a time.
func (b *bench) passes(c Counts, next int64) {
	b.tb.Helper()
	for t := range b.m.state.TasksOf("j") {
		b.must(AdvanceTask{Task: t.ID, Epoch: b.lease(t.ID), Done: true, Counts: c})
		break
	}
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: b.job("j").Pass, At: 300, NextAt: next})
}

// is checks where job j stands.
func (b *bench) is(state JobState, next int64) {
	b.tb.Helper()
	if j := b.job("j"); j.State != state || j.NextAt != next {
		b.tb.Errorf("the job is %s with its next pass at %d, want %s and %d (%s)", j.State, j.NextAt, state, next, j.Reason)
	}
}

func TestPassAfterPass(t *testing.T) {
	b := following(t)
	b.passes(Counts{Listed: 2, Copied: 2}, 1000)
	b.is(Waiting, 1000)
	if notices := b.m.state.Notices(); len(notices) != 1 || notices[0].Kind != NoticeJobDone || notices[0].Next != 1000 {
		t.Errorf("Notices() = %+v, want one NoticeJobDone with Next 1000", notices)
	}
	b.unchanged(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 301, NextAt: 2000})
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 2, At: 1000, Clock: 1000})
	b.is(Running, 0)
	b.refuses(StartPass{Job: "j", Nonce: testNonce, Pass: 2, At: 1001, Clock: 1001}, ErrJobState) // by a leader that does not know it
	b.passes(Counts{Listed: 2, Skipped: 2}, 3000)
	b.is(Waiting, 3000)
	if n := len(b.m.state.Notices()); n != 1 {
		t.Errorf("%d notices after a pass that found all as it was, want the one before", n)
	}
	if active := b.m.state.Active(); len(active) != 1 {
		t.Errorf("the leader looks after %d jobs", len(active))
	}
}

// TestFailedPassIsFollowed: it can be retried till then, and told is that it failed, and that it is well again.
func TestFailedPassIsFollowed(t *testing.T) {
	b := following(t)
	b.passes(Counts{Listed: 2, Copied: 2}, 1000)
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 2, At: 1000, Clock: 1000})
	id := b.m.state.lastTask
	b.must(AdvanceTask{Task: id, Epoch: b.lease(id), Done: true, Counts: Counts{Listed: 2, Skipped: 1, Failed: 1}, Classes: map[string]int64{"auth": 1}, Failed: segment('f', 1)},
		FinishPass{Job: "j", Nonce: testNonce, Pass: 2, At: 1100, NextAt: 2000})
	b.is(Failed, 2000)
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 3, At: 2000, Clock: 2000})
	b.passes(Counts{Listed: 2, Skipped: 2}, 3000)
	b.is(Waiting, 3000)
	var kinds []string
	for _, n := range b.m.state.Notices() {
		kinds = append(kinds, n.Kind)
	}
	if got, want := strings.Join(kinds, " "), "job-done job-failed job-done"; got != want {
		t.Errorf("told: %s; want %s", got, want)
	}
}

// TestCanceledJobIsNotRetried: a job with a schedule can be canceled between its passes, also while it waits for a retry.
func TestCanceledJobIsNotRetried(t *testing.T) {
	b := following(t)
	id := b.m.state.lastTask
	b.must(AdvanceTask{Task: id, Epoch: b.lease(id), Done: true, Counts: Counts{Listed: 1, Failed: 1}, Classes: map[string]int64{"transient": 1}, Failed: segment('f', 1)},
		FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300, RetryAt: 500, NextAt: 1000},
		CancelJob{Job: "j", Nonce: testNonce, At: 400})
	if j := b.job("j"); j.State != Canceled || j.RetryAt != 0 || j.NextAt != 0 {
		t.Errorf("the job is %s, retried at %d, its next pass at %d", j.State, j.RetryAt, j.NextAt)
	}
}

// TestPauseHoldsTheSchedule: the job goes back to how it rested, with its plan, and a schedule that was taken away meanwhile stays away.
func TestPauseHoldsTheSchedule(t *testing.T) {
	b := following(t)
	b.passes(Counts{Listed: 1, Copied: 1}, 1000)
	b.must(PauseJob{Job: "j", Nonce: testNonce, Reason: "night", Class: OperatorClass, At: 400})
	b.is(Paused, 1000)
	b.refuses(StartPass{Job: "j", Nonce: testNonce, Pass: 2, At: 1000, Clock: 1000}, ErrJobState)
	b.refuses(PlanPass{Job: "j", Nonce: testNonce, Pass: 1, Now: true, At: 1}, ErrJobState)
	b.must(ContinueJob{Job: "j", Nonce: testNonce, At: 1100})
	b.is(Waiting, 1000)
	b.unchanged(ContinueJob{Job: "j", Nonce: testNonce, At: 1100})
	if j := b.job("j"); j.Reason != "" || j.Class != "" || j.Held != nil {
		t.Errorf("after it was continued: %+v", j)
	}
	b.must(PauseJob{Job: "j", Nonce: testNonce, At: 1200}, SetJobLimits{Job: "j", Nonce: testNonce, Spec: []byte(`{}`)}, ContinueJob{Job: "j", Nonce: testNonce, At: 1300})
	b.is(Succeeded, 0)
	b.refuses(PauseJob{Job: "j", Nonce: testNonce, At: 1400}, ErrJobState)
}

// TestEmptiedSource: a source that lists nothing any more is no success, however often it is looked at; a filter that leaves nothing is another matter.
func TestEmptiedSource(t *testing.T) {
	b := following(t)
	b.passes(Counts{Listed: 7, Copied: 7}, 1000)
	for pass := uint64(2); pass < 4; pass++ {
		b.must(StartPass{Job: "j", Nonce: testNonce, Pass: pass, At: 1000, Clock: 1000})
		b.passes(Counts{}, 2000)
		b.is(Failed, 2000)
		if reason := b.job("j").Reason; !strings.Contains(reason, "lists nothing any more") || !strings.Contains(reason, "7 objects") {
			t.Errorf("pass %d: reason = %q, want it to contain \"lists nothing any more\" and \"7 objects\"", pass, reason)
		}
	}
	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 1500})
	b.passes(Counts{Listed: 7, Skipped: 7}, 2000)
	b.is(Waiting, 2000)
	base := b.job("j").SpecHash()
	b.must(EditJob{Job: "j", Nonce: testNonce, Base: base[:], Spec: []byte(`{"filter":{"include":["none/"]}}`), Kind: "copy", Limits: daily(), Scope: EditRest, At: 1600},
		StartPass{Job: "j", Nonce: testNonce, Pass: 4, At: 2000, Clock: 2000})
	b.passes(Counts{}, 3000)
	b.is(Waiting, 3000)
}

func TestPlanPass(t *testing.T) {
	b := following(t)
	now := PlanPass{Job: "j", Nonce: testNonce, Pass: 1, Now: true, At: 500}
	b.refuses(now, ErrJobState)
	b.passes(Counts{Listed: 1, Copied: 1}, 1000)
	b.must(now)
	b.is(Waiting, 500)
	b.refuses(PlanPass{Job: "j", Nonce: testNonce, Pass: 2, Next: 1}, ErrJobState)
	b.refuses(PlanPass{Job: "j", Nonce: testNonce, Pass: 1, Next: -1}, ErrInvalid)
	b.must(PlanPass{Job: "j", Nonce: testNonce, Pass: 1, Next: 900, Class: "auth", Reason: "access denied", At: 600})
	b.is(Failed, 900)
	if j := b.job("j"); j.Class != "auth" || j.Reason != "pass 2 could not begin: access denied" {
		t.Errorf("job = %+v, want class auth and reason \"pass 2 could not begin: access denied\"", j)
	}
	b.must(SetJobLimits{Job: "j", Nonce: testNonce, Spec: []byte(`{}`), Limits: JobLimits{Schedule: Schedule{Cron: "0 2 * * *"}}})
	b.is(Failed, 0) // for the leader to say
	if !b.job("j").Scheduled() {
		t.Error("the leader forgets a job that has no time yet")
	}
}

func TestScheduleLimits(t *testing.T) {
	for name, s := range map[string]Schedule{
		"too often": {Every: int64(MinEvery) - 1}, "both": {Every: int64(time.Hour), Cron: "0 2 * * *"},
		"a long line": {Cron: strings.Repeat("1,", maxCron)},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t)
			b.must(RaiseLevel{Level: 1})
			c := submit("j")
			c.Limits.Schedule = s
			b.refuses(c, ErrInvalid)
		})
	}
}

// Nodes below level 7 reject a zone without a cron expression.
func TestZoneWithoutCron(t *testing.T) {
	for _, s := range []Schedule{{Zone: "UTC"}, {Zone: "UTC", Every: int64(time.Hour)}, {Zone: "UTC", UntilSettled: true}} {
		b := newBench(t)
		b.must(RaiseLevel{Level: 6})
		c := submit("j")
		c.Limits.Schedule = s
		b.refuses(c, ErrLevel)
		b.must(RaiseLevel{Level: 7})
		b.must(c)
		if got, want := b.job("j").Limits.recurs(), s != (Schedule{Zone: "UTC"}); got != want {
			t.Errorf("recurs() with the schedule %+v = %v, want %v", s, got, want)
		}
	}
}

// TestNoRetryHidesAPassThatCouldNotBegin: the reason stays until the next pass.
func TestNoRetryHidesAPassThatCouldNotBegin(t *testing.T) {
	b := following(t)
	for task := range b.m.state.TasksOf("j") {
		failed := Segment{Name: make([]byte, 32), Lines: 1}
		b.must(AdvanceTask{Task: task.ID, Epoch: b.lease(task.ID), Done: true, Counts: Counts{Listed: 1, Failed: 1}, Failed: &failed})
		break
	}
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300, RetryAt: 400, NextAt: 1000})
	b.must(PlanPass{Job: "j", Nonce: testNonce, Pass: 1, Next: 2000, Class: "auth", Reason: "the key is wrong", At: 1000})
	b.is(Failed, 2000)
	if j := b.job("j"); j.RetryAt != 0 || !strings.Contains(j.Reason, "the key is wrong") {
		t.Errorf("retried at %d: %s", j.RetryAt, j.Reason)
	}
}

// TestInStep: only a pass that compares content can say that both sides are in step.
func TestInStep(t *testing.T) {
	for compare, want := range map[string]bool{"default": true, "missing": false} {
		b := newBench(t)
		c := submit("j")
		c.Spec = []byte(`{"version": 1, "compare": "` + compare + `"}`)
		b.must(RaiseLevel{Level: 1}, c, StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200, Clock: 200})
		b.passes(Counts{Listed: 2, Copied: 1, Skipped: 1}, 0)
		if job := b.job("j"); job.State != Succeeded || job.InStep() != want {
			t.Errorf("compare %s: the job is %s, in step: %t, want %t", compare, job.State, job.InStep(), want)
		}
	}
}
