package node

import (
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
)

func TestPortOwnerIsNamed(t *testing.T) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer udp.Close()
	want := fmt.Sprintf(" by process %d (", os.Getpid())
	for _, address := range []net.Addr{tcp.Addr(), udp.LocalAddr()} {
		if got := describePortOwner(syscall.EADDRINUSE, address.String()); !strings.HasPrefix(got, want) {
			t.Errorf("describePortOwner(%s %s) = %q, want %q", address.Network(), address, got, want)
		}
	}
}
