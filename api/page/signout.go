package page

import (
	"errors"
	"net/http"
	"strings"
)

// browserTokenPrefix is the name prefix of the tokens that brigade ctl open creates for a single
// browser.
const browserTokenPrefix = "browser-"

// revokeField holds a session whose token could not be revoked, in the form that tries again.
const revokeField = "revoke"

// revokeAAD returns the additional authenticated data for revokeField, which cannot be used as a cookie.
func revokeAAD() []byte { return []byte("brigade page revocation") }

// signOut deletes the session cookie, and revokes its token if that was created for this browser. Other
// tokens may still be in use elsewhere. The cookie is deleted even if the revocation fails, because the
// user may be about to leave the computer.
func (p *Page) signOut(w http.ResponseWriter, r *http.Request) {
	s, ok := p.openSession(r.PostForm.Get(revokeField), revokeAAD())
	if !r.PostForm.Has(revokeField) {
		s, ok = p.sessionOf(r)
		setCookie(w, r, "", -1)
	}
	lang := languageOf(r)
	l := &layoutData{Lang: lang, Title: translate(lang, "Sign in"), Back: "/"}
	l.Notice = &notice{Text: translate(lang, "You have signed out.")}
	if !ok {
		p.sendPage(w, r, http.StatusOK, l)
		return
	}
	kept, err := p.revokeBrowserToken(r, s.Bearer)
	if err == nil {
		if kept != "" {
			l.Notice.More = []string{translate(lang, "The token %s stays valid, because others may use it.", kept)}
		}
		p.sendPage(w, r, http.StatusOK, l)
		return
	}
	p.cfg.Logger.Warn("failed to revoke the browser's token at sign-out", "error", err)
	l.Notice = &notice{Bad: true, Text: translate(lang,
		"This browser is signed out, but the session could not be revoked. A copy of its cookie would still work.")}
	if cause := p.errorNotice(r, err); cause != nil {
		l.Notice.More = append([]string{cause.Text}, cause.More...)
	}
	l.Unrevoked = p.sealSession(s, revokeAAD())
	p.sendPage(w, r, http.StatusServiceUnavailable, l)
}

// revokeBrowserToken revokes a token if it was created for one browser. Otherwise it returns the name of
// the token, unless that is already invalid.
func (p *Page) revokeBrowserToken(r *http.Request, bearer string) (kept string, err error) {
	who, err := p.lookupToken(r, bearer)
	switch {
	case errors.Is(err, errSignedOut):
		return "", nil
	case err != nil:
		return "", err
	case !strings.HasPrefix(who.Name, browserTokenPrefix):
		return who.Name, nil
	}
	_, err = p.call(r, who, http.MethodDelete, "/v1/token", nil, nil, nil)
	return "", err
}
