package store

import (
	"context"
	"io"
	"net/http"
	"time"
)

// Hooks are called for each HTTP request that a store sends. One method call may send any number of
// requests, often from inside a vendor's SDK, so a wrapper around the store cannot see them. Like an
// httptrace.ClientTrace, hooks therefore reach the transport in the context.
type Hooks struct {
	Pacer     Pacer     // may be nil; may also be a BytePacer
	Hosts     HostPacer // nil unless the request is for a key of a URL list
	InFlight  *Flights  // may be nil
	Unmetered bool      // makes Metered ignore the BytePacer, for reads that must not be delayed
}

type hooksKey struct{}

// WithHooks returns a context whose requests call h, in place of any hooks of ctx.
func WithHooks(ctx context.Context, h *Hooks) context.Context {
	return context.WithValue(ctx, hooksKey{}, h)
}

func hooksOf(ctx context.Context) Hooks {
	if h, ok := ctx.Value(hooksKey{}).(*Hooks); ok {
		return *h
	}
	return Hooks{}
}

// Pacer limits the rate of requests.
type Pacer interface {
	// Pass waits until a request may be sent to endpoint, which is the value of Config.Endpoint. If
	// Pass returns an error, the request is not sent.
	Pass(ctx context.Context, endpoint string) error
	// Answered receives the status of a response, and the time when its request was sent.
	Answered(endpoint string, sent time.Time, status int)
}

// PacerOf returns the context's Pacer, or nil if it has none.
func PacerOf(ctx context.Context) Pacer { return hooksOf(ctx).Pacer }

// Paced calls send once the context's Pacer allows it, and reports the response to the Pacer.
func Paced(ctx context.Context, endpoint string, send func() (*http.Response, error)) (*http.Response, error) {
	p := hooksOf(ctx).Pacer
	if p == nil {
		return send()
	}
	if err := p.Pass(ctx, endpoint); err != nil {
		return nil, err
	}
	sent := time.Now()
	resp, err := send()
	if err == nil {
		p.Answered(endpoint, sent, resp.StatusCode)
	}
	return resp, err
}

// HostPacer limits the requests of one key to each host of a URL list.
type HostPacer interface {
	// AwaitHost waits until a request may be sent to host, which has the form of url.URL.Host. If it
	// returns an error, the request is not sent.
	AwaitHost(ctx context.Context, host string) error
	// HostAnswered receives the status and the Retry-After of a response, and the time when its request
	// was sent.
	HostAnswered(host string, sent time.Time, status int, retryAfter time.Duration)
}

// HostPacerOf returns the context's HostPacer, or nil if it has none.
func HostPacerOf(ctx context.Context) HostPacer { return hooksOf(ctx).Hosts }

// BytePacer is a Pacer that also limits the bandwidth of reads that a store makes internally.
type BytePacer interface {
	// PassBytes waits until the bandwidth limit allows n more bytes.
	PassBytes(ctx context.Context, n int) error
}

// Metered returns a writer that counts the bytes written to w against the context's bandwidth
// limit.
func Metered(ctx context.Context, w io.Writer) io.Writer {
	h := hooksOf(ctx)
	if p, ok := h.Pacer.(BytePacer); ok && !h.Unmetered {
		return meteredWriter{ctx, p, w}
	}
	return w
}

type meteredWriter struct {
	ctx   context.Context
	pacer BytePacer
	to    io.Writer
}

// Write implements io.Writer.
func (m meteredWriter) Write(p []byte) (int, error) {
	if err := m.pacer.PassBytes(m.ctx, len(p)); err != nil {
		return 0, err
	}
	return m.to.Write(p)
}
