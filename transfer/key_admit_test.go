package transfer

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// unsizedList returns a task whose list names so many objects, and not their size.
func unsizedList(t *testing.T, objects, size int) (*bench, Task) {
	src := memstore.New()
	for i := range objects {
		src.Set(fmt.Sprint("k", i), content(size, 1))
	}
	b := newBench(t, src, memstore.New())
	return b, b.named(src)
}

// TestListedObjectsPayInTurn: objects whose list tells no size do not pay side by side, to leave all at once in the end.
func TestListedObjectsPayInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const objects, size = 16, 1_000_000
		b, task := unsizedList(t, objects, size)
		ended := make(chan error)
		go func() {
			ended <- b.n.Run(t.Context(), b.job, task, &limitLease{limiter: limit.NewLimiter(4 * size)}, &benchLedger{bench: b, task: &task})
		}()
		time.Sleep(2 * time.Second) // half of what it takes, in simulated time
		if sent := b.n.Meter.BytesWritten.Load(); sent < 6*size || sent > 10*size {
			t.Errorf("%d of %d bytes were sent in half of the time", sent, objects*size)
		}
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
	})
}

type stoppingLease struct {
	*limitLease
	stop chan struct{}
}

func (l stoppingLease) Stopping() <-chan struct{} { return l.stop }

// TestListedObjectsStopWaiting for the limit when their task is to stop.
func TestListedObjectsStopWaiting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const objects, size = 100, 100_000
		b, task := unsizedList(t, objects, size)
		lease, began := stoppingLease{&limitLease{limiter: limit.NewLimiter(4 * size)}, make(chan struct{})}, time.Now()
		time.AfterFunc(time.Second, func() { close(lease.stop) })
		if err := b.n.Run(t.Context(), b.job, task, lease, &benchLedger{bench: b, task: &task}); !errors.Is(err, ErrStopped) || time.Since(began) > 2*time.Second {
			t.Errorf("asked to stop after a second, it ended after %v: %v", time.Since(began), err)
		}
		if b.totals.Failed > 0 {
			t.Errorf("%d objects failed by it", b.totals.Failed)
		}
	})
}

// limitLease is a lease of a limited job that counts signs of life.
type limitLease struct {
	limiter *limit.Limiter
	alive   atomic.Int64
}

func (l *limitLease) Check() error              { return nil }
func (l *limitLease) Stopping() <-chan struct{} { return nil }
func (l *limitLease) Limiter() *limit.Limiter   { return l.limiter }
func (l *limitLease) Moved(n int64)             { l.alive.Add(n) }
