package fsm

import (
	"slices"
	"testing"
)

func moving(t *testing.T) *bench {
	t.Helper()
	b := newBench(t)
	c := submit("j")
	c.Limits.Move = true
	b.must(RaiseLevel{Level: 1}, RaiseLevel{Level: 2}, RaiseLevel{Level: 3}, c, StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200, Clock: 200})
	return b
}

func TestMoveVerdict(t *testing.T) {
	for _, c := range []struct {
		moves  Counts
		state  JobState
		proven bool
	}{
		{Counts{Moved: 2}, Succeeded, true},
		{Counts{Moved: 1, Unmoved: 1}, Failed, false},
		{Counts{Moved: 1}, Succeeded, false}, // an object without a second record
	} {
		b := moving(t)
		b.must(AdvanceTask{Task: 1, Epoch: b.lease(1), Done: true, Counts: Counts{Listed: 2, Skipped: 2}, Audit: segment('a', 2)})
		if task := b.soleTask(ListTask); !task.Move || task.EndLine != 2 {
			t.Fatalf("task = %+v, want a move task over both records", task)
		}
		b.completeSoleTask(ListTask, AdvanceTask{Counts: c.moves, Audit: segment('b', 2)}, 0)
		b.wantEnd(c.state)
		if v := b.job("j").Verdict(); v.Proven() != c.proven || slices.Contains(v.Doubts, DoubtUnmoved) == c.proven {
			t.Errorf("after %+v, Verdict() = %+v, want proven = %v", c.moves, v, c.proven)
		}
	}
}

func TestMoveCopiesADifferentObjectAgain(t *testing.T) {
	b := moving(t)
	b.must(AdvanceTask{Task: 1, Epoch: b.lease(1), Done: true, Counts: Counts{Listed: 1, Skipped: 1}, Audit: segment('a', 1)})
	b.completeSoleTask(ListTask, AdvanceTask{Counts: Counts{Unmoved: 1}, Audit: segment('b', 1), Failed: segment('c', 1)}, 0)
	for _, want := range []int{1, 0} {
		b.scanPass('d', Counts{Filtered: 1})
		if j := b.job("j"); len(j.Carried) != want || len(j.Failed) != 0 {
			t.Errorf("pass %d has the backlog %+v and the failures %+v, want %d entries and none", j.Pass, j.Carried, j.Failed, want)
		}
		b.endPass()
	}
}

func TestMoveWaitsForItsCut(t *testing.T) {
	b := moving(t)
	b.must(AdvanceTask{Task: 1, Epoch: b.lease(1), Done: true, Counts: Counts{Listed: 2},
		Cuts: []NewCut{{From: []byte("b"), To: []byte("m"), Objects: 2, Digest: digest(7)}}})
	// The range has one object fewer than in the scan, so task 4 lists it again.
	found := AdvanceTask{From: []byte("b"), To: []byte("m"), Done: true, Objects: 1, Digest: digest(8)}
	copied := found
	copied.Task, copied.Epoch, copied.Counts, copied.Audit = 2, b.lease(2), Counts{Copied: 1}, segment('a', 1)
	b.must(copied, AssignTasks{Grants: []Grant{{3, "n"}}})
	if task := b.task(3); !task.Move || task.Leased() {
		t.Fatalf("task = %+v, want a move task that waits for the second listing", task)
	}
	found.Task, found.Epoch = 4, b.lease(4)
	b.must(found)
	b.lease(3)
}

func TestMovesOfAPassAndItsFollowerTakeTurns(t *testing.T) {
	b := newBench(t)
	limits := watchLimits
	limits.Move = true
	spec := parentSpec(func(s *Spec) { s.Buckets = BucketsSpec{} })
	b.must(RaiseLevel{Level: 2}, RaiseLevel{Level: 3}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: spec, Limits: limits, At: 1})
	b.must(b.feed(FeedLive), StartPass{Job: "p", Nonce: testNonce, Pass: 1, At: b.now(), Clock: b.now()})
	scan := b.m.state.LastTask()
	change := func(audit byte) uint64 {
		b.must(b.dispatch("p", "a", "b", 0))
		id := b.m.state.LastTask()
		b.must(AdvanceTask{Task: id, Epoch: b.lease(id), ToLine: 1, Done: true, Counts: Counts{Copied: 1}, Audit: segment(audit, 1)})
		return b.m.state.LastTask()
	}
	first := change('a')
	b.must(AdvanceTask{Task: scan, Epoch: b.lease(scan), Done: true, Counts: Counts{Listed: 1, Skipped: 1}, Audit: segment('b', 1)})
	moves := []uint64{first, b.m.state.LastTask(), change('d')}
	for i, id := range moves {
		for _, other := range moves[i:] {
			if got := b.m.state.MustWait(b.task(other)); got != (other != id) {
				t.Fatalf("MustWait(task %d) = %v while task %d is the oldest move, want %v", other, got, id, !got)
			}
		}
		b.endTask(id, Counts{Moved: 1})
	}
}

func TestMoveTurnsToFolderMarkersLast(t *testing.T) {
	b := moving(t)
	b.must(RaiseLevel{Level: 4})
	b.must(AdvanceTask{Task: 1, Epoch: b.lease(1), Done: true, Counts: Counts{Listed: 3, Skipped: 3}, Audit: segment('a', 3), Folders: segment('f', 2)})
	if task := b.soleTask(ListTask); !task.SkipsFolders {
		t.Fatalf("task = %+v, want one that skips the markers", task)
	}
	b.endTask(b.soleTask(ListTask).ID, Counts{Moved: 1})
	if task := b.soleTask(ListTask); !task.Move || task.SkipsFolders || task.EndLine != 2 {
		t.Fatalf("task = %+v, want a move task over both markers", task)
	}
	b.completeSoleTask(ListTask, AdvanceTask{Counts: Counts{Moved: 1, Stayed: 1}}, 0)
	b.wantEnd(Succeeded)
	if v := b.job("j").Verdict(); !v.Proven() {
		t.Errorf("Verdict() = %+v, want a proof although a marker stays", v)
	}
}

func TestMoveRemembersUnansweredWrites(t *testing.T) {
	b := moving(t)
	b.must(RaiseLevel{Level: 4})
	for i, pass := range []struct {
		at         int64
		unanswered *Segment
		want       int
	}{{300, segment('u', 1), 1}, {400, nil, 1}, {300 + int64(unansweredLifetime), nil, 0}} {
		if i > 0 {
			b.must(StartPass{Job: "j", Nonce: testNonce, Pass: uint64(i + 1), At: pass.at, Clock: pass.at})
		}
		scan := b.m.state.LastTask()
		b.must(AdvanceTask{
			Task: scan, Epoch: b.lease(scan), Done: true, Counts: Counts{Listed: 1, Skipped: 1}, Audit: segment('a', 1),
			Unanswered: pass.unanswered, At: pass.at,
		})
		if got, kept := b.soleTask(ListTask).Unanswered, b.job("j").Unanswered; len(got) != pass.want || len(kept) != pass.want {
			t.Errorf("pass %d gives its task %+v and keeps %+v, want %d segments", i+1, got, kept, pass.want)
		}
		b.endTask(b.soleTask(ListTask).ID, Counts{Moved: 1})
		b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: uint64(i + 1), At: pass.at})
		b.wantEnd(Succeeded)
	}
}

// wantUnsettled checks that the only entry protects the given segments.
func (b *bench) wantUnsettled(want ...*Segment) {
	b.tb.Helper()
	var got []Segment
	for _, d := range b.m.state.Destinations() {
		if w := b.m.state.Complete(d.Writers[0]); w.NamesMoved() {
			got = w.Unsettled
		}
	}
	if !slices.EqualFunc(got, want, func(a Segment, b *Segment) bool { return slices.Equal(a.Name, b.Name) }) {
		b.tb.Errorf("Unsettled = %+v, want %d segments: %+v", got, len(want), want)
	}
}

func TestInterruptedMoveTasksProtectTheirObjects(t *testing.T) {
	pause, cancel := PauseJob{Job: "j", Nonce: testNonce}, CancelJob{Job: "j", Nonce: testNonce}
	remove := RemoveJob{Job: "j", Nonce: testNonce}
	begin := func() (*bench, uint64) {
		b, c := newBench(t), submit("j")
		c.Limits.Move = true
		b.must(RaiseLevel{Level: 4}, c, StartPass{Job: "j", Nonce: testNonce, Pass: 1, At: 200, Clock: 200, Ends: endsAt("src/", "dst/")})
		b.must(AdvanceTask{Task: 1, Epoch: b.lease(1), Done: true, Counts: Counts{Listed: 1, Skipped: 1}, Audit: segment('a', 1)})
		return b, b.soleTask(ListTask).ID
	}
	for _, commands := range [][]Command{
		{pause}, {cancel}, {cancel, remove}, {pause, remove},
		{pause, RedoJob{Job: "j", Nonce: testNonce, At: 300}}, {AbandonPass{Job: "j", Nonce: testNonce}},
	} {
		b, _ := begin()
		b.must(commands...)
		b.wantUnsettled() // The task has not begun.
		b, id := begin()
		b.lease(id)
		b.must(commands...)
		b.wantUnsettled(segment('a', 1))
	}
	for _, takeover := range []bool{false, true} {
		b, id := begin()
		var want []*Segment
		if takeover {
			b.lease(id)
			b.must(pause, ContinueJob{Job: "j", Nonce: testNonce})
			want = append(want, segment('b', 1))
		}
		b.must(AdvanceTask{Task: id, Epoch: b.lease(id), ToLine: 1, Done: true, Counts: Counts{Unmoved: 1}, Audit: segment('b', 1)})
		b.wantUnsettled(want...)
	}
}

func TestDroppedFollowerProtectsItsObjects(t *testing.T) {
	b, limits := newBench(t), watchLimits
	limits.Move = true
	spec := parentSpec(func(s *Spec) { s.Buckets = BucketsSpec{} })
	b.must(RaiseLevel{Level: 4}, SubmitJob{ID: "p", Nonce: testNonce, Kind: TypeCopy, Spec: spec, Limits: limits, At: 1})
	b.must(b.feed(FeedLive), StartPass{Job: "p", Nonce: testNonce, Pass: 1, At: b.now(), Clock: b.now(), Ends: endsAt("src/", "dst/")})
	b.must(b.dispatch("p", "a", "b", 0))
	id := b.m.state.LastTask()
	b.must(AdvanceTask{Task: id, Epoch: b.lease(id), ToLine: 1, Done: true, Counts: Counts{Copied: 1}, Audit: segment('a', 1)})
	b.lease(b.m.state.LastTask())
	b.must(CollectChanges{Job: FollowerID("p"), Nonce: testNonce, Count: 1, First: segment('a', 1).Name})
	b.must(PauseJob{Job: "p", Nonce: testNonce}, RemoveJob{Job: "p", Nonce: testNonce})
	b.wantUnsettled(segment('a', 1))
}
