package request

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/internal/blame"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Config holds the clock and the resources of a node.
type Config struct {
	Now    func() time.Time
	Jitter func() float64 // returns a number in [0,1)
	Sleep  func(ctx context.Context, d time.Duration) error
	Log    *slog.Logger

	Slots     *limit.Slots
	Memory    *limit.BufferPool
	Load      func() limit.Load // nil disables sampling, and sizing by latency
	StartAt   int               // raises the initial concurrency of a pair of endpoints
	MinBodies int               // the number of streams that a job may have even under a low bandwidth limit

	Meter    *Meter
	Observer Observer // may be nil
}

// Job describes the stores that a Client calls.
type Job struct {
	ID                  string
	Key                 any // comparable, and the same for all tasks that share these stores
	Source, Destination Side
	Writes              bool     // the job writes to Destination
	Traffic             *Traffic // may be nil
	// Blame holds the evidence about the job's failures. It may be nil unless WithObject is used.
	Blame *blame.Tracker

	Group    string // see limit.Tenant
	Priority int
}

// Side is a job's source or destination.
type Side struct {
	Store    store.Source // nil if the job has no such store
	Endpoint string
	Bucket   string // selects the circuit breaker at Endpoint
	Layer    Layer  // added to the stack by Hub.Open; may be nil
}

// Client sends the requests of one task. It is a small value that is safe for concurrent use. Its
// With methods return a modified copy for part of the task's work.
type Client struct {
	task *task

	admission   *concurrency.Admission // is notified of rejected attempts; nil outside a Hub
	reservation *Reservation           // bandwidth reserved in advance; may be nil
	claim       *limit.Claim           // the object or part that transfers count toward; may be nil
	object      *Object                // see WithObject; may be nil
	// The operations within RetryHoldingMemory share this log of outages. It is nil elsewhere.
	outages     *outageLog
	holdsMemory bool   // operations fail with errRelease instead of waiting for an outage
	unmetered   bool   // see Unmetered
	inPlace     bool   // see WithinDestination
	views       *views // see WithStores; may be nil

	burst *burstPacer // see Burst; may be nil

	throttleTimeout time.Duration // see WithThrottleTimeout
}

// views holds the stores that replace those of a job.
type views struct{ source, destination store.Source }

// task is the state that all copies of a Client share.
type task struct {
	Config
	job                 Job
	lease               limit.Lease
	source, destination stack
	throttling          []*breaker.Throttling // one for each bucket, or a single one outside a Hub

	// The following fields are nil outside a Hub.
	breakers []*breaker.Breaker
	flow     *flow
	activity *limit.Activity
	hooks    *store.Hooks
}

// NewClient returns a client for work outside a task. It retries and updates counters, but has no
// circuit breakers or request limits, and it reports no endpoint names to the Observer.
func NewClient(cfg Config, job Job, lease limit.Lease) Client {
	t := &task{Config: cfg, job: job, lease: lease, throttling: []*breaker.Throttling{{}}}
	t.source = stack{layers: []Layer{metricsLayer{meter: cfg.Meter, observer: cfg.Observer}}, timed: cfg.Observer != nil}
	t.destination = t.source
	t.source.atSource = true
	return Client{task: t}
}

// Plain returns a client that only retries, with source as its only store. source may be nil.
func Plain(source store.Source) Client {
	cfg := Config{Now: time.Now, Jitter: rand.Float64, Sleep: Sleep, Meter: new(Meter)}
	return NewClient(cfg, Job{Source: Side{Store: source}}, NoLease{})
}

// Logged is like Plain, but the client logs its failed attempts to log, which may be nil.
func Logged(source store.Source, log *slog.Logger) Client {
	c := Plain(source)
	c.task.Log = log
	return c
}

// Source returns the job's source.
func (c Client) Source() Store {
	if c.views != nil {
		return Store{Raw: c.views.source, client: c, stack: &c.task.source}
	}
	if c.inPlace {
		return Store{Raw: c.task.job.Destination.Store, client: c, stack: &c.task.destination}
	}
	return Store{Raw: c.task.job.Source.Store, client: c, stack: &c.task.source}
}

// Destination returns the job's destination.
func (c Client) Destination() Store {
	raw := c.task.job.Destination.Store
	if c.views != nil {
		raw = c.views.destination
	}
	return Store{Raw: raw, client: c, stack: &c.task.destination, readsBack: true}
}

// WithStores returns a client that calls the given views of the job's stores, such as those of a
// single version. The calls pass through the same layers.
func (c Client) WithStores(source, destination store.Source) Client {
	c.views = &views{source, destination}
	return c
}

// WithinDestination returns a client whose source is the job's destination, for making backups.
func (c Client) WithinDestination() Client {
	c.inPlace = true
	return c
}

// WithClaim returns a client whose transfers count as the progress of a claim.
func (c Client) WithClaim(claim *limit.Claim) Client {
	c.claim = claim
	return c
}

// Claim returns the argument of WithClaim, or nil.
func (c Client) Claim() *limit.Claim { return c.claim }

// Memory returns the job's view of the node's buffers.
func (c Client) Memory() *limit.BufferPool { return c.task.Memory }

// Lease returns the task's lease.
func (c Client) Lease() limit.Lease { return c.task.lease }

// CheckLease returns an error of class Canceled if ctx is done or the lease is lost.
func (c Client) CheckLease(ctx context.Context) error { return checkLease(ctx, c.task.lease) }

func checkLease(ctx context.Context, lease limit.Lease) error {
	if ctx.Err() != nil {
		return Canceled(context.Cause(ctx))
	}
	if err := lease.Check(); err != nil {
		return Canceled(err)
	}
	return nil
}

// NoLease is the lease of work outside a task. It never ends.
type NoLease struct{}

// Check implements limit.Lease.
func (NoLease) Check() error { return nil }

// Stopping implements limit.Lease.
func (NoLease) Stopping() <-chan struct{} { return nil }

// IsAborted reports whether err ends the task rather than one object: the lease is lost, the task
// was asked to stop, or its context is done.
func IsAborted(err error) bool {
	return errors.Is(err, limit.ErrFenced) || errors.Is(err, limit.ErrStopped) || store.ClassOf(err) == store.Canceled
}

// Canceled gives err the class Canceled, which implies no problem with the object or the store.
func Canceled(err error) error {
	if store.ClassOf(err) == store.Canceled {
		return err
	}
	return &store.Error{Op: "copy", Class: store.Canceled, Err: err}
}

// IsUnavailable reports whether err suggests that a whole endpoint is down.
func IsUnavailable(err error) bool { return breaker.IsUnavailable(err) && !IsAborted(err) }
