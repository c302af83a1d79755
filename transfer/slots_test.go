package transfer

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// slotLoad keeps a job's slots busy.
type slotLoad struct {
	slots *limit.Slots
}

// objects is one task that always has another object, each of which takes a slot for so long.
func (r *slotLoad) objects(ctx context.Context, job string, each time.Duration, done chan<- string) {
	for r.slots.Acquire(ctx, job) == nil {
		go func() {
			<-time.NewTimer(each).C
			r.slots.Release(job)
			done <- job
		}()
	}
}

// TestSlotsForParts: one large object beside another job's many small ones gets its half, and keeps to it.
func TestSlotsForParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &slotLoad{slots: limit.NewSlots(8)}
		c := request.NewClient(request.Config{Slots: r.slots, MinBodies: 1}, request.Job{ID: "large"}, request.NoLease{})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		small := make(chan string, 1<<16)
		go r.objects(ctx, "small", time.Second, small)
		synctest.Wait()
		if got := r.slots.InUse(); got != 8 {
			t.Fatalf("%d slots in use before the large object", got)
		}
		if err := r.slots.Acquire(ctx, "large"); err != nil {
			t.Fatal(err)
		}
		begin := time.Now()
		const parts = 400
		err := c.Parallel(ctx, parts, 0, func(context.Context, request.Client, int) error {
			<-time.NewTimer(3 * time.Second).C
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
		took := time.Since(begin)
		r.slots.Release("large")
		if want := parts / 4 * 3 * time.Second; took < want*9/10 || took > want*11/10 {
			t.Errorf("%d parts took %v, on half of the slots %v", parts, took, want)
		}
		share := float64(len(small)) / (took.Seconds() * 8)
		if share < 0.45 || share > 0.55 {
			t.Errorf("the small objects had %.3f of the slots' time", share)
		}
		cancel()
		for r.slots.InUse() > 0 {
			<-time.NewTimer(time.Second).C
		}
	})
}
