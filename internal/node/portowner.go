package node

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/prometheus/procfs"

	"github.com/bucketbrigade/brigade/cluster"
)

// explainPortError extends a cluster.PortError with the process that holds the port and the flag
// that selects another one. It returns other errors unchanged.
func explainPortError(err error, bind string) error {
	var port *cluster.PortError
	if !errors.As(err, &port) {
		return err
	}
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		return fmt.Errorf("%w; set --bind to an IP address of this machine", err)
	}
	return fmt.Errorf("%w%s; use --%s-port to choose another port", err, describePortOwner(err, net.JoinHostPort(bind, strconv.Itoa(port.Number))), port.Port)
}

// describePortOwner returns a phrase naming the process that listens on address, if err is an
// "address in use" error. It returns "" if the process cannot be determined on this system or by
// this user.
func describePortOwner(err error, address string) string {
	if !strings.Contains(err.Error(), "in use") { // memberlist does not wrap the underlying error.
		return ""
	}
	_, text, splitErr := net.SplitHostPort(address)
	port, convErr := strconv.ParseUint(text, 10, 16)
	if splitErr != nil || convErr != nil {
		return ""
	}
	sockets := socketsAt(port)
	processes, _ := procfs.AllProcs() // There are none on other systems.
	for _, p := range processes {
		targets, _ := p.FileDescriptorTargets() // Those of other users are hidden.
		if slices.ContainsFunc(targets, func(target string) bool { return sockets[target] }) {
			name, _ := p.Comm() // The process may have just ended.
			return fmt.Sprintf(" by process %d (%s)", p.PID, name)
		}
	}
	return ""
}

// socketsAt returns the unconnected sockets that are bound to port, as the targets of file descriptors.
func socketsAt(port uint64) map[string]bool {
	proc, err := procfs.NewDefaultFS()
	if err != nil {
		return nil
	}
	// A table is missing if its protocol is disabled.
	tcp, _ := proc.NetTCP()   //nolint:staticcheck // Netlink is faster, but this runs once.
	tcp6, _ := proc.NetTCP6() //nolint:staticcheck // See above.
	udp, _ := proc.NetUDP()
	udp6, _ := proc.NetUDP6()
	sockets := map[string]bool{}
	for _, s := range slices.Concat(tcp, tcp6, procfs.NetTCP(udp), procfs.NetTCP(udp6)) {
		if s.LocalPort == port && s.RemPort == 0 {
			sockets[fmt.Sprintf("socket:[%d]", s.Inode)] = true
		}
	}
	return sockets
}
