package objectcopy

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// TestPartsPayForTheirMemory: a part does not pay again what its object has paid, and a task that ends while it waits has not failed it.
func TestPartsPayForTheirMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1500
		w := freshWay("disk to parts")
		b := newCopyBench(t, w.from, w.to)
		w.src.Set("k", content(size, 1))
		b.node.Tuning.PartPatience = time.Second
		limiter := limit.NewLimiter(0) // nothing passes
		env := b.env(&limitLease{limiter: limiter})
		reservation := env.Requests.NewReservation()
		env.Requests = env.Requests.WithReservation(reservation)
		another := &store.Error{Op: "put", Key: "other", Class: store.Permanent, Err: errors.New("refused")}
		copyForAnHour := func() Result {
			ctx, cancel := context.WithTimeoutCause(t.Context(), time.Hour, another)
			defer cancel()
			return copyObject(ctx, env, w.src.Listed("k"), nil)
		}
		if res := copyForAnHour(); !request.IsAborted(res.Err) {
			t.Errorf("the object failed for what ended its task: %v", res.Err)
		}
		limiter.Set(1 << 20)
		if err := reservation.Fill(t.Context(), size, true); err != nil {
			t.Fatal(err)
		}
		limiter.Set(0)
		if res := copyForAnHour(); res.Outcome != record.Copied {
			t.Errorf("what was paid for was not copied: %v", res.Err)
		}
	})
}

// limitLease is a lease of a limited job that counts signs of life.
type limitLease struct {
	limiter *limit.Limiter
	alive   atomic.Int64
}

func (l *limitLease) Check() error { return nil }

func (l *limitLease) Stopping() <-chan struct{} { return nil }

func (l *limitLease) Limiter() *limit.Limiter { return l.limiter }

func (l *limitLease) Moved(n int64) { l.alive.Add(n) }
