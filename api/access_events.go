package api

import (
	"cmp"
	"encoding/hex"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// tokenParam is the query parameter that carries the token of a sender that cannot set headers.
const tokenParam = "token"

// submissionTarget returns the job and the last path element of a request to the events or changes
// route. Both are "" for any other request.
func submissionTarget(r *http.Request) (job, kind string) {
	rest, isJob := strings.CutPrefix(r.URL.EscapedPath(), "/v1/jobs/")
	job, kind, _ = strings.Cut(rest, "/")
	if !isJob || kind != "events" && kind != "changes" {
		return "", ""
	}
	return job, kind
}

// takeURLToken returns the token in the URL that a webhook's sender was given, or "" if there is
// none. HTTP clients turn the URL's user information into Basic authentication. The query parameter
// is removed, so that it is neither forwarded nor logged.
func takeURLToken(r *http.Request) string {
	if _, kind := submissionTarget(r); kind != "events" {
		return ""
	}
	query := r.URL.Query()
	token := query.Get(tokenParam)
	query.Del(tokenParam)
	r.URL.RawQuery = query.Encode()
	r.RequestURI = r.URL.RequestURI()
	user, password, _ := r.BasicAuth()
	return cmp.Or(token, password, user)
}

// authenticateURL is like authenticate for a token from a URL. URLs end up in the configuration and
// the logs of other servers, so they may not hold a token that can do more than submit events.
func (a *authenticator) authenticateURL(r *http.Request, token string, c *Caller) error {
	if err := a.checkToken(r, token, c); err != nil {
		return err
	}
	if c.Role != fsm.EventSender {
		return unauthorized(client.CodeUnauthorized,
			"only a token with the events role is accepted in a URL; create one with brigade ctl token add NAME --role events --job JOB")
	}
	return nil
}

// maySubmit reports whether the caller may submit events and changes for a job ID. Only the leader
// is sure to know the job, so it also calls checkNonce.
func (c Caller) maySubmit(job string) bool {
	switch {
	case job == "":
		return false
	case c.Role == fsm.EventSender:
		return c.Job == job
	}
	return rank(c.Role) >= rank(fsm.Operator)
}

// checkNonce rejects a token that was created for an earlier job with the same ID.
func (c Caller) checkNonce(job *fsm.Job) error {
	if c.Role != fsm.EventSender || c.Nonce == hex.EncodeToString(job.Nonce) {
		return nil
	}
	return problemf(http.StatusForbidden, client.CodeForbidden, "forbidden",
		"token %s belongs to a job that has been removed; create a new token for job %q", c.Name, c.Job)
}

// authorizeSubmission returns an error unless the caller may submit events and changes for a job.
func (c Caller) authorizeSubmission(job string) error {
	if c.maySubmit(job) {
		return nil
	}
	p := problemf(http.StatusForbidden, client.CodeForbidden, "forbidden",
		"token %s cannot submit changes for this job; use the operator role, or the events role for this job", c.Name)
	p.Needed = fsm.Operator
	return p
}
