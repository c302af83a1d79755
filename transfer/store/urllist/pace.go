package urllist

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// sendPaced calls send once the limits of the host of u allow it, and reports the response to them. The
// wait does not count toward the request's timeouts.
func (s *Store) sendPaced(ctx context.Context, u *url.URL, send func() (*http.Response, error)) (*http.Response, error) {
	pacer := store.HostPacerOf(ctx)
	if pacer == nil {
		return send()
	}
	if err := pacer.AwaitHost(ctx, u.Host); err != nil {
		return nil, err
	}
	sent := time.Now()
	resp, err := send()
	if err == nil {
		pacer.HostAnswered(u.Host, sent, resp.StatusCode, wire.RetryAfter(resp.Header, s.now()))
	}
	return resp, err
}
