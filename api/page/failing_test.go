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
	wantVisible(t, jobPage(t, j), "blocked", "All recent objects failed at the source n1, n2", "403")
	if got := slowdownsOf(j); len(got) > 0 {
		t.Errorf("slowdownsOf(failing job) = %v, want none", got)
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
