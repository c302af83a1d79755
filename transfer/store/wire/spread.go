package wire

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

const (
	// spreadTimeout limits the lookup, and each attempt to connect to a chosen address.
	spreadTimeout = 2 * time.Second
	// spreadTries is the number of addresses that are tried before the host is dialed by name.
	spreadTries = 3
	// avoidTime is how long an address is avoided after a connection to it has failed.
	avoidTime = time.Minute
)

// spreadingDialer connects to a random address of a host, and avoids those that have recently failed.
// A net.Dialer always takes the first one that works, which may put the load of a job on one of the
// store's servers. See
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/optimizing-performance-design-patterns.html.
type spreadingDialer struct {
	dial   func(ctx context.Context, network, address string) (net.Conn, error)
	lookUp func(ctx context.Context, network, host string) ([]netip.Addr, error)
	failed *failedAddresses
}

// storeFailures is shared by all stores, because a server that is down is down for every job.
var storeFailures failedAddresses

// DialStore connects to a store with Dialer, and spreads connections over the host's addresses.
func DialStore(ctx context.Context, network, address string) (net.Conn, error) {
	return Spread(Dialer())(ctx, network, address)
}

// Spread returns a dial function that spreads connections over a host's addresses. Every connection is
// made by d, so its checks apply to each address.
func Spread(d *net.Dialer) func(ctx context.Context, network, address string) (net.Conn, error) {
	return spreadingDialer{d.DialContext, net.DefaultResolver.LookupNetIP, &storeFailures}.DialContext
}

// DialContext falls back to dialing the host by name, which tries every address and family, and
// returns the usual errors.
func (d spreadingDialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	choices := d.choices(ctx, address)
	for _, choice := range choices[:min(len(choices), spreadTries)] {
		attempt, cancel := context.WithTimeout(ctx, spreadTimeout)
		conn, err := d.dial(attempt, network, choice)
		cancel()
		if err == nil {
			return conn, nil
		}
		if ctx.Err() != nil {
			break
		}
		d.failed.add(choice)
	}
	return d.dial(ctx, network, address)
}

// choices returns the working addresses of the family that the resolver prefers, with the port and in
// random order. It returns none if the host has only one such address.
func (d spreadingDialer) choices(ctx context.Context, address string) (choices []string) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, spreadTimeout)
	defer cancel()
	addrs, err := d.lookUp(ctx, "ip", host)
	if err != nil {
		return nil
	}
	for _, a := range addrs {
		if a.Unmap().Is4() == addrs[0].Unmap().Is4() {
			choices = append(choices, net.JoinHostPort(a.Unmap().String(), port))
		}
	}
	if len(choices) < 2 {
		return nil
	}
	rand.Shuffle(len(choices), func(i, j int) { choices[i], choices[j] = choices[j], choices[i] })
	return slices.DeleteFunc(choices, d.failed.has)
}

// failedAddresses is the set of addresses to which a connection has failed within avoidTime. The zero
// value is an empty set.
type failedAddresses struct {
	mu    sync.Mutex
	until map[string]time.Time
}

func (f *failedAddresses) add(address string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.until == nil || len(f.until) >= maxLookups {
		f.until = map[string]time.Time{}
	}
	f.until[address] = time.Now().Add(avoidTime)
}

func (f *failedAddresses) has(address string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return time.Now().Before(f.until[address])
}
