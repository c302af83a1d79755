package rpc

import (
	"context"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
)

// Client returns the HTTP client for a node. Each node has its own connection pool.
func (t *Transport) Client(nodeID string) *http.Client {
	t.mu.Lock()
	defer t.mu.Unlock()
	if client, ok := t.clients[nodeID]; ok {
		return client
	}
	base := &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return t.dialer.connect(ctx, nodeID, callByte)
		},
		MaxIdleConnsPerHost: callsPerNode, IdleConnTimeout: callIdleTimeout, DisableCompression: true,
	}
	client := &http.Client{Transport: &redialTransport{base, t.conf.Level}}
	if t.conf.Observer != nil {
		client.Transport = observedTransport{client.Transport, t.conf.Observer}
	}
	t.clients[nodeID] = client
	return client
}

// Drop closes the idle connections to a node, for example after it has restarted or moved.
func (t *Transport) Drop(nodeID string) {
	t.mu.Lock()
	client := t.clients[nodeID]
	delete(t.clients, nodeID)
	t.mu.Unlock()
	if client != nil {
		client.CloseIdleConnections()
	}
}

// dropAll discards all connection pools, so that later calls open new connections. Calls in flight
// are not interrupted.
func (t *Transport) dropAll() {
	t.mu.Lock()
	clients := t.clients
	t.clients = map[string]*http.Client{}
	t.mu.Unlock()
	for _, client := range clients {
		client.CloseIdleConnections()
	}
}

// redialTransport retries an idempotent request once on a new connection. After a node restarts,
// every pooled connection to it is dead, and trying them one by one would exhaust the caller's
// retries.
type redialTransport struct {
	*http.Transport
	level int
}

// RoundTrip implements http.RoundTripper.
func (t *redialTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context()) // A RoundTripper must not modify the request.
	req.Header.Set(LevelHeader, strconv.Itoa(t.level))
	resp, err := t.Transport.RoundTrip(req)
	if err == nil || req.Context().Err() != nil {
		return resp, err
	}
	t.CloseIdleConnections() // The other pooled connections are probably dead too.
	if !isIdempotent(req) {
		return nil, err
	}
	again := req.Clone(req.Context())
	if req.GetBody != nil {
		body, bodyErr := req.GetBody()
		if bodyErr != nil {
			return nil, err
		}
		again.Body = body
	}
	return t.Transport.RoundTrip(again)
}

// isIdempotent reports whether a request can safely be sent twice, based on its method or an
// Idempotency-Key header.
func isIdempotent(req *http.Request) bool {
	if req.Body != nil && req.Body != http.NoBody && req.GetBody == nil {
		return false
	}
	switch req.Method {
	case http.MethodGet, http.MethodHead, http.MethodPut, http.MethodDelete:
		return true
	}
	return len(req.Header.Values("Idempotency-Key")) > 0
}

// observedTransport reports each call to an Observer.
type observedTransport struct {
	http.RoundTripper
	observer Observer
}

// RoundTrip implements http.RoundTripper.
func (w observedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	began := time.Now()
	resp, err := w.RoundTripper.RoundTrip(req)
	status := 0
	if err == nil {
		status = resp.StatusCode
	}
	w.observer.Called(callName(req.URL.Path), status, time.Since(began))
	return resp, err
}

// CloseIdleConnections closes the idle connections of the underlying transport.
func (w observedTransport) CloseIdleConnections() {
	if c, ok := w.RoundTripper.(interface{ CloseIdleConnections() }); ok {
		c.CloseIdleConnections()
	}
}

// callName returns the name under which a call is reported, which is its path without any resource
// identifiers.
func callName(path string) string {
	first, rest, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	switch first {
	case "cluster":
		return strings.ReplaceAll(rest, "/", "_") // There are only a few such paths.
	case "v1":
		return "api"
	}
	return first
}

// Probe connects to a node and closes the connection, to learn whether the handshake succeeds.
func (t *Transport) Probe(ctx context.Context, nodeID string) error {
	conn, err := t.dialer.connect(ctx, nodeID, callByte)
	if err == nil {
		conn.Close()
	}
	return err
}

// GetAt sends a GET request to a node at the given address, instead of the address in the member
// table. It uses a dedicated connection.
func (t *Transport) GetAt(ctx context.Context, nodeID, address, path string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+nodeID+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	return t.dialer.transportTo(nodeID, address, t.conf.Level).RoundTrip(req)
}

// ClientAt returns an HTTP client for the node at an address, for a process that has not opened a
// peer port. The argument level is sent in LevelHeader.
func ClientAt(id *keyring.PeerIdentity, level int, nodeID, address string) *http.Client {
	var current atomic.Pointer[keyring.PeerIdentity]
	current.Store(id)
	d := &dialer{connSet: newConnSet(&current), dial: new(net.Dialer).DialContext}
	return &http.Client{Transport: d.transportTo(nodeID, address, level)}
}

// transportTo returns a transport that opens a connection to the address for each request.
func (d *dialer) transportTo(nodeID, address string, level int) http.RoundTripper {
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return d.connectTo(ctx, nodeID, address, callByte)
	}
	return &redialTransport{&http.Transport{DisableKeepAlives: true, DialContext: dial}, level}
}
