package page

import (
	"errors"
	"fmt"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/failure"
)

func TestFailureSearch(t *testing.T) {
	s := newStand(t)
	s.addJob("j", nil)
	for i := range 150 {
		s.failed = append(s.failed, client.NewKeyError(fmt.Sprint("Photo-", i), "auth", "AccessDenied"))
	}
	for _, name := range hostile() {
		s.failed = append(s.failed, client.NewKeyError(name, "full", name))
	}
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	wantVisible(t, b.get("/jobs/j?failure=photo-149").text, "Access denied 1 object\n", "Photo-149", "Remedy Correct the credentials")
	wantVisible(t, b.get("/jobs/j?failure=accessdenied").text, "Access denied 150", "50 more match")
	wantVisible(t, b.get("/jobs/j?failure=photo&class=full").text, "None of them match.")
	wantHostileAsText(t, b.get("/jobs/j?class=full").text)
}

func TestFailureSearchReportsWhatItMissed(t *testing.T) {
	d := &jobDetail{jobHead: jobHead{jobRow: newRow(&client.Job{ID: "j"})}, Failures: &failureList{Text: "k"}}
	d.Failures.search(func(from string) (*client.ErrorList, error) {
		return &client.ErrorList{Errors: []client.KeyError{{Key: "k" + from}}, Continue: from + "x", Missing: &client.Missing{}}, nil
	})
	wantVisible(t, rendered(t, "failures", d), "searched: 10.", "kxxxxxxxxx", "Continue the search", "could not be read")
	d.Failures.search(func(string) (*client.ErrorList, error) { return nil, errors.New("node unreachable") })
	wantVisible(t, rendered(t, "failures", d), "node unreachable")
}

func TestEveryClassHasATranslatedFix(t *testing.T) {
	for _, class := range failure.Classes() {
		fix := failureGroup{Class: class}.Fix()
		if fix.text == (failureGroup{}).Fix().text || fix.in(chinese) == fix.text {
			t.Errorf("Fix(%s) = %q, want specific advice with a translation", class, fix.text)
		}
	}
}
