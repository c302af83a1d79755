package browse

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/filter"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// batchBucket deletes in batches and ignores their conditions, like MinIO. The op of a whole request
// is "batch", and that of each of its objects is "batched".
type batchBucket struct{ *memstore.Store }

func (batchBucket) CanBatchDelete(string) bool { return true }

func (b batchBucket) DeleteBatch(ctx context.Context, objects []*store.Object) ([]error, error) {
	fault, err := b.Enter(ctx, "batch", "")
	if err != nil {
		return nil, err
	}
	errs := make([]error, len(objects))
	for i, o := range objects {
		_, errs[i] = b.Enter(ctx, "batched", o.Key)
		if errs[i] == nil {
			b.Remove(o.Key)
		}
	}
	return errs, fault.Leave()
}

// DeleteChecked counts as the op "checked".
func (b batchBucket) DeleteChecked(ctx context.Context, key, _ string) error {
	if _, err := b.Enter(ctx, "checked", key); err != nil {
		return err
	}
	return b.Delete(ctx, key)
}

func numberedKey(i int) string { return fmt.Sprintf("k%04d", i) }

// removeFrom fills a bucket, plans the removal of every nth object, calls meanwhile, and removes
// them. It returns the failures by key, and checks that exactly the other selected objects are gone.
func removeFrom(t *testing.T, b batchBucket, selected, nth int, meanwhile func(batchBucket)) map[string]error {
	t.Helper()
	b.Page = 1000
	for i := range selected * nth {
		b.Set(numberedKey(i), make([]byte, 1+min(i%nth, 1)))
	}
	work := &transfer.Job{Stores: transfer.Stores{Source: b}}
	work.Filter = &filter.Filter{MaxSize: new(int64(1))}
	l := &Location{work: work, requests: request.Plain(b), source: &job.Side{}}
	r, err := l.PlanRemoval(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	meanwhile(b)
	results := map[string]error{}
	calls := 0
	err = l.Remove(t.Context(), r, func(o *Selected, err error) { results[o.Key], calls = err, calls+1 })
	if err != nil || calls != selected || len(results) != selected {
		t.Fatalf("Remove() = %v after %d results for %d keys, want nil and %d of each", err, calls, len(results), selected)
	}
	for i := range selected * nth {
		key := numberedKey(i)
		if got, want := b.Data(key) != nil, i%nth != 0 || results[key] != nil; got != want {
			t.Errorf("after the result %v, %s exists: %t, want %t", results[key], key, got, want)
		}
	}
	maps.DeleteFunc(results, func(_ string, err error) bool { return err == nil })
	return results
}

func TestRemoveRequests(t *testing.T) {
	fail := func(op, key string, class store.Class, times int) func(batchBucket) {
		return func(b batchBucket) {
			b.Fail(memstore.Fault{Op: op, Key: key, Times: times, Err: memstore.Error(op, key, class, "injected")})
		}
	}
	nothing := func(batchBucket) {}
	for name, c := range map[string]struct {
		selected, nth            int
		meanwhile                func(batchBucket)
		batches, stats, failures int
	}{
		"all objects":        {130, 1, nothing, 3, 0, 0},
		"one object":         {1, 1, nothing, 0, 1, 0},
		"close objects":      {64, maxBatchGap, nothing, 1, 0, 0},
		"scattered objects":  {10, maxBatchGap + 1, nothing, 0, 10, 0},
		"one is gone":        {10, 1, func(b batchBucket) { b.Remove("k0003") }, 1, 1, 0},
		"one is refused":     {10, 1, fail("batched", "k0003", store.Permanent, 1), 1, 1, 0},
		"batches are denied": {10, 1, fail("batch", "", store.Auth, 1), 1, 10, 0},
		"the listing fails":  {10, 1, fail("list", "", store.Transient, 1), 0, 10, 0},
		"throttled once":     {10, 1, fail("batch", "", store.Throttled, 1), 2, 0, 0},
		"one is throttled":   {10, 1, fail("batched", "k0003", store.Throttled, 1), 2, 0, 0},
		"throttled for good": {10, 1, fail("list", "", store.Throttled, 1<<20), 0, 0, 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := batchBucket{memstore.New()}
			failures := removeFrom(t, b, c.selected, c.nth, c.meanwhile)
			got := [...]int{b.Count("batch"), b.Count("stat"), len(failures)}
			if want := [...]int{c.batches, c.stats, c.failures}; got != want {
				t.Errorf("%s: Remove() had %v batches, stats and failures, want %v", name, got, want)
			}
		})
	}
}

func TestObjectsWithoutPositionsAreDeletedIndividually(t *testing.T) {
	for name, change := range map[string]func(*Location){
		"a key list":           func(l *Location) { l.work.List = new(keylist.List) },
		"an unordered listing": func(l *Location) { l.sorted = l.work.Source },
	} {
		b, r := batchBucket{memstore.New()}, new(Removal)
		for i := range 2 {
			o := b.Set(numberedKey(i), nil)
			r.Objects = append(r.Objects, Selected{Key: o.Key, etag: o.ETag, modTime: o.ModTime, position: int64(i)})
		}
		l := &Location{work: &transfer.Job{Stores: transfer.Stores{Source: b}}, requests: request.Plain(b)}
		change(l)
		err := l.Remove(t.Context(), r, func(*Selected, error) {})
		if lists, checked := b.Count("list"), b.Count("checked"); err != nil || lists != 0 || checked != 2 {
			t.Errorf("%s: Remove() = %v after %d listings and %d checked deletions, want nil, 0 and 2", name, err, lists, checked)
		}
	}
}

func TestBatchKeepsRewrittenObjects(t *testing.T) {
	for name, change := range map[string]func(*store.Object){
		"other content":    func(o *store.Object) { o.ETag = "other" },
		"the same content": func(o *store.Object) { o.ModTime = o.ModTime.Add(time.Second) },
	} {
		failures := removeFrom(t, batchBucket{memstore.New()}, 10, 1, func(b batchBucket) {
			listed := b.Listed("k0003")
			b.Set("k0003", []byte{0}, func(o *store.Object) { *o = listed }, change)
		})
		if len(failures) != 1 || !errors.Is(failures["k0003"], errChangedSinceListing) {
			t.Errorf("%s: Remove() failed for %v, want only k0003, as changed", name, failures)
		}
	}
}
