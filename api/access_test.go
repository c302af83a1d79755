package api

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/api/settings"
	"github.com/bucketbrigade/brigade/fsm"
)

// calmly makes each look at the clock a minute later than the one before, so that failures are never too many.
func calmly(c *Config) {
	var looks atomic.Int64
	c.Now = func() time.Time { return time.Unix(0, 0).Add(time.Duration(looks.Add(1)) * time.Minute) }
}

// hold puts a token into the state, as if it had been made.
func (b *bench) hold(name string, role fsm.Role, lifetime int64) client.Token {
	b.t.Helper()
	seed := sha256.Sum256([]byte(b.t.Name() + name))
	token := auth.New(auth.DeriveID(seed), seed)
	hash := sha256.Sum256([]byte(auth.Secret(token)))
	b.must(fsm.PutToken{ID: auth.ID(token), Name: name, Role: role, Hash: hash[:], Lifetime: lifetime})
	return token
}

// wantedRoles is who may use what, written down once more: a change of the routes is a change here as well.
func wantedRoles() map[string]fsm.Role {
	const v, o, a = fsm.Viewer, fsm.Operator, fsm.Admin
	return map[string]fsm.Role{
		"GET /healthz": roleAnyone, "GET /readyz": roleAnyone, "GET /metrics": v, "GET /openapi.json": v, "GET /v1/events": v,
		"GET /v1/jobs": v, "GET /v1/jobs/{id}": v, "GET /v1/jobs/{id}/errors": v, "GET /v1/jobs/{id}/spec": v, "GET /v1/machines": v,
		"GET /v1/machines/{id}/tasks": v, "GET /v1/jobs/{id}/ranges": v, "GET /v1/jobs/{id}/buckets": v, "GET /v1/jobs/{id}/timeline": v,
		"GET /v1/token": v, "DELETE /v1/token": v, "POST /v1/links": v, "GET /v1/state": v,
		"GET /v1/jobs/{id}/records": v, "GET /v1/jobs/{id}/report": v, "GET /v1/jobs/{id}/why": v, "GET /v1/jobs/{id}/proof": v,
		"GET /v1/node": v, "GET /v1/settings": v, "GET /v1/rates": v, "GET /v1/jobs/{id}/rates": v,
		"POST /v1/preview": o, "GET /v1/job-keys": o, "POST /v1/convert": o, "POST /v1/browse": o, "POST /v1/plan": o,
		"POST /v1/plans": o, "GET /v1/plans/{id}": o, "DELETE /v1/plans/{id}": o,
		"POST /v1/jobs": o, "PUT /v1/jobs/{id}/spec": o, "DELETE /v1/jobs/{id}": o, "POST /v1/jobs/{id}/pause": o, "POST /v1/jobs/{id}/continue": o,
		segmentsPattern:               o,
		"GET /v1/jobs/{id}/deletions": v, "POST /v1/jobs/{id}/deletions": o, "POST /v1/jobs/{id}/derive": o, "POST /v1/jobs/{id}/cancel": o,
		"POST /v1/jobs/{id}/redo": o, "POST /v1/jobs/{id}/retry": o, "POST /v1/jobs/{id}/run": o, "POST /v1/machines/{id}/drain": o, "POST /v1/machines/{id}/undrain": o,
		"GET /v1/history":  o,
		"PUT /v1/settings": a, "GET /v1/snapshot": a, "GET /v1/jobs/{id}/failed-urls": a, "GET /v1/node/profile": a,
		"POST /v1/node/stop": a, "DELETE /v1/machines/{id}": a, "POST /v1/node/leave": a, "GET /v1/tokens": a, "POST /v1/tokens": a, "DELETE /v1/tokens/{name}": a,
		"GET /v1/remotes": o, "GET /v1/remotes/{name}": o, "POST /v1/remotes/{name}/test": o,
		"POST /v1/remote-test": a, "POST /v1/remotes": a, "PUT /v1/remotes/{name}": a, "DELETE /v1/remotes/{name}": a,
		"POST /v1/jobs/{id}/changes": fsm.EventSender, eventsPattern: fsm.EventSender, "GET /v1/jobs/{id}/events": fsm.EventSender,
		"GET /v1/destinations": v, "DELETE /v1/destinations/{id}": o, "DELETE /v1/destinations/{id}/part": o,
		"DELETE /v1/destinations/{id}/jobs/{name}": o,
		"POST /v1/jobs/{id}/cutover":               o, "POST /v1/jobs/{id}/losses": rolePeer,
		"POST /v1/jobs/{id}/gate": o, "POST /v1/jobs/{id}/gate/inspection": o,
		"GET /v1/notices": v, "POST /v1/notices/test": a,
		"POST /v1/history": rolePeer, "GET /v1/index": rolePeer,
		"GET /v1/invitations": a, "POST /v1/invitations": a, "DELETE /v1/invitations/{id}": a, "POST /v1/redemptions": rolePeer,
		"GET /v1/key": a, "POST /v1/key/new": a, "POST /v1/key/switch": a, "POST /v1/key/back": a, "POST /v1/key/finish": a,
	}
}

// effects is what changes when something happens.
func (b *bench) effects() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return fmt.Sprint(b.index, b.stopped, b.left, b.aborted)
}

// TestRoutesAreClosedByDefault serves a route that says nothing of roles.
func TestRoutesAreClosedByDefault(t *testing.T) {
	b := newBench(t)
	called := false
	h := b.server.router.handle(route{pattern: "GET /new", handler: func(context.Context, *request) (*response, error) {
		called = true
		return &response{document: &client.Health{}}, nil
	}})
	rec := httptest.NewRecorder()
	r := httptest.NewRequest(http.MethodGet, "/new", nil)
	h.ServeHTTP(rec, r.WithContext(context.WithValue(r.Context(), callerKey{}, Caller{Name: "local", Role: fsm.Admin})))
	if rec.Code != http.StatusForbidden || called {
		t.Errorf("response = %d: %s, handler called = %v; want 403 without calling the handler", rec.Code, rec.Body, called)
	}
}

func TestWrongTokens(t *testing.T) {
	b := newBench(t, calmly)
	good, expired := b.hold("good", fsm.Viewer, 0), b.hold("expired", fsm.Viewer, 1)
	removed := b.hold("removed", fsm.Viewer, 0)
	b.must(fsm.RemoveToken{ID: auth.ID(removed)})
	for name, test := range map[string]struct {
		bearer string
		status int
		code   string
		detail string
	}{
		"good":           {auth.Bearer(good), 200, "", ""},
		"whole line":     {auth.Line(good.For([32]byte{1})), 200, "", ""},
		"expired":        {auth.Bearer(expired), 401, client.CodeTokenExpired, "the token expired expired at 1970-01-01T00:00:00Z"},
		"expired, wrong": {auth.Version + "." + auth.ID(expired) + "." + auth.Secret(good), 401, client.CodeUnauthorized, "not valid"},
		"removed":        {auth.Bearer(removed), 401, client.CodeUnauthorized, "not valid"},
		"other's secret": {auth.Version + "." + auth.ID(good) + "." + auth.Secret(removed), 401, client.CodeUnauthorized, "not valid"},
		"as local":       {auth.Version + ".local." + auth.Secret(good), 401, client.CodeUnauthorized, "not valid"},
		"secret alone":   {auth.Secret(good), 401, client.CodeUnauthorized, "not valid"},
		"cut short":      {auth.Bearer(good)[:len(auth.Bearer(good))-1], 401, client.CodeUnauthorized, "not valid"},
		"other version":  {"brigade2." + auth.ID(good) + "." + auth.Secret(good), 401, client.CodeUnauthorized, "a token is required"},
		"no ID":          {"brigade1.." + auth.Secret(good), 401, client.CodeUnauthorized, "a token is required"},
		"bad authority":  {auth.Bearer(good) + ".xyz", 401, client.CodeUnauthorized, "a token is required"},
		"too many parts": {auth.Line(good.For([32]byte{1})) + ".x", 401, client.CodeUnauthorized, "a token is required"},
		"hash of secret": {auth.Version + "." + auth.ID(good) + "." + fmt.Sprintf("%x", sha256.Sum256([]byte(auth.Secret(good)))), 401, client.CodeUnauthorized, "not valid"},
	} {
		t.Run(name, func(t *testing.T) {
			resp, body := b.request(http.MethodGet, "/v1/node", "", map[string]string{"Authorization": "Bearer " + test.bearer})
			var p client.Problem
			if err := json.Unmarshal([]byte(body), &p); err != nil {
				t.Fatal(err)
			}
			if resp.StatusCode != test.status || p.Code() != test.code || !strings.Contains(p.Detail, test.detail) {
				t.Errorf("response = %s: %s; want status %d, code %q and a detail containing %q",
					resp.Status, body, test.status, test.code, test.detail)
			}
			for _, secret := range []string{auth.Secret(good), auth.Secret(removed), auth.Secret(expired)} {
				if strings.Contains(body, secret) {
					t.Error("the answer tells a secret")
				}
			}
		})
	}
}

// TestExpiry lets a token expire by the clock.
func TestExpiry(t *testing.T) {
	var now atomic.Int64
	b := newBench(t, func(c *Config) { c.Now = func() time.Time { return time.Unix(0, now.Load()) } })
	token := b.hold("short", fsm.Viewer, int64(time.Hour))
	created := int64(1) // when the bench committed it
	status := func() int {
		resp, _ := b.request(http.MethodGet, "/v1/node", "", map[string]string{"Authorization": "Bearer " + auth.Bearer(token)})
		return resp.StatusCode
	}
	now.Store(created + int64(time.Hour) - 1)
	if got := status(); got != 200 {
		t.Errorf("before the end: %d", got)
	}
	now.Add(1)
	if got := status(); got != 401 {
		t.Errorf("at the end: %d", got)
	}
	list, err := b.client.Tokens(t.Context())
	if err != nil || len(list.Tokens) != 1 || !list.Tokens[0].Expired {
		t.Errorf("Tokens() = %+v, %v; want one expired token", list, err)
	}
}

// TestFailuresAreLimited sends wrong tokens from one address until it is told to wait. A valid one still works.
func TestFailuresAreLimited(t *testing.T) {
	var now atomic.Int64
	var log bytes.Buffer
	b := newBench(t, func(c *Config) {
		c.Now = func() time.Time { return time.Unix(0, now.Load()) }
		c.Logger = slog.New(slog.NewTextHandler(&log, nil))
	})
	const wrong = "Bearer brigade1.0123456789abcdef.ThisIsTheSecretThatNobodyShallSeeAnywhere0x"
	now.Store(int64(time.Hour))
	failed := func() *http.Response {
		resp, body := b.request(http.MethodGet, "/v1/node", "", map[string]string{"Authorization": wrong})
		if strings.Contains(body, "NobodyShallSee") {
			t.Error("the answer shows the token")
		}
		return resp
	}
	for i := range failureBurst {
		if resp := failed(); resp.StatusCode != 401 {
			t.Fatalf("attempt %d: status = %s, want 401", i, resp.Status)
		}
	}
	for range 3 {
		if resp := failed(); resp.StatusCode != 429 || resp.Header.Get("Retry-After") == "" || !resp.Close {
			t.Errorf("over the limit: %s, %v, connection kept: %v", resp.Status, resp.Header, !resp.Close)
		}
	}
	if resp, _ := b.request(http.MethodGet, "/v1/node", "", nil); resp.StatusCode != 200 {
		t.Errorf("a valid token is refused: %s", resp.Status)
	}
	now.Add(int64(failureInterval))
	if resp := failed(); resp.StatusCode != 401 {
		t.Errorf("after a while: %s", resp.Status)
	}
	if n := strings.Count(log.String(), "\n"); n != 1 || strings.Contains(log.String(), "NobodyShallSee") {
		t.Errorf("the log has %d lines:\n%s", n, log.String())
	}
}

func TestTokensByAPI(t *testing.T) {
	authority := [32]byte{1, 2, 3}
	b := newBench(t, func(c *Config) {
		c.Authority, c.Now = func() [32]byte { return authority }, func() time.Time { return time.Unix(0, 0) }
	})
	made, err := b.client.AddToken(t.Context(), client.NewToken{Name: "ann", Role: fsm.Operator, ExpiresIn: 3600})
	if err != nil {
		t.Fatal(err)
	}
	token, ok := auth.Parse(made.Token)
	pin, pinned := auth.Pin(token)
	if !ok || !pinned || pin != authority || auth.ID(token) != made.ID || made.ExpiresAt == nil || made.ExpiresAt.Sub(*made.CreatedAt) != time.Hour {
		t.Fatalf("new token: ok = %v, pinned = %v, info = %+v; want a valid token with that ID, pinned to the CA, that expires in 1h",
			ok, pinned, made.TokenInfo)
	}
	var snapshot bytes.Buffer
	if err := b.machine.Snapshot()(&snapshot); err != nil || bytes.Contains(snapshot.Bytes(), []byte(auth.Secret(token))) {
		t.Errorf("the state holds the secret, or %v", err)
	}
	c, err := client.NewClient(b.http.URL, token)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Drain(t.Context(), benchNode, true); err != nil {
		t.Error(err)
	}
	var p *client.Problem
	if _, err := c.Tokens(t.Context()); !errors.As(err, &p) || p.Needed != fsm.Admin || !strings.Contains(p.Detail, "token ann has the operator role") {
		t.Errorf("Tokens() error = %v, want a problem saying that ann is an operator and the admin role is required", err)
	}
	if _, err := b.client.AddToken(t.Context(), client.NewToken{Name: "ann", Role: fsm.Admin}); !errors.As(err, &p) || p.Code() != client.CodeTokenExists {
		t.Errorf("a name that is taken: %v", err)
	}
	for name, bad := range map[string]client.NewToken{
		"no name": {Role: fsm.Viewer}, "odd name": {Name: "a/b", Role: fsm.Viewer}, "dots": {Name: "..", Role: fsm.Viewer}, "local": {Name: "local", Role: fsm.Viewer},
		"no role": {Name: "x"}, "odd role": {Name: "x", Role: "root"}, "past": {Name: "x", Role: fsm.Viewer, ExpiresIn: -1},
		"too long": {Name: "x", Role: fsm.Viewer, ExpiresIn: 1 << 40},
	} {
		if _, err := b.client.AddToken(t.Context(), bad); !errors.As(err, &p) || p.Code() != client.CodeBadRequest {
			t.Errorf("%s: AddToken() error = %v, want code %q", name, err, client.CodeBadRequest)
		}
	}
	list, err := b.client.Tokens(t.Context())
	if err != nil || len(list.Tokens) != 1 || cmp.Diff(made.TokenInfo, list.Tokens[0]) != "" {
		t.Errorf("Tokens() = %+v, %v; want only %+v", list, err, made.TokenInfo)
	}
	if err := b.client.RemoveToken(t.Context(), "ann"); err != nil {
		t.Error(err)
	}
	if err := b.client.RemoveToken(t.Context(), "ann"); !errors.As(err, &p) || p.Code() != client.CodeNoToken {
		t.Errorf("removed twice: %v", err)
	}
	if _, err := c.Self(t.Context()); !errors.As(err, &p) || p.Status != 401 {
		t.Errorf("a removed token: %v", err)
	}
}

// TestTokenIsMadeOnce loses the leader after it committed and before it answered: the request, tried again, makes the same.
func TestTokenIsMadeOnce(t *testing.T) {
	follower, leader, w := pair(t)
	w.twice = true
	made, err := follower.client.AddToken(t.Context(), client.NewToken{Name: "ann", Role: fsm.Viewer})
	if err != nil {
		t.Fatal(err)
	}
	if len(w.seen) != 2 {
		t.Fatalf("saw %d requests, want 2", len(w.seen))
	}
	token, _ := auth.Parse(made.Token)
	leader.machine.Read(func(s *fsm.State) {
		hash := sha256.Sum256([]byte(auth.Secret(token)))
		if n := len(s.Tokens()); n != 1 || !bytes.Equal(s.Tokens()[0].Hash, hash[:]) {
			t.Errorf("%d tokens, or not the one that was told", n)
		}
		if n := len(s.History()); n != 1 {
			t.Errorf("history has %d events, want 1", n)
		}
	})
}

// TestSubmittedOnce loses the leader in the same way. The client gave no Idempotency-Key, and sees its job added.
func TestSubmittedOnce(t *testing.T) {
	follower, leader, w := pair(t)
	w.twice = true
	resp, body := follower.request(http.MethodPost, "/v1/jobs", `{"id": "photos"}`, nil)
	if resp.StatusCode != http.StatusCreated || len(w.seen) != 2 || leader.job("photos") == nil {
		t.Errorf("%s after %d requests: %s", resp.Status, len(w.seen), body)
	}
}

// TestHistory has several holders do things at a node that does not lead.
func TestHistory(t *testing.T) {
	follower, leader, w := pair(t)
	leader.bring(fsm.Running)
	token := follower.hold("ann", fsm.Operator, 0)
	follower.useToken(token)
	before := time.Unix(0, leader.at+1).UTC()
	if _, err := follower.client.Pause(t.Context(), "j", "lunch"); err != nil {
		t.Fatal(err)
	}
	var p *client.Problem
	if _, err := follower.client.Pause(t.Context(), "none", ""); !errors.As(err, &p) || p.Code() != client.CodeNoJob {
		t.Errorf("Pause() of an unknown job = %v, want code %q", err, client.CodeNoJob)
	}
	follower.useToken(follower.token)
	if _, err := follower.client.Set(t.Context(), map[string]string{settings.MaxTasks: "16", settings.LogLevel: "debug"}); err != nil {
		t.Fatal(err)
	}
	if err := follower.client.Stop(t.Context()); err != nil || follower.stopped != 1 {
		t.Errorf("stopped %d times: %v", follower.stopped, err)
	}
	w.broken = errors.New("cut") // a node can be stopped all the same
	if err := follower.client.Stop(t.Context()); err != nil || follower.stopped != 2 {
		t.Errorf("stopped %d times without a leader: %v", follower.stopped, err)
	}
	w.broken = nil
	h, err := follower.client.History(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	local := client.Event{Actor: "local", Role: fsm.Admin, From: "127.0.0.1", Node: benchNode}
	want := []client.Event{{Actor: "ann", Token: auth.ID(token), Role: fsm.Operator, From: "127.0.0.1", Node: benchNode, Verb: "pause", Target: "j"}, local, local}
	want[1].Verb, want[1].Target = "set", "log.level max-worker-num"
	want[2].Verb, want[2].Target = "stop", benchNode
	for i := range h.Events {
		e := &h.Events[i]
		if e.Request == "" || e.At.Before(before) || e.Number != uint64(i+1) {
			t.Errorf("event = %+v, want number %d, a request ID and a time no earlier than %v", e, i+1, before)
		}
		e.Request, e.At, e.Number = "", time.Time{}, 0
	}
	if d := cmp.Diff(want, h.Events); d != "" {
		t.Errorf("history events mismatch (-want +got):\n%s", d)
	}
}

func TestHistoryIsPaged(t *testing.T) {
	b := newBench(t)
	for i := range 7 {
		b.must(fsm.Recorded{Event: fsm.Event{Actor: "a", Role: fsm.Admin, Verb: "v", Target: fmt.Sprint(i)}})
	}
	var got []string
	for after := uint64(0); ; {
		_, body := b.request(http.MethodGet, fmt.Sprintf("/v1/history?limit=3&after=%d", after), "", nil)
		var page client.History
		if err := json.Unmarshal([]byte(body), &page); err != nil {
			t.Fatal(err)
		}
		for _, e := range page.Events {
			got = append(got, e.Target)
		}
		if after = page.Next; after == 0 {
			break
		}
	}
	if fmt.Sprint(got) != "[0 1 2 3 4 5 6]" {
		t.Errorf("history events = %v, want [0 1 2 3 4 5 6]", got)
	}
}

// TestForwardedRolesHold has a node pass on what its caller may not do: the leader looks once more.
func TestForwardedRolesHold(t *testing.T) {
	b := newBench(t)
	b.bring(fsm.Running)
	for name, test := range map[string]struct {
		caller string
		status int
	}{
		"operator":   {`{"name":"ann","role":"operator","from":"10.0.0.9","node":"node-2","request":"r"}`, 200},
		"viewer":     {`{"name":"bob","role":"viewer","from":"10.0.0.9","node":"node-2","request":"r"}`, 403},
		"no role":    {`{"name":"bob"}`, 400},
		"other role": {`{"name":"bob","role":"peers"}`, 400},
		"nobody":     {``, 400},
	} {
		r := httptest.NewRequest(http.MethodPost, "/v1/jobs/j/pause", nil)
		r.Header.Set(ForwardedHeader, "node-2")
		r.Header.Set(CallerHeader, test.caller)
		rec := httptest.NewRecorder()
		b.server.PeerHandler().ServeHTTP(rec, r)
		if rec.Code != test.status {
			t.Errorf("%s: peer handler response = %d: %s; want status %d", name, rec.Code, rec.Body, test.status)
		}
	}
}

// TestClientsCannotSayWhoTheyAre sends what only nodes may say.
func TestClientsCannotSayWhoTheyAre(t *testing.T) {
	follower, _, w := pair(t)
	viewer := follower.hold("bob", fsm.Viewer, 0)
	header := map[string]string{
		"Authorization": "Bearer " + auth.Bearer(viewer), CallerHeader: `{"name":"local","role":"admin"}`, ForwardedHeader: "node-2",
		seedHeader: "x", client.RequestHeader: "mine",
	}
	if resp, body := follower.request(http.MethodPost, "/v1/tokens", `{"name":"x","role":"admin"}`, header); resp.StatusCode != 403 {
		t.Errorf("POST /v1/tokens = %s: %s; want 403", resp.Status, body)
	}
	if resp, body := follower.request(http.MethodPost, "/v1/history", `{"verb":"x","target":"y"}`, header); resp.StatusCode != 403 {
		t.Errorf("POST /v1/history = %s: %s; want 403", resp.Status, body)
	}
	resp, _ := follower.request(http.MethodGet, "/v1/jobs", "", header)
	if len(w.seen) != 1 {
		t.Fatalf("%d requests forwarded", len(w.seen))
	}
	var c Caller
	sent := w.seen[0].Header
	if err := json.Unmarshal([]byte(sent.Get(CallerHeader)), &c); err != nil {
		t.Fatal(err)
	}
	want := Caller{Name: "bob", Token: auth.ID(viewer), Role: fsm.Viewer, From: "127.0.0.1", Node: benchNode, Request: resp.Header.Get(client.RequestHeader)}
	if d := cmp.Diff(want, c); d != "" || sent.Get(seedHeader) != "" || c.Request == "mine" {
		t.Errorf("caller mismatch (-want +got):\n%s\nalso want no seed header and a new request ID (got %q)", d, c.Request)
	}
}

func TestClean(t *testing.T) {
	for text, want := range map[string]string{
		"plain": "plain", "a\x1b[2Jb\n": "a\uFFFD[2Jb\uFFFD", "\xff": "\uFFFD", strings.Repeat("é", 20): strings.Repeat("é", 8) + "…",
	} {
		if got := wire.Sanitize(text, 20); got != want || len(got) > 20 && len(want) <= 20 {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestAuthorize(t *testing.T) {
	for name, c := range map[string]struct {
		needed, role fsm.Role
		peer, want   bool
	}{
		"open route":                    {roleAnyone, "", false, true},
		"same role":                     {fsm.Operator, fsm.Operator, false, true},
		"higher role":                   {fsm.Viewer, fsm.Admin, false, true},
		"lower role":                    {fsm.Admin, fsm.Operator, false, false},
		"lower role, forwarded":         {fsm.Operator, fsm.Viewer, true, false},
		"events role":                   {fsm.Viewer, fsm.EventSender, false, false},
		"internal route":                {rolePeer, fsm.Viewer, true, true},
		"internal route, from a client": {rolePeer, fsm.Admin, false, false},
		"route without a role":          {"", fsm.Admin, true, false},
	} {
		ctx := context.WithValue(t.Context(), callerKey{}, Caller{Role: c.role})
		if c.peer {
			ctx = context.WithValue(ctx, peerKey{}, true)
		}
		if err := (&route{role: c.needed}).authorize(ctx); (err == nil) != c.want {
			t.Errorf("%s: authorize() = %v, want success: %t", name, err, c.want)
		}
		if got := IsAdmin(ctx); got != (c.role == fsm.Admin) {
			t.Errorf("IsAdmin() for the role %q = %t, want %t", c.role, got, !got)
		}
	}
}

func TestForwardedCaller(t *testing.T) {
	for name, c := range map[string]struct {
		node, caller string
		want         bool
	}{
		"viewer":      {"n1", `{"role":"viewer"}`, true},
		"events":      {"n1", `{"role":"events"}`, true},
		"no node":     {"", `{"role":"admin"}`, false},
		"malformed":   {"n1", `{"role":"admin","name":1}`, false},
		"pseudo-role": {"n1", `{"role":"peers"}`, false},
	} {
		h := http.Header{}
		h.Set(ForwardedHeader, c.node)
		h.Set(CallerHeader, c.caller)
		if _, got := forwardedCaller(h); got != c.want {
			t.Errorf("%s: forwardedCaller() = %t, want %t", name, got, c.want)
		}
	}
}
