package wire

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"os"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/fsutil"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/http1"
)

// Timeouts and size limits. There is no timeout for a whole request, because a large body may take
// long on a slow network. Only inactivity is an error.
const (
	DialTimeout   = 20 * time.Second
	keepAlive     = 30 * time.Second
	tlsTimeout    = 20 * time.Second
	idleTimeout   = 60 * time.Second // maximum time without sending or receiving data
	slowTimeout   = 10 * time.Minute // idleTimeout for server-side copies and assembly
	poolTimeout   = 90 * time.Second // how long an idle connection is kept
	MaxResponse   = 64 << 20         // maximum bytes in a response other than object content
	maxDrain      = 256 << 10        // bytes to drain so that a connection can be reused
	maxHeaderSize = 1 << 20
)

// Tune configures a transport's connection pool, buffers and timeouts for the given number of
// concurrent requests.
func Tune(t *http.Transport, concurrency int) {
	conns := max(concurrency, 1) + 8 // leave room for listings and other background requests
	t.MaxIdleConns, t.MaxIdleConnsPerHost, t.MaxConnsPerHost = conns, conns, conns
	t.IdleConnTimeout = poolTimeout
	t.TLSHandshakeTimeout = tlsTimeout
	t.MaxResponseHeaderBytes = maxHeaderSize
	t.DisableCompression = true
	// Keep the buffers small, because there may be a thousand connections. A small request still
	// fits in one write, and large reads bypass the buffer.
	t.WriteBufferSize, t.ReadBufferSize = smallBody+2<<10, 6<<10
	// Disable HTTP/2, which would multiplex all requests over a single connection.
	t.ForceAttemptHTTP2 = false
	t.TLSNextProto = map[string]func(string, *tls.Conn) http.RoundTripper{}
}

// NewTransport returns a tuned transport that uses the proxy in the environment. It trusts the
// system's root certificates (see SSL_CERT_FILE) and those in the file named by AWS_CA_BUNDLE.
func NewTransport(concurrency int) (*http.Transport, error) {
	var roots *x509.CertPool // nil makes crypto/tls load the system roots on first use
	if bundle := os.Getenv("AWS_CA_BUNDLE"); bundle != "" {
		pem, err := fsutil.ReadLimited(bundle, maxCABundle)
		if err != nil {
			return nil, fmt.Errorf("AWS_CA_BUNDLE: %w", err)
		}
		if roots, err = x509.SystemCertPool(); err != nil {
			roots = x509.NewCertPool() // trust only the bundle
		}
		if !roots.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("AWS_CA_BUNDLE: %s contains no certificates", bundle)
		}
	}
	t := &http.Transport{
		Proxy:           http.ProxyFromEnvironment,
		DialContext:     DialStore,
		TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12},
	}
	Tune(t, concurrency)
	return t, nil
}

// Client sends requests over one connection pool, and cancels those that stall.
type Client struct {
	Endpoint  string // the value of store.Config.Endpoint
	Transport *http.Transport
	Idle      time.Duration // the idle timeout
	Slow      time.Duration // the idle timeout for server-side copies and assembly

	Diagnostics store.Diagnostics

	direct *http1.Transport // see SendDirectly; nil if all requests go to Transport

	connection *store.Connection // the settings that Transport obeys; nil if there are none

	watch *keyWatch // see WatchKeys; may be nil

	hasViews atomic.Bool // set once the store has returned a view of one version
}

// NewClient returns a Client that uses t. It modifies t so that closing a connection sends a TCP
// reset; see conn.
func NewClient(t *http.Transport) *Client {
	t.DialContext = dialer(t.DialContext)
	return &Client{Transport: t, Idle: idleTimeout, Slow: slowTimeout}
}

// SendDirectly makes the client send requests with package http1, which takes less CPU time. It must
// be called before the first request, and the client's transport must come from NewTransport.
// Proxy settings still apply.
func (c *Client) SendDirectly() { c.direct = http1.New(c.Transport) }

// Preconnect is http1.Transport.Preconnect. It does nothing unless the client sends directly.
func (c *Client) Preconnect(ctx context.Context, wanted int) {
	if c.direct != nil {
		c.direct.Preconnect(ctx, wanted)
	}
}

// CloseIdleConnections closes all of the client's idle connections.
func (c *Client) CloseIdleConnections() {
	if c.direct != nil {
		c.direct.CloseIdleConnections()
		return
	}
	c.Transport.CloseIdleConnections()
}

// Stalled is the error for a request that made no progress for the duration After. After is 0 if
// the request was canceled because its server was found to be unresponsive.
type Stalled struct{ After time.Duration }

// Error implements error.
func (e Stalled) Error() string {
	if e.After == 0 {
		return "the server is not responding"
	}
	return fmt.Sprintf("no data transferred for %v", e.After)
}

// Timeout implements net.Error. It always returns true.
func (e Stalled) Timeout() bool { return true }

// Temporary implements net.Error. It always returns true.
func (e Stalled) Temporary() bool { return true }

// Send sends a request, and cancels it if it makes no progress for limit. Reads of the response
// body have the idle timeout. Only a redirect to the same URL is followed.
func (c *Client) Send(ctx context.Context, req *http.Request, limit time.Duration) (*http.Response, error) {
	resp, err := c.sendOnce(ctx, req, limit)
	if err != nil || resp.StatusCode/100 != 3 {
		return resp, err
	}
	return c.resend(ctx, req, resp, limit)
}

func (c *Client) sendOnce(ctx context.Context, req *http.Request, limit time.Duration) (*http.Response, error) {
	sent := false
	defer func() {
		if !sent && req.Body != nil {
			// Close the body as net/http would, because its owner is waiting for Close.
			_ = req.Body.Close()
		}
	}()
	if err := checkHost(ctx, req.URL.Hostname()); err != nil {
		return nil, err
	}
	return store.Paced(ctx, c.Endpoint, func() (*http.Response, error) {
		return c.sendInScope(ctx, req, func() (*http.Response, error) {
			sent = true
			resp, err := c.send(ctx, req, limit)
			store.NoteResponse(ctx, req.Method, resp)
			return resp, err
		})
	})
}

func (c *Client) send(ctx context.Context, req *http.Request, limit time.Duration) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &watchdog{limit: limit, ctx: ctx, cancel: cancel, flights: store.FlightsOf(ctx)}
	w.timer = time.AfterFunc(limit, w.expire)
	w.landed = w.flights.Begin(req.URL.Host, w.abort)
	if req.Body != nil && req.Body != http.NoBody {
		var ready int64
		if req.GetBody != nil {
			ready = req.ContentLength
		}
		if req.GetBody == nil || ready > smallBody {
			req.Body = &watchedRequest{ReadCloser: req.Body, w: w, ready: ready, began: time.Now()}
		}
		if req.URL.Scheme == "https" {
			ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: w.gotConn})
		}
	}
	req = req.WithContext(ctx)
	resp, err := c.roundTrip(req)
	w.timer.Stop()
	if err != nil {
		err = w.explain(err)
		w.end()
		return nil, err
	}
	w.gotResponse()
	if resp.Body == http.NoBody {
		w.end()
	} else {
		resp.Body = &watchedResponse{resp.Body, w, c.Idle}
	}
	if mayHideError(req, resp) {
		exposeError(resp)
	}
	redactResponse(req, resp)
	return resp, nil
}

// Exchange sends a request whose body is content, which may be nil. It returns exactly one of three
// results: a response with a status below 300, an error response, or an error. It does not return
// until net/http has released the content. If content is not nil, the response body has already
// been drained and closed.
func (c *Client) Exchange(ctx context.Context, req *http.Request, content *Payload, limit time.Duration) (*http.Response, *ResponseError, error) {
	resp, err := c.Send(content.traced(ctx), req, limit)
	if err == nil && content != nil && resp.StatusCode < 300 {
		DrainAndClose(resp.Body)
	}
	return c.finish(ctx, req, resp, content, err)
}

// finish completes an exchange, and shows its outcome to the Keys that signed the request.
func (c *Client) finish(ctx context.Context, req *http.Request, resp *http.Response, content *Payload, err error) (*http.Response, *ResponseError, error) {
	resp, refused, err := finishExchange(resp, content, err)
	if err != nil {
		return resp, refused, err
	}
	if err := c.watch.review(ctx, req, refused); err != nil {
		return nil, nil, err
	}
	return resp, refused, nil
}

// ExchangeRead is like Exchange, but also reads and returns the response body, which is limited to
// MaxResponse bytes.
func (c *Client) ExchangeRead(ctx context.Context, req *http.Request, content *Payload, limit time.Duration) (*http.Response, []byte, *ResponseError, error) {
	resp, err := c.Send(content.traced(ctx), req, limit)
	var data []byte
	if err == nil && resp.StatusCode < 300 {
		data, err = ReadDocument(resp)
	}
	resp, refused, err := c.finish(ctx, req, resp, content, err)
	return resp, data, refused, err
}

// finishExchange reads an error response and waits until the content, if any, is released. A failure
// to read the content takes precedence, because the server then did not receive all of it.
func finishExchange(resp *http.Response, content *Payload, err error) (*http.Response, *ResponseError, error) {
	var refused *ResponseError
	if err == nil && resp.StatusCode >= 300 {
		resp, refused = nil, ReadResponseError(resp)
	}
	if content != nil {
		err = cmp.Or(content.Wait(), err)
	}
	if err != nil {
		return nil, nil, err
	}
	return resp, refused, nil
}

// watchdog cancels a request that makes no progress.
type watchdog struct {
	limit   time.Duration // the idle timeout until the response starts
	ctx     context.Context
	timer   *time.Timer
	cancel  context.CancelCauseFunc
	stalled atomic.Bool
	flights *store.Flights       // may be nil
	landed  func()               // unregisters the request from store.Flights
	conn    atomic.Pointer[conn] // the upload's connection; set only for TLS
}

// sending records that the next piece of the request body is about to be sent.
func (w *watchdog) sending() {
	w.timer.Reset(w.limit)
	w.flights.Sent()
}

func (w *watchdog) expire() {
	w.stalled.Store(true)
	w.cancel(Stalled{w.limit})
}

// end releases the resources of a request that has finished.
func (w *watchdog) end() {
	w.landed()
	w.cancel(nil)
}

// abort cancels the request early, because its server has been found to be unresponsive.
func (w *watchdog) abort() {
	w.stalled.Store(true)
	w.cancel(Stalled{})
}

// explain replaces a cancellation error that the watchdog caused with a Stalled error.
func (w *watchdog) explain(err error) error {
	if err == nil || err == io.EOF || !w.stalled.Load() {
		return err
	}
	if why, ok := errors.AsType[Stalled](context.Cause(w.ctx)); ok {
		return why
	}
	return err
}

// watchedRequest wraps a request body and resets the watchdog after each read. The watchdog is
// paused during the read itself, because a stalled source is not the destination's fault.
type watchedRequest struct {
	io.ReadCloser
	w     *watchdog
	ready int64 // the size of an in-memory body; 0 for a stream
	read  int64
	began time.Time
}

// Read implements io.Reader.
func (b *watchedRequest) Read(p []byte) (int, error) {
	b.w.timer.Stop()
	to := b.w.conn.Load()
	n, err := b.ReadCloser.Read(p)
	b.read += int64(n)
	if b.ready > 0 && to != nil {
		// The last chunk flushes the batch.
		to.corked.Store(isFast(b.read, b.began) && b.read < b.ready && err == nil)
	}
	if err != nil && err != io.EOF {
		b.w.cancel(err) // makes the connection end with a reset rather than cleanly
		return n, err
	}
	b.w.sending()
	return n, err
}

// watchedResponse applies the idle timeout to each read of a response body. Time between reads does
// not count.
type watchedResponse struct {
	io.ReadCloser
	w    *watchdog
	idle time.Duration
}

// Read implements io.Reader.
func (b *watchedResponse) Read(p []byte) (int, error) {
	b.w.timer.Reset(b.idle)
	n, err := b.ReadCloser.Read(p)
	b.w.timer.Stop()
	return n, b.w.explain(err)
}

// Close ends the request.
func (b *watchedResponse) Close() error {
	err := b.ReadCloser.Close()
	b.w.timer.Stop()
	b.w.end()
	return err
}

// Bounded returns a reader that fails once MaxResponse bytes of body have been read.
func Bounded(body io.ReadCloser) io.ReadCloser {
	return &boundedReader{ReadCloser: body, left: MaxResponse}
}

// boundedReader fails a response that exceeds a size limit.
type boundedReader struct {
	io.ReadCloser
	left int64
}

// Read implements io.Reader.
func (b *boundedReader) Read(p []byte) (int, error) {
	if b.left <= 0 {
		return 0, fmt.Errorf("the response is larger than %d bytes", int64(MaxResponse))
	}
	n, err := b.ReadCloser.Read(p[:min(int64(len(p)), b.left)])
	b.left -= int64(n)
	return n, err
}

// ReadDocument reads a response body of at most MaxResponse bytes, and closes it.
func ReadDocument(resp *http.Response) ([]byte, error) {
	var data bytes.Buffer
	err := readInto(&data, resp)
	return data.Bytes(), err
}

func readInto(data *bytes.Buffer, resp *http.Response) error {
	data.Grow(int(min(max(resp.ContentLength, 0)+bytes.MinRead, MaxResponse)))
	_, err := data.ReadFrom(Bounded(resp.Body))
	DrainAndClose(resp.Body)
	return err
}

// DrainAndClose reads the rest of a short response body, so that the connection can be reused, and
// closes it.
func DrainAndClose(body io.ReadCloser) {
	if body == http.NoBody {
		return
	}
	// Errors here only affect whether the connection is reused.
	_, _ = io.CopyN(io.Discard, body, maxDrain)
	_ = body.Close()
}

// Limits on files that environment variables name, in bytes.
const (
	maxCABundle  = 16 << 20
	maxTokenFile = 1 << 20
)
