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

// TestHeavyHangingRequestsHoldNoSlots: requests that get no answer keep no other job waiting for longer than a moment, whether the store
// hangs as a whole or answers what it is asked to find out whether it does.
func TestHeavyHangingRequestsHoldNoSlots(t *testing.T) {
	for name, hangs := range map[string]func(op string) bool{
		"all":    func(string) bool { return true },
		"writes": func(op string) bool { return op == "put" },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dst := memstore.New()
				b := newOutageBench(t, manyObjects(400, 100), dst)
				b.job.ID = "hangs"
				alone := runFree(t, b.n)
				var l outageLine
				dst.Line = l.pass
				ctx, cancel := context.WithCancel(t.Context())
				ended := make(chan error, 1)
				go func() {
					task := Task{ID: 1, Kind: Range}
					ended <- b.n.Run(ctx, b.job, task, b, &benchLedger{bench: b, task: &task})
				}()
				time.Sleep(100 * time.Millisecond)
				l.fail(func(ctx context.Context, op string) error {
					if hangs(op) {
						return hanging(ctx, op)
					}
					return nil
				}, 24*time.Hour)
				time.Sleep(time.Second)
				if n := b.n.Slots.InUse(); n != b.n.Slots.Size() {
					t.Fatalf("%d slots are in use: the job does not hang as it should", n)
				}
				var beside time.Duration
				for range 20 { // through all that is found out about the store
					if beside = runFree(t, b.n); beside > alone*11/10+2*limit.StallTimeout {
						t.Errorf("800 objects took %v alone, %v beside a job that hangs", alone, beside)
					}
				}
				if name == "all" && beside > alone*11/10 {
					t.Errorf("800 objects took %v alone, %v once the store is known to hang", alone, beside)
				}
				cancel()
				<-ended
			})
		})
	}
}
