package page

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/catalog"
	"github.com/bucketbrigade/brigade/notify"
)

// watchVariants returns nil, and a watch for each combination of state and cutover stage.
func watchVariants() []*client.Watch {
	all := []*client.Watch{nil}
	for _, state := range []string{
		client.WatchConnecting, client.WatchCatchingUp, client.WatchApplying, client.WatchInSync,
		client.WatchDown, client.WatchPolling, client.WatchEnded,
	} {
		for _, c := range []*client.Cutover{
			nil, {Stage: client.CutoverDraining}, {Stage: client.CutoverReady}, {Stage: client.CutoverComparing}, {Stage: client.CutoverDone},
		} {
			all = append(all, &client.Watch{State: state, InSync: state == client.WatchInSync, LastFullPass: &client.FullPass{}, Cutover: c})
		}
	}
	return all
}

func TestStatusIsNeverMorePositiveThanTheVerdict(t *testing.T) {
	verdicts := []*client.Verdict{nil}
	for _, code := range []fsm.Doubt{
		fsm.DoubtDifferences, fsm.DoubtFailed, fsm.DoubtUnfinished, fsm.DoubtOutdated, fsm.DoubtNoEvents, fsm.DoubtGap, fsm.DoubtStuck,
		fsm.DoubtPending, fsm.DoubtConflicts, fsm.DoubtKeptByOption, fsm.DoubtNotCompared, fsm.DoubtUnmoved, fsm.DoubtNoLeader, "later",
	} {
		verdicts = append(verdicts, &client.Verdict{Reasons: []client.Doubt{{Code: code}}})
	}
	positive := map[string]bool{"finished": true, "in sync": true, "safe to switch": true, "cut over": true}
	links := jobLinks()
	for _, state := range []fsm.JobState{fsm.Pending, fsm.Running, fsm.Paused, fsm.Waiting, fsm.Succeeded, fsm.Failed, fsm.Canceled} {
		for _, w := range watchVariants() {
			for _, v := range verdicts {
				s := statusOf(&client.Job{State: state, Watch: w, Verdict: v})
				_, linked := links[s.Next]
				if s.Tone == jobstatus.ToneDone || positive[s.String()] || s.Sentence.text == "" || s.Next != "" && !linked {
					t.Fatalf("statusOf(%s job, watch %+v, verdict %+v) = %+v, want a negative status", state, w, v, s)
				}
			}
		}
	}
}

func TestMigrationFromPlanToReport(t *testing.T) {
	now, yes, no := new(time.Unix(1e9, 0)), &client.Verdict{Proven: true}, &client.Verdict{}
	cutover := func(c client.Cutover) client.Watch {
		return client.Watch{LastFullPass: &client.FullPass{}, Cutover: &c}
	}
	for _, c := range []struct {
		state   fsm.JobState
		watch   client.Watch
		verdict *client.Verdict
		want    string // the word, the next action and the current stage
	}{
		{fsm.Running, client.Watch{}, no, "running//Copy"},
		{fsm.Waiting, client.Watch{InSync: true, LastFullPass: &client.FullPass{}}, yes, "in sync/cutover/Keep in sync"},
		{fsm.Running, client.Watch{InSync: true, LastFullPass: &client.FullPass{}}, yes, "in sync/cutover/Keep in sync"},
		{fsm.Waiting, cutover(client.Cutover{Stage: client.CutoverDraining}), yes, "cutting over/continue-cutover/Cutover"},
		{fsm.Running, cutover(client.Cutover{Stage: client.CutoverComparing, Strict: true}), no, "cutting over/continue-cutover/Cutover"},
		{fsm.Waiting, cutover(client.Cutover{Stage: client.CutoverReady}), yes, "safe to switch/continue-cutover/Cutover"},
		{fsm.Running, cutover(client.Cutover{Stage: client.CutoverComparing, SwitchedAt: now}), no, "cutting over/continue-cutover/Cutover"},
		{fsm.Succeeded, cutover(client.Cutover{Stage: client.CutoverDone, SwitchedAt: now, DoneAt: now}), yes, "cut over/report/Report"},
	} {
		j := &client.Job{State: c.state, Watch: &c.watch, Verdict: c.verdict}
		s := statusOf(j)
		got := []string{s.String(), s.Next}
		for _, stage := range stagesOf(j) {
			if stage.Current {
				got = append(got, stage.Name.text)
			}
		}
		if got := strings.Join(got, "/"); got != c.want {
			t.Errorf("status of a %s job with the cutover %+v = %q, want %q", c.state, c.watch.Cutover, got, c.want)
		}
	}
}

func TestMigrationIsUnfinishedBeforeItsCutover(t *testing.T) {
	j := &client.Job{State: fsm.Succeeded, Verdict: &client.Verdict{Proven: true}, Final: &client.Final{}}
	if group, stage := groupOf(j), stagesOf(j)[2]; group != "waiting" || stage.Name.text != "Cutover" || !stage.Current {
		t.Errorf("group and third stage = %q, %+v, want waiting at the cutover", group, stage)
	}
}

func TestEmailTranslatesStatesLikeThePages(t *testing.T) {
	words := maps.Collect(catalog.Page.All())
	r, err := notify.NewRenderer(notify.Cluster{}, chinese)
	if err != nil {
		t.Fatal(err)
	}
	var states []string
	for _, phase := range jobstatus.Phases {
		states = append(states, string(phase))
	}
	for _, health := range jobstatus.Problems {
		states = append(states, string(health))
	}
	for _, state := range states {
		m, err := r.Render([]notify.Notice{{Kind: notify.Cutover, Job: &notify.Job{ID: "j", Status: state}}})
		if err != nil {
			t.Fatal(err)
		}
		if want := words[state]; !strings.Contains(m.Subject, "："+want+" [") {
			t.Errorf("subject for %q = %q, want its title to end with the page's word %q", state, m.Subject, want)
		}
	}
}

func TestListShowsTheWholeJob(t *testing.T) {
	s, at := newStand(t), new(time.Unix(1e9, 0))
	s.respond("/v1/jobs", client.JobList{Jobs: []client.Job{
		{ID: "a", State: fsm.Failed, Pass: 2, NextRetryAt: at, Lifetime: &client.Lifetime{StartedAt: at, Copied: 383}},
		{ID: "b", State: fsm.Paused, Reason: "the disk is full"},
	}})
	page := s.browser().in(s.token("ann", fsm.Viewer, 0)).get("/").text
	wantVisible(t, page, "retrying", "383 objects", "Started 2001", "Next run 2001", "the disk is full")
}

func TestRunningBucketShowsItsProgress(t *testing.T) {
	s := newStand(t)
	s.addJob("j", specBetween("s3://a/", "s3://b/"))
	running := client.Job{ID: "j", State: fsm.Running, Pass: 1, ListingDone: true, Objects: client.Objects{Listed: 400, Found: 100}}
	s.respond("/v1/jobs/j", running)
	s.respond("/v1/jobs/j/buckets", client.BucketList{Buckets: []client.Bucket{{Job: "j", State: fsm.BucketRunning}}})
	_, table, _ := strings.Cut(s.browser().in(s.token("ann", fsm.Viewer, 0)).get("/jobs/j").text, `id="buckets"`)
	wantVisible(t, table, "running 25%", "100")
}

func TestNewJobHasNoEmptySections(t *testing.T) {
	page := jobPage(t, &client.Job{ID: "j", State: fsm.Running, Pass: 1, Watch: &client.Watch{Live: true}})
	for _, part := range []string{`id="watch"`, `id="why"`, `class="meters"`, "Time left"} {
		if strings.Contains(page, part) {
			t.Errorf("the page of a job that has listed nothing has %s, want it hidden", part)
		}
	}
}

func TestStatusMentionsAcceptedDeadLinks(t *testing.T) {
	j := &client.Job{State: fsm.Succeeded, Verdict: &client.Verdict{Proven: true}}
	j.Objects.DeadLinks = 9
	const want = "The list has 9 dead links. Every other object that the job selected is at the destination."
	if got := statusOf(j).Sentence.in(english); got != want {
		t.Errorf("the status is %q, want %q", got, want)
	}
}
