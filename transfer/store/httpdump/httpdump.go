// Package httpdump logs the headers of a store's HTTP requests and responses, for --dump headers.
//
// Dumps end up in bug reports, so a value is shown only if its name is known to be harmless. Bodies
// are never logged.
//
// This package is not a supported API; only api/client is.
package httpdump

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Dumper numbers the requests of a process, so that each response can be matched with its request.
// It is safe for concurrent use.
type Dumper struct {
	to   slog.Handler
	last atomic.Int64
}

// New returns a Dumper that passes debug records to h, whatever the level of h is.
func New(h slog.Handler) *Dumper { return &Dumper{to: h} }

// Tracer returns the tracer for the store at a location. It adds attrs to each record.
func (d *Dumper) Tracer(at store.Location, attrs ...slog.Attr) store.Tracer {
	t := &tracer{dumper: d, to: d.to.WithAttrs(attrs), foreign: at.Scheme == store.ListScheme}
	for option := range at.Options {
		if name, ok := strings.CutPrefix(option, store.HeaderOption); ok {
			name = name[strings.LastIndexByte(name, ':')+1:] // See store.SecretHeaderOption.
			t.userHeaders = append(t.userHeaders, strings.ToLower(name))
		}
	}
	return t
}

// tracer dumps the requests of one store.
type tracer struct {
	dumper *Dumper
	to     slog.Handler
	// foreign is set for a URL list. Its URLs are not built by Brigade, so any part may be a secret.
	foreign     bool
	userHeaders []string // the lower-case names of the headers that the location's options set
}

// userSecrets returns the values of a request's headers that the location's options set.
func (t *tracer) userSecrets(req *http.Request) (secrets []string) {
	for _, name := range t.userHeaders {
		if value := req.Header.Get(name); value != "" {
			secrets = append(secrets, store.SecretParts(value)...)
		}
	}
	return secrets
}

// Trace implements store.Tracer.
func (t *tracer) Trace(next http.RoundTripper, req *http.Request) (*http.Response, error) {
	id, secrets := slog.Int64("id", t.dumper.last.Add(1)), wire.SecretsOf(req, t.userSecrets(req)...)
	attrs := []slog.Attr{id, slog.String("method", req.Method), slog.String("url", t.url(req.URL))}
	if req.ContentLength > 0 {
		attrs = append(attrs, slog.Int64("length", req.ContentLength))
	}
	t.log("http request", append(attrs, t.headers(req.Header, secrets))...)

	began := time.Now()
	resp, err := next.RoundTrip(req)
	took := slog.String("took", time.Since(began).Round(time.Microsecond).String())
	switch {
	case err != nil:
		t.log("http error", id, took, slog.String("error", secrets.HideText(store.RedactURLs(err.Error()))))
	case resp != nil:
		t.log("http response", id, slog.Int("status", resp.StatusCode), took, t.headers(resp.Header, secrets))
	}
	return resp, err
}

func (t *tracer) log(message string, attrs ...slog.Attr) {
	r := slog.NewRecord(time.Now(), slog.LevelDebug, message, 0)
	r.AddAttrs(attrs...)
	_ = t.to.Handle(context.Background(), r) // a log that cannot be written must not fail the request
}
