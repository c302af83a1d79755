//go:build integration

package ports

import (
	"net"
	"os/exec"
	"sync"
	"testing"
)

// Among 500 random choices, several would be equal.
func TestReservedPortsAreDistinctAndFree(t *testing.T) {
	var children sync.WaitGroup
	defer children.Wait()
	reserved := map[string]bool{}
	for i := range 500 {
		if i%10 == 0 { // A child must not inherit the socket that tried the port.
			children.Go(func() { _ = exec.Command("true").Run() })
		}
		addr, err := Address()
		if err != nil || reserved[addr] {
			t.Fatalf("Address() = %s, %v, want a new address", addr, err)
		}
		reserved[addr] = true
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatalf("cannot listen on a reserved port: %v", err)
		}
		l.Close()
	}
}
