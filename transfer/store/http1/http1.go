// Package http1 sends HTTP/1.1 requests from the caller's goroutine.
//
// An http.Transport passes every request to a goroutine that writes it, and receives the response
// from another that reads it. That lets a server respond in the middle of a long upload, but takes
// much of the CPU time for a small object. A request that fits in one write needs neither goroutine,
// and a larger one needs only the writer. Responses are still parsed by net/http.
//
// This package is not a supported API; only api/client is.
package http1

import (
	"context"
	"net/http"
	"runtime"
	"sync"
)

// MaxInlineBody is the size in bytes of the largest body that is sent in one write with the headers.
const MaxInlineBody = 16 << 10

// Transport is an http.RoundTripper with its own connections. It leaves unusual requests to its base
// transport, such as those that need a proxy, have a body of unknown length or may be invalid.
// Requests of all sizes share one pool, because a server that limits connections would stall one
// pool while another held idle ones.
//
// Of the hooks in an httptrace.ClientTrace, it calls only GotConn, WroteRequest, Got100Continue and
// GotFirstResponseByte. It is safe for concurrent use.
type Transport struct {
	base *http.Transport

	mu    sync.Mutex
	pools map[origin]*pool
	// latest is the pool of the most recent request. It is nil if the base transport has sent them all.
	latest *pool
}

// origin identifies a server by two fields of a URL.
type origin struct{ scheme, host string }

// New returns a Transport that uses the dialers, the TLS settings and the limits of base.
//
// In base, compression and HTTP/2 must be disabled, and these fields must be set: DialContext,
// MaxConnsPerHost, MaxResponseHeaderBytes, ReadBufferSize, IdleConnTimeout and TLSHandshakeTimeout.
func New(base *http.Transport) *Transport {
	return &Transport{base: base, pools: map[origin]*pool{}}
}

var requestBuffers = sync.Pool{New: func() any { return new([]byte) }}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(req *http.Request) (*http.Response, error) {
	buf := requestBuffers.Get().(*[]byte)
	defer requestBuffers.Put(buf)
	if !canPeek || t.base.DisableKeepAlives || !isSupported(req) || t.needsProxy(req) {
		return t.base.RoundTrip(req)
	}
	message, ok := appendHead((*buf)[:0], req)
	if !ok {
		return t.base.RoundTrip(req)
	}
	out := outgoing{req: req, message: message, bodyPending: !fitsOneWrite(req)}
	if !out.bodyPending {
		var err error
		if out.message, err = appendBody(message, req); err != nil {
			return nil, err
		}
	}
	*buf = out.message
	yieldStage() // before taking a connection, which the server could close in the meantime
	resp, err := t.pool(origin{req.URL.Scheme, req.URL.Host}).send(&out)
	if out.bodyPending {
		_ = req.Body.Close() // the body was never read
	}
	return resp, err
}

// yieldStage lets the other requests that are ready finish the current stage first. If the processors
// are busy, each stage then runs for many requests in a row while its code is in the caches. The
// stages are encoding, writing, reading and parsing.
func yieldStage() { runtime.Gosched() }

// outgoing is an encoded request.
type outgoing struct {
	req     *http.Request
	message []byte // the head, and the body if it fits in the same write
	// bodyPending is true while req has a body that is neither in message nor owned by an upload.
	bodyPending bool
}

// needsProxy also returns true if choosing the proxy fails, so that net/http reports the error.
func (t *Transport) needsProxy(req *http.Request) bool {
	if t.base.Proxy == nil {
		return false
	}
	proxy, err := t.base.Proxy(req)
	return proxy != nil || err != nil
}

// send sends an encoded request. A server may close an idle connection just as it is reused, so send
// tries another connection if the request is safe to repeat.
func (p *pool) send(out *outgoing) (*http.Response, error) {
	ctx := out.req.Context()
	for ctx.Err() == nil {
		c, err := p.get(ctx)
		if err != nil {
			return nil, err
		}
		reused := c.reused
		resp, repeatable, err := c.exchange(out)
		if err == nil {
			return resp, nil
		}
		if ctx.Err() == nil && !(reused && repeatable) {
			return nil, err
		}
	}
	return nil, context.Cause(ctx)
}

// pool returns the pool for a server, and creates it if necessary.
func (t *Transport) pool(server origin) *pool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p := t.pools[server]
	if p == nil {
		p = &pool{base: t.base, server: server, slots: make(chan struct{}, t.base.MaxConnsPerHost)}
		t.pools[server] = p
	}
	t.latest = p
	return p
}

// Preconnect opens one more connection to the server of the most recent request, unless there are already
// wanted. It returns when the connection is ready. Errors are left for the request that needs it.
func (t *Transport) Preconnect(ctx context.Context, wanted int) {
	t.mu.Lock()
	p := t.latest
	t.mu.Unlock()
	if p != nil {
		p.preconnect(ctx, wanted)
	}
}

// CloseIdleConnections closes all idle connections, including those of the base transport. Until the
// next request, it also closes connections as they become idle.
func (t *Transport) CloseIdleConnections() {
	t.base.CloseIdleConnections()
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.pools {
		p.drain()
	}
}
