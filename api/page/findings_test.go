package page

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestStatusShowsLateWrites(t *testing.T) {
	at := func(second int64) *time.Time { return new(time.Unix(1e9+second, 0)) }
	for name, c := range map[string]struct {
		change, compared int64
		want             string
		named            bool
	}{
		"before writes stopped": {-1, 100, "cut over", false},
		"before it was ready":   {150, 160, "cut over", true},
		"after it was ready":    {250, 100, "cut over, needs review", true},
		"before another pass":   {250, 500, "cut over", false},
	} {
		cutover := &client.Cutover{Stage: client.CutoverDone, StoppedAt: at(0), ReadyAt: at(200), SwitchedAt: at(300), DoneAt: at(400)}
		j := &client.Job{
			ID: "j", State: fsm.Succeeded, Protected: true, Verdict: &client.Verdict{Proven: true, ComparedAt: at(c.compared)},
			Watch: &client.Watch{State: client.WatchEnded, Cutover: cutover, LastChangeAt: at(c.change), LateKey: "straggler"},
		}
		s, page := statusOf(j), jobPage(t, j)
		if s.String() != c.want || s.NeedsUser != (c.want != "cut over") || !s.AllowsSwitch() {
			t.Errorf("a change %s: statusOf = %+v, want %q", name, s, c.want)
		}
		if got := strings.Contains(page, "straggler"); got != c.named {
			t.Errorf("a change %s: the page names the key: %v, want %v", name, got, c.named)
		}
		if got := strings.Contains(page, "then run a pass"); got != s.NeedsUser {
			t.Errorf("a change %s: the page has the remedy: %v, want %v", name, got, s.NeedsUser)
		}
	}
}

func TestPassWarnsOfDeletionsUnlessAllIsProtected(t *testing.T) {
	since, own := new(time.Unix(1e9, 0)), []client.Writer{{Job: "j" + fsm.ChildSeparator + "b"}}
	protected := client.Destination{ProtectedSince: since, Writers: own}
	const safe, warning = "The pass deletes nothing", "unless a cutover protects them"
	for _, c := range []struct {
		records []client.Destination
		want    string
	}{
		{[]client.Destination{protected}, safe},
		{nil, warning},
		{[]client.Destination{protected, {Writers: own}}, warning},
		{[]client.Destination{{ProtectedSince: since, Writers: own, Released: []string{"a/"}}}, warning},
		{[]client.Destination{{ProtectedSince: since, Writers: own, ReleasedJobs: []string{"j"}}}, warning},
		{[]client.Destination{{ProtectedSince: since, Writers: []client.Writer{{Job: "j", Only: "a/"}}}}, warning},
		{[]client.Destination{{ProtectedSince: since, Writers: []client.Writer{{Job: "other"}}}}, warning},
	} {
		s := newStand(t)
		s.respond("/v1/jobs/j/spec", map[string]any{"delete": map[string]any{"mode": "apply"}})
		s.respond("/v1/jobs/j", client.Job{ID: "j", State: fsm.Succeeded, Protected: true})
		s.respond("/v1/destinations", client.DestinationList{Destinations: c.records})
		s.browser().in(s.token("ann", fsm.Operator, 0)).get("/jobs/j/run").expect(t, http.StatusOK, c.want)
	}
}

func TestCheckOfACutoverLeadsToThatCutover(t *testing.T) {
	check := client.Job{
		ID: fsm.CheckID("j"), Type: fsm.TypeVerify, State: fsm.Failed, DerivedFrom: "j", Objects: client.Objects{Failed: 1},
		Verdict: &client.Verdict{Reasons: []client.Doubt{{Code: fsm.DoubtDifferences}}},
	}
	if page := jobPage(t, &check); !strings.Contains(page, `href="/jobs/j/cutover"`) {
		t.Errorf("the check's page has no link to the cutover:\n%s", page)
	}
	s := newStand(t)
	s.addJob("j", specBetween("/a", "/b"))
	s.respond("/v1/jobs/j", client.Job{ID: "j", DerivedJobs: []client.Derivative{{ID: "removed"}, {ID: check.ID}}})
	s.respond(jobPath(check.ID), check)
	a := s.browser().in(s.token("ann", fsm.Operator, 0)).get("/jobs/j/verify")
	a.expect(t, http.StatusOK, check.ID)
	if strings.Contains(a.text, "/repair?check=") {
		t.Errorf("the Verify tab offers to repair the check of a cutover:\n%s", a.text)
	}
}
