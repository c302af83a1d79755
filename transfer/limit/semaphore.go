package limit

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"
)

const (
	// reservationRest is how long nothing is reserved for a job that did not claim its reservation.
	reservationRest = time.Second
	// stalledWait is how long a stalled job waits behind all working jobs. It may be stalled only
	// because it needs one more buffer.
	stalledWait = 10 * time.Second
	// A job may borrow 1/borrowParts of the semaphore from jobs that work but release nothing.
	borrowParts = 8
)

// Tenant identifies a job that shares a node's slots and buffers.
type Tenant struct {
	Job      string
	Group    string // the ID of the top-level job; "" means Job
	Priority int
}

// fairSemaphore is a weighted semaphore that jobs share. Waiting jobs are served by priority, and then
// by how little their top-level job holds. Jobs of equal priority therefore get equal shares, whatever
// their numbers of buckets and tasks, and whatever one does not use goes to the others.
//
// A request in flight cannot be taken back, so a job that keeps others waiting lends what it holds:
// the amount counts as free until the job releases it or needs more. See lend.
type fairSemaphore struct {
	// grace is how long free units are reserved for a job after a grant, or 0. A task waits for one
	// slot at a time, so slots that become free together would otherwise go to the job with most tasks.
	grace time.Duration

	mu sync.Mutex
	semaphoreState
	turns  uint64 // the number of grants so far
	lanes  map[string]*lane
	groups map[string]*group
	timer  *time.Timer // runs dispatch again while jobs wait; nil if it is not set
	due    time.Time   // when timer fires
}

// capacity is the size of a fairSemaphore. What is lent out is still in use, so loans reduce the usable
// size to half of what is left below ceiling, but never to less than floor.
type capacity struct{ size, ceiling, floor int64 }

// semaphoreState holds the totals of a fairSemaphore.
type semaphoreState struct {
	capacity
	used     int64 // held and not lent out
	lent     int64
	released int64 // the total released so far
	waiting  int   // the number of waiters
}

// group is a top-level job.
type group struct {
	name  string // "" if the group is not in fairSemaphore.groups
	used  int64  // the sum of held minus lent over its lanes
	lanes int
}

// lane tracks what one job holds and waits for.
type lane struct {
	group      *group
	priority   int
	activity   *Activity // nil until a task has joined
	users      int       // the number of running tasks
	held, lent int64     // lent is a part of held
	parked     bool      // see Slots.Park
	suspended  int       // see Slots.Suspend
	turn       uint64    // the value of fairSemaphore.turns at the job's latest grant
	waiters    []*waiter // in the order in which they are served
	waitsSince time.Time // when the job began to wait, or was last served
	// Free units are reserved for the job until reservedUntil, unless that is before restsUntil.
	reservedUntil, restsUntil time.Time
}

// waiter is a pending request.
type waiter struct {
	n       int64
	last    bool          // the request is served after the job's other ones
	granted chan struct{} // closed while holding fairSemaphore.mu
}

func newFairSemaphore(grace time.Duration) *fairSemaphore {
	return &fairSemaphore{grace: grace, lanes: map[string]*lane{}, groups: map[string]*group{}}
}

// resize changes the capacity. After it has shrunk, requests wait until enough has been released.
func (s *fairSemaphore) resize(c capacity) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.capacity = c
	s.dispatch()
}

func (s *fairSemaphore) state() semaphoreState {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.semaphoreState
}

// update calls change with a job's lane, and then serves the waiters.
func (s *fairSemaphore) update(job string, change func(*lane)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.lanes[job]
	if l == nil {
		l = &lane{group: &group{lanes: 1}}
		s.lanes[job] = l
	}
	change(l)
	s.dispatch()
	if l.users == 0 && l.held == 0 && l.suspended == 0 && len(l.waiters) == 0 {
		s.leaveGroup(l)
		delete(s.lanes, job)
	}
}

// join registers a task of a job, and returns the job's activity. If activity is not nil, the job
// uses that one.
func (s *fairSemaphore) join(t Tenant, activity *Activity) *Activity {
	name := cmp.Or(t.Group, t.Job)
	s.update(t.Job, func(l *lane) {
		s.leaveGroup(l)
		if s.groups[name] == nil {
			s.groups[name] = &group{name: name}
		}
		l.group, l.priority, l.activity = s.groups[name], t.Priority, cmp.Or(activity, l.activity, new(Activity))
		l.group.lanes++
		l.group.used += l.held - l.lent
		l.users++
		l.activity.Moved()
		activity = l.activity
	})
	return activity
}

func (s *fairSemaphore) leave(job string) { s.update(job, func(l *lane) { l.users-- }) }

func (s *fairSemaphore) leaveGroup(l *lane) {
	l.group.lanes--
	l.group.used -= l.held - l.lent
	if l.group.lanes == 0 && s.groups[l.group.name] == l.group {
		delete(s.groups, l.group.name)
	}
}

// acquire waits for n units. A request larger than the semaphore is granted when nothing is in use.
func (s *fairSemaphore) acquire(ctx context.Context, job string, n int64, last bool) error {
	var w *waiter
	s.update(job, func(l *lane) {
		if s.grace == 0 && s.tryTake(l, n) { // Only dispatch respects reservations.
			return
		}
		w = &waiter{n, last, make(chan struct{})}
		at := len(l.waiters)
		for !last && at > 0 && l.waiters[at-1].last {
			at--
		}
		if len(l.waiters) == 0 {
			l.waitsSince = time.Now()
		}
		l.waiters = slices.Insert(l.waiters, at, w)
		s.waiting++
	})
	if w == nil {
		return nil
	}
	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
	}
	s.update(job, func(l *lane) {
		if at := slices.Index(l.waiters, w); at >= 0 {
			l.waiters = slices.Delete(l.waiters, at, at+1)
			s.waiting--
		} else { // granted concurrently with the cancellation
			s.account(l, -n, -min(n, l.lent))
		}
	})
	return ctx.Err()
}

// tryAcquire takes n units if they are free and no job is waiting.
func (s *fairSemaphore) tryAcquire(job string, n int64) (ok bool) {
	s.update(job, func(l *lane) { ok = s.tryTake(l, n) })
	return ok
}

// release returns n units. They cancel the job's loans first.
func (s *fairSemaphore) release(job string, n int64) {
	s.update(job, func(l *lane) {
		s.account(l, -n, -min(n, l.lent))
		s.released += n
	})
}

// isOutranked reports whether a job should give n units that it holds to a waiter.
func (s *fairSemaphore) isOutranked(job string, n int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	own := s.lanes[job]
	if len(own.waiters) > 0 && !own.waiters[0].last || own.lent > 0 && s.used >= s.usable() {
		return true
	}
	for _, l := range s.lanes {
		if l.waits() && !l.isStalled() && l.outranks(own, n) {
			return true
		}
	}
	return false
}

// inactive implements Slots.Inactive.
func (s *fairSemaphore) inactive(atLeast time.Duration) (jobs []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for job, l := range s.lanes {
		if l.users > 0 && l.activity.Stalled(atLeast) {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// The methods below must be called with s.mu held.

// usable returns the amount that working jobs may hold.
func (s *fairSemaphore) usable() int64 { return min(s.size, max(s.floor, (s.ceiling-s.lent)/2)) }

// account adds to the amounts that a job holds and has lent out.
func (s *fairSemaphore) account(l *lane, held, lent int64) {
	l.held, l.lent = l.held+held, l.lent+lent
	l.group.used += held - lent
	s.used, s.lent = s.used+held-lent, s.lent+lent
}

// lendUpTo raises a job's loans to n, as far as it holds that much.
func (s *fairSemaphore) lendUpTo(l *lane, n int64) { s.account(l, 0, max(0, min(n, l.held)-l.lent)) }

// fits reports whether there is room for n more units of a job, which must take its loans back first.
func (s *fairSemaphore) fits(l *lane, n int64) bool {
	return s.used+l.lent+n <= s.usable() || s.used+l.held == 0
}

func (s *fairSemaphore) tryTake(l *lane, n int64) bool {
	if l.suspended > 0 || l.parked || !s.fits(l, n) || s.waiting > 0 && s.anyWaits() {
		return false
	}
	s.take(l, n)
	return true
}

func (s *fairSemaphore) take(l *lane, n int64) {
	s.account(l, n, -l.lent)
	s.turns++
	l.turn = s.turns
	if s.grace > 0 {
		l.activity.Moved()
	}
}

func (s *fairSemaphore) anyWaits() bool {
	for _, l := range s.lanes {
		if l.waits() {
			return true
		}
	}
	return false
}

// dispatch serves waiters for as long as the next one fits.
func (s *fairSemaphore) dispatch() {
	for s.waiting > 0 && s.anyWaits() {
		now := time.Now()
		l := s.next(now)
		if l != nil && !l.waits() {
			s.dispatchAt(l.reservedUntil)
			return
		}
		if l == nil || !s.fits(l, l.waiters[0].n) && !s.lend(l, now) {
			s.dispatchAt(now.Add(StallTimeout / 4))
			return
		}
		w := l.waiters[0]
		l.waiters = l.waiters[1:]
		s.waiting--
		s.take(l, w.n)
		l.waitsSince, l.reservedUntil = now, now.Add(s.grace)
		close(w.granted)
	}
}

// next returns the job to serve next, or nil. It has a waiter or a reservation.
func (s *fairSemaphore) next(now time.Time) (best *lane) {
	bestIsLast := false
	for _, l := range s.lanes {
		reserved := l.suspended == 0 && !l.parked && now.Before(l.reservedUntil) && !now.Before(l.restsUntil)
		if !l.waits() && !reserved || l.waits() && l.held > 0 && l.held+l.waiters[0].n > s.usable() {
			continue // A job that cannot fit until it releases something must not block the others.
		}
		last := len(s.lanes) > 1 && l.isStalled() && now.Sub(l.waitsSince) < stalledWait
		if best == nil || bestIsLast && !last || bestIsLast == last && l.compare(best) < 0 {
			best, bestIsLast = l, last
		}
	}
	return best
}

// lend makes room for the first waiter of a job, and reports whether it now fits. Stalled jobs lend
// everything that they hold. If that is not enough for a second, as behind long downloads, the jobs
// that the borrower outranks lend enough for it to start.
func (s *fairSemaphore) lend(borrower *lane, now time.Time) bool {
	n := borrower.waiters[0].n
	for _, l := range s.lanes {
		if l != borrower && l.isStalled() {
			s.lendUpTo(l, l.held)
		}
	}
	allowance := s.size/borrowParts - borrower.group.used
	if now.Sub(borrower.waitsSince) < StallTimeout || borrower.isStalled() || allowance < n && borrower.group.used > 0 {
		return s.fits(borrower, n)
	}
	for _, l := range s.lanes {
		if !s.fits(borrower, n) && l.group != borrower.group && borrower.outranks(l, n) {
			s.lendUpTo(l, l.lent+max(n, allowance))
		}
	}
	return s.fits(borrower, n)
}

// dispatchAt makes dispatch run again at the given time or earlier.
func (s *fairSemaphore) dispatchAt(at time.Time) {
	switch {
	case s.timer == nil:
		s.timer = time.AfterFunc(time.Until(at), s.tick)
	case at.Before(s.due):
		s.timer.Reset(time.Until(at))
	default:
		return
	}
	s.due = at
}

// tick ends the reservations that were not claimed, and dispatches. Unlike the methods above, it
// acquires s.mu.
func (s *fairSemaphore) tick() {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, l := range s.lanes {
		if l.waits() && l.held == 0 {
			l.activity.Moved() // Waiting for a turn is not a stall.
		}
		if !l.waits() && l.reservedUntil.Equal(s.due) {
			l.restsUntil = now.Add(reservationRest)
		}
	}
	s.timer = nil
	s.dispatch()
}

// waits reports whether the job could use more now.
func (l *lane) waits() bool { return l.suspended == 0 && !l.parked && len(l.waiters) > 0 }

// isStalled reports whether the job holds something, and has made no progress for StallTimeout.
func (l *lane) isStalled() bool {
	return l.held > 0 && l.users > 0 && l.activity.Idle() >= StallTimeout
}

// compare orders jobs by which is served first.
func (l *lane) compare(other *lane) int {
	return cmp.Or(cmp.Compare(other.priority, l.priority), cmp.Compare(l.group.used, other.group.used),
		cmp.Compare(l.held, other.held), cmp.Compare(l.turn, other.turn))
}

// outranks reports whether the job would be served before the other one even with n more units.
func (l *lane) outranks(other *lane, n int64) bool {
	switch {
	case l.priority != other.priority:
		return l.priority > other.priority
	case l.group != other.group:
		return l.group.used+n < other.group.used
	}
	return l.held+n < other.held
}
