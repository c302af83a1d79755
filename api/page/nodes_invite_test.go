package page

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestAddNode(t *testing.T) {
	s := newStand(t)
	var requests []string
	next := s.page.cfg.API
	s.page.cfg.API = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || r.URL.Path != "/v1/invitations" {
			next.ServeHTTP(w, r)
			return
		}
		body, _ := io.ReadAll(r.Body)
		requests = append(requests, string(body))
		if len(requests) > 1 {
			w.Header().Set("Content-Type", wire.MediaProblem)
			fmt.Fprint(w, `{"status":409,"title":"too many invitations"}`)
			return
		}
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, `{"id":"i","token":"the-token","uses":3,"expires_at":"2026-03-04T05:06:00Z","command":"join </textarea>"}`)
	})
	form := url.Values{"uses": {"3"}, "hours": {"2"}}

	operator := s.browser().in(s.token("bob", fsm.Operator, 0))
	if strings.Contains(operator.get("/machines").text, "/machines/add") {
		t.Error("an operator is offered to add a node, want only admins")
	}
	if a := operator.post("/machines/add", form); a.StatusCode != http.StatusForbidden {
		t.Errorf("an operator's POST /machines/add = %s, want 403", a.Status)
	}

	admin := s.browser().in(s.token("ann", fsm.Admin, 0))
	wantVisible(t, admin.get("/machines").text, "Add node")
	wantVisible(t, admin.get("/machines/add").text, "Create invitation")
	wantVisible(t, admin.post("/machines/add", url.Values{"uses": {"0"}, "hours": {"1"}}).text, "positive whole number")
	text := admin.post("/machines/add", form).text
	wantVisible(t, text, "the-token", "2026-03-04 05:06 UTC", "Copy the token")
	if !strings.Contains(text, "join &lt;/textarea&gt;") {
		t.Errorf("POST /machines/add = %s, want the escaped command", text)
	}
	if want := []string{`{"ttl_seconds":7200,"uses":3}`}; !slices.Equal(requests, want) {
		t.Errorf("requests for invitations = %q, want %q", requests, want)
	}
	wantVisible(t, admin.post("/machines/add", form).text, "too many invitations", "Create invitation")
}
