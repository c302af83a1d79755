package fsm

import (
	"fmt"
	"slices"
	"testing"
)

// loseAll gives up every task of job j for a lost segment, and proposes the end of the pass.
func (b *bench) loseAll() {
	b.tb.Helper()
	var tasks []*Task
	b.m.Read(func(s *State) { tasks = slices.Collect(s.TasksOf("j")) })
	for _, t := range tasks {
		b.must(FailTask{Task: t.ID, Epoch: b.lease(t.ID), Class: SegmentLostClass, GiveUp: true})
	}
	job := b.job("j")
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: job.Pass, At: job.Started + 100})
}

func TestLostSegmentFailsThePassBelowLevel2(t *testing.T) {
	b := listed(t)
	b.must(RaiseLevel{Level: 1})
	b.loseAll()
	if j := b.job("j"); j.State != Failed || j.Pass != 1 || !j.LostSegments() {
		t.Errorf("pass %d is %s, want pass 1 failed with lost segments", j.Pass, j.State)
	}
}

func TestLostSegmentThatReturnsKeepsThePass(t *testing.T) {
	b := listed(t)
	b.must(RaiseLevel{Level: 2})
	b.loseAll()
	b.must(AdvanceTask{Task: 3, Epoch: b.lease(3), ToLine: 10, Done: true, Counts: Counts{Copied: 10}})
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 400})
	if j := b.job("j"); j.State != Succeeded || j.Pass != 1 || j.Counts.Found() != 10 {
		t.Errorf("pass %d is %s with %d objects, want pass 1 succeeded with 10", j.Pass, j.State, j.Counts.Found())
	}
}

func TestLostSegmentStartsTheNextPass(t *testing.T) {
	b := listed(t)
	b.must(RaiseLevel{Level: 2}, FixPlaces{Job: "j", Nonce: testNonce, Pass: 1, Source: []byte(`{}`)})
	e, key := b.lease(2), []byte("k")
	b.must(
		Reserve{Task: 2, Epoch: e, More: Quota{Objects: 4}},
		PlanUpload{Task: 2, Epoch: e, Key: key}, OpenUpload{Task: 2, Epoch: e, Key: key, ID: "u", Part: 1},
		ReleaseTasks{Tasks: []TaskEpoch{{2, e}}},
	)
	b.loseAll()
	b.loseAll()
	j := b.job("j")
	if j.State != Running || j.Pass != 2 || j.Relisted != 1 || j.Counts != (Counts{}) || j.Listing != 1 {
		t.Fatalf("job = %+v, want pass 2 running with a scan and no counts", j)
	}
	if len(j.Carried) != 1 || j.Places.Pass != 2 || j.PassClock != 310 || j.Reserved.Objects != 4 || j.TimedFrom != -100 {
		t.Errorf("job = %+v, want the doubts, places, clock offset and stop_after of pass 1", j)
	}
	if abort := b.task(5); abort == nil || abort.Line != abort.EndLine || len(abort.Uploads) != 1 {
		t.Errorf("task 5 = %+v, want one without lines that holds the open upload", abort)
	}
	for range 2 * maxRelists {
		b.loseAll()
	}
	if j := b.job("j"); j.State != Failed || j.Pass != 1+maxRelists {
		t.Errorf("after losses in every pass, pass %d is %s; want pass %d failed", j.Pass, j.State, 1+maxRelists)
	}
}

func TestLostSegmentsBeyondTheRecordedOnesStartTheNextPass(t *testing.T) {
	b := running(t)
	b.must(RaiseLevel{Level: 2})
	e := b.lease(1)
	var from []byte
	for i := range MaxLostRanges + 1 {
		to := fmt.Appendf(nil, "%05d", i)
		b.must(AdvanceTask{Task: 1, Epoch: e, From: from, To: to, Cuts: []NewCut{{Segment: segment('s', 1), Objects: 1}}})
		from = to
	}
	b.must(AdvanceTask{Task: 1, Epoch: e, From: from, Done: true})
	b.loseAll()
	for id := uint64(MaxLostRanges + 3); b.job("j").Unfinished > 0; id++ {
		b.must(AdvanceTask{Task: id, Epoch: b.lease(id), ToLine: 1, Done: true})
	}
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 400})
	if j := b.job("j"); j.State != Running || j.Pass != 2 {
		t.Errorf("pass %d is %s, want pass 2 running", j.Pass, j.State)
	}
}
