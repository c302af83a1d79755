package page

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

func TestJobRowShowsDoneOfTotal(t *testing.T) {
	j := &client.Job{
		ID: "j", State: fsm.Running, Pass: 1, ETASeconds: new(int64(120)), Rate: client.Rate{BytesPerSecond: 3e6},
		Objects: client.Objects{Listed: 4000, Found: 1000, Failed: 77}, Bytes: client.Bytes{Listed: 80e9, Found: 20e9},
	}
	list := &jobList{All: 1, Rows: []jobRow{newRow(j)}}
	wantVisible(t, rendered(t, "jobs.html", list), "1,000 of ≥ 4,000", "20 GB of ≥ 80 GB", "3.0 MB/s", "2 min", "77")
	j.ListingDone, j.ETASeconds = true, nil
	j.Watch = &client.Watch{LagSeconds: 41.5, Failing: 2, LastFullPass: &client.FullPass{}}
	wantVisible(t, rendered(t, "jobs.html", list), "1,000 of 4,000", "20 GB of 80 GB", "Lag 42 s", "2 changed keys")
	wantVisible(t, jobPage(t, j), "Objects processed 1,000 of 4,000", "Data processed 20 GB of 80 GB")
}

func TestUnprovenSuccessIsMarked(t *testing.T) {
	doubt := client.Doubt{Code: fsm.DoubtConflicts, Text: "1 object differs", Remedy: "review it"}
	j := &client.Job{ID: "j", State: fsm.Succeeded, Pass: 1, Verdict: &client.Verdict{Reasons: []client.Doubt{doubt}}}
	wantVisible(t, rendered(t, "jobs.html", &jobList{All: 1, Rows: []jobRow{newRow(j)}}), "not proven")
	wantVisible(t, jobPage(t, j), "Cause 1 object differs", "Remedy review it", "Review conflicts")
}

func TestFinishedFilterIncludesFailedJobs(t *testing.T) {
	later := new(time.Now().Add(time.Hour))
	all := []client.Job{
		{ID: "failed", State: fsm.Failed},
		{ID: "retrying", State: fsm.Failed, NextRetryAt: later},
		{ID: "scheduled", State: fsm.Failed, NextPassAt: later},
		{ID: "succeeded", State: fsm.Succeeded, Verdict: &client.Verdict{Proven: true}},
	}
	for name, want := range map[string]string{"done": "failed succeeded", "failed": "failed scheduled"} {
		list := &jobList{Group: name}
		list.filter(all)
		var ids []string
		for _, row := range list.Rows {
			ids = append(ids, row.ID)
		}
		if got := strings.Join(ids, " "); got != want {
			t.Errorf("filter() for the group %s selects %q, want %q", name, got, want)
		}
		for _, g := range list.Groups {
			if g.Here && g.Count != len(ids) {
				t.Errorf("the group %s has the count %d, want %d", name, g.Count, len(ids))
			}
		}
	}
}

func TestJobExpandsIntoBuckets(t *testing.T) {
	s := newStand(t)
	buckets := client.BucketList{Next: "z", Buckets: []client.Bucket{{Name: "photos", Destination: "images", State: fsm.BucketSucceeded, Bytes: 12e6}}}
	for _, name := range hostile() {
		buckets.Buckets = append(buckets.Buckets, client.Bucket{Name: name, Destination: name + "2", Reason: name})
	}
	j := client.Job{ID: "0", Buckets: &client.BucketSummary{Total: 60}}
	s.respond("/v1/jobs", client.JobList{Jobs: []client.Job{j}})
	s.respond("/v1/jobs/0", j)
	s.respond("/v1/jobs/0/buckets", buckets)
	b := s.browser().in(s.token("ann", fsm.Viewer, 0))
	if text := b.get("/").text; strings.Contains(text, "photos") || !strings.Contains(text, `href="/?expand=0#job-0"`) {
		t.Errorf("GET / = %s, want a link to the buckets, but no bucket", text)
	}
	text := b.get("/?expand=0").text
	wantVisible(t, text, "60 buckets", "photos → images", "12 MB", "More buckets")
	wantHostileAsText(t, text)
}

func TestDecodedLocationsStayText(t *testing.T) {
	s := newStand(t)
	for i, name := range hostile() {
		location := "s3://b/" + url.PathEscape(name)
		s.addJob(fmt.Sprint("j", i), specBetween(location, location))
	}
	wantHostileAsText(t, s.browser().in(s.token("ann", fsm.Viewer, 0)).get("/").text)
}

func TestOverviewNamesWhatNeedsAttention(t *testing.T) {
	running := client.Job{ID: "fast", State: fsm.Running, Rate: client.Rate{BytesPerSecond: 2e6}}
	jobs := []client.Job{running, running, {ID: "rests", State: fsm.Paused, Class: fsm.OperatorClass}}
	nodes := []client.Machine{{ID: "1", Name: "one", State: client.Alive, Busy: 3, Slots: 8}}
	show := func() string {
		o := &overview{}
		o.addJobs(jobs)
		o.addNodes(nodes)
		return rendered(t, "overview", o)
	}
	wantVisible(t, show(), "Needs attentionNothing", "4.0 MB/s", "2 running", "3 of 8 task slots")
	jobs = append(jobs, client.Job{ID: "broken", State: fsm.Failed, Objects: client.Objects{Failed: 2}})
	nodes = append(nodes, client.Machine{ID: "2", Name: "two", State: client.Dead})
	wantVisible(t, show(), "Needs attention2", "broken finished failed The pass is incomplete", "two dead Restart this node", "1 / 2")
}

func TestOverviewNamesPendingDeletions(t *testing.T) {
	b := signedInAs(t, fsm.Viewer)
	b.planDeletions()
	b.page.cache.clear()
	wantVisible(t, b.get("/").text, "Needs attention1", "250 deletions await your review")
}
