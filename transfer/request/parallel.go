package request

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// WithSizeClass returns a client for large objects and parts, or for small objects. Each class has
// its own adaptive concurrency limit.
func (c Client) WithSizeClass(large bool) Client {
	switch f := c.task.flow; {
	case f == nil:
	case large:
		c.admission = &f.large
	default:
		c.admission = &f.small
	}
	return c
}

// Admission returns the concurrency limit of the client's size class. Each object needs a permit.
func (c Client) Admission() *concurrency.Admission { return c.admission }

// Parallel calls work for parts 0 to count-1 of an object, and waits for all calls to return.
// partSize is the amount of work that each part represents to the concurrency limiter.
//
// One part at a time runs in the caller's slot, so there is always progress. Others run in
// additional slots, which are released between parts if other work is waiting, so that a large
// object does not delay small ones, and large objects take turns. The first failure cancels the
// rest. After ErrStopped no new part starts, but those in flight finish.
func (c Client) Parallel(ctx context.Context, count int, partSize int64, work func(context.Context, Client, int) error) error {
	return c.ParallelUpTo(ctx, math.MaxInt32, count, partSize, work)
}

// ParallelUpTo is like Parallel, but has at most the given number of parts in flight.
func (c Client) ParallelUpTo(ctx context.Context, most, count int, partSize int64, work func(context.Context, Client, int) error) error {
	c = c.WithSizeClass(true)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	growing, stopGrowing := context.WithCancel(ctx)
	defer stopGrowing()
	var (
		next   atomic.Int64
		wg     sync.WaitGroup
		mu     sync.Mutex
		failed []error
	)
	limiter := limiterOf(c.task.lease)
	fail := func(err error) {
		mu.Lock()
		defer mu.Unlock()
		// Ignore the error of a part that was only canceled because of the first failure.
		if len(failed) == 0 || !IsAborted(err) {
			failed = append(failed, err)
		}
		next.Store(int64(count))
		if !errors.Is(err, limit.ErrStopped) {
			cancel()
		}
	}
	// An extra lane starts with the claim for its first part.
	run := func(extra bool, claim *limit.Claim) {
		defer func() { claim.End(false) }()
		if extra {
			defer c.admission.Leave()
		}
		for ctx.Err() == nil {
			if !extra {
				claim = c.claim.Part()
				c.awaitWindow(growing, claim)
			}
			i := int(next.Add(1)) - 1
			if i+1 >= count {
				stopGrowing()
			}
			if i >= count {
				break
			}
			began := time.Now()
			if err := store.CatchPanic(func() error { return work(ctx, c.WithClaim(cmp.Or(claim, c.claim)), i) }); err != nil {
				fail(err)
			} else if time.Since(began) > time.Millisecond {
				// A part that finished faster than this had nothing to do, so it is not measured.
				c.admission.Completed(began, partSize)
			}
			claim.End(false)
			if !extra {
				continue
			}
			c.object.dropLane()
			if claim = c.claim.Part(); c.yieldPart(limiter, claim) {
				return
			}
			if !c.object.addLane() {
				c.task.Slots.Release(c.task.job.ID)
				limiter.Leave()
				return
			}
		}
		if extra {
			c.object.dropLane()
			c.task.Slots.Release(c.task.job.ID)
			limiter.Leave()
		}
	}
	if count > 1 && !c.object.hasOneConnection() {
		wg.Go(func() {
			for extras := semaphore.NewWeighted(int64(most - 1)); extras.Acquire(growing, 1) == nil; {
				claim := c.claim.Part()
				if claim.Start(growing) != nil || c.acquireLane(growing, limiter) != nil {
					claim.End(false)
					return
				}
				wg.Go(func() {
					defer extras.Release(1)
					run(true, claim)
				})
			}
		})
	}
	run(false, nil)
	stopGrowing()
	wg.Wait()
	if len(failed) == 0 && ctx.Err() != nil {
		return Canceled(context.Cause(ctx))
	}
	return errors.Join(failed...)
}

// awaitWindow waits until a claim has started, or waiting has become pointless. The work itself notices
// that no part is left, or that the task is stopping.
func (c Client) awaitWindow(ctx context.Context, claim *limit.Claim) {
	if !claim.TryStart() {
		_ = limit.UntilStopping(ctx, c.task.lease, claim.Start)
	}
}

// acquireLane is acquirePart for an object that may be set aside, and starts no parts meanwhile.
func (c Client) acquireLane(ctx context.Context, limiter *limit.Limiter) error {
	for {
		for c.object.isAside() {
			if err := Sleep(ctx, time.Second); err != nil {
				return err
			}
		}
		if err := c.acquirePart(ctx, limiter); err != nil || c.object.addLane() {
			return err
		}
		c.task.Slots.Release(c.task.job.ID)
		c.admission.Leave()
		limiter.Leave()
	}
}

// acquirePart waits for spare bandwidth, a permit and a slot. It reports no progress to the lease
// meanwhile, because the part in the caller's slot may hang.
func (c Client) acquirePart(ctx context.Context, limiter *limit.Limiter) error {
	if limiter != nil {
		if err := limiter.Enter(ctx, nil, c.task.MinBodies); err != nil {
			return err
		}
	}
	c.growing().add(1)
	defer c.growing().add(-1)
	if err := c.admission.Enter(ctx, true); err != nil {
		limiter.Leave()
		return err
	}
	if err := c.task.Slots.AcquirePart(ctx, c.task.job.ID); err != nil {
		c.admission.Leave()
		limiter.Leave()
		return err
	}
	return nil
}

// growing returns the counter of the job's objects that are waiting to start another part, or nil if
// the task has no flow.
func (c Client) growing() *counter {
	if c.task.flow == nil {
		return nil
	}
	return &c.task.flow.growing
}

// yieldPart releases the slot and the bandwidth that acquirePart took, if other work needs them or
// there is no room for the next part. It reports whether it did.
func (c Client) yieldPart(limiter *limit.Limiter, next *limit.Claim) bool {
	limiter.Leave()
	contended := c.growing().value() > 1 // one of the waiting objects is usually the part's own
	if contended || c.admission.Crowded() || !next.TryStart() || !limiter.TryEnter(c.task.MinBodies) {
		c.task.Slots.Release(c.task.job.ID)
		return true
	}
	if c.task.Slots.Cede(c.task.job.ID) {
		limiter.Leave()
		return true
	}
	return false
}
