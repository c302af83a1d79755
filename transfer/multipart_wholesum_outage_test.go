package transfer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
)

// TestWholeMD5ThroughOutages: whatever is under way when a store stops answering, the object arrives and is held against its MD5.
func TestWholeMD5ThroughOutages(t *testing.T) {
	for _, patience := range []time.Duration{0, time.Minute} {
		for _, side := range []string{"source", "destination"} {
			for begins := time.Duration(0); begins < 300*time.Millisecond; begins += 30 * time.Millisecond {
				synctest.Test(t, func(t *testing.T) {
					src, dst := memstore.New(), memstore.New()
					src.Show = onlyWholeMD5
					src.Set("large", content(5000, 1))
					b := newOutageBench(t, src, memstore.Multipart{Store: dst})
					b.n.Tuning.BufferedMax, b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.PartUnit, b.n.Tuning.PartMin = 500, 1000, 500, 1, 5
					b.n.Tuning.PartPatience = patience
					var l outageLine
					if side == "source" {
						src.Line = l.pass
					} else {
						dst.Line = l.pass
					}
					time.AfterFunc(begins+time.Millisecond, func() { l.fail(refused, time.Minute) })
					b.pass()
					if b.totals.Copied != 1 || b.totals.Failed != 0 || dst.Count("complete") != 1 {
						t.Errorf("%s after %v: %+v, %d uploads completed", side, begins, b.totals, dst.Count("complete"))
					}
					b.equal(src, dst)
				})
			}
		}
	}
}
