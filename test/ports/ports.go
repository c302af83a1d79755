// Package ports finds ports of the loopback interface for programs that must be told where to listen, and for addresses where nobody does.
package ports

import (
	"errors"
	"fmt"
	"io"
	"net"
)

// NoHost is a name that does not resolve. Its first label is too long for DNS, so no resolver is asked about it.
const NoHost = "no-such-host-and-no-question-to-any-resolver-for-this-label-is-too-long.invalid"

// Reserve returns a port that is free for TCP and UDP. For the next minute the system gives it to nobody who asks for any TCP port, as other
// tests do all the time, while a server that names it can listen there.
func Reserve() (int, error) {
	var taken error
	for range 100 {
		l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			return 0, fmt.Errorf("find a port: %w", err)
		}
		var udp net.PacketConn
		if udp, taken = net.ListenPacket("udp", l.Addr().String()); taken != nil {
			l.Close()
			continue
		}
		if err := errors.Join(leaveWaiting(l), udp.Close(), l.Close()); err != nil {
			return 0, fmt.Errorf("reserve a port: %w", err)
		}
		return l.Addr().(*net.TCPAddr).Port, nil
	}
	return 0, fmt.Errorf("find a port: %w", taken)
}

// Address is Reserve as host:port.
func Address() (string, error) {
	port, err := Reserve()
	return fmt.Sprintf("127.0.0.1:%d", port), err
}

// leaveWaiting leaves a connection in TIME_WAIT at the listener's port, which is the state of the side that closes first. Servers bind past it
// by SO_REUSEADDR.
func leaveWaiting(l net.Listener) error {
	client, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		return err
	}
	defer client.Close()
	for {
		server, err := l.Accept()
		if err != nil {
			return err
		}
		server.Close()
		if server.RemoteAddr().String() == client.LocalAddr().String() { // others may still call whoever had the port before
			_, err = io.Copy(io.Discard, client)
			return err
		}
	}
}
