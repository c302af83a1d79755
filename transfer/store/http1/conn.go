package http1

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptrace"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// conn is a connection that carries one request at a time.
type conn struct {
	pool    *pool
	stream  net.Conn         // includes TLS, if the server uses it
	limited io.LimitedReader // reads from stream, and limits the size of the response headers
	reader  *bufio.Reader    // reads from limited

	// close closes the socket, and may be called repeatedly and concurrently. It sends no TLS alert,
	// because some servers would take that as the end of an unfinished body.
	close func()
	// readable reports whether the socket has unread data, or has been closed by the server.
	readable func() bool

	reused    bool // the connection has been returned to the pool before
	idleSince time.Time
}

// newConn wraps a connection that holds one of the pool's slots.
func newConn(p *pool, stream net.Conn) *conn {
	socket := socketOf(stream)
	c := &conn{pool: p, stream: stream, limited: io.LimitedReader{R: stream}, readable: newPeeker(socket)}
	c.reader = bufio.NewReaderSize(&c.limited, p.base.ReadBufferSize)
	c.close = sync.OnceFunc(func() {
		_ = socket.Close() // the connection is being discarded
		<-p.slots
	})
	return c
}

// socketOf returns the connection below TLS and any other wrappers that have a NetConn method.
func socketOf(c net.Conn) net.Conn {
	if wrapper, ok := c.(interface{ NetConn() net.Conn }); ok {
		return socketOf(wrapper.NetConn())
	}
	return c
}

// isQuiet reports whether the server has neither closed the connection nor sent any data since its
// last response. Such data must not be taken as the response to the next request.
func (c *conn) isQuiet() bool {
	if c.pool.server.scheme != "https" {
		return c.reader.Buffered() == 0 && !c.readable()
	}
	// Only crypto/tls can distinguish data from its own messages, such as session tickets. It also has
	// a buffer, which a read returns even after the deadline.
	deadline := time.Unix(1, 0)
	pending := c.readable()
	if pending {
		deadline = time.Now().Add(time.Millisecond)
	}
	if c.stream.SetReadDeadline(deadline) != nil {
		return false
	}
	c.limited.N = 1
	_, err := c.reader.Peek(1)
	if !errors.Is(err, os.ErrDeadlineExceeded) || pending && c.readable() {
		return false
	}
	return c.stream.SetReadDeadline(time.Time{}) == nil
}

// exchange writes a request and reads the head of the response. It takes ownership of c. After an
// error, repeatable is true if no response began and the request cannot have changed anything.
func (c *conn) exchange(out *outgoing) (resp *http.Response, repeatable bool, err error) {
	req, ctx := out.req, out.req.Context()
	trace := httptrace.ContextClientTrace(ctx)
	if ctx.Err() != nil {
		c.pool.put(c)
		return nil, false, context.Cause(ctx)
	}
	b := &body{conn: c, ctx: ctx, stop: context.AfterFunc(ctx, c.close)}
	if trace != nil && trace.GotConn != nil {
		trace.GotConn(httptrace.GotConnInfo{Conn: c.stream, Reused: c.reused})
	}
	written, writeErr := c.stream.Write(out.message)
	if out.bodyPending && writeErr == nil {
		b.upload, out.bodyPending = startUpload(c, req, trace), false
	} else {
		traceWritten(trace, writeErr)
	}

	// Read even after a failed write, because the server may have sent its reason before closing.
	c.limited.N = c.pool.base.MaxResponseHeaderBytes
	if _, err := c.reader.Peek(1); err != nil {
		err = b.upload.explain(err)
		b.release(false)
		if writeErr != nil && err == io.EOF {
			err = writeErr
		}
		return nil, written == 0 || isRead(req), err
	}
	if trace != nil && trace.GotFirstResponseByte != nil {
		trace.GotFirstResponseByte()
	}
	yieldStage()
	resp, err = c.readHead(req, func() {
		if trace != nil && trace.Got100Continue != nil {
			trace.Got100Continue()
		}
		b.upload.decide(true)
	})
	if err != nil {
		err = b.upload.explain(err)
		b.release(false)
		return nil, false, fmt.Errorf("read the response: %w", err)
	}

	b.upload.decide(resp.StatusCode < http.StatusMultipleChoices)
	c.limited.N = math.MaxInt64
	b.content, b.keepAlive = resp.Body, writeErr == nil && !resp.Close
	if resp.Body == http.NoBody {
		b.release(b.keepAlive)
	} else {
		resp.Body = b
	}
	return resp, false, nil
}

// readHead reads the status and headers of the final response, and skips informational responses.
// It calls onContinue for 100 Continue.
func (c *conn) readHead(req *http.Request, onContinue func()) (*http.Response, error) {
	for {
		resp, err := http.ReadResponse(c.reader, req)
		switch {
		case err != nil && c.limited.N <= 0:
			return nil, fmt.Errorf("the headers exceed %d bytes", c.pool.base.MaxResponseHeaderBytes)
		case err != nil:
			return nil, err
		case resp.StatusCode >= http.StatusOK:
			return resp, nil
		case resp.StatusCode == http.StatusContinue:
			onContinue()
		case resp.StatusCode < http.StatusContinue, resp.StatusCode == http.StatusSwitchingProtocols:
			return nil, fmt.Errorf("unexpected HTTP status %d", resp.StatusCode)
		}
	}
}

// body is a response body. It returns its connection to the pool once it has been read to the end.
// Close may be called during a Read, and interrupts it.
type body struct {
	conn      *conn
	ctx       context.Context
	stop      func() bool // stops watching ctx; returns false if ctx has closed the connection
	upload    *upload     // nil if the request took one write
	content   io.Reader
	keepAlive bool  // the connection may carry another request after this response
	err       error // the error that ended reading
	released  atomic.Bool
}

// Read implements io.Reader.
func (b *body) Read(p []byte) (int, error) {
	if b.err != nil {
		return 0, b.err
	}
	if b.released.Load() {
		return 0, http.ErrBodyReadAfterClose
	}
	n, err := b.content.Read(p)
	if err == nil {
		return n, nil
	}
	if err != io.EOF && b.ctx.Err() != nil {
		err = context.Cause(b.ctx)
	}
	b.err = err
	b.release(err == io.EOF && b.keepAlive)
	return n, err
}

// Close closes the connection, unless the body has been read to the end.
func (b *body) Close() error {
	b.release(false)
	return nil
}

// release returns the connection to the pool or closes it. Only the first call has an effect.
func (b *body) release(reuse bool) {
	if b.released.Swap(true) {
		return
	}
	b.upload.decide(false)
	reuse = reuse && b.upload.completed()
	open := b.stop()
	if open && reuse {
		b.conn.pool.put(b.conn)
	} else {
		b.conn.close()
	}
}
