package objectcopy

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// lockedStore takes no part without an MD5, and is known for it once it has refused one.
type lockedStore struct {
	memstore.Multipart
	refused *atomic.Int64
}

func (s lockedStore) WantSums() store.SumKinds {
	return store.SumKinds{MD5: true, Announced: s.refused.Load() > 0}
}

func (s lockedStore) UploadPart(ctx context.Context, key, id string, n int, body store.Body) (store.Part, error) {
	if body.Sums.MD5 == "" {
		s.refused.Add(1)
		return store.Part{}, memstore.Error("part", key, store.Permanent, "Content-MD5 is required")
	}
	return s.Multipart.UploadPart(ctx, key, id, n, body)
}

// TestStreamedPartsAreAnnounced: parts for which there is no memory reach a bucket that wants their sums beforehand.
func TestStreamedPartsAreAnnounced(t *testing.T) {
	src, dst := memstore.NewDisk(), memstore.New()
	dst.Checks = true
	to := lockedStore{memstore.Multipart{Store: dst}, new(atomic.Int64)}
	b := newCopyBench(t, src, to)
	data := content(1500, 1)
	src.Set("k", data)
	res := b.copy(t.Context(), src.Listed("k"), nil)
	if res.Outcome != record.Copied || !bytes.Equal(dst.Data("k"), data) {
		t.Errorf("copy() = %s, %v, want copied with the source's content", res.Outcome, res.Err)
	}
	if to.refused.Load() == 0 || to.refused.Load() > int64(res.Parts) {
		t.Errorf("%d refusals of %d parts", to.refused.Load(), res.Parts)
	}
}
