package wire

import (
	"context"
	"crypto/tls"
	"net"
	"net/http/httptrace"
	"sync"
	"sync/atomic"
)

// conn is a connection that never closes cleanly in the middle of an upload. Servers built on
// fasthttp treat a clean close as the end of the body, and store the partial content as if it were
// complete (see requestStream.Read in github.com/valyala/fasthttp). Every server treats a TCP reset
// as an error. SO_LINGER causes a reset even if this process is killed. With TLS, the close_notify
// alert that crypto/tls sends before closing must be suppressed as well.
type conn struct {
	net.Conn
	upload atomic.Pointer[context.Context] // the context of the upload in progress; nil if none

	// corked is set while more data is certain to follow immediately, and makes Write batch its
	// input. TLS writes 16 KiB at a time, and each write costs a system call and wakes the peer.
	corked   atomic.Bool
	gathered *[]byte // the pending batch, from gatherBuffers; nil if empty
}

// The maximum sizes of a write in bytes, on a fast and on a slow network; see isFast.
const (
	gatherSize    = 256 << 10
	slowWriteSize = 32 << 10
)

var gatherBuffers = sync.Pool{New: func() any { return new(make([]byte, 0, gatherSize)) }}

// dialer wraps dial so that its connections send a TCP reset when they are closed.
func dialer(dial func(ctx context.Context, network, addr string) (net.Conn, error)) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		c, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		resetOnClose(c)
		limitUnsent(c)
		return &conn{Conn: c}, nil
	}
}

func resetOnClose(c net.Conn) {
	if tcp, ok := c.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // fails only if the connection is already closed
	}
}

// NetConn returns the underlying connection.
func (c *conn) NetConn() net.Conn { return c.Conn }

// Write implements net.Conn. If the current upload has been canceled, it closes the connection
// instead of writing.
func (c *conn) Write(p []byte) (int, error) {
	if ctx := c.upload.Load(); ctx != nil && (*ctx).Err() != nil {
		_ = c.Close() // the request has already failed for another reason
		return 0, net.ErrClosed
	}
	corked := c.corked.Load()
	if c.gathered == nil {
		if !corked {
			return c.Conn.Write(p)
		}
		c.gathered = gatherBuffers.Get().(*[]byte)
	}
	all := append(*c.gathered, p...)
	if corked && len(all)+len(p) <= gatherSize { // there is room for another write of this size
		*c.gathered = all
		return len(p), nil
	}
	_, err := c.Conn.Write(all)
	*c.gathered = all[:0]
	gatherBuffers.Put(c.gathered)
	c.gathered = nil
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// gotConn records the connection over which an upload is sent.
func (w *watchdog) gotConn(info httptrace.GotConnInfo) {
	under := info.Conn
	for {
		if t, ok := under.(*tls.Conn); ok {
			under = t.NetConn()
			continue
		}
		break
	}
	if c, ok := under.(*conn); ok {
		w.conn.Store(c)
		c.upload.Store(&w.ctx)
	}
}

// gotResponse stops guarding the connection, because the server has already accepted or rejected
// the upload.
func (w *watchdog) gotResponse() {
	if c := w.conn.Load(); c != nil {
		// Clear the upload only if it is still ours, because another request may already be using
		// the connection.
		c.upload.CompareAndSwap(&w.ctx, nil)
	}
}
