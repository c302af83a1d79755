package rpc

import (
	"crypto/tls"
	"errors"
	"net/http"
	"time"
)

// GuestServerName is the TLS server name that a client without the cluster key requests. It is the
// name in the API's certificates, and cannot be mistaken for a node ID.
const GuestServerName = "brigade-api"

const (
	maxGuestRequest = 4 << 10 // limit on a guest's headers and on its body, in bytes
	guestTimeout    = 20 * time.Second
)

// Guests serves the clients that have no cluster key. They reach neither Raft nor the handlers of
// calls. A connection carries one request, and counts as unauthenticated until it is closed.
type Guests struct {
	Certificate func() (*tls.Certificate, error) // called for each connection
	Handler     http.Handler
}

// ServeGuests starts to accept guests. Until then, their handshakes fail.
func (t *Transport) ServeGuests(g Guests) { t.mux.guestService.Store(&g) }

// guestConfig returns the TLS configuration for a guest's connection.
func (m *mux) guestConfig() (*tls.Config, error) {
	g := m.guestService.Load()
	if g == nil {
		return nil, errors.New("this node is not ready for new nodes")
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, SessionTicketsDisabled: true,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return g.Certificate() },
	}, nil
}

// newGuestServer returns the server for the connections that passed the handshake of guestConfig.
func (m *mux) newGuestServer() *http.Server {
	serve := func(w http.ResponseWriter, r *http.Request) { m.guestService.Load().Handler.ServeHTTP(w, r) }
	server := &http.Server{
		Handler:     http.MaxBytesHandler(http.HandlerFunc(serve), maxGuestRequest),
		ReadTimeout: guestTimeout, WriteTimeout: guestTimeout, MaxHeaderBytes: maxGuestRequest,
	}
	server.SetKeepAlivesEnabled(false)
	return server
}
