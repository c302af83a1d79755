package wire

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"testing"
)

func TestConnectionsAreSpreadOverAddresses(t *testing.T) {
	connected := map[string]bool{}
	d := spreadingDialer{
		dial: func(_ context.Context, _, address string) (net.Conn, error) {
			if address == "127.0.0.3:443" {
				return nil, errors.New("connection refused")
			}
			connected[address] = true
			return &net.TCPConn{}, nil
		},
		lookUp: func(context.Context, string, string) (addrs []netip.Addr, _ error) {
			for _, a := range []string{"127.0.0.1", "::1", "::ffff:127.0.0.2", "127.0.0.3"} {
				addrs = append(addrs, netip.MustParseAddr(a))
			}
			return addrs, nil
		},
	}
	for range 200 {
		if _, err := d.DialContext(t.Context(), "tcp", "store.test:443"); err != nil {
			t.Fatalf("DialContext() = %v, want a fallback for the failing address", err)
		}
	}
	if got, want := slices.Sorted(maps.Keys(connected)), []string{"127.0.0.1:443", "127.0.0.2:443", "store.test:443"}; !slices.Equal(got, want) {
		t.Errorf("connected to %q, want %q", got, want)
	}
}
