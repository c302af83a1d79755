package cluster

import (
	"context"
	"net"
	"time"

	"github.com/bucketbrigade/brigade/cluster/rpc"
)

// The peer port and the gossip port hand each other the TCP connections that are meant for the
// other. Either address therefore works as a seed, and for redeeming an invitation.

// sortStreams passes the connections of the gossip port to memberlist or to the peer port, until
// ctx ends.
func (t gossipTransport) sortStreams(ctx context.Context, toPeerPort func(net.Conn)) {
	for {
		select {
		case conn := <-t.NetTransport.StreamCh():
			go t.sortStream(ctx, conn, toPeerPort) // It ends with ctx.
		case <-ctx.Done():
			return
		}
	}
}

func (t gossipTransport) sortStream(ctx context.Context, conn net.Conn, toPeerPort func(net.Conn)) {
	keepOpen := context.AfterFunc(ctx, func() { conn.Close() })
	first, whole, err := rpc.Peek(conn)
	switch {
	case !keepOpen() || err != nil:
		conn.Close()
	case first == rpc.TLSByte:
		toPeerPort(whole)
	default:
		sendStream(ctx, t.streams, whole)
	}
}

// sendStream passes a connection to memberlist, or closes it if memberlist is not running.
func sendStream(ctx context.Context, streams chan<- net.Conn, conn net.Conn) {
	select {
	case streams <- conn:
		return
	case <-ctx.Done():
	case <-time.After(gossipTimeout):
	}
	conn.Close()
}

// StreamCh implements memberlist.Transport.
func (t gossipTransport) StreamCh() <-chan net.Conn { return t.streams }

// Shutdown implements memberlist.Transport.
func (t gossipTransport) Shutdown() error {
	defer t.stopSorting() // NetTransport waits until its last connection has been received.
	return t.NetTransport.Shutdown()
}
