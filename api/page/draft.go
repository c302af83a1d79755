package page

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// renewField is the token field of the sign-in form that carries a draft: the input of a form that
// was submitted after its session had expired.
const renewField = "renewed_token"

var (
	secretField = lazyre.New(`secret|password|passphrase|token|private_key|credential|sas|account_key|access_key`)
	// secretValue matches URLs with a password or a signature.
	secretValue = lazyre.New(`(?i)://[^/\s]*:[^/\s]*@|[?&][\w-]*(sig|signature|token)=`)
)

// draftOf returns the fields of a form that hold no secrets. secret may be nil.
func draftOf(form url.Values, secret func(string) bool) url.Values {
	draft := url.Values{}
	for name, values := range form {
		if name == "file" { // a job file, which is kept without its secrets
			values = []string{maskSecrets(values[0])}
		}
		if !secretField.MatchString(name) && (secret == nil || !secret(name)) && !slices.ContainsFunc(values, secretValue.MatchString) {
			draft[name] = values
		}
	}
	return draft
}

// formVisitor returns the sender of a parsed form. If the session has expired, it responds with a
// sign-in form that posts the draft to the same URL, and returns nil. When that form arrives, restored
// is set, and the caller must show the draft instead of acting on it.
func (p *Page) formVisitor(w http.ResponseWriter, r *http.Request, s screen) (who *visitor, restored *notice) {
	lang, renewing := languageOf(r), r.PostForm.Has(renewField)
	problem := "You have been signed out. No changes were made."
	who, err := p.visitor(r)
	if bearer := strings.TrimSpace(r.PostForm.Get(renewField)); bearer != "" {
		problem = "Invalid token. It may have expired or belong to another cluster."
		who, err = p.lookupToken(r, bearer)
		if err == nil {
			p.startSession(w, r, who)
		}
	}
	r.PostForm.Del(renewField)
	switch {
	case errors.Is(err, errSignedOut):
		if s.scrub != nil {
			s.scrub(r.PostForm)
		}
		p.sendPage(w, r, http.StatusForbidden, &layoutData{
			Lang: lang, Title: translate(lang, "Sign in"), Renew: true, Draft: draftOf(r.PostForm, s.secret),
			Notice: &notice{Bad: true, Text: translate(lang, problem)},
		})
		return nil, nil
	case err != nil:
		p.sendError(w, r, nil, err)
		return nil, nil
	case renewing:
		return who, &notice{Text: translate(lang, "Nothing has been changed yet. Enter any secrets again, then submit the form.")}
	}
	return who, nil
}
