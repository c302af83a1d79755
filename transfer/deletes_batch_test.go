package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// memBatchStore deletes in batches and ignores their conditions. The op of a whole request is
// "batch", and that of each of its objects is "batched".
type memBatchStore struct{ *memStore }

func (memBatchStore) CanBatchDelete(key string) bool { return !strings.Contains(key, "\x01") }

func (s memBatchStore) DeleteBatch(ctx context.Context, objects []*store.Object) ([]error, error) {
	f, err := s.enter(ctx, "batch", "")
	if err != nil {
		return nil, err
	}
	errs := make([]error, len(objects))
	for i, o := range objects {
		if _, errs[i] = s.enter(ctx, "batched", o.Key); errs[i] == nil {
			s.remove(o.Key)
		}
	}
	return errs, f.leave()
}

// newBatchBench must be called in a bubble. Each request takes 10 ms, so that the keys in flight meet.
func newBatchBench(t *testing.T, extra ...string) *deleteBench {
	d := newDeleteBench(t, newMemStore(), memBatchStore{newMemStore()}, extra...)
	d.dst.page = 1000
	d.dst.line = func(_ context.Context, op, _ string) error {
		if op != "batched" {
			time.Sleep(10 * time.Millisecond)
		}
		return nil
	}
	d.src.line = d.dst.line
	return d
}

func numberedKeys(prefix string, n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprintf("%s%04d", prefix, i))
	}
	return keys
}

func TestBatchesNeedAboutOneRequestPerObject(t *testing.T) {
	for name, load := range map[string]func(*deleteBench){
		"idle": func(*deleteBench) {},
		"slow": func(d *deleteBench) {
			d.dst.line = func(_ context.Context, op, _ string) error {
				if op == "list" {
					time.Sleep(1500 * time.Millisecond)
				}
				return nil
			}
		},
		"throttled": func(d *deleteBench) {
			d.dst.fail(memFault{op: "batch", err: memErr("delete", "", store.Throttled, "slow down")})
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const n = 3000
				keys := []string{"x\x01"}
				for dir := range n / 200 {
					keys = append(keys, numberedKeys(fmt.Sprintf("old/%02d/", dir), 200)...)
				}
				d := newBatchBench(t, keys...)
				d.n = NewEngine("n1", d.n.Spool, d.n.Log, 256, 32<<20)
				d.dst.set("old/00/", nil, func(o *store.Object) { o.Kind, o.ModTime = store.KindDir, d.old })
				d.job.Deletes.PruneDirs = true
				task := d.planned()
				load(d)
				d.apply(task)
				d.stand("a/1", "z")
				requests := 0
				for _, op := range []string{"stat", "list", "put", "batch", "delete"} {
					requests += d.src.count(op) + d.dst.count(op)
				}
				// This includes the pass, and the pruning.
				if want := n * 115 / 100; d.totals.Deleted != n+1 || d.dst.count("batched") != n || requests > want {
					t.Errorf("%d objects deleted with %d requests (source %v, destination %v), want %d with at most %d",
						d.totals.Deleted, requests, d.src.calls, d.dst.calls, n+1, want)
				}
			})
		})
	}
}

func TestBatchSparesAndRecordsEachObject(t *testing.T) {
	const key = "k0007"
	rewrite := func(d *deleteBench) { d.putAt(d.dst, key, d.job.PassStart.Add(time.Minute)) }
	always := func(op, key string, class store.Class) memFault {
		return memFault{op: op, key: key, times: -1, err: memErr(op, key, class, "refused")}
	}
	for name, c := range map[string]struct {
		change  func(*deleteBench)
		outcome record.Outcome
		reason  string
		stays   bool
	}{
		"back at the source": {func(d *deleteBench) { d.put(d.src, key) }, record.Kept, "it exists at the source", true},
		"other content": {func(d *deleteBench) { d.dst.set(key, []byte("new"), func(o *store.Object) { o.ModTime = d.old }) },
			record.Kept, "changed after it was listed", true},
		"same content, written again": {rewrite, record.Kept, "written during this pass", true},
		"written while the source responds": {func(d *deleteBench) {
			d.src.fail(memFault{op: "stat", key: key, do: func() { rewrite(d) }})
		}, record.Kept, "written during this pass", true},
		"back at the source during a slow listing": {func(d *deleteBench) {
			var asked atomic.Bool
			var once sync.Once
			d.src.fail(memFault{op: "stat", key: key, do: func() { asked.Store(true) }})
			d.dst.line = func(_ context.Context, op, _ string) error {
				if op == "list" {
					time.Sleep(2 * maxCheckAge)
				}
				if op == "list" && asked.Load() {
					once.Do(func() { d.put(d.src, key) })
				}
				return nil
			}
		}, record.Kept, "it exists at the source", true},
		"excluded now": {func(d *deleteBench) { d.job.Filter = &filter.Filter{Exclude: []string{key}} },
			record.Kept, "excluded by", true},
		"deleted by another client": {func(d *deleteBench) { d.dst.remove(key) }, record.Kept, "by another client", false},
		"the source refuses":        {func(d *deleteBench) { d.src.fail(always("stat", key, store.Auth)) }, record.Kept, "refused", true},
		"one object is refused": {func(d *deleteBench) {
			d.dst.fail(always("batched", key, store.Auth))
			d.dst.fail(always("delete", key, store.Auth))
		}, record.Kept, "refused", true},
		"one object fails":    {func(d *deleteBench) { d.dst.fail(always("batched", key, store.Transient)) }, record.Deleted, "", false},
		"batches are refused": {func(d *deleteBench) { d.dst.fail(always("batch", "", store.Permanent)) }, record.Deleted, "", false},
		"listing is denied":   {func(d *deleteBench) { d.dst.fail(always("list", "", store.Auth)) }, record.Deleted, "", false},
		"responses are lost": {func(d *deleteBench) {
			d.dst.fail(memFault{op: "batch", times: -1, late: true, err: memErr("delete", "", store.Transient, "reset")})
		}, record.Deleted, "", false},
		"with a trash": {func(d *deleteBench) { d.job.Deletes.Trash = "trash/" }, record.Deleted, "trash/", false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				keys := numberedKeys("k", 12)
				d := newBatchBench(t, keys...)
				task := d.planned()
				c.change(d)
				d.apply(task)
				d.said(key, c.outcome, c.reason)
				for _, other := range keys {
					if stays, want := d.dst.data(other) != nil, other == key && c.stays; stays != want {
						t.Errorf("%q exists: %v, want %v", other, stays, want)
					}
					if other != key {
						d.said(other, record.Deleted, "")
					}
				}
			})
		})
	}
}

func TestLostBatchResponseHidesNoNewObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newBatchBench(t, "b")
		task := d.planned()
		d.dst.fail(memFault{op: "batch", late: true, err: memErr("delete", "", store.Transient, "reset")})
		d.n.Sleep = func(context.Context, time.Duration) error {
			d.putAt(d.dst, "b", d.job.PassStart.Add(time.Minute))
			return nil
		}
		d.apply(task)
		d.stand("a/1", "b", "z")
	})
}

func TestBatchChecksTheLeaseAfterItsListing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newBatchBench(t, "b", "c")
		task := d.planned()
		d.dst.fail(memFault{op: "list", do: func() {
			d.mu.Lock()
			defer d.mu.Unlock()
			d.fence = ErrFenced
		}})
		if _, err := d.one(task); !errors.Is(err, ErrFenced) {
			t.Errorf("one() error = %v, want ErrFenced", err)
		}
		d.stand("a/1", "b", "c", "z")
	})
}

func TestRefusedBatchesBecomeRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 400
		d := newBatchBench(t, numberedKeys("k", n)...)
		task := d.planned()
		d.dst.fail(memFault{op: "batch", times: -1, err: memErr("delete", "", store.Permanent, "not implemented")})
		d.apply(task)
		d.stand("a/1", "z")
		if repeated := d.src.count("stat") - n; repeated > n/10 {
			t.Errorf("%d of %d keys were checked twice, want at most a tenth", repeated, n)
		}
	})
}

// Each key has directories of its own, and a name that the source also has at its root.
func TestSmallDirectoriesNeedNoLookupsOrProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 600
		var keys []string
		for _, dir := range numberedKeys("users/", n) {
			keys = append(keys, dir+"/avatars/z")
		}
		d := newBatchBench(t, keys...)
		d.n = NewEngine("n1", d.n.Spool, d.n.Log, 256, 32<<20)
		for _, key := range keys {
			d.dst.set(key, d.src.data("z"), func(o *store.Object) { o.ModTime, o.Written = d.old, d.old })
		}
		d.apply(d.planned())
		d.stand("a/1", "z")
		requests := d.src.count("stat") + d.src.count("list") + d.dst.count("stat") + d.dst.count("list") + d.dst.count("batch")
		if want := n * 115 / 100; requests > want || d.dst.count("put") > 0 {
			t.Errorf("requests = %v at the source and %v at the destination, want at most %d and no put", d.src.calls, d.dst.calls, want)
		}
	})
}

// The prefix src/ is the source under another name. Its neighbors are ruled out by the same page.
func TestPrefixWithTheWitnessStillProtectsTheSource(t *testing.T) {
	for _, witnessDeleted := range []bool{false, true} {
		testAliasAmongPrefixes(t, witnessDeleted)
	}
}

func testAliasAmongPrefixes(t *testing.T, witnessDeleted bool) {
	synctest.Test(t, func(t *testing.T) {
		d := newBatchBench(t, slices.Concat(numberedKeys("old/", pageWorth), numberedKeys("tmp/", pageWorth))...)
		for _, key := range []string{"a/1", "z"} {
			d.dst.set("src/"+key, d.src.data(key), func(o *store.Object) { o.ModTime = d.old })
		}
		task := d.planned()
		d.dst.fail(memFault{op: "put", times: -1, do: func() {
			d.put(d.src, newTaskRun(&taskEnv{job: d.job, task: task}).probeName("src/"))
		}})
		want := []string{"a/1", "src/a/1", "src/z", "z"}
		if witnessDeleted {
			d.dst.line = func(context.Context, string, string) error { // The witness has been chosen by now.
				d.src.remove("a/1")
				d.dst.remove("src/a/1")
				return nil
			}
			want = slices.Delete(want, 1, 2)
		}
		d.apply(task)
		d.stand(want...)
	})
}

// omittingStore never lists one of its keys.
type omittingStore struct {
	memBatchStore
	omitted string
}

func (s omittingStore) List(opts store.ListOptions) store.Lister {
	return omittingLister{s.memBatchStore.List(opts), s.omitted}
}

type omittingLister struct {
	store.Lister
	omitted string
}

func (l omittingLister) Next(ctx context.Context) ([]store.Object, error) {
	page, err := l.Lister.Next(ctx)
	return slices.DeleteFunc(page, func(o store.Object) bool { return o.Key == l.omitted }), err
}

// The prefix src/ is the source under another name, and the destination's listings omit the witness.
func TestIncompleteListingStillProtectsTheSource(t *testing.T) {
	for name, c := range map[string]struct{ place, stale string }{
		"large prefix":                  {"renamed/", "src/.hidden"},
		"small prefix":                  {"bucket/src/", "old/"},
		"small prefix behind a gateway": {"src/", "old/"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				to := omittingStore{memBatchStore{newMemStore()}, "src/a/1"}
				d := newDeleteBench(t, newMemStore(), to, numberedKeys(c.stale, pageWorth)...)
				d.src.place, d.dst.page = c.place, 1000
				for _, key := range []string{"a/1", "z"} {
					d.dst.set("src/"+key, d.src.data(key), func(o *store.Object) { o.ModTime = d.old })
				}
				task := d.planned()
				d.dst.fail(memFault{op: "put", times: -1, do: func() {
					d.put(d.src, newTaskRun(&taskEnv{job: d.job, task: task}).probeName("src/"))
				}})
				d.apply(task)
				d.stand("a/1", "src/a/1", "src/z", "z")
			})
		})
	}
}
