package fsm

import (
	"slices"
	"testing"
)

// ledgerBench returns a bench at the given level with a pending job j.
func ledgerBench(t *testing.T, level int, kind string) *bench {
	b := newBench(t)
	for l := 1; l <= level; l++ {
		b.must(RaiseLevel{Level: l})
	}
	job := submit("j")
	job.Kind, job.Spec = kind, []byte(`{"source":{"url":"a"},"destination":{"url":"b"}}`)
	b.must(job)
	return b
}

// scanPass starts the next pass, and completes its only task with one segment of records.
func (b *bench) scanPass(name byte, c Counts) {
	b.tb.Helper()
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: b.job("j").Pass + 1, At: int64(b.index)})
	id := b.m.state.lastTask
	c.Listed = c.Found()
	b.must(AdvanceTask{Task: id, Epoch: b.lease(id), Done: true, Counts: c, Audit: segment(name, c.Found()+c.Extra)})
}

func (b *bench) endPass() {
	b.tb.Helper()
	b.must(FinishPass{Job: "j", Nonce: testNonce, Pass: b.job("j").Pass, At: int64(b.index)})
}

func (b *bench) wantSegments(want string) {
	b.tb.Helper()
	var names []byte
	for s := range b.m.state.Segments() {
		names = append(names, s.Name[0])
	}
	slices.Sort(names)
	if string(names) != want {
		b.tb.Errorf("Segments() = %q, want %q", names, want)
	}
}

func TestLedgerKeepsRecordsUntilTheyAreMerged(t *testing.T) {
	b := ledgerBench(t, 2, TypeCopy)
	b.scanPass('a', Counts{Copied: 3})
	b.endPass()
	b.scanPass('b', Counts{Skipped: 3})
	b.wantSegments("ab")
	carry := CarryEvidence{Job: "j", Nonce: testNonce, Pass: 2, Audit: *segment('c', 3), Merge: true, Merged: segment('m', 3)}
	wrong := carry
	wrong.Pass = 1
	b.refuses(wrong, ErrJobState)
	wrong = carry
	wrong.Incarnation = 1
	b.refuses(wrong, ErrJobState)
	wrong = carry
	wrong.Audit.Lines = 2
	b.refuses(wrong, ErrStaleFrom)
	b.must(carry)
	b.unchanged(carry)
	b.wantSegments("cm")
	b.endPass()
	b.scanPass('d', Counts{Skipped: 3})
	b.wantSegments("dm")
}

func TestLedgerNeedsLevel2AndACopyJob(t *testing.T) {
	for _, b := range []*bench{ledgerBench(t, 1, TypeCopy), ledgerBench(t, 2, TypeVerify)} {
		b.scanPass('a', Counts{Copied: 3})
		b.endPass()
		b.scanPass('b', Counts{Skipped: 3})
		b.wantSegments("b")
	}
}

func TestLedgerSurvivesRedoButNotNewLocations(t *testing.T) {
	b := ledgerBench(t, 2, TypeCopy)
	b.scanPass('a', Counts{Copied: 3})
	b.must(AbandonPass{Job: "j", Nonce: testNonce, At: 1}, RedoJob{Job: "j", Nonce: testNonce, Paused: true, At: 2})
	b.wantSegments("a")
	edit := func(spec string) {
		base := b.job("j").SpecHash()
		b.must(EditJob{Job: "j", Nonce: testNonce, Base: base[:], Spec: []byte(spec), Kind: TypeCopy, Scope: EditPlaces})
	}
	edit(`{"source":{"url":"a"},"destination":{"url":"b"},"compare":"size"}`)
	b.wantSegments("a")
	edit(`{"source":{"url":"a"},"destination":{"url":"c"}}`)
	b.wantSegments("")
}

func TestUnmergedPassesAreBounded(t *testing.T) {
	b := ledgerBench(t, 2, TypeCopy)
	b.scanPass('a', Counts{Copied: 3})
	for range 3 * maxUnmerged {
		b.endPass()
		b.scanPass('b', Counts{Copied: 1})
	}
	j := b.job("j")
	if u := j.Ledger.Unmerged; len(u) != maxUnmerged || u[0].Pass != 1 {
		t.Errorf("unmerged passes = %+v, want %d that start with pass 1", u, maxUnmerged)
	}
}

func TestVerifyJobWithOnlyExtraObjectsNotifiesAMismatch(t *testing.T) {
	for level, want := range []string{NoticeJobDone, NoticeJobDone, NoticeMismatch} {
		b := ledgerBench(t, level, TypeVerify)
		b.scanPass('a', Counts{Skipped: 3, Extra: 1})
		b.endPass()
		if all := b.m.state.Notices(); len(all) != 1 || all[0].Kind != want {
			t.Errorf("level %d: notices = %+v, want one of kind %s", level, all, want)
		}
	}
}

func TestLedgerTakesInChangeRecords(t *testing.T) {
	b := ledgerBench(t, 2, TypeCopy)
	job := clone(b.job("j"))
	job.ChangeRecords = []Segment{*segment('c', 2)}
	if l := b.m.state.NextLedger(job); l == nil || len(l.Unmerged) != 1 || !l.Unmerged[0].Changes {
		t.Errorf("NextLedger after an empty pass = %+v, want only the changes", l)
	}
	job.Audit, job.Counts.Copied = []Segment{*segment('a', 2)}, 2
	for range maxUnmerged {
		job.Ledger = b.m.state.NextLedger(job)
	}
	if n := len(job.Ledger.Unmerged); n != maxUnmerged {
		t.Errorf("the ledger has %d unmerged lists, want %d", n, maxUnmerged)
	}
}

func TestCompletePassReplacesTheLedger(t *testing.T) {
	b := ledgerBench(t, 3, TypeCopy)
	b.scanPass('a', Counts{Copied: 3})
	b.endPass()
	b.scanPass('b', Counts{Skipped: 3}) // Its tasks may have run on older nodes.
	b.must(RaiseLevel{Level: 4})
	b.endPass()
	b.scanPass('c', Counts{Skipped: 3})
	b.wantSegments("abc")
	b.endPass()
	b.scanPass('d', Counts{Skipped: 3})
	b.wantSegments("cd")
	b.must(AbandonPass{Job: "j", Nonce: testNonce, At: 1})
	b.scanPass('e', Counts{Skipped: 3})
	b.wantSegments("cde")
}

// advancePass is like scanPass, for a whole advance, and also ends the pass.
func (b *bench) advancePass(name byte, c AdvanceTask) {
	b.tb.Helper()
	b.must(StartPass{Job: "j", Nonce: testNonce, Pass: b.job("j").Pass + 1, At: int64(b.index)})
	c.Task, c.Done, c.Audit, c.Counts.Listed = b.m.state.lastTask, true, segment(name, c.Counts.Found()), c.Counts.Found()
	c.Epoch = b.lease(c.Task)
	b.must(c)
	b.endPass()
}

func TestLedgerWaitsForLostSegments(t *testing.T) {
	b := ledgerBench(t, 4, TypeCopy)
	b.advancePass('a', AdvanceTask{Counts: Counts{Copied: 3}})
	for i, want := range []string{"ab", "abc", "abcd", "abcde", "ef"} {
		b.advancePass(byte('b'+i), AdvanceTask{Counts: Counts{Skipped: 3}, Unread: true})
		b.wantSegments(want)
	}
}

func TestRecordsOfMovesOutlastTheLedger(t *testing.T) {
	b := ledgerBench(t, 3, TypeCopy)
	moves := AdvanceTask{Counts: Counts{Copied: 1, Moved: 1}}
	for range maxUnmerged/2 + 1 {
		if b.m.state.MayDropMoves(b.job("j")) {
			t.Fatalf("MayDropMoves() = true in pass %d, want false", b.job("j").Pass)
		}
		b.advancePass('a', moves)
	}
	if !b.m.state.MayDropMoves(b.job("j")) {
		t.Error("MayDropMoves() = false with a ledger that is half full, want true")
	}
	b.must(RaiseLevel{Level: 4})
	b.advancePass('b', moves)
	for range 2 * maxUnmerged {
		b.advancePass('c', AdvanceTask{Counts: Counts{Filtered: 1}})
	}
	b.wantSegments("aaaaaaaaabcc")
}
