package page

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/notify"
	zh "github.com/bucketbrigade/brigade/test/chinese"
)

// story takes the job j through events that are a second apart. The operator ann acts on it.
type story struct {
	*stand
	ann *client.Client
}

func newStory(t *testing.T) story {
	t.Helper()
	return newStoryAt(t, fsm.MaxLevel)
}

func newStoryAt(t *testing.T, level int) story {
	t.Helper()
	s := newStand(t)
	s.must(fsm.RaiseLevel{Level: level}, fsm.NameNodes{Names: []fsm.NodeName{{ID: "node-2", Name: "nas"}}})
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte(s.token("ann", fsm.Operator, 0)), 0o600); err != nil {
		t.Fatal(err)
	}
	token, err := client.ReadToken(file)
	if err != nil {
		t.Fatal(err)
	}
	ann, err := client.NewClient(s.http.URL, token)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ann.Close)
	return story{s, ann}
}

func (s story) check(_ any, err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
	s.later(time.Second)
}

func (s story) submit(id string) {
	s.t.Helper()
	nonce := fmt.Appendf(nil, "%016d", s.index)
	s.check(s.ann.Submit(s.t.Context(), []byte(`{"id":"`+id+`"}`), nonce))
}

func (s story) then(cmd fsm.Command) {
	s.t.Helper()
	s.must(cmd)
	s.later(time.Second)
}

func (s story) pause(id string)  { s.check(s.ann.Pause(s.t.Context(), id, "")) }
func (s story) resume(id string) { s.check(s.ann.Continue(s.t.Context(), id)) }

func (s story) startPass() {
	j := s.job("j")
	s.then(fsm.StartPass{Job: "j", Nonce: j.Nonce, Pass: j.Pass + 1, Clock: s.now().UnixNano()})
}

func (s story) finishPass(counts fsm.Counts) { s.finishPassBefore(0, counts) }

// finishPassBefore ends the pass, and plans the next one unless next is 0.
func (s story) finishPassBefore(next int64, counts fsm.Counts) {
	var task uint64
	s.machine.Read(func(state *fsm.State) { task = slices.Collect(state.TasksOf("j"))[0].ID })
	s.must(fsm.AssignTasks{Grants: []fsm.Grant{{Task: task, Node: ownNode}}})
	s.must(fsm.AdvanceTask{Task: task, Epoch: s.index, Done: true, Counts: counts})
	j := s.job("j")
	s.then(fsm.FinishPass{Job: "j", Nonce: j.Nonce, Pass: j.Pass, NextAt: next})
}

// observe records a change of a node, as the leader does.
func (s story) observe(node, state string) {
	s.then(fsm.PostNotice{Key: jobstatus.NodeKeyPrefix + node, Value: state})
}

// request records an action on a node or a job in the history.
func (s story) request(verb, target string) {
	s.then(fsm.Recorded{Event: fsm.Event{Actor: "ann", Role: fsm.Admin, Verb: verb, Target: target}})
}

func (s story) timeline() *client.Timeline {
	s.t.Helper()
	d, err := s.ann.Timeline(s.t.Context(), "j")
	if err != nil {
		s.t.Fatal(err)
	}
	return d
}

// wantTitles checks the titles of all events, oldest first.
func (s story) wantTitles(want ...string) {
	s.t.Helper()
	var got []string
	for _, e := range s.timeline().Events {
		title, _ := describeEvent(e)
		got = append(got, title.in(english))
	}
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("Timeline() has other events (-want +got):\n%s", diff)
	}
}

// shown returns the timeline on the job's page, as a visitor with the given role sees it.
func (s story) shown(role fsm.Role, lang string) string {
	s.t.Helper()
	b := s.browser().in(s.token(fmt.Sprint("visitor-", s.index), role, 0))
	b.lang = lang
	_, rest, _ := strings.Cut(b.get("/jobs/j").text, `<section id="timeline"`)
	section, _, _ := strings.Cut(rest, "</section>")
	return "<section " + section
}

func TestTimelineTellsTheStoryOfAJob(t *testing.T) {
	s := newStory(t)
	s.observe("before", client.Alive)
	s.submit("j")
	s.submit("other")
	s.startPass()
	s.pause("j")
	s.pause("other")
	s.observe("node-2", client.Alive)
	s.resume("j")
	s.finishPass(fsm.Counts{Listed: 3, Copied: 2, BytesCopied: 2000, Failed: 1})
	s.wantTitles("Job submitted", "Pass 1 started", "Job paused", "Node nas joined", "Job resumed", "Pass 1 failed", "Alert raised")
	wantVisible(t, s.shown(fsm.Operator, english), "Job paused by ann", "Pass 1 failed 2 copied (2.0 kB) took 5.0 s 1 object failed",
		"Alert raised the job failed")
	zh.WantHTML(t, "the timeline", s.shown(fsm.Operator, chinese), "ann", "nas")

	s.startPass()
	s.finishPass(fsm.Counts{Listed: 3, Copied: 1, Skipped: 2})
	s.observe("after", client.Alive)
	s.wantTitles("Job submitted", "Pass 1 started", "Job paused", "Node nas joined", "Job resumed", "Pass 1 failed", "Alert raised",
		"Pass 2 started", "Pass 2 succeeded", "Alert cleared")
	page := s.shown(fsm.Viewer, english)
	recent, earlier, _ := strings.Cut(page, "<details")
	wantVisible(t, recent, "Alert cleared", "Job paused")
	wantVisible(t, earlier, "2 earlier events", "Job submitted")
	if strings.Contains(page, "ann") {
		t.Errorf("a viewer's timeline names the operator, although only operators may read the history:\n%s", page)
	}
}

func TestTimelineOmitsAnEarlierJobWithTheSameID(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	s.pause("j")
	s.check(s.ann.Remove(t.Context(), "j"))
	s.later(-time.Hour) // The clock of a new leader is behind.
	s.submit("j")
	s.wantTitles("Job submitted")
}

func TestTimelineKeepsItsOrderIfANewLeadersClockIsBehind(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	s.later(time.Minute)
	s.pause("j")
	s.later(-30 * time.Second)
	s.resume("j")
	s.later(-time.Hour)
	s.pause("j")
	s.wantTitles("Job submitted", "Job paused", "Job resumed", "Job paused")
}

func TestTimelineNamesEachChangeOfANodeOnce(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	s.request("join", "nas")
	s.observe("node-2", client.Alive)
	s.wantTitles("Job submitted", "Node nas joined")
	s.request("stop", "node-2")
	s.observe("node-2", client.Stopped)
	s.wantTitles("Job submitted", "Node nas joined", "Node nas stopped")
	s.later(time.Hour)
	s.observe("node-2", client.Alive)
	want := []string{"Job submitted", "Node nas joined", "Node nas stopped", "Node nas joined"}
	s.wantTitles(want...)

	alert := fsm.PostNotice{Key: jobstatus.NodeKeyPrefix + "node-2", First: true}
	alert.Kind, alert.Value, alert.Alert = string(notify.NodeDead), client.Dead, &fsm.Alert{Condition: fsm.ConditionFailing}
	s.then(alert)
	alert.Again = 1
	s.then(alert) // A reminder is no change.
	want = append(want, "Node nas was reported as down")
	s.wantTitles(want...)
	alert.Kind, alert.Value, alert.Alert = string(notify.NodeBack), client.Alive, &fsm.Alert{Condition: fsm.ConditionOK}
	s.then(alert)
	s.observe("node-2", client.Left)
	s.wantTitles(append(want, "Node nas came back", "Node nas left")...)
}

func TestTimelineShowsWhyAJobPausedItself(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	s.startPass()
	s.then(fsm.PostNotice{Kind: string(notify.ErrorShare), Key: jobstatus.ErrorShareKey(s.job("j")), Value: "0.1", First: true, Job: "j"})
	s.then(fsm.PauseJob{Job: "j", Nonce: s.job("j").Nonce, Class: "auth", Reason: "<b>denied"})
	wantVisible(t, s.shown(fsm.Viewer, english), "Job paused itself <b>denied", "a store rejected the credentials", "many objects failed")
}

func TestTimelineShowsAClosedWindow(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	s.startPass()
	s.then(fsm.PauseJob{Job: "j", Nonce: s.job("j").Nonce, Class: fsm.WindowClass, At: s.now().UnixNano()})
	s.wantTitles("Job submitted", "Pass 1 started", "Time window closed")
}

func TestTimelineShowsTheStepsOfACutover(t *testing.T) {
	for _, verbs := range [][]string{
		{"cutover-stopped", "cutover-abort", "cutover-stopped", "cutover-switched"},
		{"gate-held", "gate-abort", "gate-prepare", "gate-held", "gate-switched"},
	} {
		s := newStory(t)
		s.submit("j")
		s.startPass()
		s.finishPass(fsm.Counts{Listed: 1, Copied: 1})
		for _, verb := range verbs {
			s.request(verb, "j")
		}
		s.then(fsm.StepCutover{Job: "j", Nonce: s.job("j").Nonce, Step: fsm.StepFinal, At: s.now().UnixNano()})
		s.wantTitles("Job submitted", "Pass 1 started", "Pass 1 succeeded",
			"Writes stopped for the cutover", "Cutover aborted",
			"Writes stopped for the cutover", "Applications switched", "Cutover ended")
	}
}

func TestTimelineClaimsNoResultOrNumberThatIsUnknown(t *testing.T) {
	s := newStoryAt(t, 6)
	s.submit("j")
	for range 11 {
		s.startPass()
		s.finishPass(fsm.Counts{Listed: 1, Copied: 1})
	}
	s.then(fsm.PlanPass{Job: "j", Nonce: s.job("j").Nonce, Pass: 11, Class: "auth", Reason: "denied"})
	s.wantTitles(slices.Concat([]string{"Job submitted", "Pass 1 started"}, slices.Repeat([]string{"A pass ended"}, 8),
		[]string{"Pass 11 started", "Pass 11 ended", "Alert raised"})...)
	s.then(fsm.RaiseLevel{Level: fsm.MaxLevel})
	s.keepsEvents("a pass after the upgrade", s.startPass)
}

// keepsEvents checks that a step adds to the timeline, and changes none of its events.
func (s story) keepsEvents(name string, step func()) {
	s.t.Helper()
	before := s.timeline().Events
	step()
	after := s.timeline().Events
	if len(after) <= len(before) {
		s.t.Fatalf("after %s, the timeline has %d events, want more than %d", name, len(after), len(before))
	}
	if diff := cmp.Diff(before, after[:len(before)]); diff != "" {
		s.t.Errorf("%s has changed earlier events (-before +after):\n%s", name, diff)
	}
}

func TestTimelineKeepsItsEvents(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	nonce := s.job("j").Nonce
	act := func(verb string, cmd fsm.Command) func() {
		return func() {
			s.then(fsm.Recorded{Event: fsm.Event{Actor: "ann", Role: fsm.Admin, Verb: verb, Target: "j"}, Command: cmd})
		}
	}
	s.keepsEvents("the first pass", s.startPass)
	s.keepsEvents("an error", func() { s.then(fsm.PauseJob{Job: "j", Nonce: nonce, Class: "auth", Reason: "denied"}) })
	s.keepsEvents("continue", func() { s.resume("j") })
	s.keepsEvents("a failure", func() { s.finishPass(fsm.Counts{Listed: 3, Copied: 2, BytesCopied: 2000, Failed: 1}) })
	s.observe("while the job had ended", client.Alive)
	s.keepsEvents("retry", act("retry", fsm.RetryJob{Job: "j", Nonce: nonce}))
	s.keepsEvents("a node", func() { s.observe("node-2", client.Alive) })
	s.keepsEvents("the retry's end", func() { s.then(fsm.FinishPass{Job: "j", Nonce: nonce, Pass: 1}) })
	base := s.job("j").SpecHash()
	s.keepsEvents("edit", act("edit", fsm.EditJob{
		Job: "j", Nonce: nonce, Kind: fsm.TypeCopy, Base: base[:], Scope: fsm.EditLive, Spec: []byte(`{"priority":1}`),
	}))
	s.keepsEvents("redo", act("redo", fsm.RedoJob{Job: "j", Nonce: nonce}))
	s.keepsEvents("another pass", s.startPass)
	s.keepsEvents("a success", func() { s.finishPass(fsm.Counts{Listed: 3, Copied: 1, Skipped: 2}) })
	s.keepsEvents("run", act("run", fsm.PlanPass{Job: "j", Nonce: nonce, Pass: 1, Now: true}))
	s.keepsEvents("cancel", act("cancel", fsm.CancelJob{Job: "j", Nonce: nonce}))

	var report struct{ Timeline []client.TimelineEvent }
	text := s.browser().in(s.token("bob", fsm.Operator, 0)).get("/jobs/j/report.json").text
	if err := json.Unmarshal([]byte(text), &report); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(s.timeline().Events, report.Timeline); diff != "" {
		t.Errorf("report.json has another timeline (-API +report):\n%s", diff)
	}
}

func TestTimelineCountsTheMilestonesThatItDrops(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	for range fsm.MaxMilestones {
		s.startPass()
		s.finishPass(fsm.Counts{Listed: 1, Copied: 1})
	}
	if d := s.timeline(); len(d.Events) != fsm.MaxMilestones+1 || d.Omitted != fsm.MaxMilestones {
		t.Errorf("Timeline() has %d events and omits %d, want half of the passes in each", len(d.Events), d.Omitted)
	}
}

func TestTimelineOfAFailedJobThatWillRunAgain(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	s.startPass()
	s.finishPassBefore(s.now().Add(time.Hour).UnixNano(), fsm.Counts{Listed: 1, Failed: 1})
	s.observe("node-2", client.Alive)
	want := []string{"Job submitted", "Pass 1 started", "Pass 1 failed", "Alert raised", "Node nas joined"}
	s.wantTitles(want...)
	s.pause("j")
	s.wantTitles(append(want, "Job paused")...)
}

func TestTimelineIsBounded(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	s.pause("j")
	for i := range 100 {
		s.observe(fmt.Sprint("n", i), client.Alive)
	}
	if d := s.timeline(); len(d.Events) != 22 || d.Omitted != 80 || d.Events[21].Node != "n99" {
		t.Errorf("Timeline() = %+v, want the job's 2 events, the latest 20 of nodes and 80 omitted", d)
	}
	for range 30 {
		s.resume("j")
		s.pause("j")
	}
	d := s.timeline()
	if len(d.Events) != 50 || d.Omitted != 112 || d.Events[0].Kind != client.TimelineSubmitted {
		t.Errorf("Timeline() = %+v, want the submission, the latest 49 events and 112 omitted", d)
	}
	wantVisible(t, s.shown(fsm.Viewer, english), "42 earlier events", "112 more events are not shown.")
}

func TestJobPageWorksIfTheLeaderServesNoTimeline(t *testing.T) {
	s := newStand(t)
	s.addJob("j", specBetween("/a", "/b"))
	next := s.page.cfg.API
	s.page.cfg.API = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL = &url.URL{Path: strings.Replace(r.URL.Path, "/timeline", "/unknown", 1), RawQuery: r.URL.RawQuery}
		next.ServeHTTP(w, r)
	})
	a := s.browser().in(s.token("ann", fsm.Viewer, 0)).get("/jobs/j")
	a.expect(t, http.StatusOK, `id="verdict"`)
	if strings.Contains(a.text, `id="timeline"`) {
		t.Error("the page has a timeline, want none")
	}
}
