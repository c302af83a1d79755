package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// farStore takes a while for each write.
type farStore struct{ *memstore.Store }

func (s farStore) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	time.Sleep(10 * time.Millisecond)
	return s.Store.Put(ctx, key, body, opts)
}

// manyObjects returns a store with so many objects.
func manyObjects(n, size int) *memstore.Store { return withObjects(memstore.New(), n, size) }

// silentObjects returns one that tells no sums.
func silentObjects(n, size int) *memstore.Store {
	s := memstore.New()
	s.Reports, s.ETags = false, false
	return withObjects(s, n, size)
}

func withObjects(s *memstore.Store, n, size int) *memstore.Store {
	for i := range n {
		s.Set(fmt.Sprintf("k%04d", i), content(size, uint64(i)))
	}
	return s
}

// runFree copies 800 small objects without a limit on a node, and returns how long it took.
func runFree(t *testing.T, n *Engine) time.Duration {
	t.Helper()
	b := newBench(t, manyObjects(800, 100), farStore{memstore.New()})
	b.n = n
	began := time.Now()
	b.pass()
	return time.Since(began)
}

// TestLimitedJobStops: a task that waits for its bytes ends at once when it is asked to stop.
func TestLimitedJobStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, manyObjects(300, 64<<10), memstore.New())
		lease := &stoppableLease{limitLease{limiter: limit.NewLimiter(64 << 10)}, b.stop}
		ended := make(chan error, 1)
		task := Task{ID: 1, Kind: Range}
		go func() { ended <- b.n.Run(t.Context(), b.job, task, lease, &benchLedger{bench: b, task: &task}) }()
		time.Sleep(10500 * time.Millisecond)
		close(b.stop)
		began := time.Now()
		if err := <-ended; !errors.Is(err, ErrStopped) {
			t.Errorf("it ended with %v", err)
		}
		if d := time.Since(began); d > time.Second {
			t.Errorf("it took %v to stop", d)
		}
		if b.totals.Copied < 9 || b.totals.Copied > 11 {
			t.Errorf("%d objects were settled", b.totals.Copied)
		}
	})
}

type stoppableLease struct {
	limitLease
	stop chan struct{}
}

func (l *stoppableLease) Stopping() <-chan struct{} { return l.stop }

// TestCopyByTheStoreIsNotLimited: no byte passes here.
func TestCopyByTheStoreIsNotLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBench(t, manyObjects(50, 64<<10), memstore.Copier{Multipart: memstore.Multipart{Store: memstore.New()}, Limit: 1 << 30})
		lease := &limitLease{limiter: limit.NewLimiter(1 << 10)}
		task := Task{ID: 1, Kind: Range}
		began := time.Now()
		if err := b.n.Run(t.Context(), b.job, task, lease, &benchLedger{bench: b, task: &task}); err != nil {
			t.Fatal(err)
		}
		if d := time.Since(began); d > time.Second || b.totals.Copied != 50 || lease.limiter.Used() > 0 {
			t.Errorf("%d objects took %v and %d bytes of the limit", b.totals.Copied, d, lease.limiter.Used())
		}
	})
}

// reluctantStore rejects its first three reads.
type reluctantStore struct {
	*memstore.Store
	reads atomic.Int64
}

func (s *reluctantStore) Open(ctx context.Context, key string, opts store.OpenOptions) (io.ReadCloser, store.Object, error) {
	if s.reads.Add(1) <= 3 {
		return nil, store.Object{}, &store.Error{Op: "open", Key: key, Class: store.Transient, Err: errors.New("try again")}
	}
	return s.Store.Open(ctx, key, opts)
}

func TestRejectedReadsUseNoBandwidth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 1000
		b := newBench(t, &reluctantStore{Store: manyObjects(1, size)}, memstore.New())
		lease, task := &limitLease{limiter: limit.NewLimiter(size)}, Task{ID: 1, Kind: Range}
		if err := b.n.Run(t.Context(), b.job, task, lease, &benchLedger{bench: b, task: &task}); err != nil {
			t.Fatal(err)
		}
		if used := lease.limiter.Used(); b.totals.Copied != 1 || used != size {
			t.Errorf("copied %d objects with %d bytes of the limit, want 1 with %d", b.totals.Copied, used, size)
		}
	})
}
