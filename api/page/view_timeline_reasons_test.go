package page

import (
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	zh "github.com/bucketbrigade/brigade/test/chinese"
)

func TestTimelineExplainsAPassThatAnEditRepeats(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	s.startPass()
	s.pause("j")
	j := s.job("j")
	base := j.SpecHash()
	s.then(fsm.EditJob{Job: "j", Nonce: j.Nonce, Kind: fsm.TypeCopy, Base: base[:], Scope: fsm.EditRest, Spec: []byte(`{"update":true}`)})
	s.resume("j")
	s.finishPass(fsm.Counts{Listed: 2, Copied: 2, BytesCopied: 2000})
	s.wantTitles("Job submitted", "Pass 1 started", "Job paused", "Job resumed", "Pass 1 is repeated", "Pass 2 started")
	page := s.shown(fsm.Viewer, english)
	wantVisible(t, page, "Pass 1 is repeated 2 copied (2.0 kB) took 4.0 s the job was edited")
	if strings.Contains(page, `class="failed"`) {
		t.Errorf("the timeline marks an event as failed, want none:\n%s", page)
	}
	zh.WantHTML(t, "the timeline", s.shown(fsm.Operator, chinese), "ann")
}

func TestTimelineShowsTheReasonsThatUsersGive(t *testing.T) {
	const typed = "<b>disk swap</b>, then ctl redo"
	s := newStory(t)
	s.submit("j")
	// Only the last two were typed. A default would also show a viewer who has acted.
	for _, reason := range []string{"", "paused by ann", "paused by an operator, to be restarted", "paused by mistake", typed} {
		s.check(s.ann.Pause(t.Context(), "j", reason))
		s.resume("j")
	}
	s.then(fsm.Recorded{
		Event:   fsm.Event{Actor: "ann", Role: fsm.Admin, Verb: "cancel", Target: "j"},
		Command: fsm.CancelJob{Job: "j", Nonce: s.job("j").Nonce, Reason: "wrong bucket"},
	})
	s.then(fsm.Recorded{
		Event:   fsm.Event{Actor: "ann", Role: fsm.Admin, Verb: "cancel", Target: "j"},
		Command: fsm.CancelJob{Job: "j", Nonce: s.job("j").Nonce, Reason: "canceled by ann"},
	})
	var got []string
	for _, e := range s.timeline().Events {
		if e.Reason != "" {
			got = append(got, e.Reason)
		}
	}
	if want := []string{"paused by mistake", typed, "wrong bucket"}; !slices.Equal(got, want) {
		t.Errorf("Timeline() has the reasons %q, want %q", got, want)
	}
	wantVisible(t, s.shown(fsm.Viewer, english), "Job paused "+typed, "Job canceled wrong bucket")
}

func TestHistoryKeepsNoReasonThatOlderNodesWouldLack(t *testing.T) {
	s := newStoryAt(t, 6)
	s.submit("j")
	s.check(s.ann.Pause(t.Context(), "j", "disk swap"))
	if e := s.timeline().Events[1]; e.Reason != "" {
		t.Errorf("the event at level 6 is %+v, want no reason", e)
	}
}

func TestRestartKeepsTheTotalsAndSaysSo(t *testing.T) {
	s := newStory(t)
	s.submit("j")
	s.startPass()
	s.finishPass(fsm.Counts{Listed: 2, Copied: 2, BytesCopied: 2000})
	s.startPass()
	s.finishPass(fsm.Counts{Listed: 2, Skipped: 2})
	b := s.browser().in(s.token("bob", fsm.Operator, 0))
	wantVisible(t, b.get("/jobs/j").text, "Copied by the whole job2 objects")
	wantVisible(t, b.get("/jobs/j/restart").text, "The totals of the whole job are kept")

	s.check(s.ann.Redo(t.Context(), "j", false))
	s.startPass()
	s.finishPass(fsm.Counts{Listed: 2, Skipped: 2})
	b = s.browser().in(s.token("eve", fsm.Viewer, 0)) // The operators' page is still cached.
	wantVisible(t, b.get("/jobs/j").text, "Copied by the whole job, including before the restart2 objects")

	d := &jobDetail{jobHead: jobHead{jobRow: newRow(&client.Job{ID: "j", Watch: &client.Watch{Received: 2}})}}
	const note = "The counts include the time before the restart."
	if strings.Contains(rendered(t, "watch", d), note) {
		t.Errorf("the changes of a job without a restart have the note %q, want none", note)
	}
	d.Timeline = newTimeline(s.timeline())
	wantVisible(t, rendered(t, "watch", d), note)
}

func TestDeadLinksAreCountedBesideFailures(t *testing.T) {
	for dead, want := range map[int64][]string{
		1: {"2 entries of the list were not copied, including 1 dead link.", "dead links 1", "took 1.0 s 1 object failed 1 dead link"},
		2: {"3 entries of the list were not copied, including 2 dead links.", "dead links 2", "took 1.0 s 1 object failed 2 dead links"},
	} {
		s := newStory(t)
		s.submit("j")
		s.startPass()
		s.finishPass(fsm.Counts{Listed: 10 + dead, Copied: 9, Failed: 1, Vanished: dead, DeadLinks: dead})
		b := s.browser().in(s.token("bob", fsm.Viewer, 0))
		wantVisible(t, b.get("/jobs/j").text, want...)
		wantVisible(t, b.get("/").text, want[0])
		b.lang = "zh"
		wantVisible(t, b.get("/jobs/j").text, "未复制，其中", "失效链接 "+formatCount(dead))
	}
}
