package transfer

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// throttle makes s throttle one kind of call, from now on and for the given time.
func throttle(s *memstore.Store, only string, lasts time.Duration) *outageLine {
	l := new(outageLine)
	s.Line = l.pass
	l.fail(func(ctx context.Context, op string) error {
		if op != only {
			return nil
		}
		return unavailable(ctx, op)
	}, lasts)
	return l
}

// TestThrottlingFailsNoObject uses stores whose probes succeed, so that no breaker opens.
func TestThrottlingFailsNoObject(t *testing.T) {
	for _, op := range []string{"list", "open", "put", "delete"} {
		for _, objects := range []int{1, 100} {
			t.Run(fmt.Sprint(op, "/", objects), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					d := newDeleteBench(t, manyObjects(objects, 100), memstore.New(), "extra")
					d.n.Sleep, d.job.SourceEndpoint, d.job.DestinationEndpoint = request.Sleep, "mem://src", "mem://dst"
					side := d.dst
					if op == "open" {
						side = d.src
					}
					line := throttle(side, op, 3*time.Minute)
					d.apply(d.planned())
					if c := d.totals; c.Copied != int64(objects) || c.Failed != 0 || c.Deleted != 1 || line.tries.Load() <= request.MaxAttempts {
						t.Errorf("totals = %+v after %d calls, want %d copied, 1 deleted and none failed", c, line.tries.Load(), objects)
					}
				})
			})
		}
	}
}

func TestThrottledTaskStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := manyObjects(10, 100)
		b := newOutageBench(t, src, memstore.New())
		throttle(src, "open", time.Hour)
		err := b.endEarly(Task{ID: 1, Kind: Range}, time.Minute, waysToEnd["stopped"])
		if !errors.Is(err, ErrStopped) || b.totals.Failed != 0 {
			t.Errorf("task returned %v with %d failed, want ErrStopped and 0", err, b.totals.Failed)
		}
	})
}
