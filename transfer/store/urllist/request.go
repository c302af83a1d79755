package urllist

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// newTransport returns a transport that honors HTTPS_PROXY and SSL_CERT_FILE, and never
// decompresses responses.
func newTransport(concurrency int) *http.Transport {
	conns := max(concurrency, 1) + 8
	dialer := &net.Dialer{Timeout: dialTimeout, ControlContext: guardDial}
	return &http.Transport{
		Proxy: http.ProxyFromEnvironment, DialContext: wire.Spread(dialer), TLSHandshakeTimeout: dialTimeout,
		MaxIdleConns: conns, MaxIdleConnsPerHost: conns, MaxConnsPerHost: conns, IdleConnTimeout: poolTimeout,
		MaxResponseHeaderBytes: maxHeader, DisableCompression: true, ResponseHeaderTimeout: idleTimeout,
	}
}

// guard restricts the addresses that a request may connect to. A URL in the list may name any host
// except link-local addresses and metadata services, which expose the machine's cloud credentials.
// Redirects are controlled by the server, so they may lead to a private address only if the
// original host is private too.
type guard struct {
	publicOnly bool
	proxied    bool // the dialed address is that of a proxy
}

type guardKey struct{}

// addressError is the error for an address that the guard rejects.
type addressError struct {
	addr      netip.Addr
	linkLocal bool
}

// Error implements error.
func (e addressError) Error() string {
	if e.linkLocal {
		return fmt.Sprintf("refusing to connect to %s, which is a link-local address or a metadata service", e.addr)
	}
	return fmt.Sprintf("refusing to follow a redirect from a public server to the private address %s", e.addr)
}

// guardDial checks the resolved address just before a connection is made.
func guardDial(ctx context.Context, _, address string, _ syscall.RawConn) error {
	g, _ := ctx.Value(guardKey{}).(*guard)
	if g == nil || g.proxied {
		return nil
	}
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		return fmt.Errorf("dial %s: %w", address, err)
	}
	return g.check(at.Addr())
}

func (g *guard) check(addr netip.Addr) error {
	addr = addr.Unmap().WithZone("")
	switch {
	case addr.IsLinkLocalUnicast() || addr.IsUnspecified() || wire.IsMetadata(addr):
		return addressError{addr, true}
	case g.publicOnly && private(addr):
		return addressError{addr, false}
	}
	return nil
}

func private(addr netip.Addr) bool {
	shared := netip.MustParsePrefix("100.64.0.0/10") // RFC 6598
	return addr.IsPrivate() || addr.IsLoopback() || shared.Contains(addr)
}

// addresses resolves a host. It returns nil if the lookup fails, which is normal behind a proxy.
func addresses(ctx context.Context, host string) []netip.Addr {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{addr.Unmap()}
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil // the request itself will report any error
	}
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found
}

// get sends a request and follows redirects. The caller must close the response body, whose reads
// have an idle timeout.
func (s *Store) get(ctx context.Context, raw string, header http.Header) (*http.Response, error) {
	u, err := url.Parse(raw)
	if err != nil {
		return nil, &store.Error{Op: "get", Key: redactURL(raw), Class: store.Permanent, Err: errors.New("not a valid URL")}
	}
	first, g := u, &guard{}
	for hop := 0; ; hop++ {
		resp, err := s.sendPaced(ctx, u, func() (*http.Response, error) { return s.send(ctx, u, first, header, g) })
		if err != nil {
			return nil, s.requestError(ctx, raw, err)
		}
		next, err := redirect(resp)
		if err != nil || next == nil {
			if err != nil {
				discard(resp)
				return nil, s.requestError(ctx, raw, err)
			}
			return resp, nil
		}
		discard(resp)
		if hop == maxRedirects {
			return nil, s.requestError(ctx, raw, &rejectedError{fmt.Sprintf("more than %d redirects", maxRedirects)})
		}
		if g, err = checkRedirect(ctx, first, next); err != nil {
			return nil, s.requestError(ctx, raw, err)
		}
		u = next
	}
}

// rejectedError is a permanent error for a redirect, response or URL that we do not accept.
type rejectedError struct{ reason string }

// Error implements error.
func (e *rejectedError) Error() string { return e.reason }

// redirect returns the target of a redirect response, or nil if the response is not a redirect.
func redirect(resp *http.Response) (*url.URL, error) {
	switch resp.StatusCode {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
	default:
		return nil, nil
	}
	next, err := resp.Location()
	switch {
	case err != nil:
		return nil, &rejectedError{"redirect without a valid Location header"}
	case next.Scheme != "http" && next.Scheme != "https" || next.Hostname() == "":
		return nil, &rejectedError{"refusing to follow a redirect to a URL that is not http:// or https://"}
	case next.Scheme == "http" && resp.Request.URL.Scheme == "https":
		return nil, &rejectedError{"refusing to follow a redirect from https to http"}
	}
	next.User = nil
	return next, nil
}

// checkRedirect checks a redirect by resolving the host names, and returns the guard that checks
// the address again at dial time.
func checkRedirect(ctx context.Context, first, next *url.URL) (*guard, error) {
	g := &guard{publicOnly: true}
	if strings.EqualFold(first.Hostname(), next.Hostname()) || slices.ContainsFunc(addresses(ctx, first.Hostname()), private) {
		g.publicOnly = false
	}
	for _, addr := range addresses(ctx, next.Hostname()) {
		if err := g.check(addr); err != nil { // needed because a pooled connection skips the dial check
			return nil, err
		}
	}
	return g, nil
}

// send sends one request. It sends credentials only to the hosts in auth_host, and extra headers
// only to the host of the original URL.
func (s *Store) send(ctx context.Context, u, first *url.URL, header http.Header, g *guard) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	req, err := http.NewRequestWithContext(context.WithValue(ctx, guardKey{}, g), http.MethodGet, u.String(), nil)
	if err != nil {
		cancel(nil)
		return nil, &rejectedError{"not a valid URL"}
	}
	if proxy, err := s.transport.Proxy(req); err == nil && proxy != nil {
		g.proxied = true
		if addr, err := netip.ParseAddr(u.Hostname()); err == nil && g.check(addr) != nil {
			cancel(nil)
			return nil, g.check(addr)
		}
	}
	req.Header = header.Clone()
	req.Header.Set("Accept-Encoding", "identity")
	req.Header.Set("User-Agent", "brigade")
	if strings.EqualFold(u.Host, first.Host) {
		for name, values := range s.opts.headers {
			req.Header[name] = values
		}
	}
	if s.opts.isAuthHost(u) {
		maps.Copy(req.Header, *s.credentials.Load())
	}
	timer := time.AfterFunc(s.idle, func() { cancel(stalledError{s.idle}) })
	resp, err := s.client.Do(req)
	timer.Stop()
	if err != nil {
		if cause := context.Cause(ctx); cause != nil {
			err = cause
		}
		cancel(nil)
		return nil, err
	}
	resp.Body = &watchedBody{body: resp.Body, ctx: ctx, cancel: cancel, timer: timer, idle: s.idle}
	return resp, nil
}

// stalledError is the error for a request that exceeded the idle timeout.
type stalledError struct{ after time.Duration }

// Error implements error.
func (e stalledError) Error() string { return fmt.Sprintf("no data transferred for %v", e.after) }

// watchedBody cancels a request if a read of its response blocks for longer than idle. Time between
// reads does not count.
type watchedBody struct {
	body   io.ReadCloser
	ctx    context.Context
	cancel context.CancelCauseFunc
	timer  *time.Timer
	idle   time.Duration
}

// Read implements io.Reader.
func (w *watchedBody) Read(p []byte) (int, error) {
	w.timer.Reset(w.idle)
	n, err := w.body.Read(p)
	w.timer.Stop()
	if err != nil && !errors.Is(err, io.EOF) {
		if cause := context.Cause(w.ctx); cause != nil {
			err = cause
		}
	}
	return n, err
}

// Close ends the request.
func (w *watchedBody) Close() error {
	err := w.body.Close()
	w.timer.Stop()
	w.cancel(nil)
	return err
}

// discard closes a response. It drains a short body first, so that the connection can be reused.
func discard(resp *http.Response) {
	// Errors here only affect whether the connection is reused.
	if resp.ContentLength >= 0 && resp.ContentLength <= maxDrain {
		_, _ = io.CopyN(io.Discard, resp.Body, maxDrain)
	}
	_ = resp.Body.Close()
}
