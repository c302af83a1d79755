package page

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/fsm"
)

const (
	cookieName    = "brigade"
	maxSessionAge = 30 * 24 * time.Hour // applies even if the token lives longer
	maxForm       = 64 << 10            // in bytes
	// maxLocalLinkAge limits the session from a link with the token in the node's data directory. That
	// token never expires, and removing a token cannot end the session.
	maxLocalLinkAge = time.Hour
)

// session is the content of the sealed cookie. The cookie grants the token's role in the web UI,
// but does not reveal the token.
type session struct {
	Bearer string `json:"b"`
	Ends   int64  `json:"e"` // Unix seconds
}

// visitor is a signed-in user, identified by a token.
type visitor struct {
	client.OwnToken
	bearer string
}

// Operates reports whether the visitor may change jobs.
func (v *visitor) Operates() bool { return v.Role == fsm.Operator || v.Role == fsm.Admin }

// Rules reports whether the visitor may change the cluster.
func (v *visitor) Rules() bool { return v.Role == fsm.Admin }

// cookieAAD returns the additional authenticated data for cookies. It prevents other values sealed
// by the cluster from being used as a cookie.
func cookieAAD() []byte { return []byte("brigade page session") }

var errSignedOut = errors.New("not signed in")

// visitor returns the user identified by the request's cookie, after checking with the API that the
// token is still valid.
func (p *Page) visitor(r *http.Request) (*visitor, error) {
	s, ok := p.sessionOf(r)
	if !ok {
		return nil, errSignedOut
	}
	return p.lookupToken(r, s.Bearer)
}

// sessionOf returns the session in the request's cookie, unless it has expired.
func (p *Page) sessionOf(r *http.Request) (s session, ok bool) {
	// another cluster on this host may have set a cookie with the same name
	for _, c := range r.CookiesNamed(cookieName) {
		if s, ok := p.openSession(c.Value, cookieAAD()); ok {
			return s, true
		}
	}
	return s, false
}

// sealSession returns a session as text that only the cluster can read.
func (p *Page) sealSession(s session, aad []byte) string {
	plain, _ := json.Marshal(s) // A string and a number can always be encoded.
	return base64.RawURLEncoding.EncodeToString(p.cfg.Sealer.Seal(plain, aad))
}

// openSession returns the session in a result of sealSession, unless it has expired.
func (p *Page) openSession(sealed string, aad []byte) (s session, ok bool) {
	raw, err := base64.RawURLEncoding.DecodeString(sealed)
	if err != nil || len(raw) < 48 {
		return s, false
	}
	plain, err := p.cfg.Sealer.Open(raw, aad)
	if err != nil || json.Unmarshal(plain, &s) != nil {
		return s, false
	}
	return s, p.cfg.Now().Unix() < s.Ends
}

// lookupToken returns the visitor for a token. If the token is invalid, the error wraps
// errSignedOut and the API's error.
func (p *Page) lookupToken(r *http.Request, bearer string) (*visitor, error) {
	v := &visitor{bearer: bearer}
	err := p.get(r, v, "/v1/token", &v.OwnToken)
	if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Status == http.StatusUnauthorized {
		return nil, errors.Join(errSignedOut, err)
	}
	return v, err
}

// signIn exchanges a token or a sign-in code for a session cookie. If the form has neither, it
// signs the user out.
func (p *Page) signIn(w http.ResponseWriter, r *http.Request) {
	if !p.parseSameOriginForm(w, r) {
		return
	}
	bearer, back := strings.TrimSpace(r.PostForm.Get("token")), r.PostForm.Get("back")
	code := r.PostForm.Get("code")
	if bearer == "" && code == "" {
		p.signOut(w, r)
		return
	}
	if code != "" {
		var ok bool
		if bearer, ok = p.cfg.Redeem(code); !ok {
			p.signInForm(w, r, http.StatusForbidden, "This link has expired or was already used. Run brigade ctl open to get a new one.")
			return
		}
	}
	who, err := p.lookupToken(r, bearer)
	if errors.Is(err, errSignedOut) {
		p.signInForm(w, r, http.StatusForbidden, "Invalid token. It may have expired or belong to another cluster.")
		return
	}
	if problem, ok := errors.AsType[*client.Problem](err); ok && problem.Status == http.StatusTooManyRequests {
		p.signInForm(w, r, problem.Status, "Too many failed sign-in attempts from your address. Try again in 30 seconds.")
		return
	}
	if err != nil {
		p.sendError(w, r, nil, err)
		return
	}
	if code != "" && isLocalToken(bearer) {
		who.ExpiresAt = new(p.cfg.Now().Add(maxLocalLinkAge))
	}
	p.startSession(w, r, who)
	if !isLocalPath(back) {
		back = "/"
	}
	http.Redirect(w, r, back, http.StatusSeeOther)
}

// isLocalToken reports whether bearer is the token in a node's data directory.
func isLocalToken(bearer string) bool {
	token, ok := auth.Parse(bearer)
	return ok && auth.ID(token) == auth.LocalID
}

// startSession sets the cookie that signs a visitor in.
func (p *Page) startSession(w http.ResponseWriter, r *http.Request, who *visitor) {
	lifetime := maxSessionAge
	if who.ExpiresAt != nil {
		lifetime = min(lifetime, who.ExpiresAt.Sub(p.cfg.Now()))
	}
	s := session{who.bearer, p.cfg.Now().Add(lifetime).Unix()}
	setCookie(w, r, p.sealSession(s, cookieAAD()), max(1, int(lifetime/time.Second)))
}

// setCookie sets the session cookie with a lifetime in seconds, which does not depend on the clocks
// agreeing. A negative lifetime deletes the cookie.
func setCookie(w http.ResponseWriter, r *http.Request, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{
		Name: cookieName, Value: value, Path: "/", MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteStrictMode,
		Secure: r.TLS != nil || !client.IsLoopback(hostname(r.Host)),
	})
}

func hostname(host string) string {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return strings.Trim(host, "[]")
}

// parseSameOriginForm parses a form and rejects it if it came from another origin. The check is
// needed because the browser also sends the cookie with forms from other ports on the same host. If
// it returns false, it has written an error response.
func (p *Page) parseSameOriginForm(w http.ResponseWriter, r *http.Request) bool {
	return p.parseForm(w, r, maxForm)
}

// parseForm is parseSameOriginForm with a limit in bytes.
func (p *Page) parseForm(w http.ResponseWriter, r *http.Request, limit int64) bool {
	if !isSameOrigin(r.Header.Get("Origin"), r.Header.Get("Sec-Fetch-Site"), r.Host, r.TLS != nil) {
		http.Error(w, "cross-origin form submissions are not allowed", http.StatusForbidden)
		return false
	}
	if err := readForm(w, r, limit); err != nil {
		http.Error(w, fmt.Sprintf("the form is invalid or larger than %d KiB; go back and correct it", limit>>10), http.StatusBadRequest)
		return false
	}
	return true
}

// signInForm shows the sign-in form, which redirects to the requested page afterwards.
func (p *Page) signInForm(w http.ResponseWriter, r *http.Request, status int, problem string) {
	lang := languageOf(r)
	l := &layoutData{Lang: lang, Title: translate(lang, "Sign in"), Back: r.URL.RequestURI()}
	if r.Method != http.MethodGet {
		l.Back = r.PostForm.Get("back")
	}
	if problem != "" {
		l.Notice = &notice{Bad: true, Text: translate(lang, problem)}
	}
	p.sendPage(w, r, status, l)
}

// open serves the target of sign-in links. The script reads the code from the URL fragment, which
// is never sent to a server, and submits it in a form.
func (p *Page) open(w http.ResponseWriter, r *http.Request) {
	lang := languageOf(r)
	p.sendPage(w, r, http.StatusOK, &layoutData{Lang: lang, Title: translate(lang, "Sign in"), Back: "/", Link: true})
}

// proxyEvents serves the API's event stream to a signed-in browser.
func (p *Page) proxyEvents(w http.ResponseWriter, r *http.Request) {
	who, err := p.visitor(r)
	if err != nil {
		http.Error(w, "not signed in", http.StatusUnauthorized)
		return
	}
	p.cfg.API.ServeHTTP(w, p.newAPIRequest(r.Context(), r, who, http.MethodGet, "/v1/events", nil))
}
