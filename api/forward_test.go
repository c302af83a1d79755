package api

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/fsm"
)

// peerLink passes requests on to another node's peer port.
type peerLink struct {
	to     string
	broken error
	twice  bool // the first answer is lost on the way, and reads like one of a node that lost its leadership
	shared bool // the follower's state is the leader's; else the leader's index says nothing to the follower

	mu   sync.Mutex
	seen []*http.Request
}

func (w *peerLink) Forward(r *http.Request) (*http.Response, error) {
	w.mu.Lock()
	w.seen = append(w.seen, r)
	first := len(w.seen) == 1
	w.mu.Unlock()
	if w.broken != nil {
		return nil, w.broken
	}
	r.URL.Scheme, r.URL.Host = "http", w.to
	if r.Method == http.MethodGet {
		// On a busy machine a read can exceed readTimeout, which would look like a broken link.
		r = r.WithContext(context.WithoutCancel(r.Context()))
	}
	resp, err := testTransport.RoundTrip(r)
	if w.twice && err == nil && first {
		resp.StatusCode = http.StatusServiceUnavailable
	}
	if err == nil && !w.shared {
		resp.Header.Del(client.IndexHeader)
	}
	return resp, err
}

// pair is a node that follows and the one that leads it, with states of their own.
func pair(t *testing.T, change ...func(*Config)) (follower, leader *bench, w *peerLink) {
	t.Helper()
	const leaderID = "node-2"
	leader = newBench(t, func(c *Config) { c.Node = leaderID })
	leader.leads(leaderID)
	peer := httptest.NewServer(leader.server.PeerHandler())
	t.Cleanup(peer.Close)
	w = &peerLink{to: peer.Listener.Addr().String()}
	follower = newBench(t, append(change, func(c *Config) { c.Forwarder = w })...)
	follower.leads(leaderID)
	follower.server.state.synced.Store(true) // nothing brings the leader's state here
	return follower, leader, w
}

func TestWritesGoToTheLeader(t *testing.T) {
	follower, leader, w := pair(t)
	id, err := follower.client.Submit(t.Context(), []byte(`{"id": "photos"}`), testNonce)
	if err != nil || id != "photos" || leader.job("photos") == nil || follower.index != 0 {
		t.Fatalf("Submit() at the follower = %q, %v; want job photos, applied only at the leader", id, err)
	}
	if string(leader.job("photos").Nonce) != string(testNonce) {
		t.Error("the nonce was lost on the way")
	}
	r := w.seen[0]
	if r.Header.Get(ForwardedHeader) != benchNode || r.Header.Get("Authorization") != "" {
		t.Errorf("forwarded with %v", r.Header)
	}
	if _, err = follower.client.Pause(t.Context(), "photos", ""); err != nil || leader.job("photos").State != fsm.Paused {
		t.Error(err)
	}
}

// TestWritesAreSeenHere has the follower apply a command only after the leader has answered.
func TestWritesAreSeenHere(t *testing.T) {
	follower, leader, w := pair(t)
	w.shared = true
	var applying sync.WaitGroup
	defer applying.Wait()
	leader.committed = func(index uint64, entry []byte) {
		applying.Go(func() {
			<-time.After(50 * time.Millisecond)
			follower.machine.Apply(index, entry)
		})
	}
	made, err := follower.client.AddToken(t.Context(), client.NewToken{Name: "ann", Role: fsm.Viewer})
	if err != nil {
		t.Fatal(err)
	}
	token, _ := auth.Parse(made.Token)
	follower.useToken(token)
	if _, err := follower.client.Self(t.Context()); err != nil {
		t.Errorf("a token that was just made: %v", err)
	}
}

func TestReadsPreferTheLeader(t *testing.T) {
	follower, leader, w := pair(t)
	leader.bring(fsm.Running)
	d, err := follower.client.Job(t.Context(), "j")
	if err != nil || d.State != fsm.Running || d.Index != leader.index || d.Stale {
		t.Fatalf("Job() at the follower = %+v, %v; want a running job at index %d, not stale", d, err, leader.index)
	}
	w.broken = errors.New("cut")
	follower.bring(fsm.Paused)
	if d, err = follower.client.Job(t.Context(), "j"); err != nil || d.State != fsm.Paused {
		t.Errorf("without the leader: %+v, %v", d, err)
	}
}

func TestClientsCannotClaimToBeNodes(t *testing.T) {
	follower, _, w := pair(t)
	follower.request(http.MethodPost, "/v1/jobs", `{"id": "x"}`, map[string]string{ForwardedHeader: "node-9"})
	if len(w.seen) != 1 || w.seen[0].Header.Get(ForwardedHeader) != benchNode {
		t.Errorf("%d requests forwarded", len(w.seen))
	}
}

func TestPeersSayThatTheyForward(t *testing.T) {
	b := newBench(t)
	rec := httptest.NewRecorder()
	b.server.PeerHandler().ServeHTTP(rec, httptest.NewRequest(http.MethodGet, "/v1/jobs", nil))
	if rec.Code != http.StatusBadRequest || !strings.Contains(rec.Body.String(), ForwardedHeader) {
		t.Errorf("peer handler response = %d: %s; want 400 naming %s", rec.Code, rec.Body, ForwardedHeader)
	}
}

func (w *peerLink) ForwardTo(string, *http.Request) (*http.Response, error) {
	return nil, errors.New("only the leader can be reached")
}
