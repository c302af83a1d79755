package fsm

import (
	"strings"
	"testing"
	"time"
)

var watchLimits = JobLimits{Watch: WatchSpec{Source: WatchAuto}, Delete: DeleteLimits{Apply: true, Max: 10, Percent: 100}}

// watching returns a bench whose job p has a live subscription, and has not started a pass.
func watching(tb testing.TB, allBuckets bool) *bench {
	b := newBench(tb)
	spec := parentSpec(func(s *Spec) { s.Buckets = BucketsSpec{All: allBuckets} })
	b.must(RaiseLevel{Level: 2}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: spec, Limits: watchLimits, At: 1})
	b.must(b.feed(FeedLive))
	return b
}

func (b *bench) feed(state FeedState) SetFeed {
	return SetFeed{Job: "p", Nonce: testNonce, Feed: b.job("p").Watch.Feed.Epoch, State: state, At: b.now()}
}

func (b *bench) cutover(step CutoverStep, strict bool) StepCutover {
	return StepCutover{Job: "p", Nonce: testNonce, Step: step, Strict: strict, At: b.now()}
}

func (b *bench) dispatch(owner, from, to string, deletions int64) DispatchChanges {
	changes := Changes{KeyRange{[]byte(from), []byte(to)}, b.m.state.LastTask(), deletions > 0, false, 0}
	return DispatchChanges{Job: owner, Nonce: testNonce, Segment: *segment('c', max(deletions, 1)), Changes: changes, At: b.now()}
}

// endTask finishes a task with the given counts.
func (b *bench) endTask(id uint64, c Counts) {
	b.tb.Helper()
	end := AdvanceTask{Task: id, Epoch: b.lease(id), ToLine: b.task(id).EndLine, Done: true, Counts: c}
	if c.ToDelete > 0 {
		end.ToDelete = segment('d', c.ToDelete)
	}
	b.must(end)
}

// watchedPass runs a pass of p, during which it applies the given commands.
func (b *bench) watchedPass(c Counts, during ...Command) *Job {
	b.tb.Helper()
	b.must(StartPass{Job: "p", Nonce: testNonce, Pass: b.job("p").Pass + 1, At: b.now(), Clock: b.now()})
	b.endTask(b.m.state.LastTask(), c.Add(Counts{Listed: 100, Skipped: 100, Held: 100}))
	for _, c := range during {
		b.must(Stamp(c, b.now()))
	}
	return b.finishParent()
}

// oneChange returns the commands that queue and settle a change.
func (b *bench) oneChange() []Command {
	return []Command{
		QueueChanges{Job: "p", Nonce: testNonce, Batches: []ChangeBatch{{Segment: *segment('b', 1)}}},
		TrimChanges{Job: "p", Nonce: testNonce, Remove: []uint64{b.job("p").Watch.LastBatch + 1}},
	}
}

func TestOnlyALaterSuccessfulPassClosesAGap(t *testing.T) {
	b := watching(t, false)
	for i, step := range []struct {
		counts Counts
		during []Command
		inSync bool
	}{
		{inSync: true},
		{during: []Command{b.feed(FeedDown)}},
		{},
		{during: []Command{b.feed(FeedLive)}},
		{counts: Counts{Changed: 1}},
		{counts: Counts{Changed: 1}, during: b.oneChange(), inSync: true}, // at level 2
		{counts: Counts{Failed: 1}},
		{inSync: true},
	} {
		if job := b.watchedPass(step.counts, step.during...); job.InSync() != step.inSync || !job.Scheduled() {
			t.Errorf("after pass %d, InSync = %v with the gap %+v, want %v", i+1, job.InSync(), job.Watch.Gap, step.inSync)
		}
	}
}

func TestPassAndFollowerNeverShareAKey(t *testing.T) {
	b := watching(t, false)
	b.refuses(b.dispatch("p", "c", "e", 0), ErrJobState)
	b.must(StartPass{Job: "p", Nonce: testNonce, Pass: 1, At: b.now()})
	b.must(b.dispatch("p", "c", "e", 0)) // task 2
	late := b.dispatch("p", "x", "y", 0)
	b.must(AdvanceTask{Task: 1, Epoch: b.lease(1), Done: true, Cuts: []NewCut{{To: []byte("e")}, {From: []byte("e")}}})
	b.refuses(late, ErrOutdated)
	b.unchanged(AssignTasks{Grants: []Grant{{3, "n"}}})
	b.lease(4)
	b.endTask(2, Counts{Copied: 1})
	b.lease(3)
	if n := b.job("p").Counts.Copied; n != 0 {
		t.Errorf("the pass counts %d copies of its follower", n)
	}
}

func TestPassesAndChangesShareTheDeleteLimits(t *testing.T) {
	b := watching(t, false)
	b.watchedPass(Counts{Extra: 4, ToDelete: 4})
	b.endTask(2, Counts{Deleted: 4})
	b.finishParent()
	b.refuses(b.dispatch("p", "a", "b", 7), ErrOutdated)
	b.must(b.dispatch("p", "a", "b", 6))
	b.refuses(b.dispatch("p", "c", "d", 1), ErrOutdated)
	b.endTask(3, Counts{Deleted: 5})
	b.must(CollectChanges{Job: FollowerID("p"), Nonce: testNonce, Retire: true, At: b.now()})
	if job := b.watchedPass(Counts{Extra: 2, ToDelete: 2}); job.State != Failed || !strings.Contains(job.Reason, "11 deletions in 24 hours") {
		t.Errorf("the pass is %s (%s), want it to exceed the limit", job.State, job.Reason)
	}
	b.refuses(Stamp(b.dispatch("p", "a", "b", 10), int64(24*time.Hour)), ErrOutdated)
	b.must(Stamp(b.dispatch("p", "a", "b", 10), int64(25*time.Hour)))
}

func TestStrictCutoverComparesUntilNothingChanges(t *testing.T) {
	b := watching(t, false)
	b.must(b.cutover(StepStopped, true))
	b.refuses(b.cutover(StepDrained, false), ErrJobState)
	for _, during := range [][]Command{nil, b.oneChange(), nil} {
		b.refuses(b.cutover(StepSwitched, false), ErrJobState)
		b.watchedPass(Counts{}, during...)
		b.must(b.cutover(StepDrained, false))
	}
	b.refuses(b.oneChange()[0], ErrJobState)
	b.refuses(b.editFilter(FilterSpec{MinSize: 1}), ErrInvalid)
	b.refuses(RedoJob{Job: "p", Nonce: testNonce, At: b.now()}, ErrInvalid)
	b.must(b.cutover(StepSwitched, false))
	b.unchanged(b.cutover(StepSwitched, false))
	b.refuses(b.cutover(StepAbort, false), ErrJobState)
	b.must(RedoJob{Job: "p", Nonce: testNonce, At: b.now()})
	if job := b.watchedPass(Counts{}); job.State != Succeeded || job.ProtectSince == 0 {
		t.Errorf("a pass after the cutover is %s with ProtectSince = %d, want a protected success", job.State, job.ProtectSince)
	}
}

func (b *bench) editFilter(f FilterSpec) EditJob {
	edit := b.editParent(EditRest, func(s *Spec) { s.Buckets, s.Filter = BucketsSpec{}, f }).(EditJob)
	edit.Limits = watchLimits
	return edit
}

func TestCutoverRejectsARelativeMinAge(t *testing.T) {
	b := watching(t, false)
	b.must(b.editFilter(FilterSpec{MinAge: Age{Nanos: 1}}))
	b.refuses(b.cutover(StepStopped, true), ErrInvalid)
	b.must(b.editFilter(FilterSpec{MinAge: Age{At: 1}}), b.cutover(StepStopped, true))
	b.refuses(b.editFilter(FilterSpec{MinAge: Age{Nanos: 1}}), ErrInvalid)
}

var watchTypes = []Type{
	StepGate{}.Type(),
	SetFeed{}.Type(), QueueChanges{}.Type(), TrimChanges{}.Type(), DispatchChanges{}.Type(), CollectChanges{}.Type(), StepCutover{}.Type(),
	LocateJob{}.Type(), ReleaseDestination{}.Type(), LoadDestinations{}.Type(), RecordCheck{}.Type(), SetUsers{}.Type(),
}

func TestBaselineKeepsDeletedObjectsDuringAPass(t *testing.T) {
	const total = "deleting 60 of 150 objects"
	for level, during := range map[int]string{2: "deleting 60 of 100 objects", 3: total} {
		b, limits := newBench(t), watchLimits
		limits.Delete = DeleteLimits{Apply: true, Max: 1000, Percent: 35}
		b.must(RaiseLevel{Level: level}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: []byte("{}"), Limits: limits, At: 1})
		check := func(when string, n int64, want string) {
			t.Helper()
			if got := b.m.state.DeleteBudget(b.job("p"), b.now()).ExceededBy(n, 0); !strings.HasPrefix(got, want) {
				t.Errorf("at level %d, Exceeded(%d) %s = %q, want %q", level, n, when, got, want)
			}
		}
		b.watchedPass(Counts{Extra: 50, ToDelete: 50})
		if level >= 3 {
			check("while the pass deletes", 10, total)
		}
		b.endTask(b.m.state.LastTask(), Counts{Deleted: 50})
		b.finishParent()
		check("after the pass", 10, total)
		b.must(StartPass{Job: "p", Nonce: testNonce, Pass: 2, At: b.now(), Clock: b.now()})
		check("during the next pass", 10, during)
		check("during the next pass", 1000-50, "1000 deletions in 24 hours would exceed delete.max_share")
	}
}
