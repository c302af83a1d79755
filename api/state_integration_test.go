//go:build integration

package api

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// TestNewNodeTrustsNoToken has a node start with a token in its state that was removed meanwhile, and without one that was
// made meanwhile.
func TestNewNodeTrustsNoToken(t *testing.T) {
	t.Parallel()
	follower, leader, w := behind(t)
	old := follower.hold("old", fsm.Admin, 0)
	fresh := leader.hold("fresh", fsm.Viewer, 0)
	ask := func(path string, token client.Token) (int, string) {
		resp, body := follower.request(http.MethodGet, path, "", map[string]string{"Authorization": "Bearer " + auth.Bearer(token)})
		if resp.StatusCode == 503 && resp.Header.Get("Retry-After") == "" {
			t.Errorf("%s: no Retry-After", body)
		}
		return resp.StatusCode, body
	}
	for name, token := range map[string]client.Token{"removed": old, "made": fresh} {
		if status, body := ask("/v1/node", token); status != 503 || !strings.Contains(body, client.CodeNotReady) {
			t.Errorf("the token that was %s, before the state is here: %d %s", name, status, body)
		}
	}
	if status, body := ask("/readyz", fresh); status != 503 || !strings.Contains(body, client.CodeNotReady) {
		t.Errorf("ready before the state is here: %d %s", status, body)
	}
	if status, _ := ask("/healthz", fresh); status != 200 {
		t.Errorf("GET /healthz = %d, want 200", status)
	}
	if status, _ := ask("/v1/node", follower.token); status != 200 {
		t.Errorf("the token in the data directory: %d", status)
	}
	w.broken = errors.New("cut")
	replicate(t, leader, follower)
	if status, _ := ask("/v1/node", fresh); status != 503 {
		t.Errorf("while the leader cannot be asked: %d", status)
	}
	w.broken = nil
	if status, body := ask("/v1/node", fresh); status != 200 {
		t.Errorf("once the state is here: %d %s", status, body)
	}
	if status, _ := ask("/v1/node", old); status != 401 {
		t.Errorf("the token that was removed, once the state is here: %d", status)
	}
	if status, _ := ask("/readyz", fresh); status != 200 {
		t.Errorf("GET /readyz = %d, want 200", status)
	}
	follower.leads("") // a node that has caught up once goes on as it is
	if status, _ := ask("/v1/node", fresh); status != 200 {
		t.Errorf("without a leader later on: %d", status)
	}
}

// deposed believes that it leads, and cannot prove it.
type deposed struct{ Leader }

func (deposed) Verify(context.Context) error { return protocol.ErrNotLeader }

func TestDeposedLeaderDeniesNoJob(t *testing.T) {
	t.Parallel()
	b := newBench(t, func(c *Config) { c.Leader = deposed{c.Leader} })
	if resp, text := b.request(http.MethodPost, "/v1/jobs/added-elsewhere/pause", "", nil); resp.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("pausing a job added elsewhere = %s: %s; want 503", resp.Status, text)
	}
}

// wantUnavailable checks all reads for clients at once. Only those in answered may succeed.
func wantUnavailable(t *testing.T, b *bench, code string, answered func(route) bool) {
	t.Helper()
	var asking sync.WaitGroup
	for _, rt := range b.server.router.routes {
		path, isRead := strings.CutPrefix(rt.pattern, "GET /v1/")
		if !isRead || rt.role == rolePeer || rt.role == fsm.EventSender || answered(rt) {
			continue
		}
		path = "/v1/" + strings.NewReplacer("{id}", "j", "{name}", "n").Replace(path)
		asking.Go(func() {
			resp, body := b.request(http.MethodGet, path, "", nil)
			if resp.StatusCode != unavailable || !strings.Contains(body, "state is unavailable") || !strings.Contains(body, code) {
				t.Errorf("GET %s = %s %s, want 503 %s: state is unavailable", path, resp.Status, body, code)
			}
		})
	}
	asking.Wait()
}

func TestRestartedNodeWithoutLeaderRefusesReads(t *testing.T) {
	t.Parallel()
	b, _, _ := restarted(t)
	b.leads("")
	wantUnavailable(t, b, client.CodeNoLeader, func(rt route) bool { return !rt.readsState() })
	if m, err := b.client.Machines(t.Context()); err != nil || !m.StateUnavailable || len(m.Nodes) == 0 {
		t.Errorf("Machines() = %+v, %v, want the nodes and StateUnavailable", m, err)
	}
	if _, err := b.client.Self(t.Context()); err != nil {
		t.Errorf("Self() = %v, want no error", err)
	}
}

func TestLaggingNodeAnswersOnlyThroughTheLeader(t *testing.T) {
	t.Parallel()
	b, leader, _ := restarted(t)
	if job, err := b.client.Job(t.Context(), "j"); err != nil || job.Index != leader.index {
		t.Errorf("Job() = %+v, %v, want the leader's answer at index %d", job, err, leader.index)
	}
	wantUnavailable(t, b, client.CodeNotReady, func(rt route) bool { return !rt.readsState() || rt.servedBy == preferLeader })
}
