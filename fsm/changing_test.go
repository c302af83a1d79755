package fsm

import "testing"

// changingPass ends the scan of a pass that has one object to delete, and one failure of each class.
func changingPass(t *testing.T, level int, classes ...string) *bench {
	t.Helper()
	b := deleting(t)
	b.must(RaiseLevel{Level: level})
	n, byClass := int64(len(classes)), map[string]int64{}
	for _, class := range classes {
		byClass[class]++
	}
	counts := Counts{Listed: 90 + n, Skipped: 90, Held: 90, Failed: n, Extra: 1, ToDelete: 1}
	b.must(AdvanceTask{
		Task: 1, Epoch: b.lease(1), Done: true, Counts: counts, ToDelete: segment('d', 1), Failed: segment('f', n), Classes: byClass,
	}, FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 300})
	return b
}

func (b *bench) wantEndAfterDeleting(state JobState, deleted int64) {
	b.tb.Helper()
	if j := b.job("j"); j.State != state || j.Counts.Deleted != deleted {
		b.tb.Errorf("the job is %s (%s) after %d deletions, want %s after %d", j.State, j.Reason, j.Counts.Deleted, state, deleted)
	}
}

func TestChangingObjectIsRetriedAtTheEndOfThePass(t *testing.T) {
	b := changingPass(t, changingLevel, ChangedClass)
	b.finishOnlyTask(true, AdvanceTask{Counts: Counts{Failed: -1, Copied: 1}, Classes: map[string]int64{ChangedClass: -1}})
	b.finishOnlyTask(false, AdvanceTask{Counts: Counts{Deleted: 1}})
	b.wantEndAfterDeleting(Succeeded, 1)
}

func TestChangingObjectHoldsBackNoDeletions(t *testing.T) {
	b := changingPass(t, changingLevel, ChangedClass)
	b.finishOnlyTask(true, AdvanceTask{Failed: segment('g', 1)})
	b.finishOnlyTask(false, AdvanceTask{Counts: Counts{Deleted: 1}})
	b.wantEndAfterDeleting(Failed, 1)
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 2, At: 400, Clock: 400})
	if b.job("j").ChangingRetried {
		t.Error("ChangingRetried = true in the next pass, want false")
	}
}

func TestOtherFailuresStillHoldBackDeletions(t *testing.T) {
	b := changingPass(t, changingLevel, ChangedClass, "auth")
	b.finishOnlyTask(true, AdvanceTask{Failed: segment('g', 2)})
	b.wantEndAfterDeleting(Failed, 0)
}

func TestChangingObjectDoesNotKeepAKeyBlocked(t *testing.T) {
	b := changingPass(t, changingLevel, ChangedClass, BlockedClass)
	b.finishOnlyTask(true, AdvanceTask{Failed: segment('g', 2)})
	b.finishOnlyTask(false, AdvanceTask{Counts: Counts{Deleted: 1}})
	b.finishOnlyTask(true, AdvanceTask{
		Counts: Counts{Failed: -1, Copied: 1}, Classes: map[string]int64{BlockedClass: -1}, Failed: segment('h', 1),
	})
	b.wantEndAfterDeleting(Failed, 1)
}

func TestChangingObjectAtAnEarlierLevel(t *testing.T) {
	changingPass(t, changingLevel-1, ChangedClass).wantEndAfterDeleting(Failed, 0)
}

// A pass that an edit has outdated must be replaced before it deletes.
func TestChangingObjectOnlyWaits(t *testing.T) {
	j := &Job{Counts: Counts{Failed: 1}, Classes: map[string]int64{ChangedClass: 1}}
	for level, want := range map[int]bool{changingLevel - 1: false, changingLevel: true} {
		if got := j.waitsOnly(level); got != want {
			t.Errorf("waitsOnly(%d) = %t, want %t", level, got, want)
		}
	}
}
