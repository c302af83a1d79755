//go:build integration

package transfer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
)

// TestWholeMD5HoldsNoMemory: parts that wait for their turn give their memory back while an endpoint does not answer.
func TestWholeMD5HoldsNoMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := memstore.New(), memstore.New()
		src.Show = onlyWholeMD5
		src.Set("large", content(24<<20, 1))
		b := newOutageBench(t, src, memstore.Multipart{Store: dst})
		b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.PartPatience = 16<<20, 2<<20, time.Minute
		var l outageLine
		src.Line = l.pass
		ended := make(chan error, 1)
		go func() {
			task := Task{ID: 1, Kind: Range}
			ended <- b.n.Run(t.Context(), b.job, task, b, &benchLedger{bench: b, task: &task})
		}()
		for b.n.Memory.InUse() < b.n.Memory.Total()/4 {
			time.Sleep(time.Millisecond)
		}
		l.fail(hanging, time.Hour)
		time.Sleep(30 * time.Second)
		if held := b.n.Memory.InUse(); held > b.n.Memory.Total()/8 {
			t.Errorf("%d of %d bytes are held by a job that waits", held, b.n.Memory.Total())
		}
		if err := <-ended; err != nil || b.totals.Copied != 1 || b.totals.Failed != 0 {
			t.Errorf("task returned %v, totals = %+v; want nil, 1 copied and 0 failed", err, b.totals)
		}
		b.equal(src, dst)
	})
}
