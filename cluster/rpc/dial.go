package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/bucketbrigade/brigade/cluster/keyring"
)

// ErrNoAddress is returned for a call to a node whose address is not known yet.
var ErrNoAddress = errors.New("address unknown")

// DialTimeout limits connecting to a node, including the handshake.
const DialTimeout = 5 * time.Second

// DialFunc opens TCP connections.
type DialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// connSet tracks the open connections of one direction, with the key that authenticated each.
type connSet struct {
	id *atomic.Pointer[keyring.PeerIdentity]

	mu     sync.Mutex
	closed bool
	conns  map[net.Conn]string // key ID, or "" during the handshake
}

func newConnSet(id *atomic.Pointer[keyring.PeerIdentity]) connSet {
	return connSet{id: id, conns: map[net.Conn]string{}}
}

// checkKey rejects a key that was revoked during the handshake. The caller holds mu.
func (s *connSet) checkKey(key string) error {
	if !slices.Contains(s.id.Load().KeyIDs(), key) {
		return fmt.Errorf("%w: its key %s has been retired", keyring.ErrNoKey, key)
	}
	return nil
}

func (s *connSet) usesKey(key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Contains(slices.Collect(maps.Values(s.conns)), key)
}

// closeRevoked closes the connections whose key is no longer valid, and removes them from the set.
// Their owners may never do so, because Raft does not check the idle connections in its pool.
func (s *connSet) closeRevoked() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c, key := range s.conns {
		if key != "" && s.checkKey(key) != nil {
			c.Close()
			delete(s.conns, c)
		}
	}
}

// closeAll closes every connection, stalled ones too, and rejects new ones.
func (s *connSet) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for c := range s.conns {
		c.Close()
	}
}

// dialer connects to nodes by ID. It looks up the address on every dial, because a node may restart
// at a different one.
type dialer struct {
	connSet
	dial    DialFunc
	address func(nodeID string) (string, bool)
}

// admit records the key that authenticated a connection.
func (d *dialer) admit(c net.Conn, key string) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.checkKey(key); err != nil {
		return err
	}
	d.conns[c] = key
	return nil
}

func (d *dialer) track(c net.Conn) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return net.ErrClosed
	}
	d.conns[c] = ""
	return nil
}

func (d *dialer) forget(c net.Conn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.conns, c)
}

// connect opens a connection of the given kind to a node, and verifies the node's identity.
func (d *dialer) connect(ctx context.Context, nodeID string, kind byte) (net.Conn, error) {
	address, ok := d.address(nodeID)
	if !ok {
		return nil, fmt.Errorf("call node %s: %w", nodeID, ErrNoAddress)
	}
	return d.connectTo(ctx, nodeID, address, kind)
}

// connectTo is like connect, but uses the given address.
func (d *dialer) connectTo(ctx context.Context, nodeID, address string, kind byte) (_ net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, DialTimeout)
	defer cancel()
	conn, err := d.dial(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("call node %s: %w", nodeID, err)
	}
	defer func() {
		if err != nil {
			conn.Close()
			d.forget(conn)
		}
	}()
	if err := d.track(conn); err != nil {
		return nil, fmt.Errorf("call node %s: %w", nodeID, err)
	}
	secure := tls.Client(conn, d.id.Load().ClientConfig(nodeID))
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, fmt.Errorf("call node %s: peer %s %w", nodeID, address, keyring.ExplainHandshake(err))
	}
	_, key, err := keyring.PeerOf(secure.ConnectionState())
	if err == nil {
		err = d.admit(conn, key)
	}
	if err != nil {
		return nil, fmt.Errorf("call node %s: peer %s %w", nodeID, address, err)
	}
	until, _ := ctx.Deadline()
	if err := conn.SetWriteDeadline(until); err != nil {
		return nil, fmt.Errorf("call node %s: %w", nodeID, err)
	}
	if _, err := secure.Write([]byte{kind}); err != nil {
		return nil, fmt.Errorf("call node %s: %w", nodeID, err)
	}
	if err := conn.SetWriteDeadline(time.Time{}); err != nil {
		return nil, fmt.Errorf("call node %s: %w", nodeID, err)
	}
	return &peerConn{Conn: secure, peer: nodeID, closed: func() { d.forget(conn) }}, nil
}

// raftStream is the raft.StreamLayer on the peer port. A server's address in the Raft configuration
// is its node ID, so network addresses are never stored and cannot conflict.
type raftStream struct {
	*muxListener
	dialer *dialer
	admit  func(nodeID string) error // rejects an incoming or outgoing connection by returning an error
}

// RaftStream returns the stream layer that Raft uses on the peer port. An error from admit rejects
// a connection in either direction.
func (t *Transport) RaftStream(admit func(nodeID string) error) raft.StreamLayer {
	return raftStream{t.mux.raft, t.dialer, admit}
}

// Accept implements net.Listener.
func (s raftStream) Accept() (net.Conn, error) {
	for {
		c, err := s.muxListener.Accept()
		if err != nil {
			return nil, err
		}
		if p, ok := c.(*peerConn); ok && s.admit(p.peer) == nil {
			return raftConn{c}, nil
		}
		c.Close()
	}
}

// raftConn converts every read error to io.EOF. Raft logs any other error, and connections break
// whenever a node stops.
type raftConn struct{ net.Conn }

// Read implements net.Conn.
func (c raftConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err != nil {
		err = io.EOF
	}
	return n, err
}

// Dial implements raft.StreamLayer.
func (s raftStream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if err := s.admit(string(address)); err != nil {
		return nil, fmt.Errorf("call node %s: %w", address, err)
	}
	ctx := context.Background() // Raft's interface has no context.
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	return s.dialer.connect(ctx, string(address), raftByte)
}
