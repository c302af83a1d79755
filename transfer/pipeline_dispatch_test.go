package transfer

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// sharedFlush is a destination whose writes all wait for one flush.
type sharedFlush struct {
	store.Destination
	waiting atomic.Int64
	flushed chan struct{}
}

func (d *sharedFlush) Put(ctx context.Context, key string, body store.Body, opts store.PutOptions) (store.Object, error) {
	if opts.Waiter != nil {
		opts.Waiter.AwaitsFlush()
	}
	d.waiting.Add(1)
	<-d.flushed
	return d.Destination.Put(ctx, key, body, opts)
}

func TestSmallFilesReleaseTheirPermitsDuringAFlush(t *testing.T) {
	const objects, slots = 150, 100
	for size, want := range map[int]int64{maxEarlyRelease: slots, maxEarlyRelease + 1: concurrency.Initial} {
		synctest.Test(t, func(t *testing.T) {
			src, dst := memstore.NewDisk(), &sharedFlush{Destination: memstore.NewDisk(), flushed: make(chan struct{})}
			data := content(size, 1)
			for i := range objects {
				src.Set(fmt.Sprintf("k%03d", i), data)
			}
			b := newBench(t, src, dst)
			b.n = NewEngine("n1", b.n.Spool, slog.New(slog.DiscardHandler), slots, 32<<20)
			result := make(chan error)
			go func() {
				_, err := b.one(&Task{ID: 1, Kind: Range})
				result <- err
			}()
			synctest.Wait()
			if got := dst.waiting.Load(); got != want {
				t.Errorf("%d files of %d bytes wait for the flush, want %d", got, size, want)
			}
			close(dst.flushed)
			if err := <-result; err != nil || b.totals.Copied != objects {
				t.Errorf("the task copied %d files and returned %v, want %d and nil", b.totals.Copied, err, objects)
			}
		})
	}
}
