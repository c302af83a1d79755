//go:build integration

package transfer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
)

// TestHeavyHangingStoreHoldsNoMemory: what waits for an endpoint is not kept in memory, which other jobs need.
func TestHeavyHangingStoreHoldsNoMemory(t *testing.T) {
	t.Run("objects", func(t *testing.T) { holdsNoMemory(t, 14, 3<<20) })
	t.Run("parts", func(t *testing.T) { holdsNoMemory(t, 2, 24<<20) })
}

func holdsNoMemory(t *testing.T, objects, size int) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := manyObjects(objects, size), memstore.New()
		b := newOutageBench(t, src, memstore.Multipart{Store: dst})
		b.n.Tuning.MultipartMin, b.n.Tuning.PartSize = 16<<20, 3<<20
		var l outageLine
		dst.Line = l.pass
		ended := make(chan error, 1)
		go func() {
			task := Task{ID: 1, Kind: Range}
			ended <- b.n.Run(t.Context(), b.job, task, b, &benchLedger{bench: b, task: &task})
		}()
		for b.n.Memory.InUse() < b.n.Memory.Total()/2 {
			time.Sleep(time.Millisecond)
		}
		l.fail(hanging, time.Hour)
		time.Sleep(20 * time.Second)
		if held := b.n.Memory.InUse(); held > b.n.Memory.Total()/8 {
			t.Errorf("%d of %d bytes are held by a job that waits", held, b.n.Memory.Total())
		}
		if err := <-ended; err != nil || b.totals.Copied != int64(objects) || b.totals.Failed != 0 {
			t.Errorf("task returned %v, totals = %+v; want nil, %d copied and 0 failed", err, b.totals, objects)
		}
		b.equal(src, dst)
	})
}
