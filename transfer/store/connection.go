package store

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strconv"
	"strings"
)

// NoProxy is the value of Connection.Proxy that selects direct connections, whatever the
// environment says.
const NoProxy = "none"

// Limits on the fields of a Connection, in bytes.
const (
	MaxPEM      = 1 << 20
	maxProxyURL = 2 << 10
)

// Connection holds the TLS and proxy settings of one store. It contains data instead of file names,
// so that it means the same on every machine. An empty field selects the process-wide default.
// ClientKey and the password in Proxy are secrets.
type Connection struct {
	// CA holds PEM certificates of the authorities to trust in addition to the process-wide ones.
	CA string
	// Fingerprint is the SHA-256 digest of the endpoint's certificate in hexadecimal, with or without
	// colons. If it is set, the endpoint must present exactly that certificate, whose issuer, names
	// and validity period are then not checked. Token services and proxies are verified as usual.
	Fingerprint string
	// ClientCert and ClientKey hold the PEM certificate chain and the unencrypted PEM private key
	// that are presented to an endpoint that asks for a client certificate.
	ClientCert, ClientKey string
	// Proxy is NoProxy or the URL of an http, https, socks5 or socks5h proxy, which may contain a
	// user name and password. It replaces HTTP_PROXY, HTTPS_PROXY and NO_PROXY.
	Proxy string
}

// String names the settings that are present. It never includes a secret.
func (c Connection) String() string {
	var parts []string
	if c.CA != "" {
		parts = append(parts, "CA")
	}
	if c.Fingerprint != "" {
		parts = append(parts, "fingerprint")
	}
	if c.ClientCert != "" || c.ClientKey != "" {
		parts = append(parts, "client certificate")
	}
	if c.Proxy != "" {
		parts = append(parts, "proxy "+c.RedactedProxy())
	}
	return "connection(" + strings.Join(parts, ", ") + ")"
}

// GoString is like String, so that secrets are never printed.
func (c Connection) GoString() string { return c.String() }

// LogValue is like String, so that secrets are never logged.
func (c Connection) LogValue() slog.Value { return slog.StringValue(c.String()) }

// Validate checks that every field can be used. It does no I/O, and its errors contain no secrets.
func (c Connection) Validate() error {
	if max(len(c.CA), len(c.ClientCert), len(c.ClientKey)) > MaxPEM {
		return fmt.Errorf("a certificate or key is larger than %d bytes", MaxPEM)
	}
	if c.CA != "" && !x509.NewCertPool().AppendCertsFromPEM([]byte(c.CA)) {
		return Invalidf("ca", "the CA file contains no PEM certificate; convert a DER file with: openssl x509 -inform der -in FILE")
	}
	if strings.Contains(c.CA, "PRIVATE KEY-----") || strings.Contains(c.ClientCert, "PRIVATE KEY-----") {
		return errors.New("a certificate file contains a private key; extract the certificate with: openssl x509 -in FILE")
	}
	if _, err := c.Pin(); err != nil {
		return err
	}
	if _, err := c.Certificate(); err != nil {
		return err
	}
	_, err := c.ProxyURL()
	return err
}

// Pin returns the digest in Fingerprint, or nil if Fingerprint is empty. It also accepts the prefix
// "sha256:", and the whole output of "openssl x509 -fingerprint -sha256".
func (c Connection) Pin() ([]byte, error) {
	if c.Fingerprint == "" {
		return nil, nil
	}
	text := strings.ToLower(strings.TrimSpace(c.Fingerprint))
	text = strings.TrimPrefix(strings.TrimPrefix(text, "sha256 fingerprint="), "sha256:")
	pin, err := hex.DecodeString(strings.NewReplacer(":", "", " ", "").Replace(text))
	if err != nil || len(pin) != sha256.Size {
		return nil, Invalidf("fingerprint", "invalid fingerprint: expected the 64 hexadecimal digits of a SHA-256 digest, "+
			"as printed by: openssl x509 -noout -fingerprint -sha256 -in FILE")
	}
	return pin, nil
}

// Fingerprint returns the fingerprint of a DER certificate, in a form that Connection accepts.
func Fingerprint(der []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(der)) }

// Certificate returns the client certificate, or nil if there is none.
func (c Connection) Certificate() (*tls.Certificate, error) {
	switch {
	case c.ClientCert == "" && c.ClientKey == "":
		return nil, nil
	case c.ClientCert == "" || c.ClientKey == "":
		return nil, Invalidf("client_cert", "a client certificate and its private key must be given together")
	case strings.Contains(c.ClientKey, "ENCRYPTED PRIVATE KEY"), strings.Contains(c.ClientKey, "4,ENCRYPTED"):
		return nil, Invalidf("client_key", "the client key is encrypted; decrypt it with: openssl pkey -in FILE")
	}
	pair, err := tls.X509KeyPair([]byte(c.ClientCert), []byte(c.ClientKey))
	if err != nil {
		return nil, Invalidf("client_cert", "invalid client certificate or key: %w", err)
	}
	return &pair, nil
}

// ProxyURL returns the URL in Proxy, or nil if Proxy is empty or NoProxy.
func (c Connection) ProxyURL() (*url.URL, error) {
	if c.Proxy == "" || c.Proxy == NoProxy {
		return nil, nil
	}
	// The error of url.Parse would quote the password.
	u, err := url.Parse(c.Proxy)
	if err != nil || len(c.Proxy) > maxProxyURL || !isProxyURL(u) {
		return nil, Invalidf("proxy", `invalid proxy: expected "none" or [http|https|socks5]://[USER:PASSWORD@]HOST[:PORT], `+
			"with special characters in the password percent-encoded")
	}
	return u, nil
}

func isProxyURL(u *url.URL) bool {
	if port := u.Port(); port != "" {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return false
		}
	}
	known := u.Scheme == "http" || u.Scheme == "https" || u.Scheme == "socks5" || u.Scheme == "socks5h"
	return known && u.Hostname() != "" && (u.Path == "" || u.Path == "/") && u.RawQuery == "" && u.Fragment == ""
}

// RedactedProxy returns Proxy for display. It hides the user name as well as the password, because
// some proxies take a token as the user name.
func (c Connection) RedactedProxy() string {
	u, err := c.ProxyURL()
	switch {
	case err != nil:
		return Hidden
	case u == nil:
		return c.Proxy
	case u.User != nil:
		return u.Scheme + "://" + Hidden + "@" + u.Host
	}
	return u.Scheme + "://" + u.Host
}
