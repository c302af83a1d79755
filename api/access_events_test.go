package api

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/internal/auth"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestWhoMaySubmitEvents(t *testing.T) {
	sender := Caller{Role: fsm.EventSender, Job: "photos", Nonce: "01"}
	for name, c := range map[string]struct {
		caller Caller
		job    string
		nonce  byte
		want   bool
	}{
		"operator":                     {Caller{Role: fsm.Operator}, "photos", 1, true},
		"viewer":                       {Caller{Role: fsm.Viewer, Job: "photos"}, "photos", 1, false},
		"no job":                       {Caller{Role: fsm.Admin}, "", 1, false},
		"the token's job":              {sender, "photos", 1, true},
		"another job":                  {sender, "logs", 1, false},
		"a later job with the same ID": {sender, "photos", 2, false},
	} {
		err := errors.Join(c.caller.authorizeSubmission(c.job), c.caller.checkNonce(&fsm.Job{Nonce: []byte{c.nonce}}))
		if (err == nil) != c.want {
			t.Errorf("%s: authorizeSubmission() and checkNonce() = %v, want success: %t", name, err, c.want)
		}
	}
}

func TestOnlyTheEventsRouteTakesATokenFromItsURL(t *testing.T) {
	for target, want := range map[string]struct{ job, token string }{
		"/v1/jobs/photos/events":  {"photos", "secret"},
		"/v1/jobs/photos/changes": {"photos", ""},
		"/v1/jobs/photos/run":     {},
		"/events":                 {},
	} {
		r := httptest.NewRequest(http.MethodPost, target+"?token=secret", nil)
		id, _ := submissionTarget(r)
		if token := takeURLToken(r); id != want.job || token != want.token {
			t.Errorf("%s: submissionTarget() = %q, takeURLToken() = %q, want %q", target, id, token, want)
		}
		if want.token != "" && r.RequestURI != target {
			t.Errorf("takeURLToken() left the URI %q, want %q", r.RequestURI, target)
		}
	}
}

func TestURLCannotHoldAnAdminsToken(t *testing.T) {
	a := &authenticator{localToken: auth.New(auth.LocalID, [auth.SeedSize]byte{1})}
	r := httptest.NewRequest(http.MethodPost, "/v1/jobs/photos/events?token="+auth.Bearer(a.localToken), nil)
	if err := a.authenticate(r, new(Caller)); err == nil || !strings.Contains(err.Error(), "events role") {
		t.Errorf("authenticate() = %v, want an error that asks for the events role", err)
	}
}
