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

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/internal/overlap"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// memBatchStore deletes in batches and ignores their conditions. The op of a whole request is
// "batch", and that of each of its objects is "batched".
type memBatchStore struct{ *memstore.Store }

func (memBatchStore) CanBatchDelete(key string) bool { return !strings.Contains(key, "\x01") }

func (s memBatchStore) DeleteBatch(ctx context.Context, objects []*store.Object) ([]error, error) {
	f, err := s.Enter(ctx, "batch", "")
	if err != nil {
		return nil, err
	}
	errs := make([]error, len(objects))
	for i, o := range objects {
		if _, errs[i] = s.Enter(ctx, "batched", o.Key); errs[i] == nil {
			s.Remove(o.Key)
		}
	}
	return errs, f.Leave()
}

// newBatchBench must be called in a bubble. Each request takes 10 ms, so that the keys in flight meet.
func newBatchBench(t *testing.T, extra ...string) *deleteBench {
	d := newDeleteBench(t, memstore.New(), memBatchStore{memstore.New()}, extra...)
	d.dst.Page = 1000
	d.dst.Line = func(_ context.Context, op, _ string) error {
		if op != "batched" {
			time.Sleep(10 * time.Millisecond)
		}
		return nil
	}
	d.src.Line = d.dst.Line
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
			d.dst.Line = func(_ context.Context, op, _ string) error {
				if op == "list" {
					time.Sleep(1500 * time.Millisecond)
				}
				return nil
			}
		},
		"throttled": func(d *deleteBench) {
			d.dst.Fail(memstore.Fault{Op: "batch", Err: memstore.Error("delete", "", store.Throttled, "slow down")})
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
				d.dst.Set("old/00/", nil, func(o *store.Object) { o.Kind, o.ModTime = store.KindDir, d.old })
				d.job.Deletes.PruneDirs = true
				task := d.planned()
				load(d)
				d.apply(task)
				d.stand("a/1", "z")
				requests := 0
				for _, op := range []string{"stat", "list", "put", "batch", "delete"} {
					requests += d.src.Count(op) + d.dst.Count(op)
				}
				// This includes the pass, and the pruning.
				if want := n * 115 / 100; d.totals.Deleted != n+1 || d.dst.Count("batched") != n || requests > want {
					t.Errorf("%d objects deleted with %d requests (source %v, destination %v), want %d with at most %d",
						d.totals.Deleted, requests, d.src.Calls, d.dst.Calls, n+1, want)
				}
			})
		})
	}
}

func TestBatchSparesAndRecordsEachObject(t *testing.T) {
	const key = "k0007"
	rewrite := func(d *deleteBench) { d.putAt(d.dst, key, d.job.PassStart.Add(time.Minute)) }
	always := func(op, key string, class store.Class) memstore.Fault {
		return memstore.Fault{Op: op, Key: key, Times: -1, Err: memstore.Error(op, key, class, "refused")}
	}
	for name, c := range map[string]struct {
		change  func(*deleteBench)
		outcome record.Outcome
		reason  string
		stays   bool
	}{
		"back at the source": {func(d *deleteBench) { d.put(d.src, key) }, record.Kept, "it exists at the source", true},
		"other content": {func(d *deleteBench) { d.dst.Set(key, []byte("new"), func(o *store.Object) { o.ModTime = d.old }) },
			record.Kept, "changed after it was listed", true},
		"same content, written again": {rewrite, record.Kept, "written during this pass", true},
		"written while the source responds": {func(d *deleteBench) {
			d.src.Fail(memstore.Fault{Op: "stat", Key: key, Do: func() { rewrite(d) }})
		}, record.Kept, "written during this pass", true},
		"back at the source during a slow listing": {func(d *deleteBench) {
			var asked atomic.Bool
			var once sync.Once
			d.src.Fail(memstore.Fault{Op: "stat", Key: key, Do: func() { asked.Store(true) }})
			d.dst.Line = func(_ context.Context, op, _ string) error {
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
		"deleted by another client": {func(d *deleteBench) { d.dst.Remove(key) }, record.Kept, "by another client", false},
		"the source refuses":        {func(d *deleteBench) { d.src.Fail(always("stat", key, store.Auth)) }, record.Kept, "refused", true},
		"one object is refused": {func(d *deleteBench) {
			d.dst.Fail(always("batched", key, store.Auth))
			d.dst.Fail(always("delete", key, store.Auth))
		}, record.Kept, "refused", true},
		"one object fails":    {func(d *deleteBench) { d.dst.Fail(always("batched", key, store.Transient)) }, record.Deleted, "", false},
		"batches are refused": {func(d *deleteBench) { d.dst.Fail(always("batch", "", store.Permanent)) }, record.Deleted, "", false},
		"listing is denied":   {func(d *deleteBench) { d.dst.Fail(always("list", "", store.Auth)) }, record.Deleted, "", false},
		"responses are lost": {func(d *deleteBench) {
			d.dst.Fail(memstore.Fault{Op: "batch", Times: -1, Late: true, Err: memstore.Error("delete", "", store.Transient, "reset")})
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
					if stays, want := d.dst.Data(other) != nil, other == key && c.stays; stays != want {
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
		d.dst.Fail(memstore.Fault{Op: "batch", Late: true, Err: memstore.Error("delete", "", store.Transient, "reset")})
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
		d.dst.Fail(memstore.Fault{Op: "list", Do: func() {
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
		d.dst.Fail(memstore.Fault{Op: "batch", Times: -1, Err: memstore.Error("delete", "", store.Permanent, "not implemented")})
		d.apply(task)
		d.stand("a/1", "z")
		if repeated := d.src.Count("stat") - n; repeated > n/10 {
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
			d.dst.Set(key, d.src.Data("z"), func(o *store.Object) { o.ModTime, o.Written = d.old, d.old })
		}
		d.apply(d.planned())
		d.stand("a/1", "z")
		requests := d.src.Count("stat") + d.src.Count("list") + d.dst.Count("stat") + d.dst.Count("list") + d.dst.Count("batch")
		if want := n * 115 / 100; requests > want || d.dst.Count("put") > 0 {
			t.Errorf("requests = %v at the source and %v at the destination, want at most %d and no put", d.src.Calls, d.dst.Calls, want)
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
		d := newBatchBench(t, slices.Concat(numberedKeys("old/", overlap.PageWorth), numberedKeys("tmp/", overlap.PageWorth))...)
		for _, key := range []string{"a/1", "z"} {
			d.dst.Set("src/"+key, d.src.Data(key), func(o *store.Object) { o.ModTime = d.old })
		}
		task := d.planned()
		d.dst.Fail(memstore.Fault{Op: "put", Times: -1, Do: func() {
			d.put(d.src, bareRun(&taskEnv{job: d.job, task: task}).probeName("src/"))
		}})
		want := []string{"a/1", "src/a/1", "src/z", "z"}
		if witnessDeleted {
			d.dst.Line = func(context.Context, string, string) error { // The witness has been chosen by now.
				d.src.Remove("a/1")
				d.dst.Remove("src/a/1")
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
				to := omittingStore{memBatchStore{memstore.New()}, "src/a/1"}
				d := newDeleteBench(t, memstore.New(), to, numberedKeys(c.stale, overlap.PageWorth)...)
				d.src.Location, d.dst.Page = c.place, 1000
				for _, key := range []string{"a/1", "z"} {
					d.dst.Set("src/"+key, d.src.Data(key), func(o *store.Object) { o.ModTime = d.old })
				}
				task := d.planned()
				d.dst.Fail(memstore.Fault{Op: "put", Times: -1, Do: func() {
					d.put(d.src, bareRun(&taskEnv{job: d.job, task: task}).probeName("src/"))
				}})
				d.apply(task)
				d.stand("a/1", "src/a/1", "src/z", "z")
			})
		})
	}
}

func TestATaskThatIsTakenOverStillDeletesInBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 600
		keys := slices.Concat(numberedKeys("old/0/", n/2), numberedKeys("old/1/", n/2))
		d := newBatchBench(t, keys...)
		d.n = NewEngine("n1", d.n.Spool, d.n.Log, 256, 32<<20)
		d.dst.Set("old/0/", nil, func(o *store.Object) { o.Kind, o.ModTime = store.KindDir, d.old })
		d.job.Deletes.PruneDirs = true
		task := d.planned()
		for _, key := range keys[:n/2] { // The previous owner was killed before it pruned their directory.
			d.dst.Remove(key)
		}
		task.Takeover = true
		d.apply(task)
		d.stand("a/1", "z")
		requests := 0
		for _, op := range []string{"stat", "list", "put", "batch", "delete"} {
			requests += d.src.Count(op) + d.dst.Count(op)
		}
		if want := n/2 + n/10; d.totals.Deleted != n || requests > want {
			t.Errorf("%d objects deleted with %d requests (source %v, destination %v), want %d with at most %d",
				d.totals.Deleted, requests, d.src.Calls, d.dst.Calls, n, want)
		}
	})
}

func TestATaskThatIsTakenOverFindsItsCopiesInTheTrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newBatchBench(t, numberedKeys("old/", 20)...)
		d.job.Deletes.Trash = "trash/"
		task := d.planned()
		again := *task
		d.apply(task)
		d.records, again.Takeover = nil, true
		d.apply(&again)
		if r := d.record("old/0007"); r.Outcome != record.Deleted || r.SavedIn() == "" {
			t.Errorf("the object is %s (%s), want it deleted with a copy in the trash", r.Outcome, r.Reason)
		}
	})
}

func TestATaskThatIsTakenOverTrustsNoListingForAnOddKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const odd = "old/\x01"
		d := newBatchBench(t, append(numberedKeys("old/", 20), odd)...)
		task := d.planned()
		d.dst.Remove(odd)
		d.dst.Fail(memstore.Fault{Op: "stat", Key: odd, Times: -1, Err: memstore.Error("stat", odd, store.Permanent, "refused")})
		d.records, task.Takeover = nil, true
		d.apply(task)
		if r := d.record(odd); r.Outcome != record.Kept {
			t.Errorf("the object that cannot be looked up is %s (%s), want kept", r.Outcome, r.Reason)
		}
	})
}
