package wire

import (
	"net"
	"syscall"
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
