package page

import (
	"encoding/json"
	"html"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

var htmlTag = regexp.MustCompile(`<[^>]*>`)

// wantVisible checks that the text of a page, without its tags, contains each of the phrases.
func wantVisible(t *testing.T, page string, phrases ...string) {
	t.Helper()
	text := html.UnescapeString(htmlTag.ReplaceAllString(page, ""))
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			t.Errorf("the page does not show %q:\n%.3000s", phrase, text)
		}
	}
}

// rendered executes a template in English.
func rendered(t *testing.T, name string, data any) string {
	t.Helper()
	text, err := newStand(t).page.render(english, name, data)
	if err != nil {
		t.Fatalf("render(%s): %v", name, err)
	}
	return string(text)
}

// jobPage renders the page of j for an operator.
func jobPage(t *testing.T, j *client.Job) string {
	t.Helper()
	return rendered(t, "job.html", newDetail(jobHead{jobRow: newRow(j), Operates: true}))
}

// wantHostileAsText checks a page that shows all the names from hostile.
func wantHostileAsText(t *testing.T, page string) {
	t.Helper()
	wantVisible(t, page, "<script>alert(1)</script>", `\u{202e}gnp.exe`, "ä … ä")
	for _, raw := range []string{"<script>", "<img", "</textarea>", "\u202e", "\x1b", "\xff"} {
		if strings.Contains(page, raw) {
			t.Errorf("the page contains %q, want it escaped", raw)
		}
	}
}

// respond replaces the API's response for one path. It must be called before the first request.
func (s *stand) respond(path string, document any) {
	next := s.page.cfg.API
	s.page.cfg.API = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != path {
			next.ServeHTTP(w, r)
		} else if err := json.NewEncoder(w).Encode(document); err != nil {
			s.t.Errorf("encode the response for %s: %v", path, err)
		}
	})
}

func specBetween(source, destination string) map[string]any {
	return map[string]any{"source": map[string]any{"url": source}, "destination": map[string]any{"url": destination}}
}

func TestFinishedJobHasNoBottleneck(t *testing.T) {
	for _, state := range []fsm.JobState{fsm.Succeeded, fsm.Waiting} {
		if got := slowdownsOf(&client.Job{State: state, Bottleneck: &client.Bottleneck{Cause: "cpu"}}); len(got) > 0 {
			t.Errorf("slowdownsOf(%s job) = %v, want none", state, got)
		}
	}
}

func TestLimitIsListedOnce(t *testing.T) {
	for _, b := range []*client.Bottleneck{nil, {Cause: "limit", Limit: "bandwidth", LimitOf: "job"}} {
		got := slowdownsOf(&client.Job{
			State: fsm.Running, Bottleneck: b, Limits: &client.Limits{Bandwidth: 1e7}, Rate: client.Rate{BytesPerSecond: 1e7},
		})
		if len(got) != 1 || got[0].Of+got[0].Detail != "10 MB/s" {
			t.Errorf("slowdownsOf(job with bottleneck %v) = %v, want one entry with 10 MB/s", b, got)
		}
	}
}

func TestLocationsAreReadable(t *testing.T) {
	s := newStand(t)
	s.addJob("j", specBetween("s3://old/%E7%85%A7%20a+b/?endpoint=http%3A%2F%2Fminio%3A9000", "file:///new/100%"))
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	wantVisible(t, b.get("/jobs/j").text, "s3://old/照 a+b/?endpoint=http://minio:9000", "file:///new/100%")
	wantVisible(t, b.get("/").text, "s3://old/照 a+b/", "file:///new/100%")
	wantVisible(t, b.get("/?q=%E7%85%A7").text, "1 to 1 of 1")
}

func TestFailedJobOpensWithItsProblem(t *testing.T) {
	page := jobPage(t, &client.Job{
		ID: "j", State: fsm.Failed, Pass: 1, Reason: "the source is now empty", PendingDeletions: 1,
		Objects: client.Objects{Listed: 1, Found: 1, Failed: 1}, Tasks: client.Tasks{Failed: 1},
	})
	wantVisible(t, page, "because 1 object failed.", "Cause the source is now empty", "1 deletion has not been")
	last := 0
	for _, part := range []string{`id="act-run"`, "<hr>", `id="act-restart"`, `id="act-remove"`, "</details>",
		`id="verdict"`, `id="act-retry"`, `id="failures"`, `id="pass"`} {
		at := strings.Index(page, part)
		if at < last || strings.Count(page, part) != 1 {
			t.Fatalf("the page has %s at %d, want it once and after %d:\n%s", part, at, last, page)
		}
		last = at
	}
}

func TestBucketRowsAddUpToTheJob(t *testing.T) {
	buckets := client.BucketList{Buckets: []client.Bucket{
		{State: fsm.BucketSucceeded, Found: 500, Bytes: 5000},
		{State: fsm.BucketRunning, Found: 51, Bytes: 510}, // committed counts, which lag
	}}
	summary := &client.BucketSummary{States: map[string]int64{"succeeded": 1, "running": 1}}
	j := &client.Job{Objects: client.Objects{Found: 601}, Bytes: client.Bytes{Found: 6010}, Buckets: summary}
	page := &bucketPage{BucketList: buckets}
	if ok := page.reconcile(j); !ok || page.Counted(buckets.Buckets[1]) || page.Rest == nil || *page.Rest != (bucketCount{101, 1010, 0}) {
		t.Errorf("reconcile() = %t with the rest %v, want true with 101 objects and 1010 bytes", ok, page.Rest)
	}
	summary.States = map[string]int64{"succeeded": 2}
	if (&bucketPage{BucketList: buckets}).reconcile(j) {
		t.Error("reconcile(job whose buckets have finished since) = true, want false")
	}
	j.Objects.Found, page = 3, &bucketPage{BucketList: buckets}
	if ok := page.reconcile(j); ok || page.Counted(buckets.Buckets[0]) {
		t.Errorf("reconcile(job in its next pass) = %t, want false and no counts", ok)
	}
}

func TestSucceededJobShowsItsFailedCheck(t *testing.T) {
	job := &fsm.Job{ID: "j", Type: fsm.TypeCopy, State: fsm.Succeeded, Pass: 1, Check: &fsm.Check{Pass: 1, Wrong: 2}}
	s := newStand(t)
	s.addJob("j", specBetween("/a", "/b"))
	s.respond("/v1/jobs/j", jobstatus.NewJob(job))
	page := s.browser().in(s.token("ann", fsm.Viewer, 0)).get("/jobs/j").text
	wantVisible(t, page, "has not proven that both sides match")
	wantVisible(t, page, "a check has found that 2 files differ")
}

func TestReinstalledWorkerIsNamedOnce(t *testing.T) {
	j := &client.Job{ID: "j", State: fsm.Running, Pass: 1}
	j.WorkedBy = []client.Worker{{ID: "old", Name: "nas"}, {ID: "new", Name: "nas"}, {ID: "other", Name: "pod"}}
	wantVisible(t, jobPage(t, j), "Nodesnas, pod")
}
