package worker

import (
	"context"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// jobLimits enforces this node's shares of the cluster-wide rate limits on its tasks. A share is
// dropped when the last task that uses it ends. The next task needs a new share, which the leader
// includes in the response that assigns the task.
type jobLimits struct {
	mu   sync.Mutex
	held map[protocol.LimitID]*heldLimit
}

type heldLimit struct {
	limiter *limit.Limiter
	users   int // number of tasks that use the limiter
}

// taskLimits holds the limiters that apply to one task.
type taskLimits struct {
	bytes     *limit.Limiter
	requests  *limit.Limiter            // applies to all requests
	endpoints map[string]*limit.Limiter // request limiters by endpoint
	ids       []protocol.LimitID
	origins   map[*limit.Limiter]string // where each limit is set; see LimitID.Origin
}

// acquire returns the limiters for a task of the given job. shares holds the shares that arrived
// with the task. The caller must call release when the task ends.
func (l *jobLimits) acquire(job *fsm.Job, endpoints []string, shares []protocol.Share) *taskLimits {
	l.mu.Lock()
	defer l.mu.Unlock()
	t := &taskLimits{endpoints: map[string]*limit.Limiter{}, origins: map[*limit.Limiter]string{}}
	bytes, requests := globalLimitIDs(endpoints)
	aboveBytes, aboveRequests := l.holdGlobal(t, bytes, shares), l.holdGlobal(t, requests, shares)
	for _, e := range endpoints {
		t.endpoints[e] = l.holdGlobal(t, []protocol.LimitID{protocol.GlobalLimitID(fsm.GlobalLimit{Requests: true, Endpoint: e})}, shares)[0]
	}
	own := func(of string, table []fsm.RateSlot, above []*limit.Limiter) *limit.Limiter {
		rate := int64(limit.NoLimit)
		if len(table) > 0 {
			rate = 0
		}
		return l.hold(t, protocol.LimitID{Job: protocol.LimitKeyOf(job), Of: of}, rate, above...)
	}
	t.bytes = own("", job.Limits.Bandwidth, aboveBytes)
	t.requests = own(protocol.OfRequests, job.Limits.Requests, aboveRequests)
	return t
}

// holdGlobal acquires the limiters for global limits, which tasks of other jobs may share. The
// leader sends the share of each configured limit along with the first task that it applies to, so
// a limit without a share is unlimited.
func (l *jobLimits) holdGlobal(t *taskLimits, ids []protocol.LimitID, shares []protocol.Share) (limiters []*limit.Limiter) {
	for _, id := range ids {
		rate := int64(limit.NoLimit)
		for i := range shares {
			if shares[i].ID() == id {
				rate = shares[i].Rate
			}
		}
		limiters = append(limiters, l.hold(t, id, rate))
	}
	return limiters
}

// hold registers a task as a user of a limiter. If the limiter does not exist, it is created with
// the given rate.
func (l *jobLimits) hold(t *taskLimits, id protocol.LimitID, rate int64, above ...*limit.Limiter) *limit.Limiter {
	h := l.held[id]
	if h == nil {
		h = &heldLimit{limiter: limit.NewLimiter(rate, above...)}
		l.held[id] = h
	}
	h.users++
	t.ids = append(t.ids, id)
	t.origins[h.limiter] = id.Origin()
	return h.limiter
}

func (l *jobLimits) release(t *taskLimits) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range t.ids {
		l.held[id].users--
		if l.held[id].users == 0 {
			delete(l.held, id)
		}
	}
}

// set applies the rates in a response from the leader.
func (l *jobLimits) set(shares []protocol.Share) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range shares {
		if h := l.held[shares[i].ID()]; h != nil {
			h.limiter.Set(shares[i].Rate)
		}
	}
}

// Shares returns the limit shares that the worker is applying, and how much of each it has used.
func (w *Worker) Shares() (uses []protocol.ShareUse) {
	l := w.limits
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, h := range l.held {
		share := protocol.Share{Job: id.Job, Of: id.Of, Rate: h.limiter.Rate()}
		uses = append(uses, protocol.ShareUse{Share: share, Used: h.limiter.Used()})
	}
	return uses
}

// globalLimitIDs returns the IDs of the global limits that could apply to a job with the given
// endpoints: all bandwidth limits, and the request limits that are not specific to an endpoint.
func globalLimitIDs(endpoints []string) (bytes, requests []protocol.LimitID) {
	for _, c := range []fsm.GlobalLimit{{}, {EachNode: true}} {
		bytes = append(bytes, protocol.GlobalLimitID(c))
		c.Requests = true
		requests = append(requests, protocol.GlobalLimitID(c))
	}
	for _, e := range endpoints {
		if id := protocol.GlobalLimitID(fsm.GlobalLimit{Endpoint: e}); !slices.Contains(bytes, id) {
			bytes = append(bytes, id)
		}
	}
	return bytes, requests
}

// Limiter implements limit.LimitedLease.
func (t *leasedTask) Limiter() *limit.Limiter { return t.limits.bytes }

// Pace implements transfer.PacedLease.
func (t *leasedTask) Pace(ctx context.Context, endpoint string) error {
	if t.limits.requests.Limited() || t.limits.endpoints[endpoint].Limited() {
		// A parked listing outlives its task, whose shares are then no longer updated.
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(t.ctx, cancel)()
	}
	if err := t.limits.requests.Take(ctx, t, protocol.RequestUnits); err != nil {
		return err
	}
	return t.limits.endpoints[endpoint].Take(ctx, t, protocol.RequestUnits)
}

// RequestRate implements transfer.BoundLease.
func (t *leasedTask) RequestRate() float64 {
	lowest := t.limits.requests.Lowest()
	for _, l := range t.limits.endpoints {
		if rate := l.Rate(); rate != limit.NoLimit && (lowest == limit.NoLimit || rate < lowest) {
			lowest = rate
		}
	}
	if lowest == limit.NoLimit {
		return limit.NoLimit
	}
	return float64(lowest) / protocol.RequestUnits
}

// AwaitedBandwidth implements transfer.BoundLease.
func (t *leasedTask) AwaitedBandwidth() string { return t.limits.origins[t.limits.bytes.Awaited()] }

// AwaitedRequests implements transfer.BoundLease.
func (t *leasedTask) AwaitedRequests() string {
	awaited := t.limits.requests.Awaited()
	for _, l := range t.limits.endpoints {
		if awaited == nil {
			awaited = l.Awaited()
		}
	}
	return t.limits.origins[awaited]
}
