package request

import (
	"context"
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

// TestRouteIsShared checks that a bucket that keeps all permits leaves half as many to another
// bucket of its job, and takes none from other jobs.
func TestRouteIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hub, cfg := new(Hub), testConfig(512)
		for _, c := range []struct {
			job, to string
			want    int
		}{{"j~hangs", "s3://a", concurrency.Initial}, {"j~beside", "s3://a", concurrency.Initial / 2}, {"other", "s3://a", concurrency.Initial}} {
			f := flowOf(hub, cfg, Job{ID: c.job, Group: c.job[:1], Destination: Side{Endpoint: c.to}})
			go func() {
				for t.Context().Err() == nil {
					f.small.Enter(t.Context(), false)
				}
			}()
			synctest.Wait()
			if got := f.small.InFlight(); got != c.want {
				t.Errorf("%s has %d places, want %d", c.job, got, c.want)
			}
		}
	})
}

// TestPartsGetMoreConcurrency checks that the parts of one object at a distant store raise the limit
// of large objects, and leave nothing held.
func TestPartsGetMoreConcurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig(256)
		c, release := new(Hub).Open(cfg, Job{ID: "j"}, NoLease{})
		defer release()
		err := c.Parallel(t.Context(), 3000, 16<<20, func(context.Context, Client, int) error {
			time.Sleep(time.Second)
			return nil
		})
		f := c.task.flow
		large, small, held := f.large.Limiter.Limit(), f.small.Limiter.Limit(), f.large.InFlight()+cfg.Slots.InUse()
		if err != nil || large != 256 || small != concurrency.Initial || held != 0 {
			t.Errorf("Parallel() = %v with limits %d and %d and %d held, want nil, 256, 64 and 0", err, large, small, held)
		}
	})
}

func TestLargeObjectsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, release := new(Hub).Open(testConfig(16), Job{ID: "j"}, NoLease{})
		defer release()
		send := func(parts int) {
			err := c.Parallel(t.Context(), parts, 16<<20, func(_ context.Context, _ Client, i int) error {
				time.Sleep(time.Second + time.Duration(i)*time.Millisecond)
				return nil
			})
			if err != nil {
				t.Errorf("Parallel() = %v, want nil", err)
			}
		}
		var first sync.WaitGroup
		defer first.Wait()
		first.Go(func() { send(1000) })
		synctest.Wait() // the first object now holds all slots
		began := time.Now()
		send(40)
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("40 parts of a second object took %v, want at most 10s with half of 16 slots", took)
		}
	})
}

func TestRoutesStartAtTheChosenConcurrency(t *testing.T) {
	cfg := testConfig(300)
	cfg.StartAt = 300
	f := flowOf(new(Hub), cfg, Job{ID: "j"})
	if small, large := f.small.Limiter.Limit(), f.large.Limiter.Limit(); small != 300 || large != 300 {
		t.Errorf("the limits start at %d and %d, want 300", small, large)
	}
}

func TestDistantRoutesStartHigher(t *testing.T) {
	const far, near = 100 * time.Millisecond, time.Millisecond
	for name, c := range map[string]struct {
		calls    []Call
		rejected bool
		want     int
	}{
		"distant":               {calls: []Call{{Op: OpGet, Took: far}}, want: 2 * concurrency.Initial},
		"small upload":          {calls: []Call{{Op: OpPut, Took: far, Sent: 4096}}, want: 2 * concurrency.Initial},
		"near":                  {calls: []Call{{Op: OpGet, Took: near}, {Op: OpGet, Took: far}}, want: concurrency.Initial},
		"slow first response":   {calls: []Call{{Op: OpGet, Took: far}, {Op: OpGet, Took: near}}, want: concurrency.Initial},
		"large upload":          {calls: []Call{{Op: OpPut, Took: far, Sent: 4 << 20}}, want: concurrency.Initial},
		"slow listing":          {calls: []Call{{Op: OpList, Took: far}}, want: concurrency.Initial},
		"distant but throttled": {calls: []Call{{Op: OpGet, Took: far}}, rejected: true, want: concurrency.Initial},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := testConfig(512)
			cfg.Load = func() limit.Load { return limit.Load{Cores: 2} }
			client, release := new(Hub).Open(cfg, Job{ID: "j", Source: Side{Endpoint: "s3://a"}}, NoLease{})
			defer release()
			if c.rejected {
				client.Admission().Rejected()
			}
			for _, call := range c.calls {
				began := client.Source().begin(call.Op)
				time.Sleep(call.Took)
				client.Source().endCall(call, began)
			}
			if got := client.Admission().Limiter.Limit(); got != c.want {
				t.Errorf("%s: the limit is %d, want %d", name, got, c.want)
			}
		})
	}
}
