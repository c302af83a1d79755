package transfer

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/test/memstore"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// boundLease holds a bench to a rate of requests, in thousandths.
type boundLease struct {
	*bench
	requests *limit.Limiter
	moved    atomic.Int64
}

func (l *boundLease) Pace(ctx context.Context, _ string) error { return l.requests.Take(ctx, l, 1000) }
func (l *boundLease) Moved(n int64)                            { l.moved.Add(n) }
func (l *boundLease) AwaitedBandwidth() string                 { return "" }
func (l *boundLease) AwaitedRequests() string                  { return "job" }

func (l *boundLease) RequestRate() float64 {
	if !l.requests.Limited() {
		return limit.NoLimit
	}
	return float64(l.requests.Rate()) / 1000
}

// signedLine is the way to a store that takes so long, and refuses signatures older than 15 minutes.
func signedLine(t *testing.T, endpoint string, latency time.Duration) func(context.Context, string, string) error {
	return func(ctx context.Context, op, _ string) error {
		signed := time.Now()
		_, err := store.Paced(ctx, endpoint, func() (*http.Response, error) {
			if age := time.Since(signed); age > 15*time.Minute {
				t.Errorf("%s was sent %v after it was signed", op, age)
			}
			time.Sleep(latency)
			return &http.Response{StatusCode: http.StatusOK}, nil
		})
		return err
	}
}

// newBound is a job between two stores with these latencies, on a node that samples it.
func newBound(t *testing.T, src *memstore.Store, source, destination time.Duration) *boundLease {
	dst := memstore.New()
	b := newOutageBench(t, src, dst)
	b.job.ID = "bound"
	b.n.Load = func() limit.Load { return limit.Load{Cores: 2} }
	src.Line, dst.Line = signedLine(t, "mem://src", source), signedLine(t, "mem://dst", destination)
	return &boundLease{bench: b, requests: limit.NewLimiter(limit.NoLimit)}
}

func (l *boundLease) copyAll(ctx context.Context) error {
	task := Task{ID: 1, Kind: Range}
	return l.n.Run(ctx, l.job, task, l, &benchLedger{bench: l.bench, task: &task})
}

func (l *boundLease) start() (stop func()) {
	ctx, cancel := context.WithCancel(l.t.Context())
	var running sync.WaitGroup
	running.Go(func() { l.copyAll(ctx) })
	return func() { cancel(); running.Wait() }
}

// TestSignaturesOutlastNoWait: at one request in 1,000 s everything arrives, also streams, which need two turns in a row.
func TestSignaturesOutlastNoWait(t *testing.T) {
	for _, buffered := range []int64{1000, 10} {
		synctest.Test(t, func(t *testing.T) {
			l := newBound(t, manyObjects(3, 100), 0, 0)
			l.n.Load, l.n.Tuning.BufferedMax = nil, buffered
			l.requests.Set(1)
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Hour)
			defer cancel()
			if err := l.copyAll(ctx); err != nil || l.totals.Copied != 3 || l.n.Meter.Retries.Load() != 0 {
				t.Errorf("copyAll() = %v, totals = %+v, %d retries; want nil, 3 copied and no retries", err, l.totals, l.n.Meter.Retries.Load())
			}
		})
	}
}

func TestLowLimitOfRequestsKeepsNoSlots(t *testing.T) {
	for name, after := range map[string]time.Duration{"from the start": 0, "lowered live": 100 * time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newBound(t, manyObjects(500, 100), 10*time.Millisecond, 10*time.Millisecond)
				alone := runFree(t, l.n)
				time.AfterFunc(after, func() { l.requests.Set(2000) })
				synctest.Wait()
				defer l.start()()
				time.Sleep(2 * time.Second)
				if beside := runFree(t, l.n); beside > alone*4/3 {
					t.Errorf("another job takes %v, alone %v", beside, alone)
				}
				before := l.requests.Used()
				time.Sleep(time.Minute)
				if sent := (l.requests.Used() - before) / 1000; sent < 118 {
					t.Errorf("%d requests in a minute at 2 a second", sent)
				}
			})
		})
	}
}

// TestQueuedTaskIsAlive: a task that waits behind others of its job is not taken for one that hangs.
func TestQueuedTaskIsAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newBound(t, manyObjects(5, 100), 0, 0)
		for l.n.Slots.TryAcquire(l.job.ID) {
		}
		defer l.start()()
		other, release := l.n.openClient(l.job, request.NoLease{})
		defer release()
		for _, othersMove := range []bool{true, false} {
			time.Sleep(time.Minute)
			before := l.moved.Load()
			for range 60 {
				if time.Sleep(time.Second); othersMove {
					receive(other.Source(), 1)
				}
			}
			if alive := l.moved.Load() > before; alive != othersMove {
				t.Errorf("others move: %v, signs of life: %v", othersMove, alive)
			}
		}
	})
}

func TestBottleneckIsNamed(t *testing.T) {
	const slow, fast = 200 * time.Millisecond, time.Millisecond
	loaded := func(load limit.Load) func(*boundLease) {
		return func(l *boundLease) { l.n.Load = func() limit.Load { return load } }
	}
	for name, c := range map[string]struct {
		source, destination time.Duration
		prepare             func(*boundLease)
		want                request.Bottleneck
	}{
		"source":       {slow, fast, nil, request.Bottleneck{Cause: request.BySource, Capped: true}},
		"destination":  {fast, slow, nil, request.Bottleneck{Cause: request.ByDestination, Capped: true}},
		"both":         {fast * 20, fast * 20, nil, request.Bottleneck{Cause: request.ByBothSides, Capped: true}},
		"disk":         {fast, slow, func(l *boundLease) { l.job.DestinationEndpoint = "file" }, request.Bottleneck{Cause: request.ByDisk, Side: "destination", Capped: true}},
		"limit":        {fast, slow, func(l *boundLease) { l.requests.Set(20000) }, request.Bottleneck{Cause: request.ByLimit, Limit: "requests", LimitOf: "job"}},
		"cpu":          {fast, slow, loaded(limit.Load{Cores: 2, Running: 1.5, Demand: 1.9}), request.Bottleneck{Cause: request.ByCPU}},
		"unclear":      {fast, slow, loaded(limit.Load{Cores: 2, Demand: 1.4}), request.Bottleneck{}},
		"crowded":      {fast, slow, loaded(limit.Load{Cores: 2, Running: 0.1, Demand: 3}), request.Bottleneck{}},
		"network":      {fast, slow, loaded(limit.Load{Link: 8000}), request.Bottleneck{Cause: request.ByNetwork}},
		"others' link": {fast, slow, loaded(limit.Load{Link: 1e9}), request.Bottleneck{Cause: request.ByDestination, Capped: true}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := newBound(t, manyObjects(900, 100), c.source, c.destination)
				if c.source == c.destination { // out of step, as objects of a real job are
					l.n.Slots = limit.NewSlots(8)
					var calls atomic.Int64
					uneven := func(context.Context, string, string) error {
						time.Sleep(c.source * time.Duration(1+calls.Add(1)%7))
						return nil
					}
					l.job.Source.(*memstore.Store).Line, l.job.Destination.(*memstore.Store).Line = uneven, uneven
				}
				if c.prepare != nil {
					c.prepare(l)
				}
				defer l.start()()
				time.Sleep(time.Second / 2)
				if got := l.n.Bottlenecks()["bound"]; got != (request.Bottleneck{}) {
					t.Errorf("after half a second: %+v", got)
				}
				time.Sleep(6 * time.Second)
				if got := l.n.Bottlenecks()["bound"]; got != c.want {
					t.Errorf("%+v, want %+v", got, c.want)
				}
			})
		})
	}
}

func TestLongOperationEndsThoughEveryTurnIsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newBound(t, manyObjects(1, 100), 0, 0)
		l.n.Load = nil
		l.requests.Set(10)
		send := signedLine(t, "mem://dst", 0)
		l.job.Destination.(*memstore.Store).Line = func(ctx context.Context, op, key string) (err error) {
			for i := 0; i < 7 && err == nil; i++ {
				err = send(ctx, op, key)
			}
			return err
		}
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Hour)
		defer cancel()
		if err := l.copyAll(ctx); err != nil || l.totals.Copied != 1 {
			t.Errorf("copyAll() = %v, totals = %+v; want nil and 1 copied", err, l.totals)
		}
	})
}
