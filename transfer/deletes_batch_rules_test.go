package transfer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/batchdelete"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func (s *extraScene) takesBatches() { s.job.Destination = memBatchStore{s.dst} }

func TestWhichObjectsTryABatch(t *testing.T) {
	type x = *extraScene
	for name, change := range map[string]extraStep{
		"":                    nil,
		"costly listings":     func(s x) { s.dst.Caps.ListsByKeys = false },
		"an unordered bucket": func(s x) { s.dst.Caps.Order = store.OrderNone },
		"no ETag":             func(s x) { s.o.ETag = "" },
		"an odd key":          func(s x) { s.o.Key = "\x01" },
		"all are spared":      x.sparesAll,
		"histories":           x.copiesHistories,
		"a time filter":       x.limitsTime,
		"after a cutover":     x.cutOver,
	} {
		s, run := newExtraScene(t, x.takesBatches, change)
		if got := run.newDeleteBatcher().accepts(s.o); got != (name == "") {
			t.Errorf("%q: accepts() = %t, want %t", name, got, !got)
		}
	}
}

func TestBatchWaitsForKeysThatAreBeingChecked(t *testing.T) {
	for want, keys := range map[time.Duration][]string{batchQuiet: {"c"}, maxBatchWait + batchQuiet: {"a", "b", "c", "d", "e"}} {
		synctest.Test(t, func(t *testing.T) {
			d, began := deleteBatcher{trying: map[string]bool{}}, time.Now()
			for _, key := range keys {
				d.track(key)
			}
			var page int
			k := &batchedKey{Entry: batchdelete.Entry{Listed: &store.Object{Key: "c"}}}
			d.join(k, func(batch []*batchedKey) { page = d.spanOf(batch) })
			if took := time.Since(began); took != want || page != 2 {
				t.Errorf("beside %q, the batch waited %v and lists %d keys, want %v and 2", keys, took, page, want)
			}
		})
	}
}

func TestBatchDeletesOnlyFreshlyCheckedObjects(t *testing.T) {
	type x = *extraScene
	slow := func(s x) {
		s.dst.Fail(memstore.Fault{Op: "list", Do: func() { time.Sleep(maxCheckAge) }})
	}
	for name, change := range map[string]extraStep{
		"":                      nil,
		"back at the source":    x.backAtSource,
		"listed as too recent":  x.justWritten,
		"the source is unknown": sourceFails("stat", extraKey, store.Auth),
		"changed":               func(s x) { s.o.Size++ },
		"only a twin is listed": func(s x) { s.o.Key = "d/j" },
		"a slow listing":        slow,
	} {
		synctest.Test(t, func(t *testing.T) {
			s, run := newExtraScene(t, x.takesBatches, change)
			run.deletes = run.newDeleteBatcher()
			k := run.tryBatch(t.Context(), s.o, func() {})
			if want := name == ""; k.Deleted != want || k.prunes != want || (s.dst.Count("batch") == 1) != want {
				t.Errorf("%q: tryBatch() = %+v after %d batches, want it deleted: %t", name, k, s.dst.Count("batch"), want)
			}
		})
	}
}
