package request

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// errRelease interrupts the work in RetryHoldingMemory.
var errRelease = errors.New("releasing memory while an endpoint is not responding")

// outageLog holds the outages that an operation has run into.
type outageLog struct {
	breaker.History
	waited bool // the operation has waited for an outage since its latest attempt

	scopePause time.Duration // the shortest pause before the next attempt; 0 unless a scope is blamed
	inScope    time.Duration // the sum of the operation's pauses in scopes
}

// RetryHoldingMemory calls the function work, which may hold a pooled buffer. During an outage, or
// while their scope is blamed, operations on the client passed to that function fail instead of
// waiting, so that it returns and frees its buffer. The function is called again after the wait. If
// stillNeeded is not nil, it is called first, because an interrupted write may have succeeded.
func (c Client) RetryHoldingMemory(ctx context.Context, work func(Client) error, stillNeeded func(Client) (bool, error)) error {
	c.outages = new(outageLog)
	holding := c
	holding.holdsMemory = true
	for {
		if err := work(holding); !errors.Is(err, errRelease) {
			return err
		}
		var err error
		if c.outages.scopePause > 0 {
			err = c.awaitScope(ctx, c.outages)
		} else {
			err = c.awaitOtherParts(ctx)
		}
		if err != nil {
			return err
		}
		if _, err := c.awaitEndpoints(ctx, c.outages); err != nil {
			return err
		}
		c.outages.waited = true
		if stillNeeded == nil {
			continue
		}
		if needed, err := stillNeeded(c); err != nil || !needed {
			return err
		}
	}
}

// CheckMemory is for a function run by RetryHoldingMemory that is waiting for something other than
// a request. If there is an outage, other parts wait for their scope, or the buffer pool is
// overdrawn, it returns an error that the function must return.
func (c Client) CheckMemory() error {
	if c.holdsMemory && (c.isBlocked() || c.object.waitsForScope() || c.task.Memory.Overdrawn()) {
		return Canceled(errRelease)
	}
	return nil
}

// Probing reports whether one of the job's breakers is waiting for the response to a probe.
func (c Client) Probing() bool {
	return slices.ContainsFunc(c.task.breakers, (*breaker.Breaker).Probing)
}

// isBlocked reports whether one of the job's breakers is open.
func (c Client) isBlocked() bool {
	return slices.ContainsFunc(c.task.breakers, func(b *breaker.Breaker) bool { return b.Blocks(c.task.job.Key) })
}

// HadOutage reports whether an endpoint of the job has been down at any time since t.
func (c Client) HadOutage(t time.Time) bool {
	return slices.ContainsFunc(c.task.breakers, func(b *breaker.Breaker) bool {
		open, _ := b.OpenSince(t, false)
		return open
	})
}

// awaitEndpoints waits until all breakers are closed, and reports whether any was open. An
// operation that may have caused an outage then waits for an additional random time, so that it
// does not cause the same other operations to fail again.
func (c Client) awaitEndpoints(ctx context.Context, outages *outageLog) (waited bool, err error) {
	for {
		if outages.Update(c.task.breakers, MaxAttempts) {
			return waited, outages.Err
		}
		wasOpen, err := c.awaitClosed(ctx)
		if err != nil {
			return waited, err
		}
		waited = waited || wasOpen
		suspect := (wasOpen || outages.waited) && outages.Caused() > 0
		outages.waited = false
		if !suspect {
			// earlier outages must not be attributed to the next attempt
			outages.Update(c.task.breakers, MaxAttempts)
			return waited, nil
		}
		if err := c.task.Sleep(ctx, c.jittered(minBackoff<<outages.Caused(), nil)); err != nil {
			return waited, Canceled(err)
		}
	}
}

// AwaitClosed waits until none of the job's buckets is down.
func (c Client) AwaitClosed(ctx context.Context) error {
	_, err := c.awaitClosed(ctx)
	return err
}

func (c Client) awaitClosed(ctx context.Context) (wasOpen bool, err error) {
	for _, b := range c.task.breakers {
		for open, changed := b.State(); open; open, changed = b.State() {
			wasOpen = true
			if c.holdsMemory {
				return true, Canceled(errRelease)
			}
			c.object.excuse()
			c.object.stepAside()
			if err := c.awaitChange(ctx, changed); err != nil {
				return true, err
			}
		}
	}
	return wasOpen, nil
}

// outageSince reports whether an outage explains the failure of an attempt that began at t. If
// probe is set, it waits for a probe when nothing else shows whether the endpoint is up.
func (c Client) outageSince(ctx context.Context, t time.Time, probe bool) (bool, error) {
	for _, b := range c.task.breakers {
		for {
			open, pending := b.OpenSince(t, probe)
			if open {
				return true, nil
			}
			if pending == nil {
				break
			}
			if err := c.awaitChange(ctx, pending); err != nil {
				return false, err
			}
		}
	}
	return false, nil
}

// awaitChange waits until changed is closed. It returns ErrStopped if the task is asked to stop,
// because the waiting work cannot be settled and must be left to the task's next owner.
func (c Client) awaitChange(ctx context.Context, changed <-chan struct{}) error {
	select {
	case <-changed:
	case <-c.task.lease.Stopping():
		return Canceled(limit.ErrStopped)
	case <-ctx.Done():
		return Canceled(context.Cause(ctx))
	}
	return nil
}
