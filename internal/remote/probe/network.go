package probe

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/message"
	"github.com/bucketbrigade/brigade/internal/remote"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// maxSkew is the largest clock difference that passes without a warning.
const maxSkew = time.Minute

// attempt records how far one HTTP request got.
type attempt struct {
	url   *url.URL // the scheme and host
	proxy *url.URL // nil for a direct connection

	lookupStarted bool
	addresses     []string // the result of the lookup
	dialed        bool     // a TCP connection was attempted
	connectedTo   string
	tlsStarted    bool
	ready         bool                 // the connection was ready for the request
	tls           *tls.ConnectionState // the state of the handshake with the endpoint

	status int
	skew   *time.Duration // how far the server's clock is ahead; nil if it sent no time
	err    error
}

// recorder observes the requests of one operation.
type recorder struct {
	mu       sync.Mutex // net/http may call a trace after the request has returned
	attempts []*attempt
}

// intercept implements wire.Interceptor.
func (r *recorder) intercept(req *http.Request, proxy *url.URL, next http.RoundTripper) (*http.Response, error) {
	a := &attempt{url: &url.URL{Scheme: req.URL.Scheme, Host: req.URL.Host}, proxy: proxy}
	resp, err := next.RoundTrip(req.WithContext(httptrace.WithClientTrace(req.Context(), r.trace(a))))
	r.update(func() {
		r.attempts, a.err = append(r.attempts, a), err
		if err != nil {
			return
		}
		a.status = resp.StatusCode
		if date := wire.Date(resp.Header.Get("Date")); !date.IsZero() {
			a.skew = new(time.Until(date))
		}
	})
	return resp, err
}

func (r *recorder) update(change func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change()
}

func (r *recorder) trace(a *attempt) *httptrace.ClientTrace {
	return &httptrace.ClientTrace{
		DNSStart: func(httptrace.DNSStartInfo) { r.update(func() { a.lookupStarted = true }) },
		DNSDone: func(info httptrace.DNSDoneInfo) {
			for _, addr := range info.Addrs {
				r.update(func() { a.addresses = append(a.addresses, addr.String()) })
			}
		},
		ConnectStart: func(_, _ string) { r.update(func() { a.dialed = true }) },
		ConnectDone: func(_, addr string, err error) {
			if err == nil {
				r.update(func() { a.connectedTo = addr })
			}
		},
		TLSHandshakeStart: func() { r.update(func() { a.tlsStarted = true }) },
		GotConn: func(info httptrace.GotConnInfo) {
			r.update(func() {
				a.ready, a.connectedTo = true, info.Conn.RemoteAddr().String()
				if c, ok := info.Conn.(*tls.Conn); ok {
					a.tls = new(c.ConnectionState())
				}
			})
		},
	}
}

// decisive returns the request that explains an operation's result: the last one if the operation
// failed for lack of a response, and otherwise the first. ok is false if there was no request.
func (r *recorder) decisive(err error) (a attempt, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.attempts) == 0 {
		return attempt{}, false
	}
	if last := r.attempts[len(r.attempts)-1]; err != nil && last.err != nil && store.CodeOf(err) == "" {
		return *last, true
	}
	return *r.attempts[0], true
}

// contact runs the first operation on the store, and derives the checks from Settings to Clock from
// its requests. It returns whether those allow further checks, and the operation's error.
func (p *prober) contact(ctx context.Context, op func(context.Context) error) (reached bool, err error) {
	var r recorder
	err = p.call(wire.WithInterceptor(ctx, r.intercept), op)
	a, sent := r.decisive(err)
	switch {
	case ctx.Err() != nil:
		return false, err
	case !sent && err == nil:
		p.pass(Settings, &message.Message{Text: remote.Place(p.cfg.Location)})
		p.skip(message.New("probe.no_http", "the store does not use HTTP"), DNS, Connect, Proxy, TLS, Clock)
		return true, nil
	case !sent:
		p.failBeforeRequest(err)
		return false, err
	case a.err != nil && !a.lookupStarted && !a.dialed && !a.ready:
		p.fail(Settings, err, message.New("probe.check_endpoint", "check the endpoint"))
		return false, err
	}
	p.pass(Settings, &message.Message{Text: remote.Place(p.cfg.Location)})
	if a.proxy == nil {
		p.skip(message.New("probe.no_proxy", "no proxy is used"), Proxy)
	}
	return p.checkDNS(&a, err) && p.checkConnect(&a, err) && p.checkProxy(&a, err) &&
		p.checkTLS(ctx, &a, err) && p.checkClock(&a, err), err
}

// firstHop returns the URL of the proxy, or of the endpoint if there is no proxy.
func (a *attempt) firstHop() *url.URL {
	if a.proxy != nil {
		return a.proxy
	}
	return a.url
}

// peer describes the other end of the TCP connection.
func (a *attempt) peer() *message.Message {
	if a.proxy != nil {
		return message.New("probe.proxy", "%s (the proxy)", a.connectedTo)
	}
	return &message.Message{Text: a.connectedTo}
}

func (p *prober) checkDNS(a *attempt, err error) bool {
	host := a.firstHop().Hostname()
	_, notAddr := netip.ParseAddr(host)
	switch {
	case notAddr == nil:
		p.skip(message.New("probe.ip_address", "%s is an IP address", host), DNS)
	case len(a.addresses) > 0 || a.dialed || a.ready:
		p.pass(DNS, &message.Message{Text: strings.TrimSpace(host + " " + strings.Join(a.addresses, " "))})
	default:
		cause, _ := describe(err)
		fix := message.New("probe.check_dns", "check the host name %s and this machine's DNS settings", host)
		if a.proxy == nil && strings.HasPrefix(host, p.cfg.Location.Bucket+".") {
			fix = message.New("probe.path_style", "%s; if the server has no host names for buckets, set the option path_style=true", fix)
		}
		p.set(DNS, Failed, cause, fix)
		return false
	}
	return true
}

func (p *prober) checkConnect(a *attempt, err error) bool {
	cause, _ := describe(err)
	switch {
	case a.connectedTo == "" && a.proxy != nil:
		p.skip(message.New("probe.through_proxy", "the endpoint is reached through a proxy"), Connect)
		p.set(Proxy, Failed, cause, message.New("probe.check_proxy",
			"check that a proxy is running at %s, or set the remote's --proxy none", wire.Address(a.proxy)))
	case a.connectedTo == "":
		p.set(Connect, Failed, cause, message.New("probe.check_server",
			"check that the server is running at %s and that no firewall blocks it; if this network requires a proxy, set the remote's --proxy", wire.Address(a.url)))
	case a.ready && a.err != nil && a.url.Scheme == "https" && store.ClassOf(err) != store.Misconfigured:
		p.set(Connect, Failed, cause, message.New("probe.bad_response",
			"the server accepted the connection but sent no valid response; check the endpoint"))
	default:
		if a.err == nil || a.url.Scheme == "https" { // otherwise checkPlainHTTP decides
			p.pass(Connect, a.peer())
		}
		return true
	}
	return false
}

func (p *prober) checkProxy(a *attempt, err error) bool {
	if a.proxy == nil {
		return true
	}
	// For plain HTTP, a proxy reports its own failures as responses.
	fromProxy := a.status == http.StatusProxyAuthRequired ||
		a.url.Scheme == "http" && store.CodeOf(err) == "" && (a.status == http.StatusBadGateway || a.status == http.StatusGatewayTimeout)
	if fromProxy || a.err != nil && (wire.IsProxyFailure(a.err) || !a.ready && !a.tlsStarted) {
		p.fail(Proxy, err, message.New("probe.proxy_failed", "check the proxy's scheme and port, and that it can reach %s", wire.Address(a.url)))
		return false
	}
	detail := &message.Message{Text: a.proxy.Scheme + "://" + a.proxy.Host}
	if p.cfg.Connection.Proxy == "" {
		detail = message.New("probe.environment", "%s, from the environment", detail)
	}
	p.pass(Proxy, detail)
	return true
}

func (p *prober) checkTLS(ctx context.Context, a *attempt, err error) bool {
	if a.url.Scheme != "https" {
		return p.checkPlainHTTP(ctx, a, err)
	}
	if a.err != nil || a.tls == nil {
		p.fail(TLS, err, message.New("probe.check_tls", "check that the server uses TLS on this port"))
		return false
	}
	leaf := a.tls.PeerCertificates[0]
	trust := message.New("probe.issuer", "issued by %s, valid until %s", leaf.Issuer, leaf.NotAfter.Format(time.DateOnly))
	if p.cfg.Connection.Fingerprint != "" {
		trust = message.New("probe.pinned", "matches the pinned fingerprint")
	}
	p.pass(TLS, message.New("probe.certificate", "%s, certificate %s", tls.VersionName(a.tls.Version), trust))
	return true
}

// checkPlainHTTP looks for the reason if a plain HTTP request got no proper response. A TLS server
// closes such a connection, or responds with status 400.
func (p *prober) checkPlainHTTP(ctx context.Context, a *attempt, err error) bool {
	suspect := a.err != nil || a.status == http.StatusBadRequest && store.CodeOf(err) == ""
	if suspect && p.speaksTLS(ctx, a.url) {
		p.pass(Connect, a.peer())
		p.set(TLS, Failed, message.New("probe.needs_tls", "the endpoint starts with http://, but the server uses TLS on this port"),
			message.New("probe.use_https", "use https://%s as the endpoint", wire.Address(a.url)))
		return false
	}
	p.skip(message.New("probe.plain_http", "the endpoint uses plain HTTP, which is not encrypted"), TLS)
	if a.err != nil {
		p.fail(Connect, err, message.New("probe.bad_response", "the server accepted the connection but sent no valid response; check the endpoint"))
	}
	return a.err == nil
}

// speaksTLS reports whether the server at a plain HTTP URL responds to a TLS handshake. Its request
// carries no credentials.
func (p *prober) speaksTLS(ctx context.Context, at *url.URL) bool {
	client, err := wire.ConnectTo(p.cfg)
	if err != nil {
		return false
	}
	defer client.Transport.CloseIdleConnections()
	err = p.call(ctx, func(ctx context.Context) error {
		req := wire.NewRequest(http.MethodHead, &url.URL{Scheme: "https", Host: wire.Address(at), Path: "/"}, http.Header{})
		resp, err := client.Send(ctx, req, client.Idle)
		if err == nil {
			wire.DrainAndClose(resp.Body)
		}
		return err
	})
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	op, _ := errors.AsType[*net.OpError](err)
	return err == nil || untrusted || op != nil && op.Op == "remote error"
}

func (p *prober) checkClock(a *attempt, err error) bool {
	fix := message.New("probe.set_clocks", "synchronize the clocks of this machine and the server, for example with NTP")
	cause := wire.CauseOf(err)
	rejected := cause == wire.CauseClock || cause == wire.CauseCorrected
	switch {
	case a.skew == nil && rejected:
		p.fail(Clock, err, fix)
	case a.skew == nil:
		p.skip(message.New("probe.no_time", "the server did not send its time"), Clock)
	case rejected:
		p.set(Clock, Failed, describeSkew(*a.skew), fix)
	case a.skew.Abs() > maxSkew:
		p.set(Clock, Warning, describeSkew(*a.skew), fix)
	default:
		p.pass(Clock, message.New("probe.clock_ok", "within a minute of the server's"))
	}
	return !rejected
}

func describeSkew(serverAhead time.Duration) *message.Message {
	relation := message.New("probe.behind", "behind")
	if serverAhead < 0 {
		relation = message.New("probe.ahead", "ahead of")
	}
	return message.New("probe.skew", "this machine's clock is %v %s the server's", serverAhead.Abs().Round(time.Second), relation)
}
