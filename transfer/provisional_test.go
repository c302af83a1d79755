package transfer

import (
	"context"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestListedMD5sThatDiffer: a later pass goes by times where the listings tell no sums. Where they tell different MD5s it looks closer, for
// only an answer about the object says whether these are MD5s at all.
func TestListedMD5sThatDiffer(t *testing.T) {
	b := newBench(t, memstore.New(), memstore.New())
	b.job.PrevStart = time.Now()
	stored := b.job.PrevStart.Add(-time.Hour)
	object := func(md5 string) *store.Object {
		return &store.Object{Key: "key", Size: 1, ModTime: stored, Sums: store.Checksums{MD5: md5, Provisional: md5 != ""}}
	}
	for _, c := range []struct {
		src, dst string
		want     compare.Result
	}{
		{"0123456789abcdef", "0123456789abcdef", compare.Equal},
		{"0123456789abcdef", "0123456789ABCDEF", compare.Undecided},
		{"0123456789abcdef", "", compare.Equal},
		{"", "", compare.Equal},
	} {
		if got := b.compareByRule(object(c.src), object(c.dst)); got != c.want {
			t.Errorf("MD5s %q and %q: verdict %d, want %d", c.src, c.dst, got, c.want)
		}
	}
}

// listedStore lists MD5s that only an answer about the object can confirm.
type listedStore struct{ *memstore.Store }

func (s listedStore) CopiedFrom() *memstore.Store { return s.Store }

func (s listedStore) List(opts store.ListOptions) store.Lister {
	return provisionalLister{s.Store.List(opts)}
}

// alteringCopier copies by itself, and alters what it copies.
type alteringCopier struct{ memstore.Copier }

func (s alteringCopier) Copy(ctx context.Context, src store.Source, from store.Object, key string, opts store.PutOptions) (store.Object, error) {
	o, err := s.Copier.Copy(ctx, src, from, key, opts)
	if err == nil {
		s.Alter(key)
		o.Sums = store.Checksums{}
	}
	return o, err
}

// TestCopyByTheStoreIsHeldAgainstTheListing: a store that copies by itself and alters an object is found out, though the source tells nothing but the
// ETags of its listing.
func TestCopyByTheStoreIsHeldAgainstTheListing(t *testing.T) {
	for _, alters := range []bool{false, true} {
		src, dst := memstore.New(), memstore.New()
		src.Set("key", []byte("content"))
		copier := memstore.Copier{Multipart: memstore.Multipart{Store: dst}, Limit: 1 << 20}
		var to store.Destination = copier
		if alters {
			to = alteringCopier{copier}
		}
		b := newBench(t, listedStore{src}, to)
		b.pass()
		if failed := b.totals.Failed == 1; failed != alters {
			t.Errorf("altered = %v: totals = %+v, want 1 failed only if altered", alters, b.totals)
		}
	}
}

// compareByRule applies the comparison rule of the bench's job to two listing entries.
func (b *bench) compareByRule(src, dst *store.Object) compare.Result {
	return newTaskRun(b.n.detachedEnv(b.job, &Task{}, b)).objects.compareByRule(src, dst)
}
