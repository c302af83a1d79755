package request

import (
	"strings"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Hub holds the state shared by the clients on one node: a circuit breaker for each bucket, a
// throttle for each server, and concurrency limits for each route. The zero value is ready for use.
type Hub struct {
	breakers breaker.Registry

	mu     sync.Mutex
	routes map[flowKey]*route
	flows  map[flowKey]*flow
}

// isServer reports whether an endpoint is a single server, as opposed to a file system or a URL
// list.
func isServer(endpoint string) bool { return strings.Contains(endpoint, "://") }

// Open returns the client of a task. The caller must call release when the task ends.
func (h *Hub) Open(cfg Config, job Job, lease limit.Lease) (c Client, release func()) {
	t := &task{Config: cfg, job: job, lease: lease}
	tenant := limit.Tenant{Job: job.ID, Group: job.Group, Priority: job.Priority}
	activity, leaveSlots := cfg.Slots.JoinAs(tenant)
	memory, leaveMemory := cfg.Memory.Join(tenant, activity)
	t.Memory = memory
	flow, leaveFlow := h.joinFlow(t)
	flow.startSampling(lease)
	t.flow, t.activity = flow, activity
	buckets := h.joinBreakers(t)
	endpoints := t.breakers

	newStack := func(side Side, role store.Role, index int) stack {
		s := stack{waits: &flow.waits[index], timed: cfg.Observer != nil, atSource: role == store.RoleSource}
		if b := buckets[index]; b != nil {
			user := breaker.User{Key: job.Key, Job: job.ID, Sides: []store.Role{role}, Store: side.Store}
			credentials := h.breakers.JoinCredentials(side.Endpoint, user, t.Slots, t.Log)
			t.breakers = append(t.breakers, credentials)
			s.layers, s.timed = append(s.layers, breakerLayer{b, credentials}), true
			if cfg.Load != nil {
				s.layers = append(s.layers, latencyLayer{flow, &flow.latencies[index]})
			}
		}
		s.layers = append(s.layers, activityLayer{activity}, metricsLayer{side.Endpoint, cfg.Meter, cfg.Observer})
		if side.Layer != nil {
			s.layers = append(s.layers, side.Layer)
		}
		return s
	}
	t.source = newStack(job.Source, store.RoleSource, 0)
	t.destination = newStack(job.Destination, store.RoleDestination, 1)
	pacer := &pacer{lease: lease, flow: flow, breakers: endpoints}
	t.hooks = &store.Hooks{Pacer: pacer, InFlight: &flow.inFlight}

	return Client{task: t, admission: &flow.small}, func() {
		for _, b := range t.breakers {
			b.Leave(job.Key)
		}
		leaveFlow()
		leaveSlots()
		leaveMemory()
	}
}

// joinBreakers registers a task with the breakers for the buckets of its source and destination,
// and returns them in that order. Each is nil unless that side is a server.
func (h *Hub) joinBreakers(t *task) (buckets [2]*breaker.Breaker) {
	job := &t.job
	shared := job.Source.Endpoint == job.Destination.Endpoint && job.Source.Bucket == job.Destination.Bucket
	roles := []store.Role{store.RoleSource, store.RoleDestination}
	for i, side := range []Side{job.Source, job.Destination} {
		if !isServer(side.Endpoint) {
			continue
		}
		if shared && i > 0 {
			buckets[i] = buckets[0]
			break
		}
		user := breaker.User{
			Key: job.Key, Job: job.ID, Bucket: side.Bucket, Sides: roles[i : i+1], Store: side.Store, InFlight: &t.flow.inFlight,
		}
		if shared && job.Destination.Store != nil {
			user.Sides = roles
		}
		b := h.breakers.Join(side.Endpoint, user, t.Slots, t.Log)
		buckets[i], t.breakers, t.throttling = b, append(t.breakers, b), append(t.throttling, &b.Throttling)
	}
	return buckets
}

// breakerOf returns the breaker of a bucket at an endpoint, or nil if it has none.
func breakerOf(breakers []*breaker.Breaker, endpoint string) *breaker.Breaker {
	for _, b := range breakers {
		if b.Endpoint == endpoint {
			return b
		}
	}
	return nil
}

// Outages returns the buckets that are down for this node, ordered by endpoint.
func (h *Hub) Outages() []breaker.Outage { return h.breakers.Outages() }

// JobStatus describes a job that has tasks on this node.
type JobStatus struct {
	ID          string
	Key         any  // the Job.Key of its latest task
	InFlight    int  // the number of objects and parts in flight
	RateLimited bool // the job is waiting for a rate limit or a throttle
}

// Jobs returns the jobs that have open clients, in no particular order.
func (h *Hub) Jobs() (jobs []JobStatus) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range h.flows {
		jobs = append(jobs, JobStatus{f.job, f.jobKey, f.small.InFlight() + f.large.InFlight() + f.aside.value(), f.rateLimited.Load()})
	}
	return jobs
}
