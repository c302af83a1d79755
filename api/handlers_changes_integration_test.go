//go:build integration

package api

import (
	"sync"
	"testing"
)

// The bench's clock stands still, so the per-token limit would end after its burst.
func TestEventsAreNotRateLimited(t *testing.T) {
	b := newBench(t)
	bearer := "Bearer " + b.addSender()
	var senders sync.WaitGroup
	for range 2 {
		senders.Go(func() {
			for range callBurst/2 + 50 {
				b.submit(200, webhookPath, bearer, putEvent("photos", "a"))
			}
		})
	}
	senders.Wait()
	if got := len(b.submissions().Changes); got != callBurst+100 {
		t.Errorf("the queue received %d changes, want %d", got, callBurst+100)
	}
}
