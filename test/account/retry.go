package account

import (
	"bytes"
	"errors"
	"io"
	"net/http"
	"time"
)

const (
	maxAttempts = 4
	retryPause  = 100 * time.Millisecond // before the second attempt; it triples for each further one
)

// retryingTransport repeats the requests that a real server may fail on a busy machine.
type retryingTransport struct{ inner http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t retryingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	var body []byte
	if req.Body != nil {
		var err error
		body, err = io.ReadAll(req.Body)
		if err := errors.Join(err, req.Body.Close()); err != nil {
			return nil, err
		}
	}
	for attempt, pause := 1, retryPause; ; attempt, pause = attempt+1, 3*pause {
		next := req.Clone(req.Context())
		next.Body = http.NoBody
		if len(body) > 0 {
			next.Body = io.NopCloser(bytes.NewReader(body))
		}
		resp, err := t.inner.RoundTrip(next)
		if attempt == maxAttempts || req.Context().Err() != nil || !isRetryable(req.Method, resp) {
			return resp, err
		}
		if resp != nil {
			resp.Body.Close()
		}
		time.Sleep(pause)
	}
}

// isRetryable reports whether a request may be repeated after resp, which is nil if none arrived.
func isRetryable(method string, resp *http.Response) bool {
	if resp != nil && resp.StatusCode == http.StatusServiceUnavailable {
		return true
	}
	isRead := method == http.MethodGet || method == http.MethodHead
	return isRead && (resp == nil || resp.StatusCode == http.StatusInternalServerError)
}
