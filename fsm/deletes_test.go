package fsm

import (
	"fmt"
	"strings"
	"testing"
)

// deleting returns a bench with job j in its first pass, whose scan is task 1 and which may delete 10 objects, or a tenth.
func deleting(tb testing.TB) *bench {
	tb.Helper()
	b := newBench(tb)
	c := submit("j")
	c.Limits.Delete = DeleteLimits{Apply: true, Max: 10, Percent: 10}
	b.must(RaiseLevel{Level: 1}, c, StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200, Clock: 200})
	return b
}

// finds ends the scan, which found objects to be deleted, and asks for the end of the pass.
func (b *bench) finds(c Counts) {
	b.tb.Helper()
	end := AdvanceTask{Task: 1, Epoch: b.lease(1), Done: true, Counts: c}
	if c.ToDelete > 0 {
		end.ToDelete = segment('d', c.ToDelete)
	}
	b.must(end, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300})
}

// deletions are the outstanding tasks that delete.
func (b *bench) deletions() (tasks []*Task) {
	for t := range b.m.state.TasksOf("j") {
		if t.Delete {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

// TestDeletesAfterTheWholePass: tasks that delete are made once nothing else is left, and the pass ends after them.
func TestDeletesAfterTheWholePass(t *testing.T) {
	b := deleting(t)
	b.finds(Counts{Listed: 90, Skipped: 90, Held: 90, Extra: 10, ToDelete: 4})
	tasks := b.deletions()
	if len(tasks) != 1 || tasks[0].Kind != ListTask || tasks[0].EndLine != 4 || b.job("j").State != Running {
		t.Fatalf("tasks %+v of a job that is %s: %s", tasks, b.job("j").State, b.job("j").Reason)
	}
	b.refuses(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 301}, ErrUnfinished) // by a leader that did not hear the answer
	e := b.lease(tasks[0].ID)
	b.must(SplitTask{Task: tasks[0].ID, Epoch: e, AtLine: 2})
	parts := b.deletions()
	if len(parts) != 2 {
		t.Fatalf("%d tasks that delete after a split", len(parts))
	}
	for _, task := range parts {
		if task.Node == "" {
			e = b.lease(task.ID)
		} else {
			e = task.Epoch
		}
		b.must(AdvanceTask{Task: task.ID, Epoch: e, FromLine: task.Line, ToLine: task.EndLine, Done: true, Counts: Counts{Deleted: 2}})
	}
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 302})
	if j := b.job("j"); j.State != Succeeded || j.Counts.Deleted != 4 || len(b.deletions()) != 0 {
		t.Errorf("the job is %s with %+v: %s", j.State, j.Counts, j.Reason)
	}
}

// TestNothingIsDeletedInDoubt: one reason is enough, and the job says it.
func TestNothingIsDeletedInDoubt(t *testing.T) {
	for name, test := range map[string]struct {
		found Counts
		says  string
	}{
		"too many":               {Counts{Listed: 1000, Copied: 1000, Held: 1000, Extra: 11, ToDelete: 11}, "11 objects would go, more than delete.max: 10"},
		"too large a share":      {Counts{Listed: 30, Skipped: 30, Held: 30, Extra: 10, ToDelete: 5}, "5 of 35 objects at the destination would go, more than delete.max_share: 10%"},
		"a wrong source":         {Counts{Listed: 9000, Copied: 9000, Extra: 9, ToDelete: 9}, "9 of 9 objects at the destination would go"},
		"a narrow filter":        {Counts{Listed: 301, Skipped: 1, Filtered: 300, Held: 1, Extra: 302, ToDelete: 2}, "2 of 3 objects at the destination would go"},
		"an object failed":       {Counts{Listed: 100, Copied: 99, Failed: 1, Extra: 1, ToDelete: 1}, "has failures"},
		"an object changed":      {Counts{Listed: 100, Copied: 99, Changed: 1, Extra: 1, ToDelete: 1}, "has failures"},
		"an empty source":        {Counts{Extra: 100, ToDelete: 1}, "the source has no object"},
		"a source left out":      {Counts{Listed: 100, Filtered: 100, Extra: 100, ToDelete: 1}, "the source has no object"},
		"a source that vanishes": {Counts{Listed: 100, Vanished: 100, Extra: 100, ToDelete: 1}, "the source has no object"},
	} {
		t.Run(name, func(t *testing.T) {
			b := deleting(t)
			b.finds(test.found)
			if j := b.job("j"); len(b.deletions()) != 0 || j.State != Failed || !strings.Contains(j.Reason, "nothing was deleted: ") || !strings.Contains(j.Reason, test.says) {
				t.Errorf("%d tasks that delete; the job is %s: %q", len(b.deletions()), j.State, j.Reason)
			}
		})
	}
}

// TestNothingIsDeletedAfterLostRange: what nobody has looked at may be where the source has the objects. After a retry that got through it is
// decided again.
func TestNothingIsDeletedAfterLostRange(t *testing.T) {
	b := deleting(t)
	b.must(AdvanceTask{Task: 1, Epoch: b.lease(1), Done: true, Counts: Counts{Listed: 90, Skipped: 90, Held: 90, Extra: 1, ToDelete: 1}, ToDelete: segment('d', 1),
		Cuts: []NewCut{{Segment: segment('s', 10), Objects: 10}}})
	b.must(FailTask{Task: 2, Epoch: b.lease(2), Class: "transient", Reason: "r", GiveUp: true, At: 250}, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300})
	if j := b.job("j"); j.State != Failed || len(b.deletions()) != 0 {
		t.Fatalf("the job is %s, %d tasks that delete", j.State, len(b.deletions()))
	}
	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 400})
	for task := range b.m.state.TasksOf("j") {
		b.must(AdvanceTask{Task: task.ID, Epoch: b.lease(task.ID), ToLine: 10, Done: true, Counts: Counts{Copied: 10}})
		break
	}
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 500})
	if len(b.deletions()) != 1 {
		t.Errorf("%d tasks that delete after a retry that got through: %s", len(b.deletions()), b.job("j").Reason)
	}
}

// TestDeletionsGivenUp are no ranges of the source that the next pass must doubt, and a retry takes them up again.
func TestDeletionsGivenUp(t *testing.T) {
	b := deleting(t)
	b.finds(Counts{Listed: 90, Skipped: 90, Held: 90, Extra: 2, ToDelete: 2})
	task := b.deletions()[0]
	b.must(FailTask{Task: task.ID, Epoch: b.lease(task.ID), Class: "transient", Reason: "r", GiveUp: true, At: 310}, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 320})
	if j := b.job("j"); j.State != Failed {
		t.Errorf("the job is %s", j.State)
	}
	b.must(RetryJob{Job: "j", Nonce: testNonce, At: 400})
	if again := b.deletions(); len(again) != 1 || again[0].Segment == nil || again[0].EndLine != 2 {
		t.Fatalf("tasks that delete after a retry: %+v", again)
	}
	task = b.deletions()[0]
	b.must(FailTask{Task: task.ID, Epoch: b.lease(task.ID), Class: "transient", Reason: "r", GiveUp: true, At: 410}, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 420},
		StartPass{Job: "j", Nonce: testNonce, Pass: 2, At: 500, Clock: 500})
	if j := b.job("j"); len(j.Carried) != 0 || len(j.ToDelete) != 0 || j.Deleting != 0 || len(b.deletions()) != 0 {
		t.Errorf("the next pass begins with %+v, %+v", j.Carried, j.ToDelete)
	}
}

// TestRefusedRemovalsFailThePass: the destination keeps what it should not.
func TestRefusedRemovalsFailThePass(t *testing.T) {
	b := deleting(t)
	b.finds(Counts{Listed: 90, Skipped: 90, Held: 90, Extra: 2, ToDelete: 2})
	task := b.deletions()[0]
	b.must(AdvanceTask{Task: task.ID, Epoch: b.lease(task.ID), ToLine: 2, Done: true, Counts: Counts{Deleted: 1, Undeleted: 1}},
		FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 320})
	if j := b.job("j"); j.State != Failed || j.Reason != "1 objects could not be deleted, and need another pass" {
		t.Errorf("the job is %s: %s", j.State, j.Reason)
	}
}

// TestJobThatIsChangedWhileItDeletes: the bounds as they are now are for all that the pass found. Turned off, the pass is done.
func TestJobThatIsChangedWhileItDeletes(t *testing.T) {
	for name, test := range map[string]struct {
		limits DeleteLimits
		why    string
		state  JobState
		reason string
	}{
		"a lower number": {DeleteLimits{Apply: true, Max: 3, Percent: 10}, "4 objects would be deleted, which exceeds the delete.max limit of 3", Failed,
			"1 objects were deleted, and no more: 4 objects would go, more than delete.max: 3"},
		"a lower share": {DeleteLimits{Apply: true, Max: 10, Percent: 1},
			"4 of 94 objects at the destination would be deleted, which exceeds the delete.max_share limit of 1%", Failed,
			"1 objects were deleted, and no more: 4 of 94 objects at the destination would go, more than delete.max_share: 1%"},
		"turned off": {DeleteLimits{}, "the job is no longer configured to delete objects", Succeeded, ""},
		"higher":     {DeleteLimits{Apply: true, Max: 100, Percent: 10}, "", Failed, "3 objects could not be deleted, and need another pass"},
	} {
		t.Run(name, func(t *testing.T) {
			b := deleting(t)
			b.finds(Counts{Listed: 90, Skipped: 90, Held: 90, Extra: 4, ToDelete: 4})
			b.must(PauseJob{Job: "j", Nonce: testNonce, At: 310})
			edit := b.edit(EditRest)
			edit.Limits.Delete = test.limits
			b.must(edit, ContinueJob{Job: "j", Nonce: testNonce})
			if why := b.job("j").WhyNoMoreDeleted(); why != test.why {
				t.Errorf("no more is deleted: %q, want %q", why, test.why)
			}
			task := b.deletions()[0]
			b.must(AdvanceTask{Task: task.ID, Epoch: b.lease(task.ID), ToLine: 4, Done: true, Counts: Counts{Deleted: 1, Undeleted: 3}},
				FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 320})
			if j := b.job("j"); j.State != test.state || j.Reason != test.reason {
				t.Errorf("the job is %s: %q", j.State, j.Reason)
			}
		})
	}
}

// TestPlanModeDeletesNothing whatever the pass found.
func TestPlanModeDeletesNothing(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 1}, submit("j"), StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200, Clock: 200})
	b.finds(Counts{Listed: 90, Skipped: 90, Held: 90, Extra: 2, ToDelete: 2})
	if j := b.job("j"); j.State != Succeeded || len(b.deletions()) != 0 {
		t.Errorf("the job is %s, %d tasks that delete", j.State, len(b.deletions()))
	}
}

func TestBoundsOfDeletesAreChecked(t *testing.T) {
	for _, l := range []DeleteLimits{{Apply: true, Max: -1}, {Apply: true, Percent: 101}, {Apply: true, Percent: -1}, {Max: 1}} {
		t.Run(fmt.Sprint(l), func(t *testing.T) {
			b := newBench(t)
			c := submit("j")
			c.Limits.Delete = l
			b.must(RaiseLevel{Level: 1})
			b.refuses(c, ErrInvalid)
		})
	}
}

// next begins another pass, which finds something else, and ends it.
func (b *bench) next(pass uint64, c Counts) *Job {
	b.tb.Helper()
	at := int64(pass) * 1000
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: pass, At: at, Clock: at})
	for task := range b.m.state.TasksOf("j") {
		end := AdvanceTask{Task: task.ID, Epoch: b.lease(task.ID), Done: true, Counts: c}
		if c.ToDelete > 0 {
			end.ToDelete = segment('d', c.ToDelete)
		}
		b.must(end)
		break
	}
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: pass, At: at + 1})
	return b.job("j")
}

// TestCopiesOfARefusedPassDoNotCount: what a wrong source has brought makes the share of all that stood there before no smaller in later passes.
func TestCopiesOfARefusedPassDoNotCount(t *testing.T) {
	wrong, again := Counts{Listed: 9000, Copied: 9000, Extra: 9, ToDelete: 9}, Counts{Listed: 9000, Skipped: 9000, Held: 9000, Extra: 9, ToDelete: 9}
	const refused = "9 of 9 objects at the destination would go"
	edit := func(change func(*DeleteLimits)) func(*bench) {
		return func(b *bench) {
			old := b.job("j")
			limits := old.Limits
			limits.Delete = DeleteLimits{Apply: true, Max: 10, Percent: 10}
			change(&limits.Delete)
			b.must(SetJobLimits{Job: "j", Nonce: testNonce, Spec: old.Spec, Limits: limits})
		}
	}
	for name, c := range map[string]struct {
		between func(*bench)
		pass    uint64
		deletes bool
	}{
		"another pass":           {func(*bench) {}, 2, false},
		"started afresh":         {func(b *bench) { b.must(RedoJob{Job: "j", Nonce: testNonce, At: 900}) }, 1, false},
		"the bound a bit higher": {edit(func(l *DeleteLimits) { l.Percent = 20 }), 2, false},
		"planned only in between": {func(b *bench) {
			edit(func(l *DeleteLimits) { *l = DeleteLimits{} })(b)
			b.next(2, again)
			edit(func(*DeleteLimits) {})(b)
		}, 3, false},
		"the bound for all": {edit(func(l *DeleteLimits) { l.Percent = 100 }), 2, true},
	} {
		t.Run(name, func(t *testing.T) {
			b := deleting(t)
			b.finds(wrong)
			if j := b.job("j"); j.State != Failed || !strings.Contains(j.Reason, refused) {
				t.Fatalf("the first pass is %s: %s", j.State, j.Reason)
			}
			c.between(b)
			j := b.next(c.pass, again)
			if c.deletes != (len(b.deletions()) > 0) || !c.deletes && !strings.Contains(j.Reason, refused) {
				t.Errorf("%d tasks delete, the job is %s: %s", len(b.deletions()), j.State, j.Reason)
			}
		})
	}
	t.Run("the right source again", func(t *testing.T) {
		b := deleting(t)
		b.finds(wrong)
		b.next(2, Counts{Listed: 9, Skipped: 9, Held: 9})
		b.next(3, Counts{Listed: 90, Skipped: 90, Held: 90, Extra: 9, ToDelete: 9})
		if len(b.deletions()) == 0 {
			t.Errorf("nothing is deleted any more: %s", b.job("j").Reason)
		}
	})
}

// TestCopiesOfAnUnfinishedPassDoNotCount: a pass that was stopped, or that lost a part of its listing, may not even have met what would go.
func TestCopiesOfAnUnfinishedPassDoNotCount(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*bench)
		pass uint64
	}{
		"canceled": {func(b *bench) {
			b.must(CancelJob{Job: "j", Nonce: testNonce, At: 300}, RedoJob{Job: "j", Nonce: testNonce, At: 400})
		}, 1},
		"paused": {func(b *bench) {
			b.must(PauseJob{Job: "j", Nonce: testNonce, At: 300}, RedoJob{Job: "j", Nonce: testNonce, At: 400})
		}, 1},
		"given up": {func(b *bench) {
			b.must(FailTask{Task: 1, Epoch: b.m.state.tasks[1].Epoch, Class: "transient", Reason: "r", GiveUp: true, At: 250},
				FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300})
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			b := deleting(t)
			b.must(AdvanceTask{Task: 1, Epoch: b.lease(1), To: []byte("m"), Counts: Counts{Listed: 9000, Copied: 9000}})
			c.end(b)
			j := b.next(c.pass, Counts{Listed: 9000, Skipped: 9000, Held: 9000, Extra: 9, ToDelete: 9})
			if len(b.deletions()) > 0 || !strings.Contains(j.Reason, "9 of 9 objects at the destination would go") {
				t.Errorf("%d tasks delete, the job is %s: %s", len(b.deletions()), j.State, j.Reason)
			}
		})
	}
}

// TestDeletesTurnedOnLater: what the job copied before it was allowed to delete does not count as held by the destination.
func TestDeletesTurnedOnLater(t *testing.T) {
	b := newBench(t)
	b.must(RaiseLevel{Level: 1}, submit("j"), StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200, Clock: 200})
	b.finds(Counts{Listed: 9000, Copied: 9000, Extra: 9})
	b.must(SetJobLimits{Job: "j", Nonce: testNonce, Spec: []byte(`{}`), Limits: JobLimits{Delete: DeleteLimits{Apply: true, Max: 10, Percent: 10}}})
	j := b.next(2, Counts{Listed: 9000, Skipped: 9000, Held: 9000, Extra: 9, ToDelete: 9})
	if len(b.deletions()) > 0 || !strings.Contains(j.Reason, "9 of 9 objects at the destination would go") {
		t.Errorf("%d tasks delete, the job is %s: %s", len(b.deletions()), j.State, j.Reason)
	}
}

func TestConflictShowsThatTheSourceIsNotEmpty(t *testing.T) {
	job := Job{Counts: Counts{Filtered: 1, Extra: 1, ToDelete: 1}}
	job.Limits.Delete = DeleteLimits{Apply: true, Max: 10, Percent: 100}
	for conflicts, want := range []string{"the job selects no objects at the source", ""} {
		job.Counts.Conflicts = int64(conflicts)
		if got := job.SparesAll(); got != want {
			t.Errorf("SparesAll() with %d conflicts = %q, want %q", conflicts, got, want)
		}
	}
}

func TestConflictPreventsDeletionsBesideAnEarlierWave(t *testing.T) {
	job := Job{Spec: []byte(`{"migration":{"keep_newer":true}}`), Counts: Counts{Filtered: 1, Conflicts: 1, Extra: 1, ToDelete: 1}}
	job.Limits.Delete = DeleteLimits{Apply: true, Max: 10, Percent: 100, Allowance: 10}
	for prefix, want := range map[string]bool{"wave/": true, "": false} {
		job.Guard = &Guard{Since: 1, Protected: Spans{{Prefix: []byte(prefix), Job: "first"}}}
		if got := job.SparesAll(); (got != "") != want {
			t.Errorf("SparesAll() with %q protected = %q, want a reason: %t", prefix, got, want)
		}
	}
}

func TestAllowanceExemptsFromTheShareOnly(t *testing.T) {
	limits := DeleteLimits{Apply: true, Max: 30, Percent: 50, Allowance: 10}
	for _, c := range []struct {
		deleted, kept, allowance int64
		want                     string
	}{
		{10, 1, 10, ""}, {11, 10, 10, "delete.max_share"}, {11, 11, 10, ""}, {31, 1, 40, "delete.max"},
	} {
		limits.Allowance = c.allowance
		j := Job{Counts: Counts{Listed: c.kept, Skipped: c.kept, Held: c.kept, ToDelete: c.deleted}, Limits: JobLimits{Delete: limits}}
		budget := DeleteBudget{limits: limits, baseline: c.deleted + c.kept}
		for name, got := range map[string]string{"SparesAll": j.SparesAll(), "Exceeded": budget.ExceededBy(c.deleted, 0)} {
			if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
				t.Errorf("%s for %+v = %q, want the limit %q", name, c, got, c.want)
			}
		}
	}
}
