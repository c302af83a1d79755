//go:build integration && nightly

package watch_test

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestMinIOCutoverAfterACutStream(t *testing.T) {
	for _, c := range []struct {
		name              string
		strict, histories bool
	}{{"one bucket", false, false}, {"strict", true, false}, {"all buckets and versions", false, true}} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s, src := newScenario(t), servers.StartMinIO(t)
			s.histories = c.histories
			stream := startStreamProxy(t, src, s.faults)
			s.start(src, servers.StartMinIO(t), stream.url, true)
			s.followEvents("minio")
			if c.histories {
				s.addBucket("created-later", account.Enabled)
				s.followEvents("minio")
			}

			s.faults.enabled.Store(true)
			must(t, s.src.changeDuring(t.Context(), func() {
				s.killLeader()
				s.startNodes()
				s.awaitJob("the job has no gap", func(j *client.Job) bool { return j.Watch.Gap == nil })
				stream.cut()
			}))
			s.awaitJob("the status shows the outage", func(j *client.Job) bool { return !j.Watch.InSync && j.Watch.Gap != nil })
			s.closeGap(stream.restore)
			s.cutOver(c.strict)
		})
	}
}

// forwardTo returns a proxy that keeps the Host header, so that signatures stay valid.
func forwardTo(s *servers.S3Server) *httputil.ReverseProxy {
	return &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(s.URL, "://")
		},
		Transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true},
		ErrorLog:  log.New(io.Discard, "", 0),
	}
}

// serve runs a server until the test ends, and returns its URL.
func serve(t *testing.T, h http.HandlerFunc) string {
	server := httptest.NewServer(h)
	t.Cleanup(func() { server.Config.Close() }) // server.Close would wait for the streams
	return server.URL
}

// streamProxy is a proxy for MinIO that applies faults to its notification streams.
type streamProxy struct {
	url string
	cut context.CancelFunc // ends all streams, and fails new ones until restore is called

	mu     sync.Mutex
	intact context.Context
}

func startStreamProxy(t *testing.T, s *servers.S3Server, faults *eventFaults) *streamProxy {
	p, plain, faulty := &streamProxy{}, forwardTo(s), forwardTo(s)
	faulty.ModifyResponse = func(resp *http.Response) error {
		resp.Body = &faultyStream{Closer: resp.Body, lines: bufio.NewReader(resp.Body), faults: faults}
		return nil
	}
	p.restore()
	p.url = serve(t, func(w http.ResponseWriter, r *http.Request) {
		if !r.URL.Query().Has("events") {
			plain.ServeHTTP(w, r)
			return
		}
		p.mu.Lock()
		ctx, cancel := context.WithCancel(p.intact)
		p.mu.Unlock()
		defer cancel()
		context.AfterFunc(r.Context(), cancel)
		faulty.ServeHTTP(w, r.WithContext(ctx))
		panic(http.ErrAbortHandler) // breaks the connection
	})
	return p
}

func (p *streamProxy) restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.intact, p.cut = context.WithCancel(context.Background())
}

// faultyStream applies faults to the lines of a stream, except for its pings.
type faultyStream struct {
	io.Closer
	lines  *bufio.Reader
	faults *eventFaults
	ready  bytes.Buffer
}

func (s *faultyStream) Read(p []byte) (int, error) {
	for s.ready.Len() == 0 {
		line, err := s.lines.ReadBytes('\n')
		if err != nil {
			return 0, err
		}
		if bytes.Contains(line, []byte("eventName")) {
			line = bytes.Join(s.faults.apply(line), nil)
		}
		s.ready.Write(line)
	}
	return s.ready.Read(p)
}
