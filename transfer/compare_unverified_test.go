package transfer

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/backlog"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// trustPairs are pairs of stores by what their listings have in common: a sum, one that only reading gives, nothing.
var trustPairs = []struct {
	name string
	make func() (src, dst testStore)
}{
	{"store to store", func() (src, dst testStore) { return memstore.New(), memstore.New() }},
	{"disk to store", func() (src, dst testStore) { return memstore.NewDisk(), memstore.New() }},
	{"disk to silent store", func() (src, dst testStore) { return memstore.NewDisk(), newSilentStore() }},
	{"silent store to silent store", func() (src, dst testStore) { return newSilentStore(), newSilentStore() }},
	{"store to disk", func() (src, dst testStore) { return memstore.New(), memstore.NewDisk() }},
	{"disk to disk", func() (src, dst testStore) { return memstore.NewDisk(), memstore.NewDisk() }},
}

// newSilentStore tells no sums, as S3 does of what is encrypted with a key of the owner's.
func newSilentStore() *memstore.Store {
	s := memstore.New()
	s.Show = func(store.Checksums) store.Checksums { return store.Checksums{} }
	return s
}

// trustBench has a source of three objects, one of which arrives wrong in the first pass.
func trustBench(t *testing.T, pair func() (src, dst testStore)) (b *bench, src, dst *memstore.Store) {
	from, to := pair()
	src, dst = from.Mem(), to.Mem()
	old := src.Now().Add(-30 * 24 * time.Hour)
	for _, key := range []string{"a", "key", "z"} {
		src.Set(key, []byte("content of "+key), func(o *store.Object) { o.ModTime = old })
	}
	b = newBench(t, from, to)
	b.n.Now = dst.Clock
	b.job.PassStart = dst.Clock()
	return b, src, dst
}

// unread is for segments that are all there.
func (b *bench) unread(err error) {
	b.t.Helper()
	b.t.Error(err)
}

// nextPass starts the next pass with what the last one left undone.
func (b *bench) nextPass(undone ...backlog.Entry) {
	b.t.Helper()
	for i := range b.failed {
		undone = append(undone, backlog.Entry{Segment: &b.failed[i], EndLine: b.failed[i].Lines, Failed: true})
	}
	carried, err := LoadBacklog(b.t.Context(), b.n.Spool, b.job, undone, b.unread)
	if err != nil {
		b.t.Fatal(err)
	}
	b.job.Carried, b.job.PrevStart = carried, b.job.PassStart
	b.job.PassStart = b.job.Destination.(testStore).Mem().Clock()
	b.again()
	b.pass()
}

// TestNextPassCopiesWhatFailed: pass 1 finds an object wrong, or cannot write it where an older one of the same size stands. Pass 2
// copies it, and nothing else; pass 3 finds nothing to do.
func TestNextPassCopiesWhatFailed(t *testing.T) {
	for _, pair := range trustPairs {
		for _, how := range []string{"altered", "refused"} {
			t.Run(pair.name+" "+how, func(t *testing.T) {
				b, src, dst := trustBench(t, pair.make)
				if how == "refused" {
					dst.Set("key", []byte("CONTENT OF KEY"))
					dst.Fail(memstore.Fault{Op: "put", Key: "key", Times: -1, Err: memstore.Error("put", "key", store.Permanent, "no")})
				} else {
					dst.Fail(memstore.Fault{Op: "put", Key: "key", Times: -1, Err: memstore.Error("put", "key", store.Mismatch, "altered"), Late: true, Flip: true})
				}
				b.pass()
				if b.totals.Failed != 1 {
					t.Fatalf("pass 1: totals = %+v, want 1 failed", b.totals)
				}
				dst.Faults = nil
				b.nextPass()
				b.equal(src, dst)
				if b.totals.Copied != 1 || b.totals.Skipped != 2 || b.totals.Failed != 0 {
					t.Errorf("pass 2: totals = %+v, want 1 copied, 2 skipped and 0 failed", b.totals)
				}
				if r := b.record("key"); r.Reason != copiedAgain {
					t.Errorf("the record says %q", r.Reason)
				}
				opened := src.Count("open") + dst.Count("open")
				b.nextPass()
				if b.totals.Skipped != 3 || src.Count("open")+dst.Count("open") != opened {
					t.Errorf("pass 3: totals = %+v, want 3 skipped and no object opened", b.totals)
				}
			})
		}
	}
}

// TestRetryWritesAgain: what was found wrong after the write is written again by the retry, whatever stands there. With
// compare: missing, the object may be another client's by then, so the key fails again.
func TestRetryWritesAgain(t *testing.T) {
	for _, pair := range trustPairs {
		for _, compare := range []string{"default", "missing", "size"} {
			t.Run(pair.name+" "+compare, func(t *testing.T) {
				b, src, dst := trustBench(t, pair.make)
				b.job.Compare = compare
				b.pass()
				dst.Alter("key")
				data, err := record.Encode([]record.Record{{Key: "key", Outcome: record.Failed, Size: int64(len("content of key")), Class: string(store.Mismatch)}})
				if err != nil {
					t.Fatal(err)
				}
				name, err := b.n.Spool.Put(t.Context(), data)
				if err != nil {
					t.Fatal(err)
				}
				task := Task{ID: 9, Kind: List, Segment: Segment{Name: name, Lines: 1}, EndLine: 1, Retry: true}
				if done, err := b.one(&task); err != nil || !done {
					t.Fatalf("one() = %v, %v, want true, nil", done, err)
				}
				if compare != "missing" {
					b.equal(src, dst)
				} else if r := b.records[len(b.records)-1]; r.Outcome != record.Failed || string(dst.Data("key")) == "content of key" {
					t.Errorf("record = %+v, want a failure and the object unchanged", r)
				}
			})
		}
	}
}

// TestTakeoverTrustsNoTimes: the first holder of a task died between its writes and their check, and one object was altered. The next
// holder finds it, and takes the others for copied without writing them again.
func TestTakeoverTrustsNoTimes(t *testing.T) {
	for _, pair := range trustPairs {
		for _, kind := range []Kind{Range, List} {
			t.Run(fmt.Sprint(pair.name, " ", kind), func(t *testing.T) {
				b, src, dst := trustBench(t, pair.make)
				scan := Task{ID: 1, Kind: Scan}
				if _, err := b.one(&scan); err != nil {
					t.Fatal(err)
				}
				task := b.todo[0]
				if kind == Range {
					task = Task{ID: 2, Kind: Range}
				}
				b.todo = nil
				again := task
				b.refuse = 1 // all is written, nothing advanced
				if _, err := b.one(&task); err == nil {
					t.Fatal("the ledger did not fail")
				}
				dst.Alter("key")
				again.Takeover = true
				if done, err := b.one(&again); err != nil || !done {
					t.Fatalf("one() = %v, %v, want true, nil", done, err)
				}
				b.equal(src, dst)
				recovered := int64(2)
				if dst.Caps.ExactModTime { // in memory it does not tell when it wrote
					recovered = 0
				}
				if b.totals.Copied != 1+recovered || b.totals.Recovered != recovered || dst.Writings["a"] != 1 {
					t.Errorf("%+v, a written %d times", b.totals, dst.Writings["a"])
				}
			})
		}
	}
}

// TestGivenUpRangeIsDoubted: a range that was given up keeps its window, and what was written there is compared by content. Other keys
// cost nothing.
func TestGivenUpRangeIsDoubted(t *testing.T) {
	for _, pair := range trustPairs {
		t.Run(pair.name, func(t *testing.T) {
			b, src, dst := trustBench(t, pair.make)
			b.pass()
			dst.Alter("key")
			b.nextPass(backlog.Entry{From: "b", To: "m", Since: b.job.PassStart})
			b.equal(src, dst)
			if b.totals.Copied != 1 || b.totals.Skipped != 2 {
				t.Errorf("totals = %+v, want 1 copied and 2 skipped", b.totals)
			}
		})
	}
}

func TestCarriedKeys(t *testing.T) {
	at := func(day int) time.Time { return time.Date(2024, 1, day, 0, 0, 0, 0, time.UTC) }
	b := newBench(t, memstore.New(), memstore.New())
	put := func(data []byte, err error) *Segment {
		if err != nil {
			t.Fatal(err)
		}
		name, err := b.n.Spool.Put(context.Background(), data)
		if err != nil {
			t.Fatal(err)
		}
		return &Segment{Name: name}
	}
	odd := record.Record{Class: "auth"}
	odd.SetKey("\xff")
	failed := put(record.Encode([]record.Record{{Key: "f0"}, {Key: "f1", Class: "mismatch"}, odd}))
	listed := put(encodeEntries([]keylist.Entry{{Source: store.Object{Key: "l0"}}, {Source: store.Object{Key: "l\t1"}}}))
	undone := []backlog.Entry{
		{Segment: failed, Line: 1, EndLine: 3, Failed: true}, {Segment: listed, Line: 1, EndLine: 2, Since: at(9), Window: at(8)},
		{From: "m", To: "p", Since: at(5), Window: at(4)}, {From: "o", To: "q", Since: at(7), Window: at(2)}, {From: "x", Since: at(6)},
	}
	c, err := LoadBacklog(t.Context(), b.n.Spool, b.job, undone, b.unread)
	if err != nil {
		t.Fatal(err)
	}
	for key, want := range map[string]bool{"f0": false, "f1": true, "\xff": true, "l\t1": false, "m": false} {
		if c.Failed(key) != want {
			t.Errorf("Failed(%q) = %v, want %v", key, !want, want)
		}
	}
	for key, want := range map[string]struct{ since, window time.Time }{
		"l0": {window: at(20)}, "l\t1": {at(9), at(8)}, "lz": {window: at(20)}, "m": {at(5), at(2)}, "pz": {at(5), at(2)}, "q": {window: at(20)},
		"x": {since: at(6)}, "zz": {since: at(6)},
	} {
		since, _ := c.Since(key)
		if window := windowStart(c, key, at(20)); !since.Equal(want.since) || !window.Equal(want.window) {
			t.Errorf("%q: since %v, window %v", key, since, window)
		}
	}
	if got := windowStart(c, "m", time.Time{}); !got.IsZero() {
		t.Errorf("in a pass without one before the window is %v", got)
	}
	b.job.Compare = "missing"
	if c, err = LoadBacklog(t.Context(), b.n.Spool, b.job, undone, b.unread); err != nil || !c.Failed("f1") || c.Failed("\xff") {
		t.Error("what stands there is kept by the rule, unless it was found wrong", err)
	}
	b.job.List = &keylist.List{}
	if c, err = LoadBacklog(t.Context(), b.n.Spool, b.job, undone[2:3], b.unread); err != nil || windowStart(c, "a", at(20)) != at(4) {
		t.Error("a range of a list's text is taken for one of keys", err)
	}
}
