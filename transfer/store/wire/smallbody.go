package wire

import (
	"bytes"
	"io"
	"net/http/httptrace"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/store/http1"
)

// smallBody is the size in bytes up to which an in-memory body is copied before it is sent.
// net/http sends a plain bytes.Reader in the same packet as the headers, and with a copy there is
// no need to wait for it to release the buffer.
const smallBody = http1.MaxInlineBody

// bodyCopy is a reusable copy of a small request body. Closing a plain bytes.Reader has no effect,
// so a trace of the request detects when net/http has finished reading it.
type bodyCopy struct {
	data    []byte
	reader  bytes.Reader
	body    io.ReadCloser // reads from reader
	trace   httptrace.ClientTrace
	written atomic.Bool // net/http no longer reads the body
}

var bodyCopies = sync.Pool{New: func() any {
	c := new(bodyCopy)
	c.body = io.NopCloser(&c.reader)
	c.trace.WroteRequest = func(httptrace.WroteRequestInfo) { c.written.Store(true) }
	return c
}}

// newBodyCopy returns a copy of the concatenated pieces.
func newBodyCopy(pieces ...[]byte) *bodyCopy {
	c := bodyCopies.Get().(*bodyCopy)
	c.data = c.data[:0]
	for _, piece := range pieces {
		c.data = append(c.data, piece...)
	}
	c.reader.Reset(c.data)
	c.written.Store(false)
	return c
}

// release allows the copy to be reused, unless net/http may still read it. That is the case after a
// request that was canceled, or to which the server responded early.
func (c *bodyCopy) release() {
	if c.written.Load() {
		bodyCopies.Put(c)
	}
}
