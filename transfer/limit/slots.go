package limit

import (
	"context"
	"time"
)

const (
	// slotGrace is how long free slots are reserved for a job that was just granted one.
	slotGrace = 20 * time.Millisecond
	// maxSlotsInFlight and minSlots bound the requests of stalled jobs; see capacity. A request that is
	// stuck in the kernel keeps a thread, and the Go runtime allows 10,000.
	maxSlotsInFlight, minSlots = 4096, 8
)

// Slots limits the objects and parts in flight on one node, and shares them between jobs as described
// for fairSemaphore. Within a job, new objects have priority over additional parts of objects in flight.
type Slots struct {
	sem  *fairSemaphore
	size int
}

// NewSlots returns a set of n slots, or one slot if n is less than 1.
func NewSlots(n int) *Slots {
	s := &Slots{sem: newFairSemaphore(slotGrace), size: max(n, 1)}
	size := int64(s.size)
	s.sem.resize(capacity{size: size, ceiling: max(maxSlotsInFlight, 2*size), floor: minSlots})
	return s
}

// Join is like JoinAs, for a top-level job with the default priority.
func (s *Slots) Join(job string) (a *Activity, leave func()) { return s.JoinAs(Tenant{Job: job}) }

// JoinAs registers a task of a job until the returned function leave is called. The caller records
// progress in the Activity, and the job's slots are lent to other jobs while there is none.
func (s *Slots) JoinAs(t Tenant) (a *Activity, leave func()) {
	return s.sem.join(t, nil), func() { s.sem.leave(t.Job) }
}

// Acquire waits for a slot for one of the job's objects. The caller must call Release.
func (s *Slots) Acquire(ctx context.Context, job string) error { return s.acquire(ctx, job, false) }

// AcquirePart waits for a slot for an additional part of an object in flight. The caller must call
// Release.
func (s *Slots) AcquirePart(ctx context.Context, job string) error { return s.acquire(ctx, job, true) }

func (s *Slots) acquire(ctx context.Context, job string, part bool) error {
	if ctx.Err() != nil || s.sem.acquire(ctx, job, 1, part) != nil {
		return context.Cause(ctx)
	}
	return nil
}

// AcquireFor is like Acquire, but returns ErrStopped if the task is asked to stop. During an
// outage, a job may not get a slot for hours.
func (s *Slots) AcquireFor(ctx context.Context, lease Lease, job string) error {
	if s.TryAcquire(job) {
		return nil
	}
	return UntilStopping(ctx, lease, func(ctx context.Context) error { return s.Acquire(ctx, job) })
}

// TryAcquire takes a slot if one is free and there are no waiters.
func (s *Slots) TryAcquire(job string) bool { return s.sem.tryAcquire(job, 1) }

// Overdraw takes a slot immediately, even if none is free. It is for work that cannot wait for one, and
// will call Release.
func (s *Slots) Overdraw(job string) {
	s.sem.update(job, func(l *lane) {
		s.sem.account(l, 1, 0)
		if l.suspended > 0 {
			s.sem.lendUpTo(l, l.held)
		}
	})
}

// Release releases one of the job's slots.
func (s *Slots) Release(job string) { s.sem.release(job, 1) }

// Cede releases a slot that was used for a part if another waiter has priority: an object of the
// same job, or a job that would be served first even after it got the slot. It reports whether it
// released the slot. If not, the caller may use it for the next part.
func (s *Slots) Cede(job string) bool {
	cede := s.sem.isOutranked(job, 1)
	if cede {
		s.Release(job)
	}
	return cede
}

// Suspend lends out all slots of a blocked job, and grants it no new ones until Resume has been called
// the same number of times.
func (s *Slots) Suspend(job string) {
	s.sem.update(job, func(l *lane) {
		l.suspended++
		s.sem.lendUpTo(l, l.held)
	})
}

// Resume undoes one call to Suspend. The job takes its slots back, so more objects than slots may
// briefly be in flight. No slot is granted until enough have been released.
func (s *Slots) Resume(job string) {
	s.sem.update(job, func(l *lane) {
		l.suspended--
		if l.suspended == 0 {
			s.sem.account(l, 0, -l.lent)
		}
	})
}

// Park lends out n slots of a job whose requests are in a long queue for a rate limit. The job gets
// no new slots until Park is called with n equal to 0.
func (s *Slots) Park(job string, n int) {
	s.sem.update(job, func(l *lane) {
		l.parked = n > 0
		s.sem.lendUpTo(l, int64(n))
	})
}

// InUse returns the number of slots in use, without those that are lent out.
func (s *Slots) InUse() int { return int(s.sem.state().used) }

// Size returns the total number of slots.
func (s *Slots) Size() int { return s.size }

// Inactive returns the jobs that have tasks on this node and have been stalled for at least the
// given time.
func (s *Slots) Inactive(atLeast time.Duration) []string { return s.sem.inactive(atLeast) }
