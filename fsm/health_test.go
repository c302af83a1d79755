package fsm

import (
	"testing"
	"time"
)

const second = int64(time.Second)

// runPass runs the next pass of job j, which starts at the given time and ends two seconds later.
func (b *bench) runPass(at int64, advance AdvanceTask, retryAt int64) {
	b.tb.Helper()
	pass := b.job("j").Pass + 1
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: pass, At: at})
	advance.Task, advance.Done, advance.At = b.m.state.LastTask(), true, at+second
	advance.Epoch = b.lease(advance.Task)
	b.must(advance, FinishPass{Job: "j", Nonce: testNonce, Pass: pass, RetryAt: retryAt, NextAt: at + 60*second, At: at + 2*second})
}

func scheduledAt(t *testing.T, level int) *bench {
	b, job := newBench(t), submit("j")
	job.Limits = JobLimits{Schedule: Schedule{Every: int64(MinEvery)}, AwaitArchived: true}
	b.must(RaiseLevel{Level: level}, job)
	b.runPass(100*second, AdvanceTask{Counts: Counts{Listed: 1, Copied: 1}}, 0)
	return b
}

func failsWith(class string) AdvanceTask {
	return AdvanceTask{Counts: Counts{Listed: 1, Failed: 1}, Classes: map[string]int64{class: 1}, Failed: segment('f', 1)}
}

func TestHealthCountsFailedPassesAtEveryLevel(t *testing.T) {
	for _, level := range []int{HealthLevel - 1, HealthLevel} {
		b := scheduledAt(t, level)
		b.runPass(200*second, failsWith("transient"), 1)
		b.runPass(300*second, failsWith("transient"), 1)
		b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 4, At: 400 * second})
		h := b.job("j").HealthRecord()
		if f := h.Failure; h.Succeeded != 102*second || f == nil || f.Passes != 2 || f.Final {
			t.Errorf("level %d: the record is %+v with %+v, want a success at 102 s and 2 failed passes with retries", level, h, f)
		}
		if stored := b.job("j").Health != nil; stored != (level >= HealthLevel) {
			t.Errorf("level %d: the record is stored: %v", level, stored)
		}
	}
}

func TestRepeatedFailureIsNotifiedAgainOnlyAfterAManualRetry(t *testing.T) {
	for level, want := range map[int]int{HealthLevel - 1: 3, HealthLevel: 2} {
		b := scheduledAt(t, level)
		b.runPass(200*second, failsWith("auth"), 0)
		b.runPass(300*second, failsWith("auth"), 0)
		b.must(RetryJob{Job: "j", Nonce: testNonce, At: 400 * second})
		task := b.m.state.LastTask()
		b.must(AdvanceTask{Task: task, Epoch: b.lease(task), ToLine: 1, Done: true, Failed: segment('g', 1), At: 401 * second},
			FinishPass{Job: "j", Nonce: testNonce, Pass: 3, At: 402 * second})
		if got := b.kinds()[1:]; len(got) != want {
			t.Errorf("level %d: the failures caused the notices %v, want %d", level, got, want)
		}
		if h := b.job("j").Health; h != nil && (h.Progressed != 301*second || h.Failure.Passes != 2) {
			t.Errorf("the record is %+v with %+v, want the failed retry to be neither progress nor a pass", h, h.Failure)
		}
	}
}

func TestWaitingForArchivesIsNoFailure(t *testing.T) {
	b := scheduledAt(t, HealthLevel)
	b.runPass(200*second, failsWith(ArchivedClass), 1)
	b.runPass(300*second, failsWith(ArchivedClass), 1)
	if h := b.job("j").Health; h.Failure != nil || h.Restoring != 202*second {
		t.Errorf("the record is %+v, want no failure, and restores since 202 s", h)
	}
}

func TestAlertIsPostedOnce(t *testing.T) {
	b := scheduledAt(t, HealthLevel)
	alert := PostNotice{Kind: "job-stalled", Job: "j", Alert: &Alert{Condition: ConditionStalled}, At: 200 * second}
	b.must(alert)
	b.unchanged(alert)
	recovery := PostNotice{Kind: "job-recovered", Job: "j", Alert: &Alert{Condition: ConditionOK}, Follows: alert.At, At: 300 * second}
	b.must(recovery)
	b.unchanged(recovery)
	b.wantKinds(NoticeJobDone, "job-stalled", "job-recovered")
	b.refuses(PostNotice{Kind: "job-stalled", Alert: alert.Alert}, ErrInvalid)
}

func TestFailureBeginsWithTheWaitBeforeIt(t *testing.T) {
	b := scheduledAt(t, HealthLevel)
	b.must(SetWait{Job: "j", Nonce: testNonce, Wait: &Wait{Cause: Cause{Code: CauseOutage}, Since: 160 * second}})
	b.runPass(200*second, AdvanceTask{Counts: Counts{Failed: 1}, Classes: map[string]int64{"transient": 1}, Failed: segment('f', 1)}, 1)
	if f := b.job("j").Health.Failure; f == nil || f.Since != 160*second {
		t.Errorf("the failure is %+v, want it to begin at 160 s", f)
	}
}
