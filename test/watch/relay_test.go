//go:build integration

package watch_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
)

// silentDir holds the keys whose events are always lost.
const silentDir = "silent/"

// eventFaults decides the fate of each event. It is safe for concurrent use.
type eventFaults struct {
	enabled atomic.Bool // whether to drop, duplicate and reorder a tenth of the events each

	mu                                    sync.Mutex
	rand                                  *mathrand.Rand
	delayed                               [][]byte
	total, dropped, duplicated, reordered int
}

// apply returns the events to deliver in place of one.
func (f *eventFaults) apply(event []byte) (deliver [][]byte) {
	if bytes.Contains(event, []byte(silentDir)) {
		return nil
	}
	if !f.enabled.Load() {
		return [][]byte{event}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.total++
	switch f.rand.IntN(10) {
	case 0:
		f.dropped++
	case 1:
		f.duplicated++
		deliver, f.delayed = [][]byte{event}, append(f.delayed, event)
	case 2:
		f.reordered++
		f.delayed = append(f.delayed, event)
	case 3, 4:
		deliver, f.delayed = append([][]byte{event}, f.delayed...), nil
	default:
		deliver = [][]byte{event}
	}
	return deliver
}

func (f *eventFaults) String() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return fmt.Sprintf("%d events: %d dropped, %d duplicated, %d reordered", f.total, f.dropped, f.duplicated, f.reordered)
}

// relay passes versitygw's webhook requests to the nodes in turn. While faults are enabled, it never
// retries, like versitygw itself.
type relay struct {
	url     string
	faults  *eventFaults
	targets atomic.Pointer[[]string] // the webhook URL of each node; nil until the job exists
	turn    atomic.Int64
}

func startRelay(t *testing.T, faults *eventFaults) *relay {
	r := &relay{faults: faults}
	var sending sync.WaitGroup
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
		body, err := io.ReadAll(req.Body)
		if err != nil || r.targets.Load() == nil {
			return
		}
		for _, event := range faults.apply(body) {
			sending.Go(func() {
				for !r.send(t.Context(), event) && !faults.enabled.Load() && t.Context().Err() == nil {
					time.Sleep(200 * time.Millisecond)
				}
			})
		}
	}))
	t.Cleanup(sending.Wait)
	t.Cleanup(server.Close)
	r.url = server.URL
	return r
}

// connect directs events to the job, with a token that can do nothing else.
func (r *relay) connect(c *cluster) {
	c.insist("the job has a token for events", func(ctx context.Context, api *client.Client) error {
		made, err := api.AddToken(ctx, client.NewToken{Name: rand.Text(), Role: client.RoleEvents, Job: jobID})
		if err != nil {
			return err
		}
		var targets []string
		for _, n := range c.nodes {
			targets = append(targets, fmt.Sprintf("http://x:%s@%s/v1/jobs/%s/events?sender=versitygw", made.Token, n.ports.Addr(), jobID))
		}
		r.targets.Store(&targets)
		return nil
	})
}

// send reports whether the next node accepted an event.
func (r *relay) send(ctx context.Context, event []byte) bool {
	targets := *r.targets.Load()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, targets[int(r.turn.Add(1))%len(targets)], bytes.NewReader(event))
	if err != nil {
		return false
	}
	req.Header.Set("Content-Type", "application/json; charset=utf-8")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	resp.Body.Close()
	return resp.StatusCode/100 == 2
}
