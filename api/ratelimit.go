package api

import (
	"cmp"
	"log/slog"
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
)

// Request rate limits. Each is a burst size and the interval at which the burst refills by one
// request.
const (
	failureBurst    = 10 // requests without a valid token, per address
	failureInterval = 2 * time.Second
	callBurst       = 1000 // per token
	callInterval    = 2 * time.Millisecond
	probeBurst      = 100 // requests to /healthz and /readyz, per address
	probeInterval   = 20 * time.Millisecond
)

// Limits on concurrent connections.
const (
	maxConnections           = 1024
	maxConnectionsPerAddress = 256
)

// tooManyRequests sets the Retry-After header and returns a 429 problem.
func tooManyRequests(w http.ResponseWriter, after, format string, args ...any) *client.Problem {
	w.Header().Set("Retry-After", after)
	return problemf(http.StatusTooManyRequests, client.CodeTooMany, "too many requests", format, args...)
}

// rateLimiter is the middleware that limits the request rate of each caller.
type rateLimiter struct {
	calls  *rateLimiters // by token
	probes *rateLimiters // by network, for the routes that need no token
	out    *responder
	now    func() time.Time
	log    *slog.Logger
}

// wrap passes on the requests that are within their caller's limit.
func (l *rateLimiter) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := callerOf(r.Context())
		if job, _ := submissionTarget(r); r.Method == http.MethodPost && c.maySubmit(job) {
			next.ServeHTTP(w, r) // The intake has its own limit.
			return
		}
		if err := l.admit(w, c); err != nil {
			l.out.fail(w, r, err)
			return
		}
		l.log.Debug("request", "method", r.Method, "path", wire.Sanitize(r.URL.Path, wire.MaxEcho), "by", c)
		next.ServeHTTP(w, r)
	})
}

// admit returns an error if the caller has exceeded its rate limit. Anonymous callers are limited
// by address.
func (l *rateLimiter) admit(w http.ResponseWriter, c Caller) error {
	if c.Name == "" {
		if allowed, _ := l.probes.Allow(networkOf(c.From).String(), l.now()); !allowed {
			return tooManyRequests(w, "1", "too many requests from this address")
		}
		return nil
	}
	allowed, shouldLog := l.calls.Allow(cmp.Or(c.Token, c.Name), l.now())
	if allowed {
		return nil
	}
	if shouldLog {
		l.log.Warn("token exceeded the request rate limit", "by", c)
	}
	return tooManyRequests(w, "1", "too many requests with token %s; instead of polling, use the index and wait parameters or /v1/events", c.Name)
}
