package api

import (
	"maps"
	"net"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// This file limits the requests and connections that one client can make.

// maxRateLimiters is the maximum number of keys that have their own bucket. All other keys share one.
const maxRateLimiters = 1024

// rateLimiters holds one token bucket per key. It is safe for concurrent use.
type rateLimiters struct {
	burst    int
	interval time.Duration

	mu       sync.Mutex
	byKey    map[string]*tokenBucket
	overflow *tokenBucket
}

type tokenBucket struct {
	limiter *rate.Limiter
	logged  time.Time
}

// newRateLimiters returns buckets that allow a burst of events and then one event per interval.
func newRateLimiters(burst int, interval time.Duration) *rateLimiters {
	b := &rateLimiters{burst: burst, interval: interval, byKey: map[string]*tokenBucket{}}
	b.overflow = b.newBucket()
	return b
}

func (b *rateLimiters) newBucket() *tokenBucket {
	return &tokenBucket{limiter: rate.NewLimiter(rate.Every(b.interval), b.burst)}
}

// Allow counts one event and reports whether it is within the limit. shouldLog is true at most once
// a minute for each bucket.
func (b *rateLimiters) Allow(key string, now time.Time) (allowed, shouldLog bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	o := b.find(key, now)
	shouldLog = now.Sub(o.logged) >= time.Minute
	if shouldLog {
		o.logged = now
	}
	return o.limiter.AllowN(now, 1), shouldLog
}

func (b *rateLimiters) find(key string, now time.Time) *tokenBucket {
	if o := b.byKey[key]; o != nil {
		return o
	}
	if len(b.byKey) >= maxRateLimiters {
		maps.DeleteFunc(b.byKey, func(_ string, o *tokenBucket) bool { // A full bucket is the same as a new one.
			return o.limiter.TokensAt(now) >= float64(b.burst) && now.Sub(o.logged) >= time.Minute
		})
	}
	if len(b.byKey) >= maxRateLimiters {
		return b.overflow
	}
	b.byKey[key] = b.newBucket()
	return b.byKey[key]
}

// hostOf returns the address without its port.
func hostOf(remote string) string {
	if host, _, err := net.SplitHostPort(remote); err == nil {
		return host
	}
	return remote
}

// networkOf returns the prefix that identifies a client: the address for IPv4, or the /64 for IPv6,
// because a single machine can use a whole /64.
func networkOf(from string) netip.Prefix {
	addr, err := netip.ParseAddr(from)
	if err != nil {
		return netip.Prefix{}
	}
	addr = addr.Unmap().WithZone("")
	bits := 32
	if addr.Is6() {
		bits = 64
	}
	prefix, _ := addr.Prefix(bits) // bits is always valid
	return prefix
}

// connCounter limits the number of concurrent users of a resource, in total and per key. It is safe for
// concurrent use.
type connCounter[K comparable] struct {
	Max, MaxPerKey int

	mu    sync.Mutex
	total int
	byKey map[K]int
}

// Acquire admits a user and returns a function that releases it, which may be called more than
// once. If either limit has been reached, release is nil. The result held is the number of users
// already counted under key.
func (c *connCounter[K]) Acquire(key K) (release func(), held int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	held = c.byKey[key]
	if c.total >= c.Max || held >= c.MaxPerKey {
		return nil, held
	}
	if c.byKey == nil {
		c.byKey = map[K]int{}
	}
	c.total++
	c.byKey[key]++
	return sync.OnceFunc(func() { c.release(key) }), held
}

func (c *connCounter[K]) release(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total--
	c.byKey[key]--
	if c.byKey[key] == 0 {
		delete(c.byKey, key)
	}
}

// limitedListener closes the connections that Conns does not admit. The key is the client's Network.
type limitedListener struct {
	net.Listener
	Conns connCounter[netip.Prefix]
	// Refused, if not nil, is called for each connection that is closed. It must not block.
	Refused func(netip.Prefix)
}

// Accept implements net.Listener.
func (l *limitedListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		network := networkOf(hostOf(c.RemoteAddr().String()))
		if release, _ := l.Conns.Acquire(network); release != nil {
			return &countedConn{Conn: c, release: release}, nil
		}
		_ = c.Close() // the client only sees a closed connection
		if l.Refused != nil {
			l.Refused(network)
		}
	}
}

// countedConn holds a place in its Listener's counter until it is closed.
type countedConn struct {
	net.Conn
	release func()
}

// Close implements net.Conn.
func (c *countedConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}
