package s3

import (
	"context"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// probeGate admits one request at a time until a response shows whether the endpoint supports a
// feature, and stays open from then on. An unsupported feature therefore costs one failed request
// rather than one for every object in flight.
type probeGate struct {
	open chan struct{} // closed when the gate opens
	once sync.Once
	back chan struct{} // signals that a probe finished without a result

	// preconnect is wire.Client.Preconnect. It may be nil.
	preconnect func(ctx context.Context, wanted int)
	waiting    atomic.Int32 // the number of requests that wait for the probe

	wait time.Duration // probeTimeout, except in tests
	mu   sync.Mutex
	next time.Time // when the next probe may start even if the current one is still running
}

// probeTimeout is how long to wait for a probe before admitting one more. This keeps a hung request
// from blocking the others, without letting them all fail at once on a slow machine.
const probeTimeout = 2 * time.Second

func newProbeGate() *probeGate {
	return &probeGate{open: make(chan struct{}), back: make(chan struct{}, 1), wait: probeTimeout}
}

// newConnectingGate returns a gate for a request that many objects send at the start of a job. Each opens its
// connection while it waits, which saves the round trips of the handshake.
func newConnectingGate(client *wire.Client) *probeGate {
	g := newProbeGate()
	g.preconnect = client.Preconnect
	return g
}

// connect opens the connection of a request that has to wait, in addition to that of the probe.
func (g *probeGate) connect(ctx context.Context, waiting int) {
	if g.preconnect == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, g.wait)
	defer cancel()
	g.preconnect(ctx, waiting+1)
}

// pass waits until the gate is open or it is this request's turn to probe. After the response, the
// caller must call the returned function, passing true if the response showed whether the feature
// is supported.
func (g *probeGate) pass(ctx context.Context) (done func(learned bool), err error) {
	if g.isOpen() {
		return func(bool) {}, nil
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if g.take(time.Now(), false) {
		return g.done, nil
	}
	defer g.waiting.Add(-1)
	g.connect(ctx, int(g.waiting.Add(1)))
	for {
		late := time.NewTimer(g.left(time.Now()))
		given := false
		select {
		case <-g.open:
			late.Stop()
			return func(bool) {}, nil
		case <-ctx.Done():
			late.Stop()
			return nil, ctx.Err()
		case <-g.back:
			late.Stop()
			given = true
		case <-late.C:
		}
		if g.take(time.Now(), given) {
			return g.done, nil
		}
	}
}

// passLarge is like pass for a large body, which other requests should not have to wait for. The
// probe is sent with Expect: 100-continue, and the gate opens as soon as the server accepts the
// headers. A server that rejects the request only later may reject all requests that are in flight
// by then.
func (g *probeGate) passLarge(ctx context.Context, r *request) (asking context.Context, done func(learned bool), err error) {
	if done, err = g.pass(ctx); err != nil || g.isOpen() {
		return ctx, done, err
	}
	r.expectContinue = true
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{Got100Continue: func() { done(true) }}), done, nil
}

func (g *probeGate) isOpen() bool {
	select {
	case <-g.open:
		return true
	default:
		return false
	}
}

func (g *probeGate) left(now time.Time) time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.next.Sub(now)
}

// take reports whether a probe may start now. The parameter given is true if the previous probe has
// finished.
func (g *probeGate) take(now time.Time, given bool) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !given && now.Before(g.next) {
		return false
	}
	g.next = now.Add(g.wait)
	return true
}

func (g *probeGate) done(learned bool) {
	if learned {
		g.once.Do(func() { close(g.open) })
		return
	}
	select {
	case g.back <- struct{}{}:
	default: // a slow probe has already signaled
	}
}
