package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/api/internal/wire"
)

// ServerName is the name in every node's API certificate. Clients may reach a node by any address
// or host name, so they verify this fixed name and that the cluster's CA signed the certificate.
const ServerName = "brigade-api"

// ErrOtherCluster means that the server's certificate was not signed by the CA in the token.
var ErrOtherCluster = errors.New("the node's certificate was not issued by the CA of the token's cluster; if the cluster key has been rotated, get a new token file")

// pinnedTLSConfig returns a TLS configuration that trusts only one CA, whose hash is returned by
// the function known. After each successful handshake, it calls the function signed with the hash
// of the CA that issued the server's certificate. That is either the trusted CA or one signed by
// it.
func pinnedTLSConfig(known func() [auth.AuthoritySize]byte, signed func([auth.AuthoritySize]byte)) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ServerName: ServerName,
		InsecureSkipVerify: true, // VerifyConnection replaces the standard verification
		VerifyConnection: func(state tls.ConnectionState) error {
			by, err := checkAuthority(state.PeerCertificates, known())
			if err == nil {
				signed(by)
			}
			return err
		},
	}
}

// checkAuthority verifies that chain holds a certificate for ServerName issued by the given CA, or
// by an intermediate CA that it signed, as happens during a key rotation. The chain must include
// the CA certificates. It returns the hash of the direct issuer.
//
// Validity periods are not checked, because anyone who has the cluster key can issue a new
// certificate, and a wrong clock should not lock users out.
func checkAuthority(chain []*x509.Certificate, authority [auth.AuthoritySize]byte) (by [auth.AuthoritySize]byte, err error) {
	roots, between := x509.NewCertPool(), x509.NewCertPool()
	known := false
	for i, ca := range chain {
		switch {
		case i == 0 || !ca.IsCA:
		case sha256.Sum256(ca.RawSubjectPublicKeyInfo) == authority:
			roots.AddCert(ca)
			known = true
		default:
			between.AddCert(ca)
		}
	}
	if !known {
		return by, ErrOtherCluster
	}
	verified, err := chain[0].Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: between, DNSName: ServerName, CurrentTime: chain[0].NotBefore.Add(time.Second),
	})
	if err != nil {
		return by, fmt.Errorf("%w: %w", ErrOtherCluster, err)
	}
	if len(verified[0]) < 2 {
		return by, ErrOtherCluster // the server presented the CA's own certificate, not a node's
	}
	return sha256.Sum256(verified[0][1].RawSubjectPublicKeyInfo), nil
}

// ErrNoAuthority means that there is no CA certificate for a node, because the connection does not
// use TLS or the token does not identify a CA.
var ErrNoAuthority = errors.New("no cluster CA is available for this node")

// Authority fetches the node's CA certificates in PEM format, for use by programs that do not
// understand Brigade tokens. The connection is verified against the CA hash in the token, and the
// token itself is not sent.
func (c *Client) Authority(ctx context.Context) ([]byte, error) {
	if _, pinned := auth.Pin(c.token); !pinned {
		return nil, fmt.Errorf("%w: the token does not identify one", ErrNoAuthority)
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+"/healthz", http.NoBody)
	if err != nil {
		return nil, fmt.Errorf("create request: %w", err)
	}
	resp, err := c.http.Do(r)
	if err != nil {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		return nil, c.transportError(err)
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(io.LimitReader(resp.Body, wire.MaxSmall))
	switch {
	case err != nil:
		return nil, fmt.Errorf("read response from %s: %w", c.base, err)
	case speaksTLS(resp, data):
		return nil, c.errWantsTLS()
	case resp.TLS == nil:
		return nil, fmt.Errorf("%w: the connection to %s does not use TLS", ErrNoAuthority, c.base)
	}
	var all []byte
	for _, cert := range resp.TLS.PeerCertificates {
		// Skip cross-signed certificates, which are useless as trust anchors, and Ed25519
		// certificates, which few programs support.
		if own := bytes.Equal(cert.RawSubject, cert.RawIssuer); cert.IsCA && own && cert.PublicKeyAlgorithm != x509.Ed25519 {
			all = append(all, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
		}
	}
	return all, nil
}
