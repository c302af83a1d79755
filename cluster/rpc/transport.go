// Package rpc connects the nodes of a cluster. One port, protected by mutual TLS, carries both Raft
// and HTTP calls. Nodes are addressed by ID, which their certificates prove.
//
// This package is not a supported API; only api/client is.
package rpc

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/cluster/keyring"
)

const (
	maxCallBody       = 8 << 20 // maximum size of a request or response body, in bytes
	callHeaderTimeout = 10 * time.Second
	callIdleTimeout   = 90 * time.Second
	callsPerNode      = 64 // maximum number of idle connections to one node
)

type callerKey struct{}

// Caller returns the ID of the calling node, as authenticated by its certificate. It returns ""
// outside a handler.
func Caller(ctx context.Context) string {
	id, _ := ctx.Value(callerKey{}).(string)
	return id
}

// LevelHeader carries the highest feature level that the caller supports. The first release omits
// it.
const LevelHeader = "Brigade-Level"

// ErrTooLarge means that a message exceeds its size limit.
var ErrTooLarge = errors.New("too large")

// Observer is notified of each outgoing call. It must be safe for concurrent use and must not block.
type Observer interface {
	// Called reports a call's name, its HTTP status (0 if there was no response) and its latency.
	Called(call string, status int, took time.Duration)
}

// Config describes a Transport. Only Observer and Gossip may be nil.
type Config struct {
	NodeID   string
	Identity *keyring.PeerIdentity
	Dial     DialFunc
	Address  func(nodeID string) (string, bool) // resolves a node to its peer port, on every dial
	Members  func() int                         // returns the cluster size, which limits the open connections
	Level    int                                // sent in LevelHeader
	Guard    func(http.Handler) http.Handler    // wraps the handlers of all incoming calls
	Gossip   func(net.Conn)                     // takes over the gossip connections that arrive at the peer port
	Observer Observer
	Logger   *slog.Logger
}

// Transport serves a node's peer port and calls other nodes. It is safe for concurrent use.
type Transport struct {
	conf   Config
	id     atomic.Pointer[keyring.PeerIdentity]
	mux    *mux
	dialer *dialer
	routes *http.ServeMux
	server *http.Server
	guests *http.Server
	done   chan error

	mu      sync.Mutex
	clients map[string]*http.Client
}

// New serves the peer port on l. The caller must call Disconnect and then Close.
func New(l net.Listener, conf Config) *Transport {
	t := &Transport{conf: conf, routes: http.NewServeMux(), done: make(chan error, 1), clients: map[string]*http.Client{}}
	t.id.Store(conf.Identity)
	t.dialer = &dialer{connSet: newConnSet(&t.id), dial: conf.Dial, address: conf.Address}
	t.mux = newMux(l, &t.id, conf)
	t.guests = t.mux.newGuestServer()
	t.mux.serving.Go(func() { _ = t.guests.Serve(t.mux.guests) }) // It fails only when it is closed.
	t.server = &http.Server{
		Handler:           http.MaxBytesHandler(conf.Guard(t.routes), maxCallBody),
		ReadHeaderTimeout: callHeaderTimeout, IdleTimeout: callIdleTimeout, MaxHeaderBytes: 16 << 10,
		ConnContext: func(ctx context.Context, conn net.Conn) context.Context {
			if p, ok := conn.(*peerConn); ok {
				return context.WithValue(ctx, callerKey{}, p.peer)
			}
			return ctx
		},
	}
	go func() { t.done <- t.server.Serve(t.mux.calls) }() // Disconnect waits for this goroutine.
	return t
}

// Disconnect closes the port and all connections, so that Raft has no peer to wait for when it stops.
func (t *Transport) Disconnect() error {
	t.dialer.closeAll()
	t.mux.disconnect()
	err := errors.Join(t.server.Close(), t.guests.Close())
	if served := <-t.done; !errors.Is(served, http.ErrServerClosed) && !errors.Is(served, net.ErrClosed) {
		err = errors.Join(err, served)
	}
	t.dropAll()
	return err
}

// Close releases the Raft stream and waits for the port's goroutines. Raft must have stopped.
func (t *Transport) Close() { t.mux.close() }

// Addr returns the address of the peer port.
func (t *Transport) Addr() net.Addr { return t.mux.listener.Addr() }

// Adopt serves a connection that was accepted on another port.
func (t *Transport) Adopt(c net.Conn) { t.mux.adopt(c) }

// Handle registers the handler for a pattern of http.ServeMux.
func (t *Transport) Handle(pattern string, h http.Handler) { t.routes.Handle(pattern, h) }

// KeyIDs returns the IDs of the valid cluster keys.
func (t *Transport) KeyIDs() []string { return t.id.Load().KeyIDs() }

// UsesKey reports whether an open connection was authenticated with the given key.
func (t *Transport) UsesKey(id string) bool { return t.mux.usesKey(id) || t.dialer.usesKey(id) }

// SetIdentity changes the valid keys, and closes the connections authenticated with any other key.
func (t *Transport) SetIdentity(id *keyring.PeerIdentity) {
	if slices.Equal(id.KeyIDs(), t.KeyIDs()) {
		return
	}
	t.id.Store(id)
	t.dropAll() // New calls use the new key, so few are interrupted when the old one is dropped.
	t.dialer.closeRevoked()
	t.mux.closeRevoked()
}
