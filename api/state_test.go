package api

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/fsm"
)

// behind is a node that has just started and whose state is not what the leader's is.
func behind(t *testing.T) (follower, leader *bench, w *peerLink) {
	t.Helper()
	follower, leader, w = pair(t)
	follower.server.state.synced.Store(false)
	leader.bring(fsm.Running)
	return follower, leader, w
}

// replicate brings the leader's state to a follower, as raft does.
func replicate(t *testing.T, leader, follower *bench) {
	t.Helper()
	var snapshot bytes.Buffer
	if err := errors.Join(leader.machine.Snapshot()(&snapshot), follower.machine.Restore(&snapshot)); err != nil {
		t.Fatal(err)
	}
}

// TestTokenWaitsForTheState has the state come while a request waits for it.
func TestTokenWaitsForTheState(t *testing.T) {
	follower, leader, _ := behind(t)
	fresh := leader.hold("fresh", fsm.Viewer, 0)
	follower.useToken(fresh)
	done := make(chan error, 1)
	go func() {
		_, err := follower.client.Self(t.Context())
		done <- err
	}()
	for len(follower.server.state.syncing) == 0 { // until the request has asked
		if len(done) > 0 {
			t.Fatal("the request did not wait: ", <-done)
		}
	}
	replicate(t, leader, follower)
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// TestNewLeaderTrustsNoToken has a node lead that has not applied its log.
func TestNewLeaderTrustsNoToken(t *testing.T) {
	b := newBench(t)
	b.unready = errors.New("the log is not applied")
	token := b.hold("ann", fsm.Viewer, 0)
	header := map[string]string{"Authorization": "Bearer " + auth.Bearer(token)}
	if resp, body := b.request(http.MethodGet, "/v1/node", "", header); resp.StatusCode != 503 {
		t.Errorf("GET /v1/node = %s: %s; want 503", resp.Status, body)
	}
	if resp, _ := b.request(http.MethodGet, "/readyz", "", nil); resp.StatusCode != 503 {
		t.Errorf("GET /readyz = %s, want 503", resp.Status)
	}
	b.mu.Lock()
	b.unready = nil
	b.mu.Unlock()
	if resp, body := b.request(http.MethodGet, "/v1/node", "", header); resp.StatusCode != 200 {
		t.Errorf("GET /v1/node = %s: %s; want 200", resp.Status, body)
	}
}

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
			if resp, body := follower.request(http.MethodGet, "/v1/jobs/j/"+route, "", nil); resp.StatusCode != 503 || !strings.Contains(body, "has not caught up with the cluster") {
				t.Errorf(`GET %s at the follower = %s %s; want 503 with "has not caught up with the cluster"`, route, resp.Status, body)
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

// starting is a peer whose port has no routes yet.
type starting struct{}

func (starting) Forward(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	http.NotFound(w, r)
	return w.Result(), nil
}

func TestRestartingLeaderDeniesNoJob(t *testing.T) {
	t.Parallel()
	b := newBench(t, func(c *Config) { c.Forwarder = starting{} })
	b.leads("node-2")
	if resp, text := b.request(http.MethodGet, "/v1/jobs", "", nil); resp.StatusCode != http.StatusOK {
		t.Errorf("GET /v1/jobs = %s: %s; want 200", resp.Status, text)
	}
}

type withoutState struct{ Members }

func (withoutState) Stateless() bool { return true }

// TestStatelessNodeAsksTheLeader: it answers as the leader does, or says that it cannot know.
func TestStatelessNodeAsksTheLeader(t *testing.T) {
	t.Parallel()
	worker, leader, w := pair(t, func(c *Config) { c.Members = withoutState{c.Members} })
	leader.bring(fsm.Running)
	paths := []string{readyPath, "/v1/jobs", "/v1/jobs/j", "/v1/history", remotesPath}
	for _, part := range []string{"records", "report", "errors", "proof", "why?key=a", "rates", "ranges", "spec"} {
		paths = append(paths, "/v1/jobs/j/"+part)
	}
	for _, path := range paths {
		want, _ := leader.request(http.MethodGet, path, "", nil)
		if resp, body := worker.request(http.MethodGet, path, "", nil); resp.StatusCode != want.StatusCode {
			t.Errorf("%s: %s %s, at the leader %s", path, resp.Status, body, want.Status)
		}
	}
	w.broken = errors.New("cut")
	for _, known := range []string{"node-2", ""} {
		worker.leads(known)
		for _, path := range paths {
			if resp, body := worker.request(http.MethodGet, path, "", nil); resp.StatusCode != unavailable || path != readyPath && !strings.Contains(body, "cannot reach the leader") {
				t.Errorf("GET %s with leader %q = %s %s; want 503 because the node cannot reach the leader", path, known, resp.Status, body)
			}
		}
		if resp, body := worker.request(http.MethodGet, "/v1/machines", "", nil); resp.StatusCode != http.StatusOK {
			t.Errorf("GET /v1/machines = %s %s; want 200", resp.Status, body)
		}
	}
}

// restarted returns a follower that has an old state with the job j, and has not caught up since.
func restarted(t *testing.T) (follower, leader *bench, w *peerLink) {
	t.Helper()
	follower, leader, w = pair(t, func(c *Config) { c.RequireState = true })
	follower.server.state.synced.Store(false)
	follower.server.state.started = time.Now().Add(-firstElectionTimeout)
	leader.bring(fsm.Running)
	replicate(t, leader, follower)
	leader.hold("later", fsm.Viewer, 0)
	return follower, leader, w
}

func TestNodeThatCaughtUpAnswersWithoutLeader(t *testing.T) {
	t.Parallel()
	b, leader, w := restarted(t)
	replicate(t, leader, b)
	b.server.AwaitState(t.Context())
	w.broken = errors.New("cut")
	for _, known := range []string{"node-2", ""} {
		b.leads(known)
		if list, err := b.client.Jobs(t.Context()); err != nil || len(list.Jobs) != 1 || !list.Stale {
			t.Errorf("leader %q: Jobs() = %+v, %v, want one job, marked stale", known, list, err)
		}
	}
	if m, err := b.client.Machines(t.Context()); err != nil || m.StateUnavailable {
		t.Errorf("Machines() = %+v, %v, want no StateUnavailable", m, err)
	}
}

func TestRequestsWaitForTheFirstElection(t *testing.T) {
	t.Parallel()
	b, _, _ := restarted(t)
	b.server.state.started = time.Now().Add(time.Hour) // The wait must not end by itself on a busy machine.
	b.leads("")
	previewed := make(chan error, 1)
	go func() {
		_, err := b.client.Preview(t.Context(), []byte(`{"id": "photos"}`))
		previewed <- err
	}()
	for _, path := range []string{healthPath, readyPath, "/v1/node"} {
		b.request(http.MethodGet, path, "", nil) // These never wait.
	}
	select {
	case err := <-previewed:
		t.Fatalf("Preview() = %v before the election, want it to wait", err)
	case <-time.After(4 * leaderPoll):
	}
	b.leads("node-2")
	if err := <-previewed; err != nil {
		t.Errorf("Preview() = %v after the election, want no error", err)
	}
}

func (s starting) ForwardTo(_ string, r *http.Request) (*http.Response, error) { return s.Forward(r) }
