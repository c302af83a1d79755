package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// fixedIssuer is an Issuer whose key file contains issuedKeys.
type fixedIssuer struct{}

const issuedKeys = "the cluster keys"

func (fixedIssuer) Authority() ([32]byte, error)                { return [32]byte{1}, nil }
func (fixedIssuer) JoinAddress(string) string                   { return "10.0.0.1" }
func (fixedIssuer) KeyFile() (string, error)                    { return issuedKeys, nil }
func (fixedIssuer) LinkAuthority(_, _ string) ([][]byte, error) { return nil, nil }
func (fixedIssuer) SpreadKey(context.Context, string) error     { return nil }

// invite raises the feature level and creates an invitation.
func (b *bench) invite(body string) (made client.MadeInvitation) {
	b.t.Helper()
	b.must(fsm.RaiseLevel{Level: fsm.MaxLevel})
	resp, text := b.request(http.MethodPost, invitationsPath, body, nil)
	if err := json.Unmarshal([]byte(text), &made); err != nil || resp.StatusCode != http.StatusCreated {
		b.t.Fatalf("POST %s = %s: %s; want 201", invitationsPath, resp.Status, text)
	}
	return made
}

// guestRequest sends a new node's request to a JoinHandler.
func guestRequest(h http.Handler, path, token, claim string) (status int, body string) {
	r := httptest.NewRequest(http.MethodPost, path, strings.NewReader(`{"node":"n2","claim":"`+strings.Repeat(claim, minClaim)+`"}`))
	r.Header.Set("Authorization", "Bearer "+token)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w.Code, w.Body.String()
}

func TestInvitationIsExchangedForTheKeys(t *testing.T) {
	b := newBench(t)
	made, revoked, expired := b.invite(""), b.invite(""), b.invite(`{"ttl_seconds":1}`)
	if made.Uses != 1 || made.ExpiresAt.Sub(b.now()).Round(time.Minute) != time.Hour || made.Command != "brigade node start --join 10.0.0.1" {
		t.Errorf("the default invitation = %+v, want one use, one hour and the join command", made)
	}
	if err := b.client.RevokeInvitation(t.Context(), revoked.ID); err != nil {
		t.Fatal(err)
	}
	b.mu.Lock()
	b.at += int64(time.Second)
	b.mu.Unlock()
	secret := strings.Split(made.Token, ".")[2]
	h := b.server.JoinHandler()
	for _, step := range []struct {
		name, path, token, claim string
		status                   int
		want                     string
	}{
		{"no token", joinPath, "", "a", 401, "an invitation is required"},
		{"no claim", joinPath, made.Token, "", 400, "claim"},
		{"another route", tokensPath, made.Token, "a", 404, "serves only"},
		{"wrong secret", joinPath, strings.Replace(made.Token, secret, secret+"x", 1), "a", 403, "the token is wrong"},
		{"revoked", joinPath, revoked.Token, "a", 403, "has been revoked"},
		{"expired", joinPath, expired.Token, "a", 403, "has expired"},
		{"first use", joinPath, made.Token, "a", 200, issuedKeys},
		{"lost response", joinPath, made.Token, "a", 200, issuedKeys},
		{"another machine", joinPath, made.Token, "b", 403, "already been used"},
	} {
		if status, body := guestRequest(h, step.path, step.token, step.claim); status != step.status || !strings.Contains(body, step.want) {
			t.Errorf("%s: response = %d %s, want %d with %q", step.name, status, body, step.status, step.want)
		}
	}
	var verbs, states []string
	for _, e := range b.history() {
		verbs = append(verbs, e.Verb)
	}
	list, err := b.client.Invitations(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range list.Invitations {
		states = append(states, v.State)
	}
	if got, want := strings.Join(append(verbs, states...), " "), "invite invite invite invite-rm join used revoked expired"; got != want {
		t.Errorf("history and states = %q, want %q", got, want)
	}
	var snapshot bytes.Buffer
	if err := b.machine.Snapshot()(&snapshot); err != nil || strings.Contains(snapshot.String(), secret) {
		t.Errorf("the state contains the secret, or cannot be saved: %v", err)
	}
	header := map[string]string{"Authorization": "Bearer " + b.invite("").Token}
	if resp, _ := b.request(http.MethodGet, "/v1/jobs", "", header); resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("GET /v1/jobs with an invitation = %s, want 401", resp.Status)
	}
}

func TestAttemptsToJoinAreLimited(t *testing.T) {
	b := newBench(t)
	h := b.server.JoinHandler()
	for attempt := range joinBurst + 1 {
		want := http.StatusForbidden
		if attempt == joinBurst {
			want = http.StatusTooManyRequests
		}
		if status, body := guestRequest(h, joinPath, "brigade1.0123456789abcdef.0123456789abcdef", "a"); status != want {
			t.Fatalf("attempt %d = %d %s, want %d", attempt+1, status, body, want)
		}
	}
}

func TestInvitationsAreRejectedWithARemedy(t *testing.T) {
	clustered, standalone := newBench(t), newBench(t, func(c *Config) { c.Issuer = nil })
	for _, test := range []struct {
		b          *bench
		body, want string
	}{
		{standalone, "", "brigade node start --bind"},
		{clustered, "", "upgrade them first"},
		{clustered, `{"uses":1001}`, "1 to 1000 uses"},
		{clustered, `{"uses":-1}`, "1 to 1000 uses"},
		{clustered, `{"ttl_seconds":31536001}`, "365 days"},
	} {
		if resp, text := test.b.request(http.MethodPost, invitationsPath, test.body, nil); resp.StatusCode < 400 || !strings.Contains(text, test.want) {
			t.Errorf("POST %s %s = %s: %s; want an error with %q", invitationsPath, test.body, resp.Status, text, test.want)
		}
	}
}
