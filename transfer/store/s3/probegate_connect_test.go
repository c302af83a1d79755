//go:build linux || darwin

package s3

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

func TestWritesConnectWhileTheyWaitForTheProbe(t *testing.T) {
	const writes = 4
	var connections atomic.Int32
	connected := make(chan struct{})
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			fmt.Fprint(w, "<ListBucketResult></ListBucketResult>")
			return
		}
		select {
		case <-connected:
		case <-time.After(time.Minute):
			t.Errorf("%d connections were opened during the probe, want %d", connections.Load(), writes)
		}
	}))
	server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew && connections.Add(1) == writes {
			close(connected)
		}
	}
	server.Start()
	defer server.Close()
	s := openURL(t, server.URL, "")
	s.conditions.first.wait = time.Hour // No other write may start as a second probe.
	if _, err := s.Check(t.Context()); err != nil {
		t.Fatal(err)
	}
	var all sync.WaitGroup
	for i := range writes {
		all.Go(func() {
			opts := store.PutOptions{Condition: store.Condition{Absent: true}}
			if _, err := s.Put(t.Context(), fmt.Sprint("key", i), store.Body{}, opts); err != nil {
				t.Errorf("Put() error = %v, want nil", err)
			}
		})
	}
	all.Wait()
}
