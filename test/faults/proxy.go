// Package faults implements a proxy for an S3 server that counts requests and injects server and
// network faults. Bodies are streamed, and the Host header is forwarded unchanged so that
// signatures stay valid.
package faults

import (
	"context"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/bucketbrigade/brigade/test/s3op"
)

// Target is the server behind a proxy. The proxy needs its own credentials to damage objects after
// they are written.
type Target struct {
	URL, Region, AccessKey, SecretKey string
}

// Proxy is a running proxy.
type Proxy struct {
	URL            string // http://127.0.0.1:PORT
	CertificatePEM []byte // set by StartTLS; a client must trust it to connect

	forward *httputil.ReverseProxy
	client  *s3.Client

	mu      sync.Mutex
	rules   []*Rule
	seen    map[s3op.Operation]int
	keys    map[opKey]int
	body    int64 // total bytes of request bodies
	writes  int   // requests other than GET and HEAD
	changed chan struct{}

	inFlight, peakInFlight int // guarded by mu
}

type opKey struct {
	op  s3op.Operation
	key string
}

// Start runs a proxy until the test ends.
func Start(t testing.TB, target Target) *Proxy {
	t.Helper()
	p, err := newProxy(target)
	if err != nil {
		t.Fatalf("start proxy: %v", err)
	}
	server := newServer(t, p)
	server.Start()
	p.URL = server.URL
	return p
}

// newServer returns an unstarted server that is closed when the test ends. Closing it cancels the
// requests that a fault is holding. Closing their connections is not enough, because net/http does
// not notice that while a request's body is unread.
func newServer(t testing.TB, p *Proxy) *httptest.Server {
	ctx, cancel := context.WithCancel(context.Background())
	server := httptest.NewUnstartedServer(p)
	server.Config.ErrorLog = quiet()
	server.Config.BaseContext = func(net.Listener) context.Context { return ctx }
	t.Cleanup(func() {
		cancel()
		server.CloseClientConnections()
		server.Close()
	})
	return server
}

// StartTLS is like Start but serves TLS with a certificate that clients do not trust by default.
func StartTLS(t testing.TB, target Target) *Proxy {
	t.Helper()
	p, err := newProxy(target)
	if err != nil {
		t.Fatalf("start proxy: %v", err)
	}
	server := newServer(t, p)
	server.StartTLS()
	p.URL = server.URL
	p.CertificatePEM = pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	return p
}

func newProxy(target Target) (*Proxy, error) {
	u, err := url.Parse(target.URL)
	if err != nil {
		return nil, fmt.Errorf("parse target: %w", err)
	}
	p := &Proxy{seen: map[s3op.Operation]int{}, keys: map[opKey]int{}, changed: make(chan struct{})}
	p.client = s3.New(s3.Options{
		BaseEndpoint: aws.String(target.URL), Region: target.Region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(target.AccessKey, target.SecretKey, ""),
	})
	p.forward = &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = u.Scheme, u.Host
			r.Out.URL.RawQuery = r.In.URL.RawQuery
			r.Out.Host = r.In.Host
		},
		// Reuse connections to the target, and do not decompress its responses.
		Transport:     &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true, DialContext: (&net.Dialer{}).DialContext},
		FlushInterval: -1,
		ErrorLog:      quiet(),
		ErrorHandler:  func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
	return p, nil
}

// Add appends a rule. The first rule that matches a request applies.
func (p *Proxy) Add(r Rule) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rules = append(p.rules, &r)
}

// Clear removes all rules.
func (p *Proxy) Clear() { p.Replace() }

// Replace atomically replaces all rules.
func (p *Proxy) Replace(rules ...Rule) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rules = nil
	for _, r := range rules {
		p.rules = append(p.rules, &r)
	}
}

// Count returns the number of requests for an operation, regardless of their outcome.
func (p *Proxy) Count(op s3op.Operation) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.seen[op]
}

// Counts returns the number of requests for each operation.
func (p *Proxy) Counts() map[s3op.Operation]int {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := map[s3op.Operation]int{}
	for op, n := range p.seen {
		c[op] = n
	}
	return c
}

// Writes returns the number of requests that could change the server, which are all but GET and
// HEAD.
func (p *Proxy) Writes() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.writes
}

// KeyCount returns the number of requests for an operation on one key, in any bucket.
func (p *Proxy) KeyCount(op s3op.Operation, key string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.keys[opKey{op, key}]
}

// BodyBytes returns the total number of request body bytes read so far.
func (p *Proxy) BodyBytes() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.body
}

// InFlight returns the number of requests that the proxy is handling, and the highest number so far.
func (p *Proxy) InFlight() (now, peak int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.inFlight, p.peakInFlight
}

func (p *Proxy) countInFlight(n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.inFlight += n
	p.peakInFlight = max(p.peakInFlight, p.inFlight)
}

// Wait blocks until the proxy has received n requests for an operation.
func (p *Proxy) Wait(ctx context.Context, op s3op.Operation, n int) error {
	return p.waitFor(ctx, func() bool { return p.seen[op] >= n })
}

// WaitBody blocks until the proxy has read n bytes of request bodies.
func (p *Proxy) WaitBody(ctx context.Context, n int64) error {
	return p.waitFor(ctx, func() bool { return p.body >= n })
}

// waitFor blocks until holds returns true. It calls holds with p.mu held.
func (p *Proxy) waitFor(ctx context.Context, holds func() bool) error {
	for {
		p.mu.Lock()
		ok, changed := holds(), p.changed
		p.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("wait for requests at the proxy: %w", context.Cause(ctx))
		}
	}
}

// news wakes all waiters. The caller must hold p.mu.
func (p *Proxy) news() {
	close(p.changed)
	p.changed = make(chan struct{})
}

// ServeHTTP forwards a request and applies the fault of the first matching rule.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	all := s3op.Expand(r)
	q, rule := all[0], p.note(r.Method, all)
	p.countInFlight(1)
	defer p.countInFlight(-1)
	r.Body = &countingBody{ReadCloser: r.Body, proxy: p}
	if rule == nil {
		p.forward.ServeHTTP(w, r)
		return
	}
	p.apply(w, r, q, &rule.Fault)
}

// note counts a request and returns the first matching rule, or nil. Each key of a DeleteObjects
// request also counts and matches as a DeleteObject request.
func (p *Proxy) note(method string, all []s3op.Request) *Rule {
	p.mu.Lock()
	defer p.mu.Unlock()
	if method != http.MethodGet && method != http.MethodHead {
		p.writes++
	}
	for _, q := range all {
		p.seen[q.Op]++
		p.keys[opKey{q.Op, q.Key}]++
	}
	p.news()
	for _, r := range p.rules {
		if slices.ContainsFunc(all, r.take) {
			return r
		}
	}
	return nil
}

// countingBody counts the bytes read from a request body.
type countingBody struct {
	io.ReadCloser
	proxy *Proxy
}

// Read implements io.Reader.
func (b *countingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n > 0 {
		b.proxy.mu.Lock()
		b.proxy.body += int64(n)
		b.proxy.news()
		b.proxy.mu.Unlock()
	}
	return n, err
}

// quiet returns a logger that discards its output, because the proxy breaks connections on purpose.
func quiet() *log.Logger { return log.New(io.Discard, "", 0) }

// errCut is returned by a body that a fault truncates.
var errCut = errors.New("cut by a fault")
