package api

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
)

const testKey = "8e03978e-40d5-43dd-bc93-6894a57f9324"

// again sends a request twice with one key and wants the same status, and the second time nothing to happen.
func (b *bench) again(method, path, body string) (first, second string) {
	b.t.Helper()
	header := map[string]string{client.KeyHeader: testKey, "If-Match": "*"}
	resp, first := b.request(method, path, body, header)
	status, before := resp.StatusCode, b.effects()
	if status >= 300 {
		b.t.Fatalf("%s %s = %s: %s; want success", method, path, resp.Status, first)
	}
	if resp.Header.Get(client.ReplayHeader) != "" {
		b.t.Errorf("%s %s: done before, says the first answer", method, path)
	}
	events := len(b.history())
	resp, second = b.request(method, path, body, header)
	if resp.StatusCode != status || resp.Header.Get(client.ReplayHeader) != "true" || b.effects() != before || len(b.history()) != events {
		b.t.Errorf("%s %s, again: %s, %v, %s after %s: %s", method, path, resp.Status, resp.Header, b.effects(), before, second)
	}
	return first, second
}

func (b *bench) history() (all []fsm.Event) {
	b.machine.Read(func(s *fsm.State) { all = s.History() })
	return all
}

// TestOnceAndThenAnother makes sure that the job, which went on meanwhile, is left alone.
func TestOnceAndThenAnother(t *testing.T) {
	b := newBench(t)
	b.bring(fsm.Running)
	header := map[string]string{client.KeyHeader: testKey}
	b.request(http.MethodPost, "/v1/jobs/j/pause", "", header)
	b.must(fsm.ContinueJob{Job: "j", Nonce: testNonce})
	resp, body := b.request(http.MethodPost, "/v1/jobs/j/pause", "", header)
	if resp.StatusCode != 200 || b.job("j").State != fsm.Running || !strings.Contains(body, `"state":"running"`) {
		t.Errorf("%s, the job is %s: %s", resp.Status, b.job("j").State, body)
	}
	for name, r := range map[string][3]string{
		"other body":   {http.MethodPost, "/v1/jobs/j/pause", `{"reason":"x"}`},
		"other path":   {http.MethodPost, "/v1/jobs/j/redo", ""},
		"other method": {http.MethodDelete, "/v1/jobs/j", ""},
		"other query":  {http.MethodPost, "/v1/jobs/j/pause?x=1", ""},
	} {
		resp, body := b.request(r[0], r[1], r[2], header)
		var p client.Problem
		if err := json.Unmarshal([]byte(body), &p); err != nil || resp.StatusCode != http.StatusUnprocessableEntity || p.Code() != client.CodeKeyReused {
			t.Errorf("%s: response = %s: %s, %v; want 422 with code %q", name, resp.Status, body, err, client.CodeKeyReused)
		}
	}
	other := b.hold("ann", fsm.Operator, 0)
	header["Authorization"] = "Bearer " + auth.Bearer(other)
	if resp, _ := b.request(http.MethodPost, "/v1/jobs/j/pause", "", header); resp.StatusCode != 200 || b.job("j").State != fsm.Paused {
		t.Errorf("another caller's equal key: %s", resp.Status)
	}
}

func TestKeys(t *testing.T) {
	b := newBench(t)
	for key, good := range map[string]bool{
		testKey: true, `"` + testKey + `"`: true, strings.Repeat("x", 16): true, strings.Repeat("x", 128): true,
		"short": false, strings.Repeat("x", 129): false, "spaces in the middle": false, strings.Repeat("ä", 20): false,
	} {
		resp, body := b.request(http.MethodPost, "/v1/machines/node-2/drain", "", map[string]string{client.KeyHeader: key})
		if (resp.StatusCode == 200) != good || !good && !strings.Contains(body, client.CodeBadKey) {
			t.Errorf("drain with idempotency key %q = %s: %s; want accepted = %v (code %q if rejected)",
				key, resp.Status, body, good, client.CodeBadKey)
		}
	}
	if resp, _ := b.request(http.MethodGet, "/v1/jobs", "", map[string]string{client.KeyHeader: "short"}); resp.StatusCode != 200 {
		t.Errorf("a read with a key: %s", resp.Status)
	}
	header := map[string]string{client.KeyHeader: testKey + "x"}
	for range 2 {
		if resp, body := b.request(http.MethodPost, "/v1/jobs", `{"id":"photos"}`, header); resp.StatusCode != 201 || len(b.job("photos").Nonce) != wire.NonceSize {
			t.Errorf("a job under a UUID: %s: %s", resp.Status, body)
		}
	}
}

// TestKeysAreFreeAfterADay lets the time of a key pass.
func TestKeysAreFreeAfterADay(t *testing.T) {
	b := newBench(t)
	header := map[string]string{client.KeyHeader: testKey}
	drain := func(node string) int {
		resp, _ := b.request(http.MethodPost, "/v1/machines/"+node+"/drain", "", header)
		return resp.StatusCode
	}
	if got := drain("node-2"); got != 200 {
		t.Fatalf("drain(node-2) = %d, want 200", got)
	}
	if got := drain(benchNode); got != 422 {
		t.Errorf("at once: %d", got)
	}
	b.mu.Lock()
	b.at += int64(fsm.OnceAge)
	b.mu.Unlock()
	if got := drain(benchNode); got != 200 {
		t.Errorf("a day later: %d", got)
	}
}

// TestTokenAgainAfterALeader makes a token, loses the answer and the leader with it, and asks the next one.
func TestTokenAgainAfterALeader(t *testing.T) {
	b := newBench(t)
	const body = `{"name":"ann","role":"viewer"}`
	_, first := b.request(http.MethodPost, "/v1/tokens", body, map[string]string{client.KeyHeader: testKey})
	var snapshot bytes.Buffer
	if err := b.machine.Snapshot()(&snapshot); err != nil {
		t.Fatal(err)
	}
	next := newBench(t) // with what the log brought it, and the key of the same cluster
	next.at, next.index = b.at, b.index
	if err := next.machine.Restore(bytes.NewReader(snapshot.Bytes())); err != nil {
		t.Fatal(err)
	}
	resp, second := next.request(http.MethodPost, "/v1/tokens", body, map[string]string{client.KeyHeader: testKey})
	var made [2]client.MadeToken
	if err := errors.Join(json.Unmarshal([]byte(first), &made[0]), json.Unmarshal([]byte(second), &made[1])); err != nil {
		t.Fatal(err)
	}
	if made[0].Token == "" || made[0].Token != made[1].Token || made[0].ID != made[1].ID || resp.StatusCode != 201 {
		t.Errorf("%s: another token", resp.Status)
	}
	token, _ := auth.Parse(made[0].Token)
	if bytes.Contains(snapshot.Bytes(), []byte(auth.Secret(token))) {
		t.Error("the state holds the secret")
	}
	next.server.handlers.tokens.sealer = nil // as where the cluster key was exchanged
	resp, second = next.request(http.MethodPost, "/v1/tokens", body, map[string]string{client.KeyHeader: testKey})
	if resp.StatusCode != 409 || !strings.Contains(second, "cannot be replayed") {
		t.Errorf(`repeated POST /v1/tokens = %s: %s; want 409 with "cannot be replayed"`, resp.Status, second)
	}
}

// TestOnceAtTheSameTime sends one request many times at once, through two nodes.
func TestOnceAtTheSameTime(t *testing.T) {
	follower, leader, _ := pair(t)
	leader.bring(fsm.Succeeded)
	before := leader.index
	var sending sync.WaitGroup
	for i := range 8 {
		b := []*bench{follower, leader}[i%2]
		sending.Go(func() {
			resp, body := b.request(http.MethodPost, "/v1/jobs/j/redo", "", map[string]string{client.KeyHeader: testKey})
			if resp.StatusCode != 200 {
				t.Errorf("POST /v1/jobs/j/redo = %s: %s; want 200", resp.Status, body)
			}
		})
	}
	sending.Wait()
	if n := len(leader.history()); n != 1 || leader.job("j").State != fsm.Pending {
		t.Errorf("%d events after %d commands, the job is %s", n, leader.index-before, leader.job("j").State)
	}
}

// A duplicate can be committed after the router has checked the key, and before the handler checks
// the job's state.
func TestDuplicateCommittedBeforeTheHandlerRuns(t *testing.T) {
	b := newBench(t)
	b.bring(fsm.Succeeded)
	const path = "/v1/jobs/j/redo"
	routes := b.server.router.routes
	redo := routes[slices.IndexFunc(routes, func(rt route) bool { return strings.HasSuffix(rt.pattern, "/jobs/{id}/redo") })]
	send := func(rt route) *httptest.ResponseRecorder {
		ctx := context.WithValue(t.Context(), callerKey{}, Caller{Name: "local", Role: fsm.Admin})
		r, w := httptest.NewRequestWithContext(ctx, http.MethodPost, path, nil), httptest.NewRecorder()
		r.SetPathValue("id", "j")
		r.Header.Set(client.KeyHeader, testKey)
		b.server.router.handle(rt).ServeHTTP(w, r)
		return w
	}
	overtaken := redo
	overtaken.handler = func(ctx context.Context, in *request) (*response, error) {
		send(redo)
		return redo.handler(ctx, in)
	}
	w := send(overtaken)
	if w.Code != http.StatusOK || w.Header().Get(client.ReplayHeader) != "true" || len(b.history()) != 1 {
		t.Errorf("POST %s = %d: %s, with %d events; want a replay of 200, and one event", path, w.Code, w.Body, len(b.history()))
	}
}

// TestStopOnceThroughAFollower has a node that does not lead record its own stop under the key.
func TestStopOnceThroughAFollower(t *testing.T) {
	follower, leader, _ := pair(t)
	follower.request(http.MethodPost, "/v1/node/stop", "", map[string]string{client.KeyHeader: testKey})
	var done []byte
	leader.machine.Read(func(s *fsm.State) {
		if n := len(s.History()); n != 1 || s.History()[0].Verb != "stop" {
			t.Errorf("history has %d events, want a single stop event", n)
		}
	})
	var snapshot bytes.Buffer
	if err := leader.machine.Snapshot()(&snapshot); err != nil {
		t.Fatal(err)
	}
	if err := follower.machine.Restore(&snapshot); err != nil { // as raft brings it here
		t.Fatal(err)
	}
	follower.mu.Lock()
	follower.at = leader.at
	follower.mu.Unlock()
	resp, body := follower.request(http.MethodPost, "/v1/node/stop", "", map[string]string{client.KeyHeader: testKey})
	if resp.StatusCode != 202 || follower.stopped != 1 || resp.Header.Get(client.ReplayHeader) != "true" {
		t.Errorf("%s, stopped %d times: %s %s", resp.Status, follower.stopped, body, done)
	}
}

// lossyHandler handles every request, but closes the connection instead of sending the first responses.
type lossyHandler struct {
	next http.Handler
	mu   sync.Mutex
	lose int
	keys []string
}

func (h *lossyHandler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.keys = append(h.keys, r.Header.Get(client.KeyHeader))
	if len(h.keys) <= h.lose {
		h.next.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	}
	w.Header().Set("Connection", "close") // net/http itself repeats requests that fail on a reused connection.
	h.next.ServeHTTP(w, r)
}

// reset returns the idempotency keys received so far, and sets how many responses are lost next.
func (h *lossyHandler) reset(lose int) []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	keys := h.keys
	h.keys, h.lose = nil, lose
	return keys
}

// TestClientSendsAgain loses answers on the way to the client, which sends the same request under the same key.
func TestClientSendsAgain(t *testing.T) {
	b := newBench(t)
	b.bring(fsm.Succeeded)
	lossy := &lossyHandler{next: b.http.Config.Handler, lose: 2}
	server := httptest.NewServer(lossy)
	defer server.Close()
	b.client = b.clientAt(server.URL, b.token)
	if _, err := b.client.Redo(t.Context(), "j", false); err != nil {
		t.Fatal(err)
	}
	keys := lossy.reset(9)
	if len(keys) != 3 || keys[0] == "" || keys[0] != keys[2] || len(b.history()) != 1 {
		t.Errorf("keys %v, %d events", keys, len(b.history()))
	}
	was := keys[0]
	_, err := b.client.Jobs(t.Context())
	keys = lossy.reset(0)
	if !errors.Is(err, client.ErrUnreachable) || len(keys) != 4 {
		t.Errorf("%v after %d attempts", err, len(keys))
	}
	if _, err := b.client.Drain(t.Context(), "node-2", true); err != nil || lossy.reset(0)[0] == was {
		t.Errorf("two requests have one key: %v", err)
	}
}
