package store

import (
	"context"
	"net/http"
	"sync/atomic"
)

// Receipt records whether a request that changes a store may still be on its way, for example in a gateway. The
// result of a call does not show that, because a store may repeat a request in another form, or take an error
// for success. The zero value is ready for use.
type Receipt struct{ unanswered atomic.Bool }

type receiptKey struct{}

// Watch returns a context whose requests are recorded in r.
func (r *Receipt) Watch(ctx context.Context) context.Context {
	return context.WithValue(ctx, receiptKey{}, r)
}

// Unanswered reports whether any such request got no final response.
func (r *Receipt) Unanswered() bool { return r.unanswered.Load() }

// NoteResponse records the response to a request in the context's Receipt, if it has one. resp is nil if there
// was none.
func NoteResponse(ctx context.Context, method string, resp *http.Response) {
	if method == http.MethodGet || method == http.MethodHead || resp != nil && isFinal(resp) {
		return
	}
	if r, ok := ctx.Value(receiptKey{}).(*Receipt); ok {
		r.unanswered.Store(true)
	}
}

// isFinal reports whether resp shows that its request has ended. It does not if a gateway has only
// stopped waiting for the server, or has queued the request (RFC 9110, section 15.3.3).
func isFinal(resp *http.Response) bool {
	switch resp.StatusCode {
	case http.StatusAccepted:
		// Azure uses this status for a completed deletion:
		// https://learn.microsoft.com/en-us/rest/api/storageservices/delete-blob
		return resp.Header.Get("X-Ms-Request-Id") != ""
	case http.StatusRequestTimeout, http.StatusBadGateway:
		return false
	}
	return resp.StatusCode < http.StatusGatewayTimeout
}
