package job

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/silence"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/httpdump"
)

// Diagnostics determines where the stores of an Env report their requests. The zero value reports
// nothing.
type Diagnostics struct {
	Log     *slog.Logger     // receives failed attempts at debug level; may be nil
	Dump    *httpdump.Dumper // receives the headers of every request; may be nil
	Silence *silence.Monitor // watches every request; may be nil
	// Warn receives the warnings of stores and of work outside a task if Log is nil. It may be nil.
	Warn func(message string)
	// ThrottleTimeout is how long work outside a task waits for a store that throttles it; see
	// request.Client.WithThrottleTimeout.
	ThrottleTimeout time.Duration

	jobID string // "" if the stores are not opened for a job
}

// ForJob returns a copy of the environment whose log lines carry a job's ID.
func (a *Env) ForJob(id string) *Env {
	env := *a
	env.jobID = id
	return &env
}

// StoreDiagnostics returns the value for the Diagnostics field of cfg.
func (d Diagnostics) StoreDiagnostics(cfg store.Config) store.Diagnostics {
	out := store.Diagnostics{Log: d.jobLog()}
	if d.Dump != nil {
		out.Tracer = d.Dump.Tracer(cfg.Location, append(d.jobAttrs(), slog.String("side", string(cfg.Role)))...)
	}
	if d.Silence != nil {
		out.Tracer = watchedTracer{d.Silence, out}
	}
	return out
}

// watchedTracer shows each request to a monitor, and to the Tracer of inner if there is one.
type watchedTracer struct {
	monitor *silence.Monitor
	inner   store.Diagnostics
}

// Trace implements store.Tracer.
func (t watchedTracer) Trace(next http.RoundTripper, req *http.Request) (*http.Response, error) {
	return t.monitor.Trace(t.inner.Traced(next), req)
}

func (d Diagnostics) jobAttrs() []slog.Attr {
	if d.jobID == "" {
		return nil
	}
	return []slog.Attr{slog.String("job", d.jobID)}
}

// jobLog returns the log with the job's ID, or nil if there is neither Log nor Warn.
func (d Diagnostics) jobLog() *slog.Logger {
	if d.Log == nil && d.Warn != nil {
		return slog.New(warningHandler(d.Warn))
	}
	if d.Log == nil {
		return nil
	}
	return slog.New(d.Log.Handler().WithAttrs(d.jobAttrs()))
}

// Requests returns a client for work outside any task, which logs its failed attempts. source may be
// nil.
func (d Diagnostics) Requests(source store.Source) request.Client {
	return request.Logged(source, d.jobLog()).WithThrottleTimeout(d.ThrottleTimeout)
}

// Retry runs an operation outside any task, and logs its failed attempts.
func (d Diagnostics) Retry(ctx context.Context, operation func() error) error {
	return d.Requests(nil).Retry(ctx, operation)
}
