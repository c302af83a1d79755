package wire

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// resolveTo returns a lookup function that finds the given addresses for every host.
func resolveTo(addresses ...string) func(context.Context, string, string) ([]netip.Addr, error) {
	return func(context.Context, string, string) (addrs []netip.Addr, _ error) {
		for _, a := range addresses {
			addrs = append(addrs, netip.MustParseAddr(a))
		}
		return addrs, nil
	}
}

func TestConnectionsAreSpreadOverWorkingAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const refusing, silent = "127.0.0.3:443", "127.0.0.4:443"
		dials, down := map[string]int{}, true
		d := spreadingDialer{
			dial: func(ctx context.Context, _, address string) (net.Conn, error) {
				dials[address]++
				switch {
				case down && address == refusing:
					return nil, errors.New("connection refused")
				case down && address == silent:
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return &net.TCPConn{}, nil
			},
			lookUp: resolveTo("127.0.0.1", "::1", "::ffff:127.0.0.2", "127.0.0.3", "127.0.0.4"),
			failed: new(failedAddresses),
		}
		connect := func() {
			clear(dials)
			for range 500 {
				if _, err := d.DialContext(t.Context(), "tcp", "store.test:443"); err != nil {
					t.Fatalf("DialContext() = %v, want a connection to another address", err)
				}
			}
			got, want := slices.Sorted(maps.Keys(dials)), []string{"127.0.0.1:443", "127.0.0.2:443", refusing, silent}
			if !slices.Equal(got, want) {
				t.Errorf("dialed %q, want %q", got, want)
			}
		}
		connect()
		if dials[refusing] != 1 || dials[silent] != 1 {
			t.Errorf("dials = %v, want one for each failing address", dials)
		}
		down = false
		time.Sleep(avoidTime)
		connect()
	})
}

func TestHostIsDialedByNameIfAllAddressesFail(t *testing.T) {
	var dialed []string
	refused := errors.New("connection refused")
	d := spreadingDialer{
		dial: func(_ context.Context, _, address string) (net.Conn, error) {
			dialed = append(dialed, address)
			return nil, refused
		},
		lookUp: resolveTo("127.0.0.1", "127.0.0.2"), failed: new(failedAddresses),
	}
	for _, want := range []int{3, 1} {
		dialed = nil
		_, err := d.DialContext(t.Context(), "tcp", "store.test:443")
		if !errors.Is(err, refused) || len(dialed) != want || dialed[want-1] != "store.test:443" {
			t.Errorf("DialContext() = %v after dialing %q, want the error of %d dials that end with the name", err, dialed, want)
		}
	}
}

func TestSpreadingKeepsTheAddressGuard(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	guarded := dialerExcept(func(netip.Addr) bool { return true })
	d := spreadingDialer{guarded.DialContext, resolveTo("127.0.0.1", "::ffff:127.0.0.1"), new(failedAddresses)}
	if _, err := d.DialContext(t.Context(), "tcp", listener.Addr().String()); !errors.As(err, new(metadataAddrError)) {
		t.Errorf("DialContext() = %v, want the guard's error", err)
	}
}
