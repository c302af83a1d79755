package wire

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// ConnectTo returns a Client with a new transport for the store that cfg describes.
func ConnectTo(cfg store.Config) (*Client, error) {
	t, err := NewTransport(cfg.Concurrency)
	if err != nil {
		return nil, misconfigured(err)
	}
	return NewStoreClient(t, cfg)
}

// NewStoreClient is like NewClient, but also applies the connection settings in cfg to t.
func NewStoreClient(t *http.Transport, cfg store.Config) (*Client, error) {
	if err := Configure(t, cfg.Connection); err != nil {
		return nil, err
	}
	ResumeSessions(t)
	c := NewClient(t)
	c.Endpoint, c.Diagnostics, c.connection = cfg.Endpoint, cfg.Diagnostics, &cfg.Connection
	return c, nil
}

// ResumeSessions makes t resume TLS sessions. It must be called after Configure. The cache belongs to
// one store, because a session stands for its trust and its certificate.
func ResumeSessions(t *http.Transport) {
	if t.TLSClientConfig == nil {
		t.TLSClientConfig = trusting(nil, "")
	}
	t.TLSClientConfig.ClientSessionCache = tls.NewLRUClientSessionCache(0)
}

func misconfigured(err error) error {
	return &store.Error{Op: "open", Class: store.Misconfigured, Err: err}
}

// Configure applies a store's connection settings to t, which must have a DialContext. The pin and
// the client certificate apply to every host other than a proxy, so t must not be used for token
// services or shared with another store.
func Configure(t *http.Transport, c store.Connection) error {
	if err := c.Validate(); err != nil {
		return misconfigured(err)
	}
	// Validate has checked these three.
	pin, _ := c.Pin()
	certificate, _ := c.Certificate()
	proxy, _ := c.ProxyURL()

	r := &route{transport: t, proxy: proxyFunc(c), pinned: pin != nil, guard: newProxyGuard(proxy != nil)}
	t.Proxy, t.OnProxyConnectResponse = r.proxyFor, checkTunnel
	if c.CA == "" && pin == nil && certificate == nil {
		return nil
	}
	r.proxyTLS = trusting(t.TLSClientConfig, c.CA)
	t.TLSClientConfig, t.DialTLSContext = r.proxyTLS.Clone(), r.dialTLS
	if certificate != nil {
		// Always present the certificate. With Config.Certificates, crypto/tls would send none to a
		// server that names other issuers, and the server's error would be misleading.
		t.TLSClientConfig.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return certificate, nil
		}
	}
	if pin != nil {
		t.TLSClientConfig.InsecureSkipVerify = true // VerifyConnection takes its place
		t.TLSClientConfig.VerifyConnection = func(state tls.ConnectionState) error {
			leaf := state.PeerCertificates[0].Raw // never empty in a client
			if sum := sha256.Sum256(leaf); !bytes.Equal(sum[:], pin) {
				return pinError{store.Fingerprint(leaf)}
			}
			return nil
		}
	}
	return nil
}

// trusting returns a copy of base, which may be nil, that also trusts the authorities in pem.
func trusting(base *tls.Config, pem string) *tls.Config {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if base != nil {
		config = base.Clone()
	}
	if pem == "" {
		return config
	}
	if config.RootCAs != nil {
		config.RootCAs = config.RootCAs.Clone()
	} else if roots, err := x509.SystemCertPool(); err == nil {
		config.RootCAs = roots
	} else {
		config.RootCAs = x509.NewCertPool()
	}
	config.RootCAs.AppendCertsFromPEM([]byte(pem))
	return config
}

// proxyFunc returns the function that selects a request's proxy.
func proxyFunc(c store.Connection) func(*http.Request) (*url.URL, error) {
	if c.Proxy == "" {
		return http.ProxyFromEnvironment
	}
	proxy, err := c.ProxyURL()
	return func(*http.Request) (*url.URL, error) { return proxy, err }
}

// route selects the proxy and the TLS configuration for the connections of one transport.
type route struct {
	transport *http.Transport
	proxy     func(*http.Request) (*url.URL, error)
	pinned    bool
	guard     *proxyGuard // nil checks nothing
	proxyTLS  *tls.Config // for HTTPS proxies, which get neither the pin nor the client certificate
	proxies   sync.Map    // the set of HTTPS proxies that proxyFor has returned, as "host:port"
}

// proxyFor implements http.Transport.Proxy, which is called before every request.
func (r *route) proxyFor(req *http.Request) (*url.URL, error) {
	if r.pinned && req.URL.Scheme != "https" {
		return nil, errPinWithoutTLS
	}
	proxy, err := r.proxy(req)
	if proxy == nil || err != nil {
		return nil, err
	}
	if err := r.guard.check(req.Context(), req.URL.Hostname()); err != nil {
		return nil, err
	}
	if proxy.Scheme == "https" {
		r.proxies.LoadOrStore(Address(proxy), true)
	}
	return proxy, nil
}

// dialTLS opens a TLS connection to the first hop, which is a proxy or the endpoint. Without it,
// net/http would use the endpoint's TLS configuration for an HTTPS proxy too.
func (r *route) dialTLS(ctx context.Context, network, addr string) (net.Conn, error) {
	config := r.transport.TLSClientConfig
	if _, isProxy := r.proxies.Load(addr); isProxy {
		config = r.proxyTLS
	}
	raw, err := r.transport.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	config = config.Clone()
	config.ServerName, _, _ = net.SplitHostPort(addr) // the dial would have failed for an invalid address
	c := tls.Client(raw, config)
	ctx, cancel := context.WithTimeout(ctx, tlsTimeout)
	defer cancel()
	if err := c.HandshakeContext(ctx); err != nil {
		_ = raw.Close()
		// net/http reports only a successful handshake on a connection that it did not dial.
		if trace := httptrace.ContextClientTrace(ctx); trace != nil && trace.TLSHandshakeDone != nil {
			trace.TLSHandshakeDone(tls.ConnectionState{}, err)
		}
		return nil, err
	}
	return c, nil
}

// Address returns the host and port of a server's or a proxy's URL.
func Address(u *url.URL) string {
	port := u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443", "socks5": "1080", "socks5h": "1080"}[u.Scheme]
	}
	return net.JoinHostPort(u.Hostname(), port)
}

// RouteTokens makes t, a transport for token services, use the proxy in c for HTTPS requests. Plain
// HTTP requests go to metadata services and local agents, whose responses the proxy must not see.
// The CA in c is trusted only for the proxy itself, so that no setting of a store can expose the
// machine's identity.
func RouteTokens(t *http.Transport, c store.Connection) {
	if c.Proxy == "" {
		return
	}
	proxy := proxyFunc(c)
	r := &route{transport: t, proxy: func(req *http.Request) (*url.URL, error) {
		if req.URL.Scheme != "https" {
			return nil, nil
		}
		return proxy(req)
	}}
	t.Proxy, t.OnProxyConnectResponse = r.proxyFor, checkTunnel
	if u, _ := c.ProxyURL(); u != nil && u.Scheme == "https" && c.CA != "" {
		r.proxyTLS, t.DialTLSContext = trusting(t.TLSClientConfig, c.CA), r.dialTLS
	}
}

// ForTokens returns the Client for requests to token services; see RouteTokens. If own is true, the
// requests carry the store's own credentials instead of the machine's, and its CA is trusted too.
func (c *Client) ForTokens(own bool) (*Client, error) {
	settings := c.Connection()
	if settings == (store.Connection{}) {
		return c, nil
	}
	t, err := NewTransport(1)
	if err != nil {
		return nil, misconfigured(err)
	}
	t.DisableKeepAlives = true // tokens are requested rarely, and nothing closes this transport
	if own {
		t.TLSClientConfig = trusting(t.TLSClientConfig, settings.CA)
	}
	RouteTokens(t, settings)
	tokens := NewClient(t)
	tokens.Endpoint, tokens.Diagnostics = c.Endpoint, c.Diagnostics
	return tokens, nil
}

// Connection returns the client's connection settings. Two stores with different settings may reach
// different servers under the same name, so they must not use server-side copies.
func (c *Client) Connection() store.Connection {
	if c == nil || c.connection == nil {
		return store.Connection{}
	}
	return *c.connection
}

// CheckToken is like guard.CheckToken for the endpoint's host. It also checks the store's proxy if
// that could read the requests, because the endpoint does not use TLS or because the store's CA or
// pin could be the proxy's.
func (c *Client) CheckToken(guard *store.Guard, endpoint *url.URL, vendors ...string) error {
	if err := guard.CheckToken(endpoint.Hostname(), vendors...); err != nil {
		return err
	}
	settings := c.Connection()
	proxy, _ := settings.ProxyURL() // validated when the store was opened
	if proxy == nil || endpoint.Scheme == "https" && settings.CA == "" && settings.Fingerprint == "" {
		return nil
	}
	return guard.CheckToken(proxy.Hostname())
}
