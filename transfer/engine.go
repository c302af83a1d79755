package transfer

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Engine holds the resources shared by all tasks on a node.
type Engine struct {
	Name  string
	Spool Spool
	Log   *slog.Logger
	Now   func() time.Time
	// Jitter returns a random number in [0,1) for retry backoff.
	Jitter func() float64
	// Sleep waits between attempts; it returns early with an error when ctx is done.
	Sleep func(ctx context.Context, d time.Duration) error
	// Slots limits the objects and parts in flight, and therefore the concurrent requests to each
	// store.
	Slots *limit.Slots
	// StartAt raises the initial concurrency between a pair of endpoints. Values below
	// concurrency.Initial have no effect.
	StartAt int
	// Memory limits the total size of all buffers.
	Memory *limit.BufferPool
	Meter  request.Meter
	// Watcher is notified of every call to a store. It may be nil.
	Watcher request.Observer
	Tuning  Tuning
	// OnSettled is called concurrently with the outcome of each key, as soon as it is known. A copy
	// that fails the later check against the destination's listing is reported again, as failed.
	// OnSettled may be nil.
	OnSettled func(Settled)
	// Active lists the large objects in flight. It may be nil.
	Active *ActiveObjects
	// Load returns the machine's current load, and must be cheap to call. If it is nil, jobs are
	// not sampled for bottlenecks.
	Load func() limit.Load

	concurrency int64 // the initial size of Slots
	hub         request.Hub
}

// NewEngine returns an engine that allows at most concurrency requests in flight and memory bytes
// of buffers.
func NewEngine(name string, spool Spool, log *slog.Logger, concurrency int, memory int64) *Engine {
	return &Engine{
		Name: name, Spool: spool, Log: log, Now: time.Now, Jitter: rand.Float64, Sleep: request.Sleep, Tuning: limit.DefaultTuning(),
		Slots: limit.NewSlots(concurrency), Memory: limit.NewBufferPool(memory),
		concurrency: int64(concurrency),
	}
}

// Stalled returns the jobs with tasks on this node that have made no progress for the given time
// and are not waiting for a rate limit.
func (e *Engine) Stalled(atLeast time.Duration) []string {
	jobs := e.Slots.Inactive(atLeast)
	for _, status := range e.hub.Jobs() {
		if status.RateLimited {
			jobs = slices.DeleteFunc(jobs, func(job string) bool { return job == status.ID })
		}
	}
	return jobs
}

// Outages returns the endpoints that are down for this node, ordered by name.
func (e *Engine) Outages() []breaker.Outage { return e.hub.Outages() }

// Bottlenecks returns the recent bottleneck of each job with tasks on this node, keyed by job ID.
func (e *Engine) Bottlenecks() map[string]request.Bottleneck { return e.hub.Bottlenecks() }

// Retry runs an operation outside of any task, with the same retry policy that tasks use.
func Retry(ctx context.Context, operation func() error) error {
	return request.Plain(nil).Retry(ctx, operation)
}

// detachedEnv returns an environment for work outside a task. It shares no breakers or limits with
// the node's tasks.
func (e *Engine) detachedEnv(job *Job, task *Task, lease Lease) *taskEnv {
	return e.newEnv(job, task, lease, nil, request.NewClient(e.requestConfig(), job.requestJob(), lease))
}

// Walk calls visit for each object in s, in key order. It runs outside of any task but uses the
// same retry policy. It stops at the first error from visit and returns that error.
func Walk(ctx context.Context, s store.Source, visit func(*store.Object) error) error {
	p := listing.NewPager(request.Plain(s).Source(), store.ListOptions{})
	defer p.Close()
	for {
		o, err := p.Peek(ctx)
		if err != nil || o == nil {
			return err
		}
		if err := visit(o); err != nil {
			return err
		}
		p.Take()
	}
}
