package ports

import (
	"net"
	"runtime"
	"testing"
)

func TestReservedPortIsNotGivenAway(t *testing.T) {
	reserved := map[string]bool{}
	for range 20 {
		addr, err := Address()
		if err != nil {
			t.Fatal(err)
		}
		reserved[addr] = true
	}
	for range 2000 { // Linux picks among some 7,000: several of these would be hits
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
		if reserved[l.Addr().String()] && runtime.GOOS == "linux" {
			t.Errorf("%s was given away", l.Addr())
		}
	}
	for addr := range reserved {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
	}
}
