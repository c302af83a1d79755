package objectcopy

import (
	"testing"
	"testing/synctest"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// limitedCopy is the lease of a copy that is held to a rate.
type limitedCopy struct {
	*copyBench
	limiter *limit.Limiter
}

func (l *limitedCopy) Limiter() *limit.Limiter { return l.limiter }

// TestWholeMD5WithLimit: parts that are streamed at a low rate go one after the other, and none keeps a slot while it waits for its turn.
func TestWholeMD5WithLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := memstore.New(), memstore.New()
		src.Show = onlyWholeMD5
		b := newCopyBench(t, src, memstore.Multipart{Store: dst})
		inMemory(b)
		b.node.Tuning.PartSize, b.node.Tuning.PartMax = 256<<10, 1<<20
		lease := &limitedCopy{b, limit.NewLimiter(80 << 10)}
		if err := b.node.Slots.Acquire(t.Context(), b.job.JobID); err != nil {
			t.Fatal(err)
		}
		most := 0
		dst.Fail(memstore.Fault{Op: "part", Times: -1, Do: func() { most = max(most, b.node.Slots.InUse()) }})
		res := copyObject(t.Context(), b.env(lease), src.Set("k", content(1<<20, 1)), nil)
		b.node.Slots.Release(b.job.JobID)
		b.copied(res, src, dst, "k")
		if res.SourceChecked != "md5" || most != 1 || src.Count("open") != 8 {
			t.Errorf("source checked by %q, %d slots held, read %d times", res.SourceChecked, most, src.Count("open"))
		}
	})
}
