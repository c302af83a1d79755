package store

import (
	"context"
	"io"
	"net/http"
	"time"
)

// Pacer holds the requests of a context back.
type Pacer interface {
	// Pass waits until a request may be sent to an endpoint, by its name in Config. It fails where none is to be sent any more.
	Pass(ctx context.Context, endpoint string) error
	// Answered is told the status that answered a request, and when that was sent.
	Answered(endpoint string, sent time.Time, status int)
}

type pacerKey struct{}

// WithPacer has the requests that are made under the context wait for p, one by one.
func WithPacer(ctx context.Context, p Pacer) context.Context {
	return context.WithValue(ctx, pacerKey{}, p)
}

// Paced sends a request to an endpoint once it may be sent. Whoever holds the context's requests back hears of the answer.
func Paced(ctx context.Context, endpoint string, send func() (*http.Response, error)) (*http.Response, error) {
	p, ok := ctx.Value(pacerKey{}).(Pacer)
	if !ok {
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

// BytePacer is a Pacer that also limits content which a store reads for itself, so that its caller never sees it.
type BytePacer interface {
	// PassBytes waits until the bandwidth allows n more bytes.
	PassBytes(ctx context.Context, n int) error
}

type unmeteredKey struct{}

// Unmetered exempts a context from Metered, for reads that must not be slow.
func Unmetered(ctx context.Context) context.Context {
	return context.WithValue(ctx, unmeteredKey{}, true)
}

// Metered counts what is written to w against the bandwidth of the context's pacer.
func Metered(ctx context.Context, w io.Writer) io.Writer {
	if p, ok := ctx.Value(pacerKey{}).(BytePacer); ok && ctx.Value(unmeteredKey{}) == nil {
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
