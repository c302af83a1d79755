package urllist

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
)

func TestIdleConnectionsMakeRoomForNewOnes(t *testing.T) {
	const size = 3
	budget, open := newSocketBudget(size), new(atomic.Int32)
	var transports []*http.Transport
	for range 2 {
		transport := &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if n := open.Add(1); n > size {
				t.Errorf("%d connections are open, want at most %d", n, size)
			}
			return &budgetedConn{conn, sync.OnceFunc(func() { open.Add(-1) })}, err
		}}
		defer transport.CloseIdleConnections()
		budget.limit(transport)
		transports = append(transports, transport)
	}
	// The first transport fills the budget, and is then no longer used.
	for i := range 8 {
		server := httptest.NewServer(http.NotFoundHandler())
		defer server.Close()
		resp, err := (&http.Client{Transport: transports[min(i/size, 1)]}).Get(server.URL)
		if err != nil {
			t.Fatalf("request %d: %v", i, err)
		}
		discard(resp)
	}
}
