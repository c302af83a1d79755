package file

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// The bounds of a callLimiter's limit.
const (
	initialCalls = 16
	minCalls     = 8
	// defaultMaxCalls applies if store.Config.Concurrency is not set.
	defaultMaxCalls = 256
)

const (
	// fastCall is the duration below which a call is taken to be served from the kernel's caches. Such a
	// call says nothing about the server.
	fastCall = 100 * time.Microsecond
	// minRoundCalls is the smallest number of calls whose mean latency is worth acting on.
	minRoundCalls = 16
	// The limit doubles while the latency is below growBelow times the base latency, and shrinks by a
	// quarter while it is above shrinkAbove times.
	growBelow, shrinkAbove = 1.5, 2.5
	// relearnAfter is how long the latency must stay high at minCalls to count as the new base latency.
	relearnAfter = 2 * time.Second
)

// callLimiter limits the calls that the listings of one store have in flight. On a network file system
// each call is a round trip, so the limit grows until the latency shows that calls queue, and shrinks
// when the server slows down. Waiting callers are served in order.
type callLimiter struct {
	max      int
	fast     atomic.Bool   // the latest call took less than fastCall
	listings atomic.Int32  // the number of open listings that read ahead
	paceTurn chan struct{} // held by the call that waits for the job's request limit; has capacity 1

	mu       sync.Mutex
	limit    int
	inFlight int
	waiting  []chan struct{}
	round    callRound
	base     time.Duration // the lowest mean latency of a round; 0 before the first
	slowFrom time.Time     // since when the latency has been high at the lowest limit; zero if it is not
}

// callRound holds the measurements at one limit.
type callRound struct {
	calls     int
	total     time.Duration
	saturated bool // a caller had to wait
}

// newCallLimiter returns a limiter that never exceeds concurrency, which may be 0 for the default.
func newCallLimiter(concurrency int) *callLimiter {
	if concurrency <= 0 {
		concurrency = defaultMaxCalls
	}
	most := int(min(uint64(concurrency), max(maxDescriptors/32, 1))) // Reading a directory takes two descriptors.
	return &callLimiter{max: most, limit: min(initialCalls, most), paceTurn: make(chan struct{}, 1)}
}

// acquire waits for the right to have one call in flight. Unless it fails, release must follow.
func (c *callLimiter) acquire(ctx context.Context) error {
	c.mu.Lock()
	if c.inFlight < c.limit {
		c.inFlight++
		c.mu.Unlock()
		return nil
	}
	turn := make(chan struct{})
	c.waiting, c.round.saturated = append(c.waiting, turn), true
	c.mu.Unlock()
	select {
	case <-turn:
		return nil
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.Index(c.waiting, turn); i >= 0 {
		c.waiting = slices.Delete(c.waiting, i, i+1)
	} else { // The turn came at the same time.
		c.inFlight--
		c.admit()
	}
	return contextError(ctx, "list", "")
}

func (c *callLimiter) release() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.inFlight--
	c.admit()
}

// admit wakes the callers for which there is room. The caller must hold c.mu.
func (c *callLimiter) admit() {
	for len(c.waiting) > 0 && c.inFlight < c.limit {
		close(c.waiting[0])
		c.waiting = c.waiting[1:]
		c.inFlight++
	}
}

// observe records the duration of a call, and reports whether the call was slower than fastCall.
func (c *callLimiter) observe(took time.Duration) (slow bool) {
	slow = took >= fastCall
	if c.fast.Load() == slow {
		c.fast.Store(!slow)
	}
	if !slow {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.round.calls++
	c.round.total += took
	if c.round.calls >= max(c.limit, minRoundCalls) {
		c.adjust(c.round.total / time.Duration(c.round.calls))
		c.round = callRound{}
		c.admit()
	}
	return true
}

// adjust sets the limit after a round with the given mean latency. The caller must hold c.mu.
func (c *callLimiter) adjust(latency time.Duration) {
	if c.base == 0 || latency < c.base {
		c.base = latency
	}
	ratio, lowest := float64(latency)/float64(c.base), min(minCalls, c.max)
	if ratio < growBelow || c.limit > lowest {
		c.slowFrom = time.Time{}
	}
	switch {
	case ratio < growBelow:
		if c.round.saturated {
			c.limit = min(2*c.limit, c.max)
		}
	case c.limit > lowest:
		if ratio > shrinkAbove {
			c.limit = max(c.limit*3/4, lowest)
		}
	case c.slowFrom.IsZero():
		c.slowFrom = time.Now()
	case time.Since(c.slowFrom) >= relearnAfter: // These few calls are not the cause.
		c.base = latency
	}
}

// share returns each open listing's part of the limit.
func (c *callLimiter) share() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.limit / c.openListings()
}

func (c *callLimiter) openListings() int { return max(int(c.listings.Load()), 1) }

// call makes one call of a listing, for which the caller must have acquired the callLimiter. It reports
// whether the call was slow. Unless the file system is local, a slow call counts toward the job's
// request limit: beforehand if it is expected to be slow, and otherwise afterwards.
func (l *lister) call(ctx context.Context, do func()) (slow bool, err error) {
	pacedBefore := l.remote && !l.d.calls.fast.Load()
	if pacedBefore {
		if err := l.pace(ctx); err != nil {
			return false, err
		}
	}
	began := time.Since(l.began) // This reads only one of the two clocks.
	do()
	slow = l.d.calls.observe(time.Since(l.began) - began)
	if slow && l.remote && !pacedBefore {
		err = l.pace(ctx)
	}
	return slow, err
}

// pace waits until the job's request limit allows another call. Calls ask one at a time, so that the
// job's other requests do not queue behind hundreds of them.
func (l *lister) pace(ctx context.Context) error {
	pacer := l.pacer.Load()
	if pacer == nil {
		return nil
	}
	select {
	case l.d.calls.paceTurn <- struct{}{}:
		defer func() { <-l.d.calls.paceTurn }()
	case <-ctx.Done():
		return contextError(ctx, "list", "")
	}
	// An error concerns a signed request that has waited too long, or the lease of a task that has parked
	// this listing. The page is still good.
	if (*pacer).Pass(ctx, l.d.endpoint) != nil {
		l.unpaced.Store(true)
	}
	return contextError(ctx, "list", "")
}
