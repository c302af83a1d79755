package transfer

import (
	"context"
	"io"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// unpacking is a source whose answers are larger than its listing says, and have no ETag.
type unpacking struct{ *memstore.Store }

func (s unpacking) Stat(ctx context.Context, key string) (store.Object, error) {
	o, err := s.Store.Stat(ctx, key)
	o.Size, o.ETag, o.Sums = o.Size+5, "", store.Checksums{}
	return o, err
}

func (s unpacking) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	r, o, err := s.Store.Open(ctx, key, opts)
	o.Size, o.ETag, o.Sums = o.Size+5, "", store.Checksums{}
	return r, o, err
}

// TestUnpackedIsNotCopied: what is not as large as listed, though it is the same version, is a failure and no copy.
func TestUnpackedIsNotCopied(t *testing.T) {
	src, dst := memstore.New(), memstore.New()
	src.Set("key", []byte("content"))
	b := newBench(t, unpacking{src}, dst)
	b.pass()
	if _, err := dst.Stat(t.Context(), "key"); store.ClassOf(err) != store.NotFound {
		t.Errorf("it was copied: %v", err)
	}
}
