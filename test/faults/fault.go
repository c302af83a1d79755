package faults

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"golang.org/x/time/rate"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/test/s3op"
)

// Rule selects the requests that a fault applies to.
type Rule struct {
	Ops   []s3op.Operation // empty means all operations
	Key   string           // exact object key; "" means all keys
	Match func(key string) bool
	Times int // maximum number of matches; 0 means no limit
	Fault Fault

	used int
}

// take reports whether the rule matches a request, and counts the match. The caller must hold the
// proxy's lock.
func (r *Rule) take(q s3op.Request) bool {
	switch {
	case len(r.Ops) > 0 && !slices.Contains(r.Ops, q.Op),
		r.Key != "" && r.Key != q.Key,
		r.Match != nil && !r.Match(q.Key),
		r.Times > 0 && r.used == r.Times:
		return false
	}
	r.used++
	return true
}

// Fault describes how a request is disrupted. Several fields may be set.
type Fault struct {
	Latency   time.Duration   // delay before the request is handled
	Until     <-chan struct{} // blocks the request until the channel is closed
	Bandwidth int             // bytes per second for each request and response body; 0 means no limit

	// Status, if not zero, makes the proxy respond with an S3 error instead of forwarding the
	// request. The response has the error code Code and the headers in Header.
	Status int
	Code   string
	Header http.Header

	Reset       bool  // resets the connection before forwarding
	CutRequest  int64 // resets both connections after this many bytes of the request body
	CutResponse int64 // resets the client's connection after this many bytes of the response body

	CorruptOnWire bool // flips one bit of the request body in transit
	// CorruptAtRest flips one bit of the object after it is written. The client receives the
	// server's original response.
	CorruptAtRest bool
	Lose          bool // deletes the object after it is written; the client sees a success
	DropAnswer    bool // forwards the request, then resets the connection instead of responding

	// If PageSize or Lie is set, the proxy generates listings itself. Each page has up to PageSize
	// keys (0 means the requested size) and is passed to Lie, which may modify it.
	PageSize int
	Lie      func(*Listing)
}

// maxCorrupt is the size in bytes of the largest object that can be corrupted at rest. The object
// is held in memory.
const maxCorrupt = 64 << 20

func (p *Proxy) apply(w http.ResponseWriter, r *http.Request, q s3op.Request, f *Fault) {
	if f.Latency > 0 {
		tick.Sleep(r.Context(), f.Latency)
	}
	if f.Until != nil {
		select {
		case <-f.Until:
		case <-r.Context().Done():
		}
	}
	if f.Reset {
		reset(w)
		return
	}
	if f.Status != 0 {
		f.answer(w)
		return
	}
	if f.Lie != nil || f.PageSize > 0 {
		p.list(w, r, q, f)
		return
	}
	ctx, cut := context.WithCancel(r.Context())
	defer cut()
	r = r.WithContext(ctx)
	f.shapeRequest(r)
	switch {
	case f.CutRequest > 0:
		// The reverse proxy panics when the body fails. Reset the connection instead of responding.
		defer func() {
			if recover() != nil {
				reset(w)
			}
		}()
		p.forward.ServeHTTP(w, r)
	case f.CorruptAtRest || f.Lose || f.DropAnswer:
		p.damage(w, r, q, f)
	default:
		p.forward.ServeHTTP(f.shapeResponse(ctx, w), r)
	}
}

// answer writes the fault's S3 error response.
func (f *Fault) answer(w http.ResponseWriter) {
	for name, v := range f.Header {
		w.Header()[name] = v
	}
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(f.Status)
	fmt.Fprintf(w, `<?xml version="1.0" encoding="UTF-8"?><Error><Code>%s</Code><Message>Injected by a test.</Message><RequestId>FAULT</RequestId></Error>`, f.Code)
}

// reset ends the client's connection with RST.
func reset(w http.ResponseWriter) {
	conn, _, err := w.(http.Hijacker).Hijack()
	if err != nil {
		panic(http.ErrAbortHandler) // the headers were already sent, so just close the connection
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		tcp.SetLinger(0)
	}
	conn.Close()
}

func (f *Fault) shapeRequest(r *http.Request) {
	if f.CutRequest > 0 {
		r.Body = wrapBody(r.Body, &cutReader{r: r.Body, left: f.CutRequest})
	}
	if f.CorruptOnWire {
		r.Body = wrapBody(r.Body, &flipReader{r: r.Body, at: max(r.ContentLength, 1) / 2})
	}
	if f.Bandwidth > 0 {
		r.Body = wrapBody(r.Body, &slowReader{ctx: r.Context(), r: r.Body, limit: limiter(f.Bandwidth)})
	}
}

func (f *Fault) shapeResponse(ctx context.Context, w http.ResponseWriter) http.ResponseWriter {
	if f.CutResponse == 0 && f.Bandwidth == 0 {
		return w
	}
	s := &shapedWriter{ResponseWriter: w, ctx: ctx, left: f.CutResponse, cuts: f.CutResponse > 0}
	if f.Bandwidth > 0 {
		s.limit = limiter(f.Bandwidth)
	}
	return s
}

// damage forwards a write and damages the resulting object before it responds.
func (p *Proxy) damage(w http.ResponseWriter, r *http.Request, q s3op.Request, f *Fault) {
	held := &heldAnswer{header: http.Header{}}
	p.forward.ServeHTTP(held, r)
	if held.status/100 == 2 {
		// Damage the object even if the client has disconnected.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), time.Minute)
		defer cancel()
		if err := p.spoil(ctx, q, f); err != nil {
			held = &heldAnswer{header: http.Header{}, status: http.StatusBadGateway}
			fmt.Fprintf(&held.body, "fault not injected: %v", err)
		}
	}
	if f.DropAnswer {
		reset(w)
		return
	}
	held.sendTo(w)
}

func (p *Proxy) spoil(ctx context.Context, q s3op.Request, f *Fault) error {
	switch {
	case f.Lose:
		if _, err := p.client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &q.Bucket, Key: &q.Key}); err != nil {
			return fmt.Errorf("lose %q: %w", q.Key, err)
		}
	case f.CorruptAtRest:
		return p.corrupt(ctx, q)
	}
	return nil
}

// corrupt replaces an object with a copy that differs in one bit.
func (p *Proxy) corrupt(ctx context.Context, q s3op.Request) error {
	got, err := p.client.GetObject(ctx, &s3.GetObjectInput{Bucket: &q.Bucket, Key: &q.Key})
	if err != nil {
		return fmt.Errorf("read %q to corrupt it: %w", q.Key, err)
	}
	defer got.Body.Close()
	body, err := io.ReadAll(io.LimitReader(got.Body, maxCorrupt+1))
	if err != nil {
		return fmt.Errorf("read %q to corrupt it: %w", q.Key, err)
	}
	if len(body) == 0 || len(body) > maxCorrupt {
		return fmt.Errorf("cannot corrupt %q: it is empty or too large (read %d bytes)", q.Key, len(body))
	}
	body[len(body)/2] ^= 1
	_, err = p.client.PutObject(ctx, &s3.PutObjectInput{
		Bucket: &q.Bucket, Key: &q.Key, Body: bytes.NewReader(body), ContentLength: aws.Int64(int64(len(body))),
		Metadata: got.Metadata, ContentType: got.ContentType,
	})
	if err != nil {
		return fmt.Errorf("write corrupted %q: %w", q.Key, err)
	}
	return nil
}

// limiter returns a rate limiter for bytes, with a burst of 16 KiB.
func limiter(bytesPerSecond int) *rate.Limiter {
	return rate.NewLimiter(rate.Limit(bytesPerSecond), slowStep)
}

const slowStep = 16 << 10
