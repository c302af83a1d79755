package request

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/limit"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// PacedLease is the lease of a task whose request rate may be limited.
type PacedLease interface {
	limit.Lease
	// Pace waits until another request may be sent to endpoint.
	Pace(ctx context.Context, endpoint string) error
}

// staleAfter is how long a request may wait for its turn and still be sent. A request is signed
// before it waits, signatures are valid for 15 minutes, and clocks may be skewed.
const staleAfter = time.Minute

// WithHooks returns a context whose HTTP requests are paced, and are aborted if their endpoint
// hangs. This is the innermost layer. It is the only task state that is passed in a context,
// because it has to get through the providers' SDKs; see store.Hooks. Store applies it to its own
// calls, so other callers need it only for requests that bypass the layers.
func (c Client) WithHooks(ctx context.Context) context.Context {
	hooks := c.task.hooks
	if hooks == nil {
		return ctx
	}
	if c.object != nil {
		hooks = &c.object.hooks
	}
	if c.burst != nil {
		hooks = &store.Hooks{Pacer: c.burst, Hosts: hooks.Hosts, InFlight: hooks.InFlight}
	}
	if c.unmetered {
		hooks = &store.Hooks{Pacer: hooks.Pacer, Hosts: hooks.Hosts, InFlight: hooks.InFlight, Unmetered: true}
	}
	return store.WithHooks(ctx, hooks)
}

// Unmetered returns a client for calls that must not be delayed. Any content that a provider reads
// internally during those calls is exempt from the bandwidth limit.
func (c Client) Unmetered() Client {
	c.unmetered = true
	return c
}

// pacer applies the job's request rate limit and the endpoint's throttle to each HTTP request of a
// task.
type pacer struct {
	lease    limit.Lease
	flow     *flow
	breakers []*breaker.Breaker

	mu    sync.Mutex
	saved []string // permissions to send a request that were granted but not used, by endpoint
}

// Pass implements store.Pacer.
func (p *pacer) Pass(ctx context.Context, endpoint string) error {
	if !p.useSaved(endpoint) {
		began := time.Now()
		p.eachBreaker(endpoint, (*breaker.Breaker).Queue)
		err := p.awaitTurn(ctx, endpoint)
		p.eachBreaker(endpoint, func(b *breaker.Breaker) { b.Dequeue(time.Since(began)) })
		if err != nil {
			return Canceled(err)
		}
		if time.Since(began) > staleAfter {
			return &store.Error{Op: "send", Class: store.Transient, Err: &staleError{p, endpoint}}
		}
	}
	return checkLease(ctx, p.lease) // the lease may have expired during the wait
}

// eachBreaker calls do for each of the job's buckets at an endpoint, because a request does not say
// which of them it is for.
func (p *pacer) eachBreaker(endpoint string, do func(*breaker.Breaker)) {
	for _, b := range p.breakers {
		if b.Endpoint == endpoint {
			do(b)
		}
	}
}

// Answered implements store.Pacer.
func (p *pacer) Answered(endpoint string, sent time.Time, status int) {
	if b := breakerOf(p.breakers, endpoint); b != nil {
		b.Throttle.Record(sent, status)
	}
}

// PassBytes implements store.BytePacer.
func (p *pacer) PassBytes(ctx context.Context, n int) error {
	if err := limiterOf(p.lease).Take(ctx, p.lease, int64(n)); err != nil {
		return Canceled(err)
	}
	// Report progress, because under a bandwidth limit the read may outlast the stall timeout.
	limit.ReportProgress(p.lease, 1)
	return checkLease(ctx, p.lease)
}

func (p *pacer) awaitTurn(ctx context.Context, endpoint string) error {
	if l, ok := p.lease.(PacedLease); ok {
		p.flow.paced.add(1)
		err := l.Pace(ctx, endpoint)
		p.flow.paced.add(-1)
		if err != nil {
			return err
		}
	}
	b := breakerOf(p.breakers, endpoint)
	if b == nil || !b.Throttle.Limiter.Limited() {
		return nil
	}
	waits := &p.flow.throttled[max(slices.Index(p.flow.endpoints[:], endpoint), 0)]
	waits.add(1)
	defer waits.add(-1)
	return b.Throttle.Wait(ctx, p.lease)
}

func (p *pacer) useSaved(endpoint string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.saved, endpoint)
	if i >= 0 {
		p.saved = slices.Delete(p.saved, i, i+1)
	}
	return i >= 0
}

// staleError is the error for a request that was not sent because it waited longer than staleAfter.
type staleError struct {
	pacer    *pacer
	endpoint string
}

func (*staleError) Error() string {
	return "the request waited so long for a rate limit that its signature may have expired"
}

// IsStale reports whether a request was not sent because it waited too long for the rate limit.
func IsStale(err error) bool {
	_, ok := errors.AsType[*staleError](err)
	return ok
}

// retryIfStale runs an operation, and repeats it if one of its requests waited too long for the
// rate limit. The repeat uses the permission to send, or turn, that was just granted.
//
// Before repeating, it also gets a turn for each request that went stale in earlier rounds.
// Otherwise an operation with two requests would always spend the second request's turn on the
// first. Each round has one more turn, so every operation eventually finishes. A listing resumes
// where it stopped, and uses the turns for its next pages.
func retryIfStale(ctx context.Context, operation func() error) error {
	var turns []string
	for {
		err := operation()
		stale, ok := errors.AsType[*staleError](err)
		if !ok {
			return err
		}
		p := stale.pacer
		for _, endpoint := range turns {
			if err := p.awaitTurn(ctx, endpoint); err != nil {
				return Canceled(err)
			}
		}
		turns = append(turns, stale.endpoint)
		p.mu.Lock()
		p.saved = append(p.saved, turns...)
		p.mu.Unlock()
	}
}
