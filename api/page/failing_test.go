package page

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestFailingJobShowsOnlyItsErrors(t *testing.T) {
	j := &client.Job{
		State: fsm.Running, Tasks: client.Tasks{Running: 2}, Limits: &client.Limits{Bandwidth: 100}, Rate: client.Rate{BytesPerSecond: 100},
		Failing: []client.Failing{{Side: "source", Reason: "403", Names: []string{"n1", "n2"}}},
	}
	wantVisible(t, jobPage(t, j), "delayed", "All recent objects failed at the source n1, n2", "403")
	if got := slowdownsOf(j); len(got) > 0 {
		t.Errorf("slowdownsOf(failing job) = %v, want none", got)
	}
}

func TestHealthDecidesWhetherAJobNeedsAttention(t *testing.T) {
	cause := &client.Cause{Code: fsm.CauseMaxJobs, Text: "the cause", Remedy: "the remedy"}
	j := &client.Job{State: fsm.Pending, Health: &client.JobHealth{Condition: fsm.ConditionOK, Cause: cause}}
	if s := statusOf(j); s.NeedsUser {
		t.Errorf("statusOf(queued job) = %+v, want no need for a user", s)
	}
	wantVisible(t, jobPage(t, j), "Waiting: the cause")
	for _, condition := range []fsm.Condition{fsm.ConditionFailing, fsm.ConditionStalled, fsm.ConditionBlocked, fsm.ConditionOverdue} {
		j.Health.Condition = condition
		if s := statusOf(j); !s.NeedsUser || s.String() != "waiting, needs attention" {
			t.Errorf("statusOf(%s job) = %+v, want both words and a need for a user", condition, s)
		}
		wantVisible(t, jobPage(t, j), "the cause", "the remedy")
	}
}

func TestUnavailableStateIsShownAndReloaded(t *testing.T) {
	w := httptest.NewRecorder()
	problem := &client.Problem{Title: client.StateUnavailableTitle, Status: http.StatusServiceUnavailable, Detail: "found no leader"}
	newStand(t).page.sendError(w, httptest.NewRequest(http.MethodGet, "/", nil), nil, problem)
	text := w.Body.String()
	if w.Code != problem.Status || w.Header().Get("Refresh") == "" ||
		!strings.Contains(text, "state is unavailable") || !strings.Contains(text, problem.Detail) {
		t.Errorf("problem() = %d %v %s, want a page that explains it and reloads", w.Code, w.Header(), text)
	}
}
