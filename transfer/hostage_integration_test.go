//go:build integration

package transfer

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// TestHeavyLimitedJobHoldsNobodyUp: a job without a limit keeps its speed beside one that waits for its bytes, which holds next
// to no slots and memory of the node.
func TestHeavyLimitedJobHoldsNobodyUp(t *testing.T) {
	for _, tc := range []struct {
		name string
		src  *memstore.Store
		dst  func() *memstore.Store
		kind string
	}{
		{"small objects", manyObjects(300, 20<<10), memstore.New, "copy"},
		{"streams", manyObjects(100, 300<<10), memstore.New, "copy"},
		{"parts", manyObjects(30, 3<<20), memstore.New, "copy"},
		{"objects that are compared closely", manyObjects(300, 20<<10), func() *memstore.Store { return silentObjects(300, 20<<10) }, "copy"},
		{"objects that are read to verify them", manyObjects(100, 300<<10), func() *memstore.Store { return silentObjects(100, 300<<10) }, "verify"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBench(t, tc.src, memstore.Multipart{Store: tc.dst()})
				b.n.Tuning.MultipartMin, b.n.Tuning.PartSize = 1<<20, 256<<10
				b.job.Type, b.job.Compare = tc.kind, "checksum"
				alone := runFree(t, b.n)
				lease := &limitLease{limiter: limit.NewLimiter(64 << 10)}
				ctx, cancel := context.WithCancel(t.Context())
				ended := make(chan error, 1)
				go func() {
					task := Task{ID: 1, Kind: Range}
					ended <- b.n.Run(ctx, b.job, task, lease, &benchLedger{bench: b, task: &task})
				}()
				time.Sleep(10 * time.Second)
				beside := runFree(t, b.n)
				if beside > alone*13/10 {
					t.Errorf("800 objects took %v alone, %v beside a limited job", alone, beside)
				}
				synctest.Wait()
				if b.n.Memory.InUse() > 3<<20 || b.n.Memory.Waiting() != 0 {
					t.Error("the limited job holds more than 3 MiB of the node's memory")
				}
				time.Sleep(10 * time.Second)
				if used := lease.limiter.Used(); used < 19*64<<10 || used > 21*64<<10 {
					t.Errorf("the limited job took %d bytes in 20 s of 64 KiB", used)
				}
				cancel()
				if err := <-ended; !errors.Is(err, context.Canceled) {
					t.Errorf("it ended with %v", err)
				}
			})
		})
	}
}
