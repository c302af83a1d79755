package file

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// simulatedServer serves a limited number of calls at a time, in simulated time.
type simulatedServer struct {
	slots chan struct{}
	delay atomic.Int64
}

// load keeps as many calls in flight as c allows, until the test ends.
func (s *simulatedServer) load(t *testing.T, c *callLimiter) {
	var calls sync.WaitGroup
	t.Cleanup(calls.Wait)
	calls.Go(func() {
		for t.Context().Err() == nil && c.acquire(t.Context()) == nil {
			calls.Go(func() {
				defer c.release()
				began := time.Now()
				s.slots <- struct{}{}
				time.Sleep(time.Duration(s.delay.Load()))
				<-s.slots
				c.observe(time.Since(began))
			})
		}
	})
}

func newSimulatedServer(slots int, delay time.Duration) *simulatedServer {
	s := &simulatedServer{slots: make(chan struct{}, slots)}
	s.delay.Store(int64(delay))
	return s
}

func wantLimit(t *testing.T, c *callLimiter, when string, least, most int) {
	t.Helper()
	if limit := c.share(); limit < min(least, c.max) || limit > most {
		t.Errorf("the limit %s = %d, want from %d to %d", when, limit, least, most)
	}
}

func TestCallLimitFollowsTheServer(t *testing.T) {
	for name, c := range map[string]struct {
		slots, concurrency int
		delay              time.Duration
		least, most        int
	}{
		"a large server":       {slots: 4096, concurrency: 300, delay: 10 * time.Millisecond, least: 300, most: 300},
		"a mount of 16 slots":  {slots: 16, concurrency: 300, delay: 10 * time.Millisecond, least: 16, most: 48},
		"a low concurrency":    {slots: 4096, concurrency: 3, delay: 10 * time.Millisecond, least: 3, most: 3},
		"answers from a cache": {slots: 4096, concurrency: 300, delay: fastCall - 1, least: initialCalls, most: initialCalls},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				calls := newCallLimiter(c.concurrency)
				newSimulatedServer(c.slots, c.delay).load(t, calls)
				time.Sleep(30 * c.delay)
				wantLimit(t, calls, "after 30 round trips", c.least, c.most)
			})
		})
	}
}

func TestCallLimitBacksOffAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls, server := newCallLimiter(64), newSimulatedServer(4096, 10*time.Millisecond)
		server.load(t, calls)
		time.Sleep(200 * time.Millisecond)
		server.delay.Store(int64(50 * time.Millisecond))
		time.Sleep(relearnAfter)
		wantLimit(t, calls, "after the server has slowed down", minCalls, minCalls)
		time.Sleep(relearnAfter)
		wantLimit(t, calls, "once fewer calls have not helped", 64, 64)
	})
}

func TestCallLimitGrowsOnlyIfItIsReached(t *testing.T) {
	calls := newCallLimiter(0)
	for range 1000 {
		calls.observe(time.Millisecond)
	}
	wantLimit(t, calls, "after calls that never waited", initialCalls, initialCalls)
}

func TestCanceledCallLeavesItsTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := newCallLimiter(1)
		must(t, calls.acquire(t.Context()))
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		wantClass(t, "acquire", calls.acquire(ctx), store.Canceled)
		calls.release()
		must(t, calls.acquire(t.Context()))
	})
}
