//go:build linux || darwin

package http1

import (
	"errors"
	"net"
	"syscall"
)

// canPeek is true if the system can check an idle socket without blocking.
const canPeek = true

// newPeeker returns a function that reports whether a read from socket would return at once. If the
// connection has no descriptor, that is unknown and the function returns true.
func newPeeker(socket net.Conn) func() bool {
	var raw syscall.RawConn
	if s, ok := socket.(syscall.Conn); ok {
		raw, _ = s.SyscallConn() // raw stays nil after an error
	}
	var one [1]byte
	var err error
	peek := func(fd uintptr) { _, _, err = syscall.Recvfrom(int(fd), one[:], syscall.MSG_PEEK) }
	return func() bool { return raw == nil || raw.Control(peek) != nil || !errors.Is(err, syscall.EAGAIN) }
}
