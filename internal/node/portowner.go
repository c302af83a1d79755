package node

import (
	"bufio"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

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
	for _, table := range []string{"tcp", "tcp6", "udp", "udp6"} {
		for _, socket := range socketsAt("/proc/net/"+table, port) {
			if pid, name := socketOwner(socket); pid != "" {
				return fmt.Sprintf(" by process %s (%s)", pid, name)
			}
		}
	}
	return ""
}

// socketsAt returns the unconnected sockets that are bound to port in a /proc/net table.
func socketsAt(table string, port uint64) (sockets []string) {
	f, err := os.Open(table)
	if err != nil {
		return nil // This system has no such table.
	}
	defer f.Close()
	const local, remote, inode = 1, 2, 9
	for lines := bufio.NewScanner(f); lines.Scan(); {
		fields := strings.Fields(lines.Text())
		if len(fields) <= inode || !strings.HasSuffix(fields[remote], ":0000") {
			continue
		}
		if _, hex, ok := strings.Cut(fields[local], ":"); ok {
			if n, err := strconv.ParseUint(hex, 16, 16); err == nil && n == port {
				sockets = append(sockets, "socket:["+fields[inode]+"]")
			}
		}
	}
	return sockets
}

// socketOwner returns the ID and name of a process that has the socket open, or empty strings if
// none is found.
func socketOwner(socket string) (pid, name string) {
	open, err := filepath.Glob("/proc/[0-9]*/fd/*")
	if err != nil {
		return "", ""
	}
	for _, path := range open {
		if target, err := os.Readlink(path); err != nil || target != socket {
			continue
		}
		process := filepath.Dir(filepath.Dir(path))
		name, err := os.ReadFile(filepath.Join(process, "comm"))
		if err != nil {
			return "", ""
		}
		return filepath.Base(process), strings.TrimSpace(string(name))
	}
	return "", ""
}
