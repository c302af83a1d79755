package api

import (
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestLaggingNodeShowsNoOldRecords: a node that knows it is behind refuses, and one that cannot find out says so.
func TestLaggingNodeShowsNoOldRecords(t *testing.T) {
	t.Parallel()
	follower, leader, w := pair(t)
	leader.bring(fsm.Running)
	replicate(t, leader, follower)
	leader.hold("later", fsm.Viewer, 0)
	var asking sync.WaitGroup
	for _, route := range []string{"records", "report", "errors", "proof", "why?key=a"} {
		asking.Go(func() {
			if resp, body := follower.request(http.MethodGet, "/v1/jobs/j/"+route, "", nil); resp.StatusCode != 503 || !strings.Contains(body, "behind") {
				t.Errorf("%s: %s %s", route, resp.Status, body)
			}
		})
	}
	asking.Wait()
	w.broken = errors.New("cut")
	if page, err := follower.client.Records(t.Context(), "j", "", 1); err != nil || !page.Stale {
		t.Errorf("cut off from the leader: %+v, %v", page, err)
	}
	w.broken = nil
	replicate(t, leader, follower)
	if page, err := follower.client.Records(t.Context(), "j", "", 1); err != nil || page.Stale {
		t.Errorf("caught up: %+v, %v", page, err)
	}
}
