package fsm

import (
	"math"
	"slices"
	"testing"
	"time"
)

func TestTotalsCoverPassesAndChanges(t *testing.T) {
	b := watching(t, false)
	b.must(RaiseLevel{Level: 3})
	began := b.watchedPass(Counts{Copied: 5, BytesCopied: 500}).Started
	b.must(b.dispatch("p", "a", "b", 1))
	b.endTask(b.m.state.LastTask(), Counts{Copied: 2, BytesCopied: 20, Deleted: 1})
	b.watchedPass(Counts{Copied: 1, BytesCopied: 3})
	b.must(RedoJob{Job: "p", Nonce: testNonce, At: b.now()})
	got := b.watchedPass(Counts{}).Totals
	if got.Began != began || got.Partial || got.Passes != 3 || got.ByPasses != (Work{6, 503, 0, 0}) ||
		got.ByChanges != (Work{2, 20, 1, 0}) || !slices.Equal(got.Timeline, []int64{523}) {
		t.Errorf("Totals = %+v, want 3 passes with 6 copies, and changes with 2 copies and 1 deletion", got)
	}
}

func TestTotalsOfParent(t *testing.T) {
	b := watching(t, true)
	b.must(RaiseLevel{Level: 3})
	for range 2 {
		b.startBuckets(1, "a")
		b.beginChild("a")
		b.endTask(b.m.state.LastTask(), Counts{Listed: 2, Copied: 2, BytesCopied: 10})
		b.finishChild("a", 0)
		b.finishParent()
	}
	if got := b.job("p").Totals; got.Passes != 2 || got.ByPasses != (Work{4, 20, 0, 0}) || b.child("a").Totals != nil {
		t.Errorf("Totals = %+v, want 2 passes with 4 copies, and none for the child", got)
	}
}

func TestTotalsAfterUpgrade(t *testing.T) {
	b := watching(t, false)
	if got := b.watchedPass(Counts{Copied: 5}).Totals; got != nil {
		t.Errorf("Totals at level 2 = %+v, want nil", got)
	}
	b.must(RaiseLevel{Level: 3})
	if got := b.watchedPass(Counts{Copied: 1}).Totals; !got.Partial || got.ByPasses.Copied != 1 {
		t.Errorf("Totals = %+v, want partial totals with 1 copy", got)
	}
}

func TestTimelineIsBounded(t *testing.T) {
	totals := Totals{Began: 1}
	for i, at := range []int64{0, int64(time.Second), int64(time.Hour), 2, int64(400 * 24 * time.Hour), math.MaxInt64} {
		old, before := totals.Timeline, slices.Clone(totals.Timeline)
		totals.addToTimeline(at, 1)
		var sum int64
		for _, n := range totals.Timeline {
			sum += n
		}
		if len(totals.Timeline) > MaxTimeline || sum != int64(i+1) || totals.Timeline[max(0, at-1)/totals.Step] == 0 {
			t.Fatalf("after addToTimeline(%d): %+v, want %d bytes in at most %d intervals", at, totals, i+1, MaxTimeline)
		}
		if !slices.Equal(old, before) {
			t.Fatalf("addToTimeline(%d) modified the timeline that snapshots share", at)
		}
	}
}
