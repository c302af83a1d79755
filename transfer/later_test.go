package transfer

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/backlog"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// laterBench has copied three old files into a store whose listings have no sum in common with a disk's. Time then stands still until
// the test moves it.
type laterBench struct {
	*bench
	src, dst *memstore.Store
	clock    time.Time // of both sides
	old      time.Time
}

func newLaterBench(t *testing.T) *laterBench {
	disk := memstore.NewDisk()
	l := &laterBench{src: disk.Store, dst: memstore.New(), clock: time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC)}
	l.old = l.clock.Add(-48 * time.Hour)
	now := func() time.Time { return l.clock }
	l.src.Now, l.dst.Now = now, now
	for key, came := range map[string]time.Time{"a": l.old, "key": l.old, "z": l.clock.Add(-time.Minute)} {
		l.file(key, "content of "+key, l.old, came)
	}
	l.bench = newBench(t, disk, l.dst)
	l.n.Now = now
	l.job.PassStart = l.clock
	return l
}

// file puts a file to the source that says of itself when it was modified; changed is what the file system says.
func (l *laterBench) file(key, content string, modified, changed time.Time) {
	l.src.Set(key, []byte(content), func(o *store.Object) { o.ModTime, o.Written = modified, changed })
}

// next starts the next pass an hour after the last one ended, which took an hour. between happens halfway.
func (l *laterBench) next(between func()) {
	l.t.Helper()
	l.begin(between)
	l.pass()
}

func (l *laterBench) begin(between func()) {
	l.job.PrevStart, l.clock = l.job.PassStart, l.clock.Add(time.Hour)
	l.job.PrevEnd, l.clock = l.clock, l.clock.Add(30*time.Minute)
	between()
	l.clock = l.clock.Add(30 * time.Minute)
	l.job.PassStart = l.clock
	l.again()
}

// TestLaterPassesFindWhatChangedQuietly: a change on either side keeps the size, and the source's time is old or the same. The next pass copies
// the object, without a look at those that nobody touched.
func TestLaterPassesFindWhatChangedQuietly(t *testing.T) {
	for name, change := range map[string]func(l *laterBench){
		"written over at the destination": func(l *laterBench) { l.dst.Set("key", []byte("CONTENT OF KEY")) },
		"came to the source with its old time": func(l *laterBench) {
			l.file("key", "CONTENT OF KEY", l.old.Add(-time.Hour), l.clock)
		},
		"came to the source where somebody's object stood": func(l *laterBench) {
			l.file("late", "LATE", l.old, l.clock)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLaterBench(t)
			l.dst.Set("late", []byte("late"))
			l.pass()
			looks := l.dst.Count("stat")
			l.next(func() { change(l) })
			l.equal(l.src, l.dst)
			if l.totals.Copied != 1 || l.dst.Count("stat") != looks+1 {
				t.Errorf("got %d more stat requests, totals = %+v; want 1 request and 1 copied", l.dst.Count("stat")-looks, l.totals)
			}
			looks = l.dst.Count("stat")
			l.next(func() {})
			if l.totals.Copied != 0 || l.dst.Count("stat") != looks {
				t.Errorf("pass 3: %d looks, %+v", l.dst.Count("stat")-looks, l.totals)
			}
		})
	}
}

// TestTakeoverKnowsWhatCameWithOldTimes: the scan saw a file that came with an old time, by its change time, and then the first holder of the list
// died.
func TestTakeoverKnowsWhatCameWithOldTimes(t *testing.T) {
	l := newLaterBench(t)
	l.pass()
	l.begin(func() { l.file("key", "CONTENT OF KEY", l.old.Add(-time.Hour), l.clock) })
	if _, err := l.one(&Task{ID: 1000, Kind: Scan}); err != nil {
		t.Fatal(err)
	}
	if len(l.todo) != 1 || l.todo[0].Kind != List {
		t.Fatalf("the scan left %+v", l.todo)
	}
	l.todo[0].Takeover = true
	l.drain()
	l.equal(l.src, l.dst)
}

// TestLaterPassesForgiveClocks: the clocks of both sides are an hour apart, as was measured.
func TestLaterPassesForgiveClocks(t *testing.T) {
	for _, skew := range []time.Duration{time.Hour, -time.Hour} {
		l := newLaterBench(t)
		l.dst.Now = func() time.Time { return l.clock.Add(skew) }
		l.job.Skew = skew
		l.pass()
		looks := l.dst.Count("stat")
		l.next(func() { l.clock = l.clock.Add(time.Second) })
		if l.totals.Skipped != 3 || l.dst.Count("stat") != looks {
			t.Errorf("skew %v: %d looks, %+v", skew, l.dst.Count("stat")-looks, l.totals)
		}
		l.next(func() { l.dst.Set("key", []byte("CONTENT OF KEY")) })
		l.equal(l.src, l.dst)
		if l.totals.Copied != 1 {
			t.Errorf("skew %v: totals = %+v, want 1 copied", skew, l.totals)
		}
	}
}

// TestRangeGivenUpKeepsItsTimes: a range that the last pass gave up was last looked at by the one before. What changed since then is found.
func TestRangeGivenUpKeepsItsTimes(t *testing.T) {
	l := newLaterBench(t)
	l.pass()
	first, ended := l.job.PassStart, l.clock.Add(time.Hour)
	l.next(func() {}) // stands for one that gave all up
	carried, err := LoadBacklog(t.Context(), l.n.Spool, l.job,
		[]backlog.Entry{{Since: l.job.PassStart, Window: first, WindowEnd: ended}}, l.unread)
	if err != nil {
		t.Fatal(err)
	}
	l.dst.Set("key", []byte("CONTENT OF KEY"), func(o *store.Object) { o.ModTime = l.job.PassStart.Add(-time.Minute) })
	l.job.Carried = carried
	l.next(func() {})
	l.equal(l.src, l.dst)
	if l.totals.Copied != 1 || l.totals.Skipped != 2 {
		t.Errorf("totals = %+v, want 1 copied and 2 skipped", l.totals)
	}
}

// TestWritesAroundTheEndOfAPass: what was written last by the pass before and what somebody else wrote right after it are told apart by the
// destination's own times where they are known, else within ten seconds.
func TestWritesAroundTheEndOfAPass(t *testing.T) {
	end := time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		wrote, stored time.Duration // before the end; 0 of wrote is unknown
		want          compare.Result
	}{
		{0, 11 * time.Second, compare.Equal},
		{0, 9 * time.Second, compare.Undecided},
		{2 * time.Second, 3 * time.Second, compare.Equal},
		{2 * time.Second, 2 * time.Second, compare.Undecided},
		{2 * time.Second, -time.Second, compare.Undecided},
		{time.Minute, 11 * time.Second, compare.Equal},
		{time.Minute, 9 * time.Second, compare.Undecided},
		{-time.Minute, 9 * time.Second, compare.Undecided}, // no time that this pass can have seen
	} {
		b := newBench(t, memstore.NewDisk(), memstore.New())
		b.job.PrevStart, b.job.PrevEnd, b.job.Skew = end.Add(-time.Hour), end, time.Minute
		if c.wrote != 0 {
			b.job.PrevWrote = end.Add(b.job.Skew - c.wrote)
		}
		src := &store.Object{Key: "k", Size: 1, ModTime: end.Add(-48 * time.Hour)}
		dst := &store.Object{Key: "k", Size: 1, ModTime: end.Add(b.job.Skew - c.stored)}
		if got := b.compareByRule(src, dst); got != c.want {
			t.Errorf("last write %v and object %v before the end: verdict %d, want %d", c.wrote, c.stored, got, c.want)
		}
	}
}
