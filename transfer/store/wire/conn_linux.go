package wire

import (
	"net"
	"syscall"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// tcpNotSentLowat is TCP_NOTSENT_LOWAT from linux/tcp.h, which package syscall lacks.
const tcpNotSentLowat = 25

// limitUnsent makes writes to c block while gatherSize bytes are waiting to be sent. Data in flight
// does not count, so the TCP window is not limited. The kernel would otherwise queue megabytes for
// each connection, which leave the processor's cache before they are sent.
func limitUnsent(c net.Conn) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return
	}
	// Errors are ignored, because the connection also works without the option.
	_ = raw.Control(func(fd uintptr) {
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpNotSentLowat, gatherSize)
	})
}

// sendFile sends up to n bytes of a file with sendfile(2), and returns the number sent. It stops at the
// first error and at the end of the file. The caller must write the rest.
func sendFile(c net.Conn, from store.FileOffset, n int) (sent int) {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return 0
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return 0
	}
	_ = raw.Write(func(socket uintptr) (done bool) {
		var err error
		// The file is held only between waits for the socket, so that closing it never blocks.
		_ = from.File.Control(func(file uintptr) {
			for sent < n {
				var count int
				count, err = syscall.Sendfile(int(socket), int(file), new(from.Offset+int64(sent)), n-sent)
				if count <= 0 {
					return
				}
				sent += count
			}
		})
		return err != syscall.EAGAIN
	})
	return sent
}
