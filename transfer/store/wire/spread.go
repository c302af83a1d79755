package wire

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"
)

// spreadTimeout limits the attempt to connect to a chosen address, before all of them are tried.
const spreadTimeout = 2 * time.Second

// spreadingDialer connects to a random address of a host. A net.Dialer always takes the first one that
// works, which may put the load of a job on one of the store's servers. See
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/optimizing-performance-design-patterns.html.
type spreadingDialer struct {
	dial   func(ctx context.Context, network, address string) (net.Conn, error)
	lookUp func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// DialStore connects to a store with Dialer, and spreads connections over the host's addresses.
func DialStore(ctx context.Context, network, address string) (net.Conn, error) {
	return spreadingDialer{Dialer().DialContext, net.DefaultResolver.LookupNetIP}.DialContext(ctx, network, address)
}

// DialContext falls back to dialing the host by name, which tries every address and family, and
// returns the usual errors.
func (d spreadingDialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	if conn := d.dialAny(ctx, network, address); conn != nil {
		return conn, nil
	}
	return d.dial(ctx, network, address)
}

// dialAny tries one address of the family that the resolver prefers. It returns nil if that fails, or
// if there is no choice.
func (d spreadingDialer) dialAny(ctx context.Context, network, address string) net.Conn {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	addrs, err := d.lookUp(ctx, "ip", host)
	if err != nil || len(addrs) < 2 {
		return nil
	}
	preferred := addrs[0].Unmap().Is4()
	if addrs = slices.DeleteFunc(addrs, func(a netip.Addr) bool { return a.Unmap().Is4() != preferred }); len(addrs) < 2 {
		return nil
	}
	conn, err := d.dial(ctx, network, net.JoinHostPort(addrs[rand.IntN(len(addrs))].Unmap().String(), port))
	if err != nil {
		return nil
	}
	return conn
}
