package request

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// tickInterval is the mean time between two samples of a flow.
	tickInterval = 100 * time.Millisecond
	// routeTTL is how long the limits of a route are kept after its last task.
	routeTTL = 10 * time.Minute
)

// BoundLease is a lease that reports the state of its job's rate limits on this node.
type BoundLease interface {
	limit.Lease
	// RequestRate returns the lowest applicable limit in requests per second, or NoLimit.
	RequestRate() float64
	// AwaitedBandwidth and AwaitedRequests return the scope of the limit that work is waiting for,
	// as in Bottleneck.LimitOf, or "" if there is none.
	AwaitedBandwidth() string
	AwaitedRequests() string
}

// route holds the concurrency limits of one top-level job for a pair of endpoints. Each object uses
// both endpoints, so throughput can only be measured for the pair. The buckets of a job share a
// route. Other jobs have their own, so that a sick job can neither keep their permits nor lower
// their limit.
type route struct {
	small, large *concurrency.Limiter
	tasks        int
	lastUsed     time.Time
}

type flowKey struct {
	job       string
	endpoints [2]string // source and destination
}

// flow is the state that the tasks of one job share on a node: their access to the concurrency
// limits, and counters for their waits.
type flow struct {
	flowKey
	cfg          *Config
	tasks        int // guarded by Hub.mu
	jobKey       any // the Job.Key of the latest task; guarded by Hub.mu
	small, large concurrency.Admission

	waits       [2]counter // calls and reads in flight at the source and the destination
	throttled   [2]counter // requests waiting for the source's and the destination's throttle
	paced       counter    // requests waiting for the job's request rate limit
	growing     counter    // objects waiting for a permit or a slot for another part
	aside       counter    // objects that have released their permits and slots; see Object
	inFlight    store.Flights
	rateLimited atomic.Bool
	hostWait    atomic.Pointer[hostWait] // the latest one; nil if there was none
	latencies   [2]latency               // of the source and the destination

	mu      sync.Mutex
	lease   limit.Lease // the latest task's lease; all tasks have the same limits
	timer   *time.Timer // nil while the flow is not sampled
	samples []flowSample
}

// counter counts work in flight. A nil counter counts nothing.
type counter struct{ n atomic.Int32 }

func (c *counter) add(n int32) {
	if c != nil {
		c.n.Add(n)
	}
}

func (c *counter) value() int {
	if c == nil {
		return 0
	}
	return max(int(c.n.Load()), 0)
}

// joinFlow adds a task to the flow of its job, until leave is called.
func (h *Hub) joinFlow(t *task) (f *flow, leave func()) {
	key := flowKey{t.job.ID, [2]string{t.job.Source.Endpoint, t.job.Destination.Endpoint}}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.flows == nil {
		h.flows, h.routes = map[flowKey]*flow{}, map[flowKey]*route{}
	}
	maps.DeleteFunc(h.routes, func(_ flowKey, r *route) bool { return r.tasks == 0 && time.Since(r.lastUsed) > routeTTL })
	routeKey := flowKey{cmp.Or(t.job.Group, t.job.ID), key.endpoints}
	r, cfg := h.routes[routeKey], t.Config
	if r == nil {
		initial, size := max(cfg.StartAt, concurrency.Initial), cfg.Slots.Size()
		r = &route{
			small: concurrency.NewLimiter(initial, size, cfg.Load),
			large: concurrency.NewLimiter(initial, size, cfg.Load),
		}
		h.routes[routeKey] = r
	}
	f = h.flows[key]
	if f == nil {
		f = &flow{flowKey: key, cfg: &cfg}
		f.small = concurrency.Admission{Limiter: r.small, RateLimited: &f.rateLimited}
		f.large = concurrency.Admission{Limiter: r.large, RateLimited: &f.rateLimited}
		h.flows[key] = f
	}
	r.tasks++
	f.tasks++
	f.jobKey = t.job.Key
	return f, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		r.tasks, r.lastUsed = r.tasks-1, time.Now()
		f.tasks--
		if f.tasks == 0 {
			delete(h.flows, key)
			f.stopSampling()
		}
	}
}

// startSampling starts the flow's timer, unless Config.Load is nil.
func (f *flow) startSampling(lease limit.Lease) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lease = lease
	if f.timer == nil && f.cfg.Load != nil {
		f.boundQueue()
		f.timer = time.AfterFunc(tickInterval, f.tick)
	}
}

func (f *flow) stopSampling() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.timer != nil {
		f.timer.Stop()
		f.timer = nil
	}
}

func (f *flow) tick() {
	load := f.cfg.Load()
	f.cfg.Memory.Provide(load.Cores, f.latency())
	f.cfg.Memory.Widen(load)
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.timer == nil {
		return
	}
	f.boundQueue()
	f.sample(load)
	// Vary the interval, because a fixed one could synchronize with a store's latency.
	f.timer.Reset(tickInterval/2 + rand.N(tickInterval))
}

// boundQueue restricts a job with a request rate limit to the objects that are making progress,
// plus as many as the limit admits before the next tick. Any more would only wait in slots that
// other jobs could use. After a limit is lowered, the surplus slots are lent out.
func (f *flow) boundQueue() {
	rate := float64(limit.NoLimit)
	if l, ok := f.lease.(BoundLease); ok {
		rate = l.RequestRate()
	}
	queue, waiting := 0, 0
	if rate != limit.NoLimit {
		slots := float64(f.cfg.Slots.Size())
		reserve := min(rate, slots/4) / 2 // a margin for late ticks
		queue, waiting = 2+int(min(max(rate*tickInterval.Seconds(), reserve), slots)), f.paced.value()
	}
	for _, a := range []*concurrency.Admission{&f.small, &f.large} {
		if queue == 0 {
			a.SetMax(0)
		} else {
			a.SetMax(max(a.InFlight()-waiting, 0) + queue)
		}
	}
	f.cfg.Slots.Park(f.job, max(waiting-queue, 0))
}

// JobActive reports whether any task of the job has made progress within d or is waiting for a
// limit.
func (c Client) JobActive(d time.Duration) bool {
	return c.task.flow != nil && (c.task.flow.rateLimited.Load() || c.task.activity.Idle() < d)
}
