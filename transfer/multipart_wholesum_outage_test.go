package transfer

import (
	"testing"
	"testing/synctest"
	"time"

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
		src, dst := newMemStore(), newMemStore()
		src.show = onlyWholeMD5
		b := newCopyBench(t, src, memMultipart{dst})
		inMemory(b)
		b.n.Tuning.PartSize, b.n.Tuning.PartMax = 256<<10, 1<<20
		lease := &limitedCopy{b, limit.NewLimiter(80 << 10)}
		if err := b.n.Slots.Acquire(t.Context(), b.job.ID); err != nil {
			t.Fatal(err)
		}
		most := 0
		dst.fail(memFault{op: "part", times: -1, do: func() { most = max(most, b.n.Slots.InUse()) }})
		res := copyObject(t.Context(), b.env(lease), src.set("k", content(1<<20, 1)), nil, nil)
		b.n.Slots.Release(b.job.ID)
		b.copied(res, src, dst, "k")
		if res.SourceChecked != "md5" || most != 1 || src.count("open") != 8 {
			t.Errorf("source checked by %q, %d slots held, read %d times", res.SourceChecked, most, src.count("open"))
		}
	})
}

// TestWholeMD5ThroughOutages: whatever is under way when a store stops answering, the object arrives and is held against its MD5.
func TestWholeMD5ThroughOutages(t *testing.T) {
	for _, patience := range []time.Duration{0, time.Minute} {
		for _, side := range []string{"source", "destination"} {
			for begins := time.Duration(0); begins < 300*time.Millisecond; begins += 30 * time.Millisecond {
				synctest.Test(t, func(t *testing.T) {
					src, dst := newMemStore(), newMemStore()
					src.show = onlyWholeMD5
					src.set("large", content(5000, 1))
					b := newOutageBench(t, src, memMultipart{dst})
					b.n.Tuning.BufferedMax, b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.PartUnit, b.n.Tuning.PartMin = 500, 1000, 500, 1, 5
					b.n.Tuning.PartPatience = patience
					var l outageLine
					if side == "source" {
						src.line = l.pass
					} else {
						dst.line = l.pass
					}
					time.AfterFunc(begins+time.Millisecond, func() { l.fail(refused, time.Minute) })
					b.pass()
					if b.totals.Copied != 1 || b.totals.Failed != 0 || dst.count("complete") != 1 {
						t.Errorf("%s after %v: %+v, %d uploads completed", side, begins, b.totals, dst.count("complete"))
					}
					b.equal(src, dst)
				})
			}
		}
	}
}
