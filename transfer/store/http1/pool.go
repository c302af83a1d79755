package http1

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"
)

// pool holds the connections to one server.
type pool struct {
	base   *http.Transport
	server origin
	slots  chan struct{} // holds a token for each connection that is open or being dialed

	mu       sync.Mutex
	idle     []*conn     // ordered by idleSince
	waiters  []waiter    // requests without a connection, oldest first
	expiry   *time.Timer // calls expire; nil if it is not running
	draining bool        // connections are closed instead of becoming idle
}

// waiter receives one result, from the goroutine that removes it from pool.waiters.
type waiter chan dialResult

type dialResult struct {
	conn *conn
	err  error
}

// get returns a connection that is ready for a request.
func (p *pool) get(ctx context.Context) (*conn, error) {
	for {
		c, err := p.take(ctx)
		if err != nil || !c.reused || c.isQuiet() {
			return c, err
		}
		c.close()
	}
}

// take returns the most recently used idle connection. If there is none, it dials, but accepts any
// connection that becomes free sooner, because a busy server may be slow to accept more.
func (p *pool) take(ctx context.Context) (*conn, error) {
	p.mu.Lock()
	p.draining = false
	if last := len(p.idle) - 1; last >= 0 {
		c := p.idle[last]
		p.idle = slices.Delete(p.idle, last, last+1)
		p.mu.Unlock()
		return c, nil
	}
	w := make(waiter, 1)
	p.waiters = append(p.waiters, w)
	p.mu.Unlock()
	return p.await(ctx, w)
}

// await waits for the result of w, and starts a dial as soon as a slot is free. The dial continues
// if w gets another connection, but not if the request is canceled while it waits.
func (p *pool) await(ctx context.Context, w waiter) (*conn, error) {
	dialing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	slots := p.slots
	for {
		select {
		case slots <- struct{}{}:
			slots = nil
			go p.dialFor(dialing, w)
		case r := <-w:
			if r.err != nil {
				return nil, cmp.Or(context.Cause(ctx), r.err)
			}
			return r.conn, nil
		case <-ctx.Done():
			cancel()
			p.deliver(w, dialResult{err: context.Cause(ctx)})
		}
	}
}

// deliver sends r to w. It returns false if w already has a result.
func (p *pool) deliver(w waiter, r dialResult) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.waiters, w)
	if i < 0 {
		return false
	}
	p.waiters = slices.Delete(p.waiters, i, i+1)
	w <- r
	return true
}

// dialFor opens a connection for w, using a slot that the caller has taken.
func (p *pool) dialFor(ctx context.Context, w waiter) {
	stream, err := p.dial(ctx)
	if err != nil {
		<-p.slots
		p.deliver(w, dialResult{err: err})
		return
	}
	c := newConn(p, stream)
	delivered := p.deliver(w, dialResult{conn: c})
	if !delivered {
		p.put(c)
	}
}

// preconnect implements Transport.Preconnect. It never waits for a slot.
func (p *pool) preconnect(ctx context.Context, wanted int) {
	if len(p.slots) >= wanted {
		return
	}
	select {
	case p.slots <- struct{}{}:
		p.dialFor(ctx, nil) // No request waits for this dial, so the connection goes to the pool.
	default:
	}
}

func (p *pool) dial(ctx context.Context) (net.Conn, error) {
	u := url.URL{Host: p.server.host}
	if p.server.scheme == "http" {
		return p.base.DialContext(ctx, "tcp", net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "80")))
	}
	address := net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))
	if p.base.DialTLSContext != nil {
		return p.base.DialTLSContext(ctx, "tcp", address)
	}
	socket, err := p.base.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	config := cmp.Or(p.base.TLSClientConfig.Clone(), &tls.Config{MinVersion: tls.VersionTLS12})
	config.ServerName = cmp.Or(config.ServerName, u.Hostname())
	stream := tls.Client(socket, config)
	ctx, cancel := context.WithTimeout(ctx, p.base.TLSHandshakeTimeout)
	defer cancel()
	if err := stream.HandshakeContext(ctx); err != nil {
		_ = socket.Close() // the handshake's error matters more
		if ctx.Err() != nil {
			err = fmt.Errorf("TLS handshake timeout: %w", err)
		}
		return nil, err
	}
	return stream, nil
}

// put makes a connection available to other requests.
func (p *pool) put(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c.reused = true
	switch {
	case len(p.waiters) > 0:
		p.waiters[0] <- dialResult{conn: c}
		p.waiters = slices.Delete(p.waiters, 0, 1)
	case p.draining:
		c.close()
	default:
		c.idleSince = time.Now()
		p.idle = append(p.idle, c)
		if p.expiry == nil {
			p.expiry = time.AfterFunc(p.base.IdleConnTimeout, p.expire)
		}
	}
}

// expire closes the connections that have been idle for too long.
func (p *pool) expire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.expiry = nil
	for len(p.idle) > 0 {
		if left := p.base.IdleConnTimeout - time.Since(p.idle[0].idleSince); left > 0 {
			p.expiry = time.AfterFunc(left, p.expire)
			return
		}
		p.idle[0].close()
		p.idle = slices.Delete(p.idle, 0, 1)
	}
}

// drain closes the idle connections, and those that become idle before the next request.
func (p *pool) drain() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.idle {
		c.close()
	}
	if p.expiry != nil {
		p.expiry.Stop()
	}
	p.idle, p.expiry, p.draining = nil, nil, true
}
