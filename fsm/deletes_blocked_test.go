package fsm

import (
	"strings"
	"testing"
)

// blockedPass ends the scan of a pass in which one copy is blocked and others failed otherwise.
func blockedPass(t *testing.T, level int, toDelete, others int64) *bench {
	t.Helper()
	b := deleting(t)
	if level > 1 {
		b.must(RaiseLevel{Level: level})
	}
	end := AdvanceTask{
		Task: 1, Epoch: b.lease(1), Done: true, Failed: segment('f', 1+others), Classes: map[string]int64{BlockedClass: 1, "auth": others},
		Counts: Counts{Listed: 91 + others, Skipped: 90, Held: 90, Failed: 1 + others, Extra: toDelete, ToDelete: toDelete},
	}
	if toDelete > 0 {
		end.ToDelete = segment('d', toDelete)
	}
	b.must(end, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300})
	return b
}

// finishOnlyTask completes the job's one task, which must be a retry or else a deletion, and asks
// for the end of the pass with a clock that is behind.
func (b *bench) finishOnlyTask(retry bool, end AdvanceTask) {
	b.tb.Helper()
	var tasks []*Task
	for task := range b.m.state.TasksOf("j") {
		tasks = append(tasks, task)
	}
	if len(tasks) != 1 || tasks[0].Retry != retry || tasks[0].Delete == retry {
		b.tb.Fatalf("tasks = %+v (%s), want one with Retry %v and Delete %v", tasks, b.job("j").Reason, retry, !retry)
	}
	end.Task, end.Epoch, end.ToLine, end.Done = tasks[0].ID, b.lease(tasks[0].ID), tasks[0].EndLine, true
	b.must(end, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 250})
}

func TestBlockedKeysAreRetriedOnceAfterTheDeletions(t *testing.T) {
	copied := AdvanceTask{Counts: Counts{Failed: -1, Copied: 1}, Classes: map[string]int64{BlockedClass: -1}}
	for name, c := range map[string]struct {
		toDelete int64
		retry    AdvanceTask
		want     JobState
	}{
		"copied":             {2, copied, Succeeded},
		"still blocked":      {2, AdvanceTask{Failed: segment('g', 1)}, Failed},
		"an empty directory": {0, copied, Succeeded},
		"one that stays":     {0, AdvanceTask{Failed: segment('g', 1)}, Failed},
	} {
		t.Run(name, func(t *testing.T) {
			b := blockedPass(t, 2, c.toDelete, 0)
			if c.toDelete > 0 {
				b.finishOnlyTask(false, AdvanceTask{Counts: Counts{Deleted: c.toDelete}})
			}
			b.finishOnlyTask(true, c.retry)
			if j := b.job("j"); j.State != c.want {
				t.Errorf("the job is %s (%s), want %s", j.State, j.Reason, c.want)
			}
		})
	}
}

func TestBlockedKeysLiftNoOtherRule(t *testing.T) {
	for name, c := range map[string]struct {
		level            int
		toDelete, others int64
		reason           string
	}{
		"level 1":           {1, 2, 0, "the pass has failures"},
		"another failure":   {2, 2, 1, "the pass has failures"},
		"beyond the bounds": {2, 11, 0, "more than delete.max"},
	} {
		t.Run(name, func(t *testing.T) {
			j := blockedPass(t, c.level, c.toDelete, c.others).job("j")
			if j.State != Failed || j.Deleting != 0 || !strings.Contains(j.Reason, c.reason) {
				t.Errorf("the job is %s (%s), want failed with %q", j.State, j.Reason, c.reason)
			}
		})
	}
}

// TestDeletesTurnedOnLater has the rule of level 1.
func TestPlainCopiesCountAsHeld(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 1}, RaiseLevel{Level: 2}, submit("j"), StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200, Clock: 200})
	b.finds(Counts{Listed: 500, Copied: 500, Extra: 1})
	limits := JobLimits{Delete: DeleteLimits{Apply: true, Max: 10, Percent: 1}}
	b.must(SetJobLimits{Job: "j", Nonce: testNonce, Spec: []byte(`{}`), Limits: limits})
	j := b.next(2, Counts{Listed: 500, Skipped: 500, Held: 500, Extra: 1, ToDelete: 1})
	if n := len(b.deletions()); n != 1 {
		t.Errorf("%d tasks delete (%s), want 1", n, j.Reason)
	}
}
