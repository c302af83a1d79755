package store

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"
)

// Diagnostics lets the user see what a store does. The zero value reports nothing.
type Diagnostics struct {
	Log    *slog.Logger // receives the failed attempts that a store retries internally; may be nil
	Tracer Tracer       // sees every HTTP request, including those for credentials; may be nil
}

// Tracer records HTTP requests and their responses.
type Tracer interface {
	// Trace sends req with next and returns the result. It may wrap the bodies, but must not read them.
	Trace(next http.RoundTripper, req *http.Request) (*http.Response, error)
}

// RoundTrip is like Traced(next).RoundTrip(req), but allocates nothing.
func (d Diagnostics) RoundTrip(next http.RoundTripper, req *http.Request) (*http.Response, error) {
	if d.Tracer == nil {
		return next.RoundTrip(req)
	}
	return d.Tracer.Trace(next, req)
}

// Traced returns a RoundTripper that sends requests with next and shows them to d.Tracer.
func (d Diagnostics) Traced(next http.RoundTripper) http.RoundTripper {
	if d.Tracer == nil {
		return next
	}
	return tracedTransport{d.Tracer, next}
}

type tracedTransport struct {
	tracer Tracer
	next   http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t tracedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	return t.tracer.Trace(t.next, req)
}

// Attempt describes one failed attempt at an operation.
type Attempt struct {
	Err    error
	Number int           // counts from 1; 0 if the caller does not count attempts
	Retry  bool          // another attempt follows
	Delay  time.Duration // the time until the next attempt
}

// Debugging reports whether log accepts debug messages. log may be nil.
func Debugging(log *slog.Logger) bool {
	return log != nil && log.Enabled(context.Background(), slog.LevelDebug)
}

// Log writes the attempt to log at debug level, followed by the extra attributes. log may be nil.
func (a Attempt) Log(log *slog.Logger, extra ...slog.Attr) {
	if !Debugging(log) {
		return
	}
	attrs := append(make([]slog.Attr, 0, 12), extra...)
	if e, ok := errors.AsType[*Error](a.Err); ok {
		attrs = append(attrs, slog.String("op", e.Op))
		if e.Key != "" {
			attrs = append(attrs, slog.String("key", RedactURLs(e.Key)))
		}
	}
	if a.Number > 0 {
		attrs = append(attrs, slog.Int("attempt", a.Number))
	}
	attrs = append(attrs, slog.Bool("retry", a.Retry))
	if a.Retry {
		attrs = append(attrs, slog.String("delay", a.Delay.Round(time.Millisecond).String()))
	}
	log.LogAttrs(context.Background(), slog.LevelDebug, "attempt failed", append(attrs, ErrorAttrs(a.Err)...)...)
}

// ErrorAttrs returns log attributes for the class and message of err, and for the HTTP status, error
// code and request ID if it has them. Secrets in URLs are redacted.
func ErrorAttrs(err error) []slog.Attr {
	attrs := []slog.Attr{slog.String("class", string(ClassOf(err)))}
	if e, ok := errors.AsType[*Error](err); ok {
		if e.Status != 0 {
			attrs = append(attrs, slog.Int("status", e.Status))
		}
		if e.Code != "" {
			attrs = append(attrs, slog.String("code", e.Code))
		}
		if e.RequestID != "" {
			attrs = append(attrs, slog.String("request_id", e.RequestID))
		}
	}
	return append(attrs, slog.String("error", RedactURLs(err.Error())))
}
