//go:build integration && linux

package gate

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
)

// eventProxy is a proxy between Brigade and MinIO that can break the open event streams. Other
// requests, and streams that are opened later, are not affected.
type eventProxy struct {
	url string

	mu      sync.Mutex
	streams []*eventStream
}

// eventStream is a response body that discards its data while it is muted.
type eventStream struct {
	io.ReadCloser
	muted atomic.Bool
}

func (s *eventStream) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	if s.muted.Load() {
		return 0, err
	}
	return n, err
}

func startEventProxy(t *testing.T, server string) *eventProxy {
	t.Helper()
	target, err := url.Parse(server)
	must(t, err)
	p := &eventProxy{}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{MaxIdleConnsPerHost: 32, DisableCompression: true}
	proxy.ErrorLog = log.New(io.Discard, "", 0)
	proxy.ModifyResponse = func(resp *http.Response) error {
		if resp.Request.URL.Query().Has("events") {
			stream := &eventStream{ReadCloser: resp.Body}
			resp.Body = stream
			p.mu.Lock()
			defer p.mu.Unlock()
			p.streams = append(p.streams, stream)
		}
		return nil
	}
	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	p.url = front.URL
	return p
}

func (p *eventProxy) each(t *testing.T, f func(*eventStream)) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.streams) == 0 {
		t.Fatal("Brigade has opened no event stream")
	}
	for _, stream := range p.streams {
		f(stream)
	}
}
