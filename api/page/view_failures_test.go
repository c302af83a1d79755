package page

import (
	"errors"
	"fmt"
	"strings"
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

func TestDeadLinksAreShownWithTheirURLs(t *testing.T) {
	s := newStand(t)
	s.addJob("j", nil)
	for i := range 30 {
		e := client.NewKeyError(fmt.Sprint("key", i), fsm.DeadLinkClass, "the server responded with 410 Gone")
		e.URL = fmt.Sprintf("http://host/%d.jpg", i)
		s.failed = append(s.failed, e)
	}
	viewer := s.browser().in(s.token("ann", fsm.Viewer, 0))
	text := viewer.get("/jobs/j").text
	wantVisible(t, text, "Dead link", "410 Gone", "host/19.jpg", "filter.keys_required")
	if strings.Contains(text, "20.jpg") || strings.Contains(text, failedURLs) {
		t.Errorf("a viewer's page has more than 20 URLs, or offers the export:\n%s", text)
	}
	wantVisible(t, viewer.get("/jobs/j?failure=29.jpg").text, "key29")
	if text := viewer.get("/jobs/j/" + failedURLs).text; strings.Contains(text, "sig=1") {
		t.Errorf("a viewer has downloaded %q, want an error", text)
	}
	admin := s.browser().in(s.token("bob", fsm.Admin, 0))
	wantVisible(t, admin.get("/jobs/j").text, "Download as a URL list")
	const want = "# keys\nhttp://host/a?sig=1\ta\nhttp://host/b\tb\n"
	if got := admin.get("/jobs/j/" + failedURLs).text; got != want {
		t.Errorf("an admin has downloaded %q, want %q", got, want)
	}
}

func TestInvalidLinesAreNotMetWithRetry(t *testing.T) {
	j := &client.Job{State: fsm.Failed, Objects: client.Objects{Failed: 2}}
	for invalid, want := range map[int64]string{1: "retry", 2: "edit"} {
		j.FailedBy = map[string]int64{fsm.InvalidLineClass: invalid}
		if got := failedGuidance(j).Next; got != want {
			t.Errorf("with %d invalid lines among 2 failures, the next action is %q, want %q", invalid, got, want)
		}
	}
}
