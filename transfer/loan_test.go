package transfer

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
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
				dst := newMemStore()
				b := newOutageBench(t, manyObjects(400, 100), dst)
				b.job.ID = "hangs"
				alone := runFree(t, b.n)
				var l outageLine
				dst.line = l.pass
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
					if beside = runFree(t, b.n); beside > alone*11/10+2*slotStall {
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

// TestSlotsOnLoanComeBack: a job that stood still gets its share again when it goes on, and no more is in flight than there are slots.
func TestSlotsOnLoanComeBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 16
		s := NewSlots(size)
		for _, job := range []string{"still", "busy"} {
			_, leave := s.join(job)
			defer leave()
		}
		still, busy := &slotRun{slots: s}, &slotRun{slots: s}
		ctx, cancel := context.WithCancel(t.Context())
		ends := make(chan string, 1<<16)
		go still.objects(ctx, "still", time.Minute, ends)
		time.Sleep(time.Millisecond)
		go busy.objects(ctx, "busy", 100*time.Millisecond, ends)
		held := func(job string) int {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.lanes[job].held
		}
		time.Sleep(30 * time.Second)
		if a, b := held("still"), held("busy"); a != size || b < size-2 {
			t.Errorf("while one job stands still: it holds %d slots, the other %d", a, b)
		}
		time.Sleep(30500 * time.Millisecond)
		if a, b := held("still"), held("busy"); a != size/2 || b > size/2 {
			t.Errorf("after it went on: it holds %d slots, the other %d", a, b)
		}
		cancel()
		for s.InUse() > 0 {
			time.Sleep(time.Second)
		}
	})
}
