package fsm

import (
	"slices"
	"testing"
)

// proving returns a bench at level 3 whose watching job p has proven that it is in sync.
func proving(t *testing.T) *bench {
	t.Helper()
	b := watching(t, false)
	b.must(RaiseLevel{Level: 3})
	b.copyPass("p", endsAt("from/", "to/"), Counts{Listed: 100, Skipped: 100, Held: 100})
	b.wantDoubts("p")
	return b
}

func (b *bench) wantDoubts(id string, want ...Doubt) {
	b.tb.Helper()
	if v := b.job(id).Verdict(); !slices.Equal(v.Doubts, want) || v.Proven() != (len(want) == 0) {
		b.tb.Errorf("Verdict() of %s = %+v, want the doubts %v", id, v, want)
	}
}

// editSpec returns an edit that replaces the spec of a job.
func (b *bench) editSpec(id, spec string, scope EditScope) EditJob {
	job := b.job(id)
	base := job.SpecHash()
	return EditJob{Job: id, Nonce: testNonce, Base: base[:], Spec: []byte(spec), Kind: TypeCopy, Limits: job.Limits, Scope: scope, At: b.now()}
}

func TestOnlyHarmlessEditsKeepTheProof(t *testing.T) {
	b := located(t)
	b.copyPass("j", endsAt("from/", "to/"), Counts{})
	harmless := b.editSpec("j", `{"priority":1}`, EditLive)
	harmless.Harmless = true
	b.must(harmless)
	b.wantDoubts("j")
	b.must(b.editSpec("j", `{"verify":"none"}`, EditRest))
	b.wantDoubts("j", DoubtOutdated)
	b.copyPass("j", nil, Counts{})
	b.wantDoubts("j")
}

func TestPassOfTwoGenerationsDeletesNothing(t *testing.T) {
	b := located(t)
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: b.now()})
	b.endTask(b.m.state.LastTask(), Counts{Listed: 9, Skipped: 9, Held: 9, Extra: 1, ToDelete: 1})
	b.must(PauseJob{Job: "j", Nonce: testNonce})
	b.must(b.editSpec("j", `{"delete":{"mode":"apply"}}`, EditRest), ContinueJob{Job: "j", Nonce: testNonce})
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: b.now()})
	if job := b.job("j"); job.Pass != 2 || job.Listing != 1 || job.Unfinished != 1 || job.Relisted != 0 {
		t.Errorf("the job is in pass %d with %d tasks, want only the scan of pass 2", job.Pass, job.Unfinished)
	}
	b.wantDoubts("j", DoubtUnfinished)
}

func TestReplacedDirectoryNeedsAnotherPass(t *testing.T) {
	for directory, passes := range map[string]uint64{"first": 1, "second": 2} {
		b := located(t)
		b.must(StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: b.now()})
		epoch := b.lease(1)
		b.must(
			AdvanceTask{Task: 1, Epoch: epoch, To: []byte("m"), Directory: "first"},
			AdvanceTask{Task: 1, Epoch: epoch, From: []byte("m"), Done: true, Directory: directory},
			FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: b.now()},
		)
		if got := b.job("j").Pass; got != passes {
			t.Errorf("after writing to the directories first and %s, the job is in pass %d, want %d", directory, got, passes)
		}
	}
}

func TestRequiredKeysFailThePass(t *testing.T) {
	b := located(t)
	edit := b.editSpec("j", `{}`, EditRest)
	edit.Limits.KeysRequired = true
	b.must(edit)
	b.copyPass("j", nil, Counts{Listed: 2, Copied: 1, Vanished: 1})
	b.wantDoubts("j", DoubtFailed)
}

func TestKeptObjectsAreOutstandingUntilAPassFindsNone(t *testing.T) {
	b := proving(t)
	b.must(b.dispatch("p", "a", "b", 0))
	b.endTask(b.m.state.LastTask(), Counts{Filtered: 1, Kept: 1})
	b.must(CollectChanges{Job: FollowerID("p"), Nonce: testNonce, At: b.now()})
	b.wantDoubts("p", DoubtKeptByOption)
	b.watchedPass(Counts{Filtered: 1, Kept: 1})
	b.wantDoubts("p", DoubtKeptByOption)
	b.watchedPass(Counts{})
	b.wantDoubts("p")
}

func TestChangingObjectsAreOutstandingUntilTheyAreQueued(t *testing.T) {
	b := proving(t)
	job := b.watchedPass(Counts{Changed: 1}, b.oneChange()...)
	b.wantDoubts("p", DoubtPending)
	b.must(QueueChanges{Job: "p", Nonce: testNonce, Batches: []ChangeBatch{{Segment: *segment('b', 1)}}, Internal: true, ChangedIn: job.Pass})
	b.wantDoubts("p", DoubtPending)
	b.must(TrimChanges{Job: "p", Nonce: testNonce, Remove: []uint64{b.job("p").Watch.LastBatch}})
	b.wantDoubts("p")
}

// A parent has the counts of its children, but only they know that the watch has those objects.
func TestChangingObjectsOfAChildDoNotFailItsParent(t *testing.T) {
	b := proving(t)
	parent := clone(b.watchedPass(Counts{Changed: 1}, b.oneChange()...))
	parent.Buckets, parent.Live = &Buckets{Succeeded: 1}, false
	if got, want := parent.Verdict().Doubts, []Doubt{DoubtPending}; !slices.Equal(got, want) {
		t.Errorf("Verdict() has the doubts %v, want %v", got, want)
	}
}

func TestLateChangeWithdrawsSafeToSwitch(t *testing.T) {
	b := proving(t)
	b.must(b.cutover(StepStopped, true), b.cutover(StepDrained, false))
	b.watchedPass(Counts{})
	b.must(b.cutover(StepDrained, false))
	b.wantDoubts("p")
	b.must(b.oneChange()[0])
	b.wantDoubts("p", DoubtGap)
	b.must(b.cutover(StepSwitched, false))
	if stage := b.job("p").Cutover().Stage; stage != CutoverComparing {
		t.Errorf("the cutover is %s, want another comparison", stage)
	}
	b.watchedPass(Counts{Filtered: 1, Conflicts: 1})
	b.wantDoubts("p", DoubtConflicts)
}

func TestStrictCutoverWaitsForItsLastEvents(t *testing.T) {
	for _, late := range []bool{false, true} {
		b := proving(t)
		b.must(b.cutover(StepStopped, true))
		b.must(b.cutover(StepDrained, false))
		b.watchedPass(Counts{})
		b.must(b.cutover(StepDrained, false))
		b.must(b.cutover(StepSwitched, false))
		if late {
			b.must(QueueChanges{Job: "p", Nonce: testNonce, Batches: []ChangeBatch{{Segment: *segment('b', 1)}}, At: b.now()})
			b.refuses(b.cutover(StepDrained, false), ErrJobState)
			b.watchedPass(Counts{})
		} else {
			b.must(b.cutover(StepDrained, false))
		}
		if c := b.job("p").Cutover(); c.Stage != CutoverDone {
			t.Errorf("with a late change: %t, the cutover is %+v; want it done", late, c)
		}
	}
}
