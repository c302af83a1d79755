package page

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestClientsGetWhatTheyGotBefore(t *testing.T) {
	s := newStand(t)
	for _, path := range []string{"/", "/jobs/j", "/machines", "/session", "/open", "/v1/jobs", "/nothing"} {
		for name, change := range map[string]func(http.Header){
			"without a word":  func(h http.Header) { h.Del("Accept") },
			"for JSON":        func(h http.Header) { h.Set("Accept", "application/json") },
			"with a token":    func(h http.Header) { h.Set("Authorization", "Bearer wrong") },
			"as curl":         func(h http.Header) { h.Set("Accept", "*/*") },
			"with no cookies": func(h http.Header) { h.Del("Accept"); h.Set("Cookie", "brigade=x") },
		} {
			s.later(time.Minute) // an address may fail so often in a while
			a := s.browser().do(http.MethodGet, path, nil, change)
			if a.StatusCode != http.StatusUnauthorized || a.Header.Get("Content-Type") != "application/problem+json" {
				t.Errorf("GET %s (%s) = %s, %s; want 401 with a problem document", path, name, a.Status, a.text)
			}
		}
	}
	s.later(time.Minute)
	if a := s.browser().get("/v1/jobs"); a.StatusCode != http.StatusUnauthorized {
		t.Errorf("a browser without a token is given jobs: %s", a.Status)
	}
	if a := s.browser().in(s.token("ann", fsm.Admin, 0)).get("/v1/jobs"); a.StatusCode != http.StatusUnauthorized {
		t.Errorf("a cookie opens the API itself: %s", a.Status)
	}
}

func TestSignIn(t *testing.T) {
	s := newStand(t)
	token := s.token("ann", fsm.Operator, time.Hour)
	secret := strings.Split(token, ".")[2]
	for host, secure := range map[string]bool{"127.0.0.1:7460": false, "localhost:7460": false, "[::1]:7460": false, "node.example:7460": true, "10.0.0.7:7460": true} {
		r := httptest.NewRequest(http.MethodPost, "/session", strings.NewReader(url.Values{"token": {" " + token + "\n"}, "back": {"/jobs/x?a=b"}}.Encode()))
		r.Host = host
		r.Header.Set("Accept", "text/html")
		r.Header.Set("Origin", "http://"+host)
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		w := httptest.NewRecorder()
		s.page.ServeHTTP(w, r)
		cookies := w.Result().Cookies()
		if w.Code != http.StatusSeeOther || w.Header().Get("Location") != "/jobs/x?a=b" || len(cookies) != 1 {
			t.Fatalf("response at %s = %d, %v; want 303 to /jobs/x?a=b with one cookie", host, w.Code, w.Header())
		}
		c := cookies[0]
		if !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Secure != secure || c.Domain != "" || c.MaxAge <= 0 || c.MaxAge > 3600 {
			t.Errorf("at %s the cookie is %+v", host, c)
		}
		if strings.Contains(c.Value, secret) {
			t.Error("the cookie holds the token")
		}
	}
}

func TestSignInLeadsNowhereElse(t *testing.T) {
	s := newStand(t)
	token := s.token("ann", fsm.Viewer, 0)
	for _, back := range []string{"", "//evil.example/", "https://evil.example/", `/\evil.example`, "/\t/evil.example", "javascript:alert(1)"} {
		b := s.browser()
		b.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
		if a := b.post("/session", url.Values{"token": {token}, "back": {back}}); a.Header.Get("Location") != "/" {
			t.Errorf("%q leads to %q", back, a.Header.Get("Location"))
		}
	}
}

func TestWrongTokensAreRefused(t *testing.T) {
	s := newStand(t)
	for _, token := range []string{"word", "brigade1.0123456789abcdef.AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA", strings.Repeat("x", 3000)} {
		b := s.browser()
		a := b.post("/session", url.Values{"token": {token}})
		if a.StatusCode != http.StatusForbidden || len(a.Cookies()) != 0 || strings.Contains(a.text, token) {
			t.Errorf("POST /session with token %.20s = %s, cookies %v; want 403 with no cookies and the token not echoed",
				token, a.Status, a.Cookies())
		}
	}
	forged := s.browser()
	forged.client.Jar.SetCookies(mustParse(t, s.http.URL), []*http.Cookie{{Name: cookieName, Value: strings.Repeat("A", 200), Path: "/"}})
	if a := forged.get("/"); strings.Contains(a.text, `id="live"`) || !strings.Contains(a.text, `name="token"`) {
		t.Error("a cookie that nobody gave out signs in")
	}
}

func mustParse(t *testing.T, text string) *url.URL {
	t.Helper()
	u, err := url.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func TestLinksSignInOnce(t *testing.T) {
	s := newStand(t)
	link, err := s.admin.Link(t.Context(), s.token("ann", fsm.Viewer, 0))
	if err != nil {
		t.Fatal(err)
	}
	address := s.admin.URL(link)
	path, code, _ := strings.Cut(strings.TrimPrefix(address, s.http.URL), "#")
	if a := s.browser().get(path); a.StatusCode != http.StatusOK || !strings.Contains(a.text, `name="code"`) {
		t.Fatalf("the link leads to %s: %s", a.Status, a.text)
	}
	if a := s.browser().post("/session", url.Values{"code": {code}}); !strings.Contains(a.text, "ann · viewer") {
		t.Errorf("the link does not sign in: %s: %s", a.Status, a.text)
	}
	if a := s.browser().post("/session", url.Values{"code": {code}}); a.StatusCode != http.StatusForbidden || !strings.Contains(a.text, "already used") {
		t.Errorf("the link signs in twice: %s", a.Status)
	}
}

func TestLinkWithTheLocalTokenLastsAnHour(t *testing.T) {
	s := newStand(t)
	signIn := func(token string) *browser {
		link, err := s.admin.Link(t.Context(), token)
		if err != nil {
			t.Fatal(err)
		}
		b := s.browser()
		b.post("/session", url.Values{"code": {link.Code}})
		return b
	}
	local, named := signIn(""), signIn(s.token("ann", fsm.Viewer, 0))
	pasted := s.browser().in(auth.Bearer(s.local))
	s.later(59 * time.Minute)
	if !local.isSignedIn() {
		t.Error("the session of the local token ended within 59 minutes, want an hour")
	}
	s.later(time.Minute)
	if local.isSignedIn() || !named.isSignedIn() || !pasted.isSignedIn() {
		t.Errorf("signed in after an hour: local link %v, named link %v, pasted token %v; want false, true, true",
			local.isSignedIn(), named.isSignedIn(), pasted.isSignedIn())
	}
}

// TestSessionsEndWithTheirToken: by its time, by its removal, and by signing out.
func TestSessionsEndWithTheirToken(t *testing.T) {
	for name, end := range map[string]func(s *stand, b *browser){
		"expired": func(s *stand, _ *browser) { s.later(2 * time.Hour) },
		"removed": func(s *stand, _ *browser) {
			if err := s.admin.RemoveToken(s.t.Context(), "ann"); err != nil {
				s.t.Fatal(err)
			}
		},
		"signed out": func(_ *stand, b *browser) { b.post("/session", nil) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newStand(t)
			s.addJob("photos", map[string]any{"id": "photos"})
			b := s.browser().in(s.token("ann", fsm.Admin, time.Hour))
			end(s, b)
			if a := b.get("/"); strings.Contains(a.text, "photos") || !strings.Contains(a.text, `name="token"`) {
				t.Errorf("the page is shown still: %s", a.text)
			}
			live := func(h http.Header) { h.Set(fragmentHeader, "live") }
			if a := b.do(http.MethodGet, "/", nil, live); a.StatusCode != http.StatusUnauthorized {
				t.Errorf("an open page goes on: %s", a.Status)
			}
			if a := b.get("/page/events"); a.StatusCode != http.StatusUnauthorized {
				t.Errorf("events go on: %s", a.Status)
			}
			if a := b.post("/jobs/photos", url.Values{"do": {"pause"}}); a.StatusCode != http.StatusForbidden || s.job("photos").State != fsm.Running {
				t.Errorf("the job is changed: %s", a.Status)
			}
			if a := b.get("/jobs/photos/records.jsonl"); !strings.Contains(a.text, `name="token"`) {
				t.Errorf("records are sent: %s", a.text)
			}
		})
	}
}

func TestFormsOfOtherPagesAreRefused(t *testing.T) {
	s := newStand(t)
	s.addJob("photos", map[string]any{"id": "photos"})
	token := s.token("ann", fsm.Admin, 0)
	b := s.browser().in(token)
	for name, change := range map[string]func(http.Header){
		"another site":     func(h http.Header) { h.Set("Origin", "https://evil.example"); h.Set("Sec-Fetch-Site", "cross-site") },
		"another port":     func(h http.Header) { h.Set("Origin", "http://127.0.0.1:1"); h.Set("Sec-Fetch-Site", "same-site") },
		"no origin":        func(h http.Header) { h.Del("Origin"); h.Del("Sec-Fetch-Site") },
		"a hidden one":     func(h http.Header) { h.Set("Origin", "null") },
		"an older browser": func(h http.Header) { h.Set("Origin", "https://evil.example"); h.Del("Sec-Fetch-Site") },
		"a lie":            func(h http.Header) { h.Set("Sec-Fetch-Site", "cross-site") },
	} {
		for path, form := range map[string]url.Values{
			"/jobs/photos": {"do": {"pause"}}, "/machines/" + ownNode + "/drain": {}, "/settings/edit": {"set:mail.to": {"a@example.com"}}, "/session": {"token": {token}},
		} {
			if a := b.do(http.MethodPost, path, form, change); a.StatusCode != http.StatusForbidden || len(a.Cookies()) > 0 {
				t.Errorf("POST %s from %s = %s, want 403 with no cookies", path, name, a.Status)
			}
		}
	}
	if b.get("/jobs/photos?do=pause"); s.job("photos").State != fsm.Running {
		t.Error("a GET changes a job")
	}
	s.machine.Read(func(state *fsm.State) {
		if len(state.Settings()) > 0 || state.Draining(ownNode) {
			t.Error("the cluster was changed")
		}
	})
}

func TestFormsInClearAreRefusedAtTLS(t *testing.T) {
	s := newStand(t)
	r := httptest.NewRequest(http.MethodPost, "https://node.example:7460/session", strings.NewReader("token=x"))
	r.Header.Set("Accept", "text/html")
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Origin", "http://node.example:7460")
	w := httptest.NewRecorder()
	if s.page.ServeHTTP(w, r); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "cross-origin") {
		t.Errorf("a form that came in clear is taken: %d", w.Code)
	}
}
