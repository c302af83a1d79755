package transfer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// refuseWrites has a store refuse every write from some writes on, and for so long.
func refuseWrites(s *memstore.Store, lasts time.Duration) {
	var l outageLine
	s.Line = l.pass
	time.AfterFunc(100*time.Millisecond, func() {
		l.fail(func(ctx context.Context, op string) error {
			if op != "put" {
				return nil
			}
			return unavailable(ctx, op)
		}, lasts)
	})
}

// TestRefusedWritesEndWithTheirTask: what is known of a store that refuses writes ends with the last task that writes there, however
// that ends. The next one goes on at once.
func TestRefusedWritesEndWithTheirTask(t *testing.T) {
	for name, end := range waysToEnd {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dst := memstore.New()
				b := newOutageBench(t, manyObjects(400, 100), dst)
				refuseWrites(dst, time.Minute)
				if err := b.endEarly(Task{ID: 1, Kind: Range}, 20*time.Second, end); err == nil {
					t.Fatal("the first task did not meet the outage")
				}
				if out := b.n.Outages(); len(out) != 0 {
					t.Errorf("nobody is left, and there is %+v", out)
				}
				time.Sleep(2 * time.Minute)
				began := time.Now()
				err := b.endEarly(Task{ID: 2, Kind: Range, Takeover: true}, time.Hour, end)
				if took := time.Since(began); err != nil || took > 10*time.Second || b.totals.Failed != 0 {
					t.Errorf("task returned %v after %v, totals = %+v; want nil within 10s and 0 failed", err, took, b.totals)
				}
			})
		})
	}
}

// TestRefusedWritesHoldNobodyElse: a job that came while writes waited goes on soon after the one that tried is gone, and one that
// only reads there never waits.
func TestRefusedWritesHoldNobodyElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dst := memstore.New()
		b := newOutageBench(t, manyObjects(400, 100), dst)
		refuseWrites(dst, 30*time.Second)
		more := memstore.New()
		for i := range 50 {
			more.Set(fmt.Sprintf("s%04d", i), content(100, uint64(i)))
		}
		second := newOutageBench(t, more, dst)
		second.job.ID = "second"
		reader := newOutageBench(t, dst, memstore.New())
		reader.job.ID, reader.job.SourceEndpoint, reader.job.DestinationEndpoint = "reader", "mem://dst", "mem://other"
		second.n, reader.n = b.n, b.n
		var others sync.WaitGroup
		for other, most := range map[*bench]time.Duration{reader: 5 * time.Second, second: blame.WriteGrace} {
			others.Go(func() {
				time.Sleep(10 * time.Second)
				began := time.Now()
				err := other.endEarly(Task{ID: 1, Kind: Range}, 24*time.Hour, waysToEnd["stopped"])
				if took := time.Since(began); err != nil || other.totals.Copied == 0 || other.totals.Failed != 0 || took > most {
					t.Errorf("job %s: %v after %v, totals = %+v; want nil within %v, some copied, 0 failed", other.job.ID, err, took, other.totals, most)
				}
			})
		}
		if err := b.endEarly(Task{ID: 1, Kind: Range}, 20*time.Second, waysToEnd["stopped"]); !errors.Is(err, ErrStopped) {
			t.Errorf("the first one ended with %v", err)
		}
		others.Wait()
	})
}

// TestSlotsOfOutagesEnd: a task that wants a slot of a job whose endpoint does not answer ends when it is asked to.
func TestSlotsOfOutagesEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newOutageBench(t, manyObjects(1, 100), memstore.New())
		b.n.Slots.Suspend(b.job.ID)
		began := time.Now()
		time.AfterFunc(time.Hour, func() { b.n.Slots.Resume(b.job.ID) })
		err := b.endEarly(Task{ID: 1, Kind: Parts, Parts: &PartsOf{Key: "k0000"}}, time.Second, waysToEnd["stopped"])
		if !errors.Is(err, ErrStopped) || time.Since(began) > 2*time.Second {
			t.Errorf("endEarly() = %v after %v, want ErrStopped within 2s", err, time.Since(began))
		}
	})
}

// TestOnlyWritesTryWrites: while a store refuses writes, reads that fail for reasons of their own do not take the place of the one
// write a second that finds out when that ends.
func TestOnlyWritesTryWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := manyObjects(400, 100), memstore.New()
		for i := 100; i < 400; i += 4 {
			key := fmt.Sprintf("k%04d", i)
			src.Fail(memstore.Fault{Op: "open", Key: key, Times: -1, Err: memstore.Error("open", key, store.Transient, "HTTP 500")})
		}
		b := newOutageBench(t, src, dst)
		var writes atomic.Int64
		var l outageLine
		dst.Line = l.pass
		const lasts = time.Minute
		time.AfterFunc(100*time.Millisecond, func() {
			l.fail(func(ctx context.Context, op string) error {
				if op != "put" {
					return nil
				}
				writes.Add(1)
				return unavailable(ctx, op)
			}, lasts)
		})
		err := b.endEarly(Task{ID: 1, Kind: Range}, time.Hour, waysToEnd["stopped"])
		if err != nil || b.totals.Copied != 325 || b.totals.Failed != 75 {
			t.Errorf("endEarly() = %v, totals = %+v; want nil, 325 copied and 75 failed", err, b.totals)
		}
		if n := writes.Load(); n < int64(lasts/time.Second)*9/10 {
			t.Errorf("%d writes were tried in %v", n, lasts)
		}
	})
}
