package page

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
)

func (s *stand) addWatching() {
	s.must(fsm.RaiseLevel{Level: 2}, fsm.SubmitJob{
		ID: "watched", Nonce: []byte("0123456789abcdef"), Kind: fsm.TypeCopy, Spec: []byte(`{}`), At: 1,
		Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}},
	})
}

func TestPagesShowWatch(t *testing.T) {
	s := newStand(t)
	s.addWatching()
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	for lang, want := range map[string]string{"en": "subscribing to events", "zh": "正在订阅事件"} {
		b.lang = lang
		wantVisible(t, b.get("/jobs/watched").text, want)
	}
	for _, path := range []string{"/", "/jobs/watched"} {
		b.get(path).expect(t, http.StatusOK, `data-lively="true"`)
	}
}

func TestCutoverIsLivelyBetweenPasses(t *testing.T) {
	j := &client.Job{State: fsm.Succeeded, Final: &client.Final{Step: "check", Cutover: &client.Cutover{Stage: client.CutoverComparing}}}
	if !newRow(j).Lively() {
		t.Error("Lively() = false while the check of a cutover runs, want true")
	}
}

func TestWatchSection(t *testing.T) {
	w := &client.Watch{
		State: client.WatchCatchingUp, LagSeconds: 41.5, Backlog: 1234, Failing: 2, Held: 3, Problem: "<denied>", Detail: "one\ntwo",
		Gap: &client.Gap{Reason: "interrupted"}, LastFullPass: &client.FullPass{}, Cutover: &client.Cutover{Stage: client.CutoverDraining},
	}
	page := jobPage(t, &client.Job{State: fsm.Waiting, Watch: w})
	wantVisible(t, page, "1,234 keys", "2 changed keys keep failing", "3 deletions are held", "interrupted", "Do not switch")
	if !strings.Contains(page, "&lt;denied") || !strings.Contains(page, "<bdi>two") {
		t.Errorf("the page lacks the escaped problem or a line of the advice:\n%s", page)
	}
}

func TestEventsTokenCannotSignIn(t *testing.T) {
	s := newStand(t)
	s.addWatching()
	var made client.MadeToken
	admin, wanted := &visitor{bearer: s.token("root", fsm.Admin, 0)}, client.NewToken{Name: "hook", Role: client.RoleEvents, Job: "watched"}
	if _, err := s.page.call(&http.Request{}, admin, http.MethodPost, "/v1/tokens", nil, wanted, &made); err != nil {
		t.Fatal(err)
	}
	b := s.browser()
	if text := b.post("/session", url.Values{"token": {made.Token}}).text; !strings.Contains(text, "requires the viewer role") {
		t.Errorf("POST /session = %s, want a refusal", text)
	}
	if text := b.get("/").text; strings.Contains(text, "watched") {
		t.Errorf("GET / = %s, want no jobs", text)
	}
}

func TestCutoverPageListsWhatStaysBehind(t *testing.T) {
	j := &client.Job{Watch: &client.Watch{}, Leftovers: []client.Leftover{{Code: "bucket.policy", Cause: "pending", Bucket: "<b>"}}}
	text, err := newStand(t).page.render("zh", "cutover.html", &cutoverPage{jobRow: newRow(j), Operates: true})
	for _, want := range []string{"存储桶策略", "&lt;b&gt;", "切换之后才会写入", `"strict-hint" checked`} {
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("render(cutover.html) = %s, %v; want %q in it", text, err, want)
		}
	}
}

func TestCutoverPageServesAMigrationThatDoesNotWatch(t *testing.T) {
	s, at := newStand(t), new(time.Unix(1e9, 0))
	for want, c := range map[string]client.Cutover{
		`id="stopped"`:       {},
		`id="switched"`:      {Stage: client.CutoverReady, Strict: true, ReadyAt: at},
		`id="signed-report"`: {Stage: client.CutoverDone, Strict: true, SwitchedAt: at, DoneAt: at},
	} {
		j := &client.Job{State: fsm.Succeeded, Final: &client.Final{}}
		text, err := s.page.render("en", "cutover.html", &cutoverPage{jobRow: newRow(j), Cutover: c, Operates: true})
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("render(cutover.html) = %s, %v; want %q in it", text, err, want)
		}
	}
}

func TestCutoverPageShowsALateWrite(t *testing.T) {
	s, stopped := newStand(t), time.Unix(1e9, 0)
	for stage, want := range map[string]string{
		client.CutoverPreparing: "Applications are still writing to the source",
		client.CutoverDraining:  "An application may still be writing",
	} {
		c := client.Cutover{Stage: stage, StoppedAt: &stopped}
		j := &client.Job{State: fsm.Waiting, Watch: &client.Watch{Cutover: &c, LastChangeAt: new(stopped.Add(time.Minute))}}
		text, err := s.page.render("en", "cutover.html", &cutoverPage{jobRow: newRow(j), Cutover: c, Guidance: migration.Guide(j, 0)})
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("render(cutover.html) in the stage %s = %s, %v; want %q in it", stage, text, err, want)
		}
	}
}

func TestCutoverPageStillNamesALateWriteWhenItIsReady(t *testing.T) {
	b, second := signedInAs(t, fsm.Operator), int64(time.Second)
	b.addWatching()
	b.must(fsm.RaiseLevel{Level: fsm.MaxLevel})
	j := b.job("watched")
	b.must(fsm.StepCutover{Job: j.ID, Nonce: j.Nonce, Step: fsm.StepStopped})
	change := func(key string) string {
		batch := fsm.ChangeBatch{Segment: fsm.Segment{Name: make([]byte, 32), Lines: 1}, Since: 1}
		b.must(fsm.QueueChanges{Job: j.ID, Nonce: j.Nonce, Batches: []fsm.ChangeBatch{batch}, LastKey: []byte(key)})
		return b.get("/jobs/watched/cutover").text
	}
	if text := change("in-time"); strings.Contains(text, "late-write") {
		t.Errorf("the page reports a change that was made before writes stopped:\n%s", text)
	}
	b.later(time.Second)
	c := &b.job("watched").Watch.Cutover // Nothing else reads the state now.
	c.Stage, c.Ready, c.Listens = fsm.CutoverReady, c.Stopped+second/2, true
	wantVisible(t, change("<b>late"), "An application may still be writing", "Latest change: <b>late")
}

func TestStrictCutoverComparesAgainOnlyAfterAGap(t *testing.T) {
	c := &client.Cutover{Stage: client.CutoverComparing, Strict: true, SwitchedAt: new(time.Unix(1e9, 0))}
	for _, gap := range []*client.Gap{nil, {}} {
		j := &client.Job{State: fsm.Waiting, Watch: &client.Watch{Cutover: c, Gap: gap}}
		text, err := newStand(t).page.render("en", "cutover.html", &cutoverPage{jobRow: newRow(j), Cutover: *c})
		for _, part := range []string{"the final comparison has not finished", `id="compare-after" aria-current`} {
			if got, want := strings.Contains(string(text), part), gap != nil; err != nil || got != want {
				t.Errorf("with the gap %v, the page has %q: %v, %v; want %v", gap, part, got, err, want)
			}
		}
	}
}

func TestFiguresSayWhatTheyCount(t *testing.T) {
	j := &client.Job{State: fsm.Waiting, Pass: 2, FinishedAt: new(time.Unix(1e9, 0)), Watch: &client.Watch{}}
	j.Bytes.Copied = 100
	wantVisible(t, jobPage(t, j), "Average rate while running", "Duration, including pauses and waits")
}

func TestDurationIsPreciseEnoughForTheRate(t *testing.T) {
	start := time.Unix(1e9, 0)
	for lasted, want := range map[time.Duration]string{2790 * time.Millisecond: "2.8 s", 119 * time.Second: "1 min 59 s"} {
		j := &client.Job{State: fsm.Succeeded, Pass: 1, StartedAt: &start, FinishedAt: new(start.Add(lasted))}
		d := newDetail(jobHead{jobRow: newRow(j)})
		d.setDuration(start)
		wantVisible(t, rendered(t, "job.html", d), want)
	}
}

func TestRepairIsNotAdvisedAfterACutover(t *testing.T) {
	for _, j := range []*client.Job{{Protected: true}, {Watch: &client.Watch{Cutover: &client.Cutover{Stage: client.CutoverComparing}}}} {
		if got := (&jobOptions{}).whyNoRepair(j); !strings.Contains(got.text, "cutover") {
			t.Errorf("whyNoRepair(%+v) = %q, want the cutover as the reason", j, got.text)
		}
	}
}

func TestLookUpNamesDeleteMarkers(t *testing.T) {
	var trail []recordLine
	if err := json.Unmarshal([]byte(`[{"outcome":"version","entry":{"marker":true}}]`), &trail); err != nil {
		t.Fatal(err)
	}
	if text := rendered(t, "trail", trail); !strings.Contains(text, "<b>delete marker</b>") || strings.Contains(text, "0 B") {
		t.Errorf("the trail = %s, want a delete marker without a size", text)
	}
}
