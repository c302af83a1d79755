package transfer

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// TestLongTransfersHideNoOutage: a server may refuse everything new while transfers that are under way go on, and end one after the
// other. It is asked now and then whether it is back, and no object fails.
func TestLongTransfersHideNoOutage(t *testing.T) {
	for how, down := range map[string]func(context.Context, string) error{"refused": refused, "503": unavailable, "hanging": hanging} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const lasts = 10 * time.Minute
				src := manyObjects(10, 100)
				b := newOutageBench(t, src, memstore.New())
				var l outageLine
				src.Line = l.pass
				var long sync.WaitGroup
				long.Go(func() {
					time.Sleep(5 * time.Millisecond)
					l.fail(down, lasts)
					b.longTransfers(lasts)
				})
				b.pass()
				long.Wait()
				if b.totals.Copied != 10 || b.totals.Failed != 0 {
					t.Errorf("totals = %+v, want 10 copied and 0 failed", b.totals)
				}
				if tries := l.tries.Load(); tries > 150+int64(lasts/breaker.MaxProbeInterval) {
					t.Errorf("%d calls met the outage", tries)
				}
			})
		})
	}
}

// longTransfers reads from the source of the bench's job for so long. Every minute one of the transfers ends.
func (b *bench) longTransfers(lasts time.Duration) {
	c, release := b.n.openClient(b.job, request.NoLease{})
	defer release()
	var transfer func(left time.Duration)
	transfer = func(left time.Duration) { // all calls begin at once, and the innermost ends first
		_ = c.Source().Call(b.t.Context(), request.OpGet, func(context.Context) error {
			if left > time.Minute {
				transfer(left - time.Minute)
			}
			for range time.Minute / (8 * time.Millisecond) {
				time.Sleep(8 * time.Millisecond) // less than a probe takes
				receive(c.Source(), 1000)
			}
			return nil
		})
	}
	transfer(lasts)
}

// receive has n bytes of content arrive from a store.
func receive(s request.Store, n int) {
	p := make([]byte, n)
	_, _ = s.Read(bytes.NewReader(p), p)
}

// TestLongTransferHoldsNobodyUp: where a server leaves new requests without an answer, and one long transfer goes on, those requests hold
// up no other job for long.
func TestLongTransferHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lasts = 10 * time.Minute
		src, dst := manyObjects(400, 100), memstore.New()
		b := newOutageBench(t, src, dst)
		b.job.ID = "hangs"
		alone := runFree(t, b.n)
		var l outageLine
		src.Line = l.pass
		var under sync.WaitGroup
		under.Go(func() {
			for dst.Count("put") == 0 {
				time.Sleep(time.Millisecond)
			}
			l.fail(hanging, lasts)
			b.longTransfers(lasts)
		})
		under.Go(b.pass)
		time.Sleep(3 * time.Second)
		if n := b.n.Slots.InUse(); n != b.n.Slots.Size() {
			t.Errorf("%d slots are in use: the job does not hang as it should", n)
		}
		began := time.Now()
		runFree(t, b.n)
		if took := time.Since(began); took > alone+30*time.Second {
			t.Errorf("800 objects took %v alone, %v beside a job that hangs", alone, took)
		}
		under.Wait()
		if b.totals.Copied != 400 || b.totals.Failed != 0 {
			t.Errorf("totals = %+v, want 400 copied and 0 failed", b.totals)
		}
	})
}
