package transfer

import (
	"context"
	"io"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/keylist"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// silentStore lists MD5s as ETags, and leaves them out of the answers with content.
type silentStore struct{ *memstore.Store }

func (s silentStore) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	r, o, err := s.Store.Open(ctx, key, opts)
	o.ETag, o.Sums = "", store.Checksums{}
	return r, o, err
}

func (s silentStore) List(opts store.ListOptions) store.Lister {
	return provisionalLister{s.Store.List(opts)}
}

// provisionalLister gives the sums of a listing that has nothing but ETags.
type provisionalLister struct{ store.Lister }

func (l provisionalLister) Next(ctx context.Context) ([]store.Object, error) {
	page, err := l.Lister.Next(ctx)
	for i := range page {
		page[i].Sums = store.Checksums{MD5: page[i].Sums.MD5, Provisional: true}
	}
	return page, err
}

// TestFlipInASilentAnswer: one wrong bit in an answer without an ETag is found by the MD5 that the listing told, and the object is read again.
func TestFlipInASilentAnswer(t *testing.T) {
	for name, size := range map[string]int{"small": 50, "streamed": 500} {
		t.Run(name, func(t *testing.T) {
			src, dst := memstore.New(), memstore.New()
			src.Set("key", make([]byte, size))
			b := newBench(t, silentStore{src}, dst)
			b.n.Tuning.BufferedMax = 100
			src.Fail(memstore.Fault{Op: "open", Flip: true, At: 7})
			b.pass()
			b.equal(src, dst)
			if src.Count("open") != 2 {
				t.Errorf("read %d times", src.Count("open"))
			}
		})
	}
}

// TestVerifyListedExtras: a key of a list that only the destination has is a difference, one that neither side has is none.
func TestVerifyListedExtras(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	for _, s := range []*memstore.Store{src, dst} {
		s.Set("both", []byte("same"))
	}
	dst.Set("there", []byte("more"))
	b := newBench(t, src, dst)
	b.job.Type = "verify"
	b.job.List = &keylist.List{Text: pack(t, b.n.Spool, "both\nthere\nneither\n")}
	b.pass()
	if c := b.totals; c.Failed != 1 || b.classes[classDiffers] != 1 || c.Vanished != 1 || c.Verified != 1 || c.Listed != 3 {
		t.Errorf("totals = %+v, want 3 listed: 1 verified, 1 vanished and 1 failed with class differs", c)
	}
}
