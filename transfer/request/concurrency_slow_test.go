//go:build integration

package request

import (
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// modelled is an endpoint that is some way off and serves so many requests at once.
type modelled struct {
	latency func(since time.Duration) time.Duration
	workers int     // others queue; 0 for any number
	accepts int32   // more at once are refused; 0 for any number
	flaky   float64 // share that is refused whatever the load
	admits  func(time.Time) bool

	mu                  sync.Mutex
	random              *rand.Rand
	busy                chan struct{}
	open, done, refused atomic.Int32
}

func steady(d time.Duration) func(time.Duration) time.Duration {
	return func(time.Duration) time.Duration { return d }
}

func (m *modelled) serve(since time.Duration) bool {
	m.mu.Lock()
	took := time.Duration(float64(m.latency(since)) * (0.75 + m.random.Float64()/2))
	refuse := m.random.Float64() < m.flaky || m.accepts > 0 && m.open.Load() >= m.accepts || m.admits != nil && !m.admits(time.Now())
	m.mu.Unlock()
	if refuse {
		m.refused.Add(1)
		return false
	}
	m.open.Add(1)
	defer m.open.Add(-1)
	if m.workers > 0 {
		m.busy <- struct{}{}
		defer func() { <-m.busy }()
	}
	time.Sleep(took)
	m.done.Add(1)
	return true
}

// drive keeps a node's limiter for the endpoint full until the end.
func (m *modelled) drive(t *testing.T, n Config, e *concurrency.Admission, end time.Time) {
	var objects sync.WaitGroup
	defer objects.Wait()
	start, pace := time.Now(), breaker.NewThrottle()
	attempt := func() bool {
		if m.admits == nil {
			return m.serve(time.Since(start))
		}
		e.RateLimited.Store(pace.Limiter.Awaited() != nil)
		pace.Wait(t.Context(), &limitLease{})
		sent, status := time.Now(), http.StatusServiceUnavailable
		if m.serve(time.Since(start)) {
			status = http.StatusOK
		}
		pace.Record(sent, status)
		return status == http.StatusOK
	}
	for time.Now().Before(end) && e.Enter(t.Context(), false) == nil && n.Slots.Acquire(t.Context(), "j") == nil {
		objects.Go(func() {
			began := time.Now()
			for !attempt() {
				e.Rejected()
				time.Sleep(minBackoff)
			}
			n.Slots.Release("j")
			e.Completed(began, concurrency.RequestWork)
			e.Leave()
		})
	}
}

// TestConcurrencyFindsItself holds the mean limit, the throughput and the refusals of the second half of a run to bounds.
func TestConcurrencyFindsItself(t *testing.T) {
	const far, minute = 100 * time.Millisecond, time.Minute
	slower := func(since time.Duration) time.Duration { return far * (1 + 3*min(since/(5*time.Second), 1)) }
	swinging := func(since time.Duration) time.Duration { return far * (1 + since/(1700*time.Millisecond)%5) }
	for name, c := range map[string]struct {
		at                 *modelled
		load               limit.Load
		nodes, most        int
		span               time.Duration
		low, high          int
		perSecond, refused float64
	}{
		"far":                   {at: &modelled{latency: steady(far)}, most: 512, span: 3 * time.Second, low: 512, high: 512, perSecond: 4800},
		"far, capped":           {at: &modelled{latency: steady(far)}, most: 24, span: minute, low: 24, high: 24, perSecond: 230},
		"far, no CPU left":      {at: &modelled{latency: steady(far)}, load: limit.Load{Cores: 2, Running: 2, Demand: 2}, most: 512, span: 4 * time.Second, low: 64, high: 64},
		"far, crowded machine":  {at: &modelled{latency: steady(far)}, load: limit.Load{Cores: 2, Demand: 3}, most: 512, span: 4 * time.Second, low: 128, high: 128},
		"serves 150":            {at: &modelled{latency: steady(4 * far), workers: 150}, most: 512, span: minute, low: 128, high: 210, perSecond: 335},
		"serves 16":             {at: &modelled{latency: steady(far), workers: 16}, most: 512, span: minute, low: 16, high: 24, perSecond: 155},
		"serves 64, 3 nodes":    {at: &modelled{latency: steady(4 * far), workers: 64}, nodes: 3, most: 512, span: 3 * minute, low: 16, high: 256, perSecond: 155},
		"gets slower":           {at: &modelled{latency: slower}, most: 128, span: 40 * time.Second, low: 128, high: 128, perSecond: 300},
		"busy machine":          {at: &modelled{latency: swinging, workers: 32}, load: limit.Load{Machine: 1}, most: 512, span: 2 * minute, low: 64, high: 160},
		"refuses above 12":      {at: &modelled{latency: steady(far), accepts: 12}, most: 512, span: minute, low: 9, high: 14, perSecond: 96, refused: 0.05},
		"refuses above 100":     {at: &modelled{latency: steady(2 * far), accepts: 100}, most: 512, span: minute, low: 80, high: 110, perSecond: 400, refused: 0.05},
		"refuses at random":     {at: &modelled{latency: steady(2 * far), flaky: 0.1}, most: 64, span: minute, low: 54, high: 64, perSecond: 240, refused: 0.12},
		"300 a second":          {at: &modelled{latency: steady(far), admits: byTokens()}, most: 512, span: minute, low: 24, high: 128, perSecond: 240, refused: 0.05},
		"300 a second, 3 nodes": {at: &modelled{latency: steady(far), admits: byTheSecond()}, nodes: 3, most: 512, span: minute, low: 4, high: 128, perSecond: 240, refused: 0.05},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := c.at
				m.random, m.busy = rand.New(rand.NewPCG(1, 2)), make(chan struct{}, m.workers)
				var nodes sync.WaitGroup
				defer nodes.Wait()
				var first *flow
				for i := range max(c.nodes, 1) {
					n := testConfig(c.most)
					n.Load = func() limit.Load { return c.load }
					f := flowOf(new(Hub), n, Job{ID: "j"})
					if i == 0 {
						first = f
					}
					nodes.Go(func() { m.drive(t, n, &f.small, time.Now().Add(c.span)) })
				}
				time.Sleep(c.span / 2)
				m.done.Store(0)
				m.refused.Store(0)
				limit := 0
				for range 50 {
					limit += first.small.Limiter.Limit()
					time.Sleep(c.span / 100)
				}
				limit /= 50
				done, refusals := float64(m.done.Load()), float64(m.refused.Load())
				perSecond, refused := done/(c.span/2).Seconds(), refusals/(done+refusals)
				t.Logf("limit %d, %.0f a second, %.3f refused", limit, perSecond, refused)
				if limit < c.low || limit > c.high || perSecond < c.perSecond || refused > c.refused {
					t.Errorf("want a limit of %d to %d, %.0f a second, %.2f refused", c.low, c.high, c.perSecond, c.refused)
				}
				if large := first.large.Limiter.Limit(); large != min(concurrency.Initial, c.most) {
					t.Errorf("small objects took the limit of large ones to %d", large)
				}
			})
		})
	}
}
