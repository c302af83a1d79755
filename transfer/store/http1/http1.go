// Package http1 sends small HTTP/1.1 requests from the caller's goroutine.
//
// An http.Transport passes every request to a goroutine that writes it, and receives the response
// from another that reads it. That lets a server respond in the middle of a long upload, but takes
// much of the CPU time for a small object. A request that fits in one write needs neither goroutine.
// Responses are still parsed by net/http, and all other requests still go to an http.Transport.
//
// This package is not a supported API; only api/client is.
package http1

import (
	"context"
	"net/http"
	"net/http/httptrace"
	"sync"
)

// MaxBody is the size in bytes of the largest request body that a Transport sends itself.
const MaxBody = 16 << 10

// Switching between the transports closes all connections, so the streak of small requests that it
// takes to switch back doubles each time, within these bounds.
const minStreak, maxStreak = 256, 64 << 10

// Transport is an http.RoundTripper that sends GET, HEAD and small PUT requests over its own
// connections, unless they need a proxy. Of the hooks in an httptrace.ClientTrace, it calls only
// WroteRequest and GotFirstResponseByte. It is safe for concurrent use.
//
// It cannot share connections with its base transport, and a server that limits connections would
// stall one of the two while the other holds idle ones. Only one of them is therefore in use at a
// time: after a request that needs the base transport, all requests go there until a long streak of
// them has been small.
type Transport struct {
	base *http.Transport

	mu       sync.Mutex
	pools    map[origin]*pool
	usesBase bool // small requests go to base as well
	streak   int  // the number of small requests since the last other one
	needed   int  // the streak at which usesBase ends
}

// origin identifies a server by two fields of a URL.
type origin struct{ scheme, host string }

// New returns a Transport that passes all other requests to base. It uses the dialers, the TLS
// settings and the limits of base.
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
	var message []byte
	small := canPeek && !t.base.DisableKeepAlives && isSimple(req) && !t.needsProxy(req)
	if small {
		message, small = appendHead((*buf)[:0], req)
	}
	p := t.choosePool(origin{req.URL.Scheme, req.URL.Host}, small)
	if p == nil {
		defer t.closeBaseIfUnused()
		return t.base.RoundTrip(req)
	}
	message, err := appendBody(message, req)
	if err != nil {
		return nil, err
	}
	*buf = message
	return p.send(req, message)
}

// choosePool returns the pool for a request, or nil if the request must use the base transport.
func (t *Transport) choosePool(server origin, small bool) *pool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !small {
		if !t.usesBase {
			t.usesBase, t.needed = true, min(max(2*t.needed, minStreak), maxStreak)
			t.drain()
		}
		t.streak = 0
		return nil
	}
	if t.usesBase {
		t.streak++
		t.usesBase = t.streak < t.needed
		return nil
	}
	p := t.pool(server)
	p.resume()
	return p
}

// closeBaseIfUnused makes the base transport close its connections once they are idle, if new
// requests no longer go to it.
func (t *Transport) closeBaseIfUnused() {
	t.mu.Lock()
	unused := !t.usesBase
	t.mu.Unlock()
	if unused {
		t.base.CloseIdleConnections()
	}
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
func (p *pool) send(req *http.Request, message []byte) (*http.Response, error) {
	ctx := req.Context()
	trace := httptrace.ContextClientTrace(ctx)
	for ctx.Err() == nil {
		c, err := p.get(ctx)
		if err != nil {
			return nil, err
		}
		reused := c.reused
		resp, repeatable, err := c.exchange(req, message, trace)
		if err == nil {
			return resp, nil
		}
		if ctx.Err() == nil && !(reused && repeatable) {
			return nil, err
		}
	}
	return nil, context.Cause(ctx)
}

// pool returns the pool for a server, and creates it if necessary. The caller must hold t.mu.
func (t *Transport) pool(server origin) *pool {
	p := t.pools[server]
	if p == nil {
		p = &pool{base: t.base, server: server, slots: make(chan struct{}, t.base.MaxConnsPerHost)}
		t.pools[server] = p
	}
	return p
}

// CloseIdleConnections closes all idle connections, including those of the base transport. Until the
// next request, it also closes connections as they become idle.
func (t *Transport) CloseIdleConnections() {
	t.base.CloseIdleConnections()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drain()
}

// drain drains all pools. The caller must hold t.mu.
func (t *Transport) drain() {
	for _, p := range t.pools {
		p.drain()
	}
}
