package urllist

import (
	"context"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/process"
)

// sockets limits the connections of all URL lists in this process. They may use a third of its files,
// and the destinations and the state need the rest.
var sockets = sync.OnceValue(func() *socketBudget {
	return newSocketBudget(int(min(max(process.MaxOpenFiles()/3, minSockets), maxSockets)))
})

const (
	minSockets, maxSockets = 16, 1 << 16
	// idleCheck is how often a dial that waits for a socket looks for connections that have become idle.
	idleCheck = 50 * time.Millisecond
)

// socketBudget limits the open connections of several transports. A transport limits only its own idle
// connections, although one for each host of a list may be more than the process can open.
type socketBudget struct {
	open chan struct{} // has one value for each open connection

	mu    sync.Mutex
	users map[*http.Transport]int // the number of open connections of each transport that has any
}

func newSocketBudget(size int) *socketBudget {
	return &socketBudget{open: make(chan struct{}, size), users: map[*http.Transport]int{}}
}

// limit makes the connections of t count toward the budget.
func (b *socketBudget) limit(t *http.Transport) {
	dial := t.DialContext
	t.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if err := b.acquire(ctx, t); err != nil {
			return nil, err
		}
		conn, err := dial(ctx, network, address)
		if err != nil {
			b.release(t)
			return nil, err
		}
		return &budgetedConn{Conn: conn, release: sync.OnceFunc(func() { b.release(t) })}, nil
	}
}

// acquire waits until another connection may be opened, and closes idle ones to make room.
func (b *socketBudget) acquire(ctx context.Context, t *http.Transport) error {
	for acquired := false; !acquired; {
		if len(b.open) == cap(b.open) {
			b.closeIdle()
		}
		select {
		case b.open <- struct{}{}:
			acquired = true
		case <-time.After(idleCheck):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.users[t]++
	return nil
}

func (b *socketBudget) release(t *http.Transport) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.users[t]--
	if b.users[t] == 0 {
		delete(b.users, t)
	}
	<-b.open
}

func (b *socketBudget) closeIdle() {
	b.mu.Lock()
	users := slices.Collect(maps.Keys(b.users))
	b.mu.Unlock()
	for _, t := range users {
		t.CloseIdleConnections()
	}
}

// budgetedConn is a connection that counts toward a socketBudget until it is closed.
type budgetedConn struct {
	net.Conn
	release func()
}

// Close implements net.Conn.
func (c *budgetedConn) Close() error {
	defer c.release()
	return c.Conn.Close()
}
