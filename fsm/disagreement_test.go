package fsm

import (
	"fmt"
	"testing"
)

func TestOutrunBySource(t *testing.T) {
	for name, c := range map[string]struct {
		listings [3]int64
		edit     func(*Job)
		want     bool
	}{
		"shrinking":           {[3]int64{150, 149, 148}, func(*Job) {}, true},
		"overwritten":         {[3]int64{150, 150, 150}, func(*Job) {}, true},
		"omitted once":        {[3]int64{150, 149, 150}, func(*Job) {}, false},
		"an object failed":    {[3]int64{150, 149, 148}, func(j *Job) { j.Counts.Failed = 1 }, false},
		"an unrecorded range": {[3]int64{150, 149, 148}, func(j *Job) { j.TasksLost++ }, false},
		"another error class": {[3]int64{150, 149, 148}, func(j *Job) { j.LostRanges[0].Class = "auth" }, false},
	} {
		n := c.listings
		reason := fmt.Sprintf(disagreementReason, n[0], n[0], n[1], n[1], n[2], n[2])
		j := &Job{State: Failed, TasksLost: 1, LostRanges: []LostRange{{Class: listingClass, Reason: reason}}}
		c.edit(j)
		if got := j.OutrunBySource(); got != c.want || j.Verdict().Proven() {
			t.Errorf("%s: OutrunBySource() = %v with the verdict %+v, want %v and a negative verdict", name, got, j.Verdict(), c.want)
		}
	}
}

// disagreeing returns a bench whose job has failed because the listings of a range disagree.
func disagreeing(t *testing.T, level int) *bench {
	b := cut(t)
	b.must(RaiseLevel{Level: level})
	worked := AdvanceTask{Task: 2, Epoch: b.lease(2), From: []byte("b"), To: []byte("m"), Done: true, Objects: 4, Digest: digest(8)}
	relisted := worked
	worked.Counts.Copied = 4
	b.must(worked)
	relisted.Task, relisted.Epoch, relisted.Objects = 3, b.lease(3), 5
	b.must(relisted)
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 5, RetryAt: 9})
	return b
}

func TestRetryPlansAPassIfListingsDisagree(t *testing.T) {
	for name, c := range map[string]struct {
		level  int
		auto   bool
		state  JobState
		nextAt int64
	}{
		"requested": {3, false, Failed, 7}, "automatic": {3, true, Running, 0}, "at an older level": {2, false, Running, 0},
	} {
		b := disagreeing(t, c.level)
		b.must(RetryJob{Job: "j", Nonce: testNonce, Auto: c.auto, At: 7})
		if j := b.job("j"); j.State != c.state || j.NextAt != c.nextAt || j.RetryAt != 0 {
			t.Errorf("%s: the job is %s with a pass at %d and a retry at %d, want %s, %d and 0",
				name, j.State, j.NextAt, j.RetryAt, c.state, c.nextAt)
		}
	}
}

func TestBaselineAfterListingsDisagree(t *testing.T) {
	for name, c := range map[string]struct {
		level int
		edit  func(*Job)
		want  int64 // Brought, of the 4 copied and 2 skipped objects
	}{
		"nothing to delete":   {3, func(*Job) {}, 0},
		"at an older level":   {2, func(*Job) {}, 6},
		"something to delete": {3, func(j *Job) { j.Counts.ToDelete = 1 }, 6},
		"an uncompared range": {3, func(j *Job) { j.LostRanges = []LostRange{{Task: Task{Kind: RangeTask}}} }, 6},
		"an unrecorded range": {3, func(j *Job) { j.TasksLost++ }, 6},
		"earlier deletions":   {3, func(j *Job) { j.Limits.Delete.Brought, j.Counts.Held = 2, 2 }, 6},
	} {
		b := disagreeing(t, c.level)
		j := clone(b.job("j"))
		j.Limits.Delete.Apply = true
		c.edit(j)
		if got := j.heldUntilNow(b.m.state.heldLevel()).Brought; got != c.want {
			t.Errorf("%s: Brought = %d, want %d", name, got, c.want)
		}
	}
}

func TestPassIsReplacedOnceIfItsTasksMissKeys(t *testing.T) {
	for name, c := range map[string]struct {
		level, relisted int
		third           int64 // the objects of the last listing; the scan has listed 3, and the task 2
		wantPass        uint64
	}{
		"omitted by the task": {8, 0, 3, 2},
		"a shrinking source":  {8, 0, 1, 1},
		"already replaced":    {8, 1, 3, 1},
		"at level 7":          {7, 0, 3, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := cut(t)
			b.must(RaiseLevel{Level: c.level})
			b.job("j").Relisted = c.relisted
			for i, objects := range []int64{2, c.third} {
				task := uint64(2 + i)
				a := AdvanceTask{Task: task, Epoch: b.lease(task), From: []byte("b"), To: []byte("m"), Done: true}
				a.Objects, a.Bytes, a.Digest = objects, 10*objects, digest(7)
				if task == 2 {
					a.Counts.Copied = objects
				}
				b.must(a)
			}
			b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1})
			if j := b.job("j"); j.Pass != c.wantPass || j.Verdict().Proven() {
				t.Errorf("the job is %s in pass %d, want pass %d without a proof", j.State, j.Pass, c.wantPass)
			}
		})
	}
}
