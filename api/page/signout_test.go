package page

import (
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/fsm"
)

// signOut signs b out. It returns the response, and another browser that has kept b's cookie.
func (b *browser) signOut() (response answerOf, copied *browser) {
	b.t.Helper()
	site := mustParse(b.t, b.http.URL)
	copied = b.browser()
	copied.client.Jar.SetCookies(site, b.client.Jar.Cookies(site))
	return b.post("/session", nil), copied
}

func (b *browser) isSignedIn() bool { return strings.Contains(b.get("/").text, "Sign out") }

// setLeader changes the leader that the node knows. An empty ID means none.
func (s *stand) setLeader(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leader = id
}

// failRevocations makes DELETE /v1/token fail as it does without a leader, but at once. It returns a
// function that ends the failure.
func (s *stand) failRevocations() (restore func()) {
	next := s.page.cfg.API
	s.page.cfg.API = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodDelete {
			next.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		_, _ = w.Write([]byte(`{"status":503,"title":"no leader","type":"no-leader"}`))
	})
	return func() { s.page.cfg.API = next }
}

func TestSigningOutEndsOnlyTheTokenOfTheBrowser(t *testing.T) {
	s := newStand(t)
	for name, role := range map[string]fsm.Role{
		"browser-viewer": fsm.Viewer, "browser-operator": fsm.Operator, "browser-admin": fsm.Admin, "ann": fsm.Admin, "bob": fsm.Viewer,
	} {
		stays := !strings.HasPrefix(name, browserTokenPrefix)
		b := s.browser().in(s.token(name, role, 0))
		response, copied := b.signOut()
		if b.isSignedIn() || copied.isSignedIn() != stays {
			t.Errorf("after %s signed out: signed in = %t, with a copy of the cookie = %t; want false, %t",
				name, b.isSignedIn(), copied.isSignedIn(), stays)
		}
		if got := strings.Contains(response.text, "The token "+name+" stays valid"); got != stays {
			t.Errorf("the page says that the token %s stays valid = %t, want %t", name, got, stays)
		}
	}
}

func TestSigningOutWithoutALeader(t *testing.T) {
	s := newStand(t)
	b := s.browser().in(s.token("browser-1", fsm.Admin, 0))
	restore := s.failRevocations()
	s.setLeader("")
	response, copied := b.signOut()
	wantVisible(t, response.text, "could not be revoked", "The cluster has no leader", "Try again")
	if response.StatusCode != http.StatusServiceUnavailable || b.isSignedIn() {
		t.Errorf("signing out = %s, signed in = %t; want 503 and false", response.Status, b.isSignedIn())
	}
	match := regexp.MustCompile(`name="revoke" value="([^"]+)"`).FindStringSubmatch(response.text)
	if match == nil {
		t.Fatalf("the page has no form to try again:\n%s", response.text)
	}
	again := url.Values{"revoke": {html.UnescapeString(match[1])}}
	wantVisible(t, b.post("/session", again).text, "could not be revoked", "Try again")

	b.client.Jar.SetCookies(mustParse(t, s.http.URL), []*http.Cookie{{Name: cookieName, Value: again.Get("revoke")}})
	if b.isSignedIn() {
		t.Error("the form's field works as a session cookie, want it to allow only the revocation")
	}

	restore()
	s.setLeader(ownNode)
	b.in(s.token("ann", fsm.Admin, 0)) // as in another tab
	for range 2 {
		wantVisible(t, b.post("/session", again).text, "You have signed out.")
	}
	if copied.isSignedIn() || !b.isSignedIn() {
		t.Errorf("after trying again: the old session holds = %t, a later one = %t; want false, true", copied.isSignedIn(), b.isSignedIn())
	}
}
