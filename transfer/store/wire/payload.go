package wire

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Errors for a body whose length differs from its declared size.
var (
	ErrShortBody = errors.New("the content is shorter than its declared size")
	ErrLongBody  = errors.New("the content is longer than its declared size")
	ErrBadBody   = errors.New("the declared content size is invalid")
)

// Payload is the body of one request. net/http may still be reading a body after the request has
// returned, so the caller may reuse its buffer only after Wait.
type Payload struct {
	body    store.Body
	head    []byte          // sent before the content
	tail    []byte          // sent after the content
	ctx     context.Context // checked on every read, so that nothing is sent after cancellation
	copied  *bodyCopy       // the body of the current request, if it is small; otherwise nil
	readers sync.WaitGroup
	mu      sync.Mutex
	err     error // the first error from the caller's Reader
}

// NewPayload returns a Payload for body. It fails if body.Size is already known to be wrong.
func NewPayload(ctx context.Context, body store.Body) (*Payload, error) {
	p := &Payload{body: body, ctx: ctx}
	if body.Bytes != nil && int64(len(body.Bytes)) != body.Size {
		return nil, fmt.Errorf("%w: actual size %d, declared size %d", ErrBadBody, len(body.Bytes), body.Size)
	}
	if body.Size < 0 {
		return nil, fmt.Errorf("%w: %d", ErrBadBody, body.Size)
	}
	if body.Size == 0 && body.Bytes == nil && body.Reader != nil {
		return p, expectEOF(body.Reader)
	}
	return p, nil
}

// Frame surrounds the content with head and tail. It must be called before Attach, if at all.
func (p *Payload) Frame(head, tail []byte) { p.head, p.tail = head, tail }

// CanRepeat reports whether the payload can be attached to another request after Wait. p may be nil.
func (p *Payload) CanRepeat() bool { return p == nil || p.body.Bytes != nil || p.body.Size == 0 }

// Attach sets the payload as the body of req.
func (p *Payload) Attach(req *http.Request) {
	req.ContentLength = int64(len(p.head)) + p.body.Size + int64(len(p.tail))
	inMemory := p.CanRepeat()
	switch {
	case req.ContentLength == 0:
		req.Body = http.NoBody
	case inMemory && req.ContentLength <= smallBody:
		p.copied = newBodyCopy(p.head, p.body.Bytes, p.tail)
		req.Body = p.copied.body
		req.GetBody = func() (io.ReadCloser, error) {
			p.copied = nil // the trace cannot distinguish the attempts, so the first copy is not reused
			return io.NopCloser(bytes.NewReader(slices.Concat(p.head, p.body.Bytes, p.tail))), nil
		}
	case inMemory:
		req.Body = p.openBytes()
		// GetBody lets net/http retry on another connection if the server closed this one before
		// reading anything.
		req.GetBody = func() (io.ReadCloser, error) { return p.openBytes(), nil }
	default:
		req.Body = p.open(p.framed(&exactReader{r: p.body.Reader, left: p.body.Size}))
	}
}

// traced returns the context in which to send the request that the payload is attached to. p may be
// nil.
func (p *Payload) traced(ctx context.Context) context.Context {
	// WithClientTrace would add the hooks of an existing trace to the reused one.
	if p == nil || p.copied == nil || httptrace.ContextClientTrace(ctx) != nil {
		return ctx
	}
	return httptrace.WithClientTrace(ctx, &p.copied.trace)
}

func (p *Payload) isFramed() bool { return p.head != nil || p.tail != nil }

// framed surrounds content with the head and tail, if any.
func (p *Payload) framed(content io.Reader) io.Reader {
	if !p.isFramed() {
		return content
	}
	return io.MultiReader(bytes.NewReader(p.head), content, bytes.NewReader(p.tail))
}

// openBytes returns a reader for content that is in memory.
func (p *Payload) openBytes() *payloadReader {
	b := p.open(p.framed(bytes.NewBuffer(p.body.Bytes)))
	b.memory, _ = b.r.(*bytes.Buffer)
	return b
}

func (p *Payload) open(r io.Reader) *payloadReader {
	p.readers.Add(1)
	return &payloadReader{p: p, r: r}
}

// Wait blocks until net/http has stopped reading the content, and returns the first error from the
// caller's Reader.
func (p *Payload) Wait() error {
	if p.copied != nil {
		p.copied.release()
		p.copied = nil
	}
	p.readers.Wait()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.err
}

// expectEOF returns an error unless r is at EOF.
func expectEOF(r io.Reader) error {
	var one [1]byte
	for range 100 { // a Reader may return 0, nil, but not forever
		n, err := r.Read(one[:])
		switch {
		case n > 0:
			return ErrLongBody
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		}
	}
	return io.ErrNoProgress
}

// payloadReader reads the payload for one attempt to send it.
type payloadReader struct {
	p      *Payload
	r      io.Reader
	memory *bytes.Buffer // the same as r if the content is in memory and has no frame; otherwise nil
	mu     sync.Mutex    // makes Close wait for a Read or writeNext in progress
	closed bool
}

// Read implements io.Reader. It records the first error for Wait.
func (b *payloadReader) Read(buf []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return 0, http.ErrBodyReadAfterClose
	}
	if err := b.p.ctx.Err(); err != nil {
		return 0, err
	}
	n, err := b.r.Read(buf)
	if canceled := b.p.ctx.Err(); canceled != nil {
		n, err = 0, canceled
	}
	if err != nil && err != io.EOF {
		b.p.mu.Lock()
		if b.p.err == nil {
			b.p.err = err
		}
		b.p.mu.Unlock()
	}
	return n, err
}

// writeNext writes up to size bytes of b.memory to w. It returns io.EOF if there is nothing to write.
func (b *payloadReader) writeNext(w io.Writer, size int) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return 0, http.ErrBodyReadAfterClose
	}
	if err := b.p.ctx.Err(); err != nil {
		return 0, err
	}
	piece := b.memory.Next(size)
	if len(piece) == 0 {
		return 0, io.EOF
	}
	return w.Write(piece)
}

// Close releases the content, which unblocks Wait.
func (b *payloadReader) Close() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.closed {
		b.closed = true
		b.p.readers.Done()
	}
	return nil
}

// exactReader returns exactly the declared number of bytes from r. It withholds the last chunk
// until it has confirmed that r ends there, because a server that receives the declared number of
// bytes stores the object.
type exactReader struct {
	r    io.Reader
	left int64
}

// Read implements io.Reader.
func (e *exactReader) Read(p []byte) (int, error) {
	if e.left == 0 {
		return 0, io.EOF
	}
	if int64(len(p)) > e.left {
		p = p[:e.left]
	}
	n, err := e.r.Read(p)
	if int64(n) < e.left {
		e.left -= int64(n)
		if err == io.EOF {
			err = ErrShortBody
		}
		return n, err
	}
	if err == nil {
		err = expectEOF(e.r)
	}
	if err != nil && err != io.EOF {
		return 0, err
	}
	e.left = 0
	return n, nil
}
