//go:build integration

package transfer

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// TestHeavyRefusedWritesHoldNoMemory: what waits until a store takes writes again is not kept in memory, which other jobs need.
func TestHeavyRefusedWritesHoldNoMemory(t *testing.T) {
	for operation, shape := range map[string]struct{ objects, size int }{"put": {40, 512 << 10}, "part": {2, 12 << 20}} {
		t.Run(operation, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				src, dst := manyObjects(shape.objects, shape.size), memstore.New()
				b := newOutageBench(t, src, memstore.Multipart{Store: dst})
				b.n.Memory = limit.NewBufferPool(8 << 20)
				b.n.Tuning.MultipartMin, b.n.Tuning.PartSize, b.n.Tuning.PartUnit, b.n.Tuning.PartMin = 4<<20, 512<<10, 1, 5
				var l outageLine
				dst.Line = l.pass
				ended := make(chan error, 1)
				go func() { ended <- b.endEarly(Task{ID: 1, Kind: Range}, time.Hour, waysToEnd["stopped"]) }()
				for dst.Count(operation) == 0 {
					time.Sleep(time.Millisecond)
				}
				l.fail(func(ctx context.Context, op string) error {
					if op != operation {
						return nil
					}
					return unavailable(ctx, op)
				}, 100*time.Second)
				time.Sleep(30 * time.Second)
				if out := b.n.Outages(); len(out) != 1 {
					t.Errorf("Outages() = %+v, want 1 outage", out)
				}
				if held := b.n.Memory.InUse(); held > b.n.Memory.Total()/8 {
					t.Errorf("%d of %d bytes are held by a job that waits", held, b.n.Memory.Total())
				}
				if err := <-ended; err != nil || b.totals.Copied != int64(shape.objects) || b.totals.Failed != 0 {
					t.Errorf("task returned %v, totals = %+v; want nil, %d copied and 0 failed", err, b.totals, shape.objects)
				}
				b.equal(src, dst)
			})
		})
	}
}
