package rpc

import (
	"fmt"
	"io"
	"net"
	"time"
)

// The first bytes of the two protocols that nodes speak over TCP.
const (
	TLSByte    byte = 22  // a TLS handshake record
	GossipByte byte = 244 // memberlist's label header
)

// Peek waits for the first byte of a connection. It returns that byte, and a connection that still
// yields it.
func Peek(c net.Conn) (byte, net.Conn, error) {
	if err := c.SetReadDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return 0, nil, fmt.Errorf("set deadline: %w", err)
	}
	first := make([]byte, 1)
	if _, err := io.ReadFull(c, first); err != nil {
		return 0, nil, err
	}
	if err := c.SetReadDeadline(time.Time{}); err != nil {
		return 0, nil, fmt.Errorf("clear deadline: %w", err)
	}
	return first[0], &peekedConn{Conn: c, unread: first}, nil
}

// peekedConn is a connection from which some bytes have already been read.
type peekedConn struct {
	net.Conn
	unread []byte
}

// Read implements net.Conn.
func (c *peekedConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
