package transfer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestCopyWhole(t *testing.T) {
	for _, c := range []struct {
		name     string
		src, dst testStore
	}{
		{"store to store", memstore.New(), memstore.New()},
		{"disk to store", memstore.NewDisk(), memstore.New()},
		{"store to disk", memstore.New(), memstore.NewDisk()},
		{"disk to disk", memstore.NewDisk(), memstore.NewDisk()},
	} {
		t.Run(c.name, func(t *testing.T) {
			src, dst := c.src.Mem(), c.dst.Mem()
			fillStore(src, 2500, 1)
			b := newBench(t, c.src, c.dst)
			b.pass()
			b.equal(src, dst)
			if b.totals.Copied != 2500 || b.totals.Verified != 2500 && c.dst.Abilities().Metadata {
				t.Errorf("totals = %+v, want 2500 copied, all verified if the destination stores metadata", b.totals)
			}
			for _, r := range b.records {
				if !r.Listed {
					t.Fatalf("%q was not found in a listing", r.Key)
				}
			}
			puts := dst.Count("put")
			b.again()
			b.pass()
			if b.totals.Skipped != 2500 || dst.Count("put") != puts {
				t.Errorf("second pass: %+v, %d more puts", b.totals, dst.Count("put")-puts)
			}
		})
	}
}

func TestScanCutsByDensity(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	fillStore(src, 5000, 2)
	b := newBench(t, src, dst)
	b.job.CutObjects = 1500
	b.pass()
	b.again()
	for i := 0; i < 5000; i += 100 { // one in a hundred changes: sparse
		src.Set(fmt.Sprintf("d%d/k%05d", i%7, i), []byte("changed"))
	}
	lists := dst.Count("list")
	scan := Task{ID: 1000, Kind: Scan}
	if done, err := b.one(&scan); err != nil || !done {
		t.Fatalf("one() = %v, %v, want true, nil", done, err)
	}
	for _, task := range b.todo {
		if task.Kind != List {
			t.Errorf("a %s task for sparse changes", task.Kind)
		}
	}
	b.drain()
	b.equal(src, dst)
	changed := int64(len(b.records)) - b.totals.Skipped
	if b.totals.Copied != changed || b.totals.Copied == 0 {
		t.Errorf("totals = %+v, want %d copied, and more than 0", b.totals, changed)
	}
	t.Logf("%d lists at the destination", dst.Count("list")-lists)
}

// TestFirstCutsAreShort: nodes that wait for a pass to begin get a part each of its first page; a pass that goes on, or a part
// of it, is cut by what the job says.
func TestFirstCutsAreShort(t *testing.T) {
	src := memstore.New()
	fillStore(src, 9000, 3)
	for from, want := range map[string][]int64{"": {125, 125, 125, 125, 125, 125, 125, 125, 1000, 1000, 1000, 5000}, firstKey(src): {8999}} {
		b := newBench(t, src, memstore.New())
		scan := Task{ID: 1000, Kind: Scan, From: from}
		if done, err := b.one(&scan); err != nil || !done {
			t.Fatalf("one() = %v, %v, want true, nil", done, err)
		}
		var got []int64
		for _, task := range b.todo {
			got = append(got, countKeys(src, task.From, task.To))
		}
		if !slices.Equal(got, want) {
			t.Errorf("from %q: cuts of %v keys, want %v", from, got, want)
		}
	}
}

func firstKey(s *memstore.Store) string {
	return store.Next(slices.Min(slices.Collect(maps.Keys(s.Objects))))
}

func countKeys(s *memstore.Store, from, to string) (n int64) {
	for k := range s.Objects {
		if k >= from && k < to {
			n++
		}
	}
	return n
}

// A scan that dies between two advances must not have counted the keys between them.
func TestScanTakenOverCountsOnce(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	fillStore(src, 3000, 12)
	b := newBench(t, src, dst)
	b.job.CutObjects = 20 // an advance each 160 keys, amid stretches
	scan := Task{ID: 1000, Kind: Scan}
	b.refuse = 4
	if done, err := b.one(&scan); !errors.Is(err, errRefused) || done {
		t.Fatalf("one() = %v, %v, want false, errRefused", done, err)
	}
	if done, err := b.one(&scan); err != nil || !done {
		t.Fatalf("one() = %v, %v, want true, nil", done, err)
	}
	b.drain()
	b.equal(src, dst)
	if b.totals.Listed != 3000 {
		t.Errorf("Listed = %d, want 3000", b.totals.Listed)
	}
}

func TestFilterAndSkippedKinds(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	src.Set("a.jpg", []byte("1"))
	src.Set("b.txt", []byte("2"))
	src.Set("tmp/c.jpg", []byte("3"))
	src.Set("sock", nil, func(o *store.Object) { o.Kind, o.Reason = store.KindSkipped, "socket" })
	src.Set("dir/", nil, func(o *store.Object) {
		o.Kind, o.Err = store.KindSkipped, memstore.Error("list", "dir/", store.Auth, "permission denied")
	})
	b := newBench(t, src, dst)
	b.job.Filter = &filter.Filter{Include: []string{"*.jpg", "dir/", "sock"}, Exclude: []string{"tmp/**"}}
	b.pass()
	if c := b.totals; c.Copied != 1 || c.Filtered != 3 || c.Failed != 1 {
		t.Errorf("totals = %+v, want 1 copied, 3 filtered and 1 failed", c)
	}
	if r := b.record("sock"); r.Reason != "socket" {
		t.Errorf("record = %+v, want reason \"socket\"", r)
	}
	if r := b.record("dir/"); r.Class != "auth" || !strings.Contains(r.Reason, "permission denied") {
		t.Errorf("record = %+v, want class auth and \"permission denied\"", r)
	}
}

func TestLostAndCorruptedAreFound(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	fillStore(src, 50, 4)
	src.Set("lost", []byte("lost"))
	src.Set("flipped", []byte("flipped"))
	dst.Fail(memstore.Fault{Op: "put", Key: "lost", Lose: true, Times: -1})
	dst.Fail(memstore.Fault{Op: "put", Key: "flipped", Flip: true, Times: -1})
	b := newBench(t, src, dst)
	b.pass()
	if b.totals.Failed != 2 || b.totals.Copied != 50 || b.classes["mismatch"] != 2 {
		t.Errorf("totals = %+v, classes = %v; want 50 copied and 2 mismatch failures", b.totals, b.classes)
	}
	for _, key := range []string{"lost", "flipped"} {
		if r := b.record(key); r.Outcome != record.Failed || r.Class != "mismatch" || r.Reason == "" {
			t.Errorf("record = %+v, want a mismatch failure with a reason", r)
		}
	}
	// What failed is retried from the segments, and counts once in the end.
	dst.Faults = nil
	for _, seg := range b.failed {
		b.next++
		b.todo = append(b.todo, Task{ID: b.next, Kind: List, Segment: seg, EndLine: seg.Lines, Retry: true})
	}
	b.records = slices.DeleteFunc(b.records, func(r record.Record) bool { return r.Outcome == record.Failed })
	b.drain()
	b.equal(src, dst)
	if b.totals.Failed != 0 || b.totals.Copied != 52 {
		t.Errorf("after the retry: %+v %v", b.totals, b.classes)
	}
}

func TestTakeoverCountsRecovered(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	fillStore(src, 100, 5)
	b := newBench(t, src, dst)
	scan := Task{ID: 1000, Kind: Scan}
	if _, err := b.one(&scan); err != nil {
		t.Fatal(err)
	}
	old := dst.Now() // before the pass, by the destination's clock
	b.job.PassStart = dst.Now()
	n := 0
	for k, o := range src.Objects {
		switch n++; {
		case n <= 10: // was there before
			dst.Set(k, o.Data, func(d *store.Object) { d.ModTime = old })
		case n <= 40: // written by the dead holder
			dst.Set(k, o.Data)
		}
	}
	for i := range b.todo {
		b.todo[i].Takeover = true
	}
	b.drain()
	b.equal(src, dst)
	if c := b.totals; c.Skipped != 10 || c.Copied != 90 || c.Recovered != 30 {
		t.Errorf("totals = %+v, want 10 skipped, 90 copied and 30 recovered", c)
	}
	if dst.Count("put") != 60 {
		t.Errorf("got %d puts, want 60", dst.Count("put"))
	}
}

func TestStopAndResume(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	fillStore(src, 3000, 6)
	b := newBench(t, src, dst)
	scan := Task{ID: 1000, Kind: Scan}
	if _, err := b.one(&scan); err != nil {
		t.Fatal(err)
	}
	task := b.todo[0]
	b.todo = b.todo[1:]
	stopAt := dst.Fail(memstore.Fault{Op: "put", Nth: 100})
	var once sync.Once
	stopAt.Do = func() { once.Do(func() { close(b.stop) }) }
	done, err := b.one(&task)
	if !errors.Is(err, ErrStopped) || done {
		t.Fatalf("one() = %v, %v, want false, ErrStopped", done, err)
	}
	puts := dst.Count("put")
	if task.From == "" || b.totals.Copied != int64(puts) {
		t.Errorf("stopped at %q with %d counted, %d put", task.From, b.totals.Copied, puts)
	}
	b.stop = make(chan struct{})
	task.Takeover = true
	b.todo = append(b.todo, task)
	b.drain()
	b.equal(src, dst)
	if dst.Count("put") != 3000 {
		t.Errorf("%d puts for 3000 objects", dst.Count("put"))
	}
}

func TestYieldingScanGoesOn(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	fillStore(src, 5000, 7)
	b := newBench(t, src, dst)
	b.yields = 2
	b.pass()
	b.equal(src, dst)
}

func TestFenceEndsTask(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	fillStore(src, 500, 8)
	b := newBench(t, src, dst)
	f := dst.Fail(memstore.Fault{Op: "put", Nth: 20})
	f.Do = func() {
		b.mu.Lock()
		b.fence = fmt.Errorf("deadline passed: %w", ErrFenced)
		b.mu.Unlock()
	}
	scan := Task{ID: 1000, Kind: Scan}
	if _, err := b.one(&scan); err != nil {
		t.Fatal(err)
	}
	task := b.todo[0]
	_, err := b.one(&task)
	if !errors.Is(err, ErrFenced) {
		t.Fatal(err)
	}
	if dst.Count("put") > 20+16 || b.totals.Copied != 0 {
		t.Errorf("%d puts after the lease was lost, %d counted", dst.Count("put"), b.totals.Copied)
	}
}

func TestObjectThatExceedsTheFreeSpace(t *testing.T) {
	for name, c := range map[string]struct {
		fullFor string
		stops   bool
	}{"smaller objects fit": {"large", false}, "nothing fits": {"", true}} {
		t.Run(name, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			src.Set("large", make([]byte, minRoom+1))
			dst.Fail(memstore.Fault{Op: "put", Key: c.fullFor, Times: -1, Err: memstore.Error("put", "", store.Full, "no")})
			b := newBench(t, src, dst)
			if _, err := b.one(&Task{ID: 1000, Kind: Scan}); err != nil {
				t.Fatal(err)
			}
			task := b.todo[0]
			_, err := b.one(&task)
			if _, stops := errors.AsType[*JobError](err); stops != c.stops || (b.totals.Failed == 1) == c.stops {
				t.Errorf("the task returned %v with %d failures, want the job to stop: %t", err, b.totals.Failed, c.stops)
			}
			if len(dst.Objects) > 0 {
				t.Errorf("the destination has %d objects, want no probe left", len(dst.Objects))
			}
		})
	}
}

func TestDestinationThatTakesNothing(t *testing.T) {
	for _, class := range []store.Class{store.Full, store.Auth} {
		t.Run(string(class), func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			fillStore(src, 300, 9)
			dst.Fail(memstore.Fault{Op: "put", Times: -1, Err: memstore.Error("put", "", class, "no")})
			b := newBench(t, src, dst)
			scan := Task{ID: 1000, Kind: Scan}
			if _, err := b.one(&scan); err != nil {
				t.Fatal(err)
			}
			task := b.todo[0]
			_, err := b.one(&task)
			var stop *JobError
			if !errors.As(err, &stop) || stop.Class != class {
				t.Fatal(err)
			}
			if dst.Count("put") > 16+maxSamples || b.totals.Failed != 0 {
				t.Errorf("%d writes were tried and %d objects failed, want few writes and no failures", dst.Count("put"), b.totals.Failed)
			}
		})
	}
}

// TestSourceThatRefusesToBeRead stops the job where a store refuses one object after the other, but goes on past files that
// nobody may read.
func TestSourceThatRefusesToBeRead(t *testing.T) {
	for _, code := range []string{"InvalidAccessKeyId", ""} {
		t.Run("code "+code, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			if code == "" {
				src.Caps = memstore.NewDisk().Caps
			}
			fillStore(src, 49, 9)
			b := newBench(t, src, dst)
			b.pass() // A read that succeeded among the denials would start their count again.
			served := src.Count("open")
			fillStore(src, 349, 9)
			src.Fail(memstore.Fault{Op: "open", Times: -1, Err: &store.Error{Op: "get", Class: store.Auth, Code: code, Err: errors.New("no")}})
			b.again()
			scan := Task{ID: 1000, Kind: Scan}
			if _, err := b.one(&scan); err != nil {
				t.Fatal(err)
			}
			var err error
			for i := 0; i < len(b.todo) && err == nil; i++ {
				_, err = b.one(&b.todo[i])
			}
			var stop *JobError
			if stopped := errors.As(err, &stop); stopped != (code != "") || stopped && (stop.Class != store.Auth || !strings.HasPrefix(err.Error(), "source: ")) {
				t.Fatal(err)
			}
			if tried := src.Count("open") - served; code != "" && tried > blame.DenialsInARow+64 || code == "" && tried < 300 {
				t.Errorf("%d reads were tried", tried)
			}
		})
	}
}

func TestVanishedAndChanged(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	src.Set("gone", []byte("x"))
	src.Set("kept", []byte("y"))
	b := newBench(t, src, dst)
	scan := Task{ID: 1000, Kind: Scan}
	if _, err := b.one(&scan); err != nil {
		t.Fatal(err)
	}
	src.Remove("gone")
	b.drain()
	if c := b.totals; c.Vanished != 1 || c.Copied != 1 {
		t.Errorf("totals = %+v, want 1 vanished and 1 copied", c)
	}
}
