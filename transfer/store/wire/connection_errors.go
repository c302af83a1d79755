package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Hints for failures of proxies and TLS.
const (
	hintProxyDown  = "the proxy is not responding; check the remote's --proxy, or HTTPS_PROXY and HTTP_PROXY"
	hintProxyLogin = "the proxy requires authentication; check the user name and password in the proxy's URL"
	hintProxyTLS   = "the proxy's certificate is not trusted; add its CA with the remote's --ca-file, or set SSL_CERT_FILE"
	hintTunnel     = "the proxy cannot or may not reach the endpoint; check the endpoint and the proxy's rules"
	hintClientCert = "the server requires a client certificate that it trusts; set the remote's --client-cert and --client-key"
	hintHandshake  = "the server may require a client certificate, or may not support TLS 1.2"
	hintNewPin     = "if the certificate was replaced, confirm the new fingerprint with the server's administrator and set the remote's --fingerprint"
)

var errPinWithoutTLS = errors.New("a certificate is pinned, but the endpoint does not use TLS")

// pinError is the error for a certificate other than the pinned one.
type pinError struct{ got string }

// Error implements error.
func (e pinError) Error() string {
	return "the server's certificate is not the pinned one; its fingerprint is " + e.got
}

// tunnelError is the error for a CONNECT request that the proxy rejected.
type tunnelError struct{ status int }

// Error implements error.
func (e tunnelError) Error() string {
	return fmt.Sprintf("the proxy responded with HTTP %d %s", e.status, http.StatusText(e.status))
}

// checkTunnel implements http.Transport.OnProxyConnectResponse. By default, net/http returns an
// untyped error with the proxy's own text.
func checkTunnel(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if resp.StatusCode != http.StatusOK {
		return tunnelError{resp.StatusCode}
	}
	return nil
}

// IsProxyFailure reports whether err comes from connecting to or through a proxy.
func IsProxyFailure(err error) bool {
	_, ok := ruleOfProxy(err)
	return ok
}

// ruleOfProxy returns the rule for a failure to connect to or through a proxy.
func ruleOfProxy(err error) (Rule, bool) {
	if tunnel, ok := errors.AsType[tunnelError](err); ok {
		if tunnel.status == http.StatusProxyAuthRequired {
			return NewRule(store.Misconfigured, hintProxyLogin)
		}
		return NewRule(store.Transient, hintTunnel)
	}
	op, ok := errors.AsType[*net.OpError](err)
	switch {
	case !ok:
		return Rule{}, false
	case op.Op == "socks connect" && strings.Contains(op.Err.Error(), "authentication"): // not a typed error
		return NewRule(store.Misconfigured, hintProxyLogin)
	case op.Op == "socks connect":
		return NewRule(store.Transient, hintTunnel)
	case op.Op != "proxyconnect":
		return Rule{}, false
	}
	var (
		verify *tls.CertificateVerificationError
		record tls.RecordHeaderError
		dns    *net.DNSError
	)
	switch {
	case errors.As(err, &verify):
		return NewRule(store.Misconfigured, hintProxyTLS)
	case errors.As(err, &record):
		return NewRule(store.Misconfigured, "the proxy does not use TLS on this port; use http:// in the proxy's URL")
	case errors.As(err, &dns) && dns.IsNotFound:
		return NewRule(store.Misconfigured, "check the proxy's host name")
	}
	return NewRule(store.Transient, hintProxyDown)
}

// ruleOfConnection returns the rule for a failure that a store.Connection causes or can fix.
func ruleOfConnection(err error) (Rule, bool) {
	if _, ok := errors.AsType[metadataAddrError](err); ok {
		return ruleOfMetadata(), true
	}
	if rule, ok := ruleOfProxy(err); ok {
		return rule, true
	}
	if errors.Is(err, errPinWithoutTLS) {
		return NewRule(store.Misconfigured, "use https:// in the endpoint, or remove the fingerprint")
	}
	if _, ok := errors.AsType[pinError](err); ok {
		return NewRule(store.Misconfigured, hintNewPin)
	}
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok && len(failed.UnverifiedCertificates) > 0 {
		return NewRule(store.Misconfigured, certificateHint(failed))
	}
	// crypto/tls does not export the type of the alerts that it receives.
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		switch alert := op.Err.Error(); {
		case strings.Contains(alert, "certificate"):
			return NewRule(store.Misconfigured, hintClientCert)
		case strings.Contains(alert, "handshake failure"):
			return NewRule(store.Transient, hintHandshake)
		}
	}
	return Rule{}, false
}

// certificateHint explains how to trust a certificate that failed verification.
func certificateHint(failed *tls.CertificateVerificationError) string {
	leaf := failed.UnverifiedCertificates[0]
	pin := "confirm its fingerprint with the server's administrator and pin it in a remote with --fingerprint " + store.Fingerprint(leaf.Raw)
	if len(leaf.DNSNames)+len(leaf.IPAddresses) == 0 {
		return "the server's certificate has no subject alternative names, so no CA file can make it valid; " + pin
	}
	hint := RuleOfFailure(failed.Err).Hint
	if hint == hintName || hint == hintDates {
		return hint
	}
	hint = hintTLS + ", or use a remote with --ca-file"
	if bytes.Equal(leaf.RawIssuer, leaf.RawSubject) {
		hint += "; the certificate is self-signed, so you can also " + pin
	}
	return hint
}
