package api

import (
	"bytes"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
)

func TestWatchStates(t *testing.T) {
	for want, edit := range map[string]func(*fsm.Job){
		client.WatchInSync:     func(*fsm.Job) {},
		client.WatchApplying:   func(j *fsm.Job) { j.Watch.Batches = []fsm.ChangeBatch{{Since: 9e9}, {Since: 75e8}} },
		client.WatchCatchingUp: func(j *fsm.Job) { j.Watch.Gap = &fsm.Gap{} },
		client.WatchConnecting: func(j *fsm.Job) { j.Watch.Feed.State = fsm.FeedConnecting },
		client.WatchDown:       func(j *fsm.Job) { j.Watch.Feed.State = fsm.FeedDown },
		client.WatchPolling:    func(j *fsm.Job) { j.Watch.Feed.State = fsm.FeedPolling },
		client.WatchPaused:     func(j *fsm.Job) { j.State = fsm.Paused },
		client.WatchEnded:      func(j *fsm.Job) { j.Watch.Cutover = fsm.Cutover{Stage: fsm.CutoverReady, Ready: 1} },
	} {
		job := &fsm.Job{
			Type: fsm.TypeCopy, State: fsm.Waiting, Spec: []byte(`{}`), Pass: 2, Started: 3, Finished: 4,
			Past:   []fsm.PastPass{{Started: 1, Ended: 2}},
			Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}}, Watch: &fsm.Watch{Feed: fsm.Feed{State: fsm.FeedLive}},
		}
		edit(job)
		w, lag := jobstatus.NewWatch(job, time.Unix(10, 0)), map[string]float64{client.WatchApplying: 2.5}[want]
		if w.State != want || w.InSync != (want == client.WatchInSync) || w.LagSeconds != lag {
			t.Errorf("jobstatus.NewWatch() = %+v, want the state %s and a lag of %v s", w, want, lag)
		}
		if d := jobstatus.NewJob(job); d.InStepSince != nil || d.NextPassSeconds != nil {
			t.Errorf("%s: jobstatus.NewJob() has InStepSince %v and NextPassSeconds %v, want neither", want, d.InStepSince, d.NextPassSeconds)
		}
	}
}

func TestFollowersAreInvisible(t *testing.T) {
	b := newBench(t)
	b.addWatching(testNonce)
	b.must(fsm.StartPass{Job: "w", Nonce: testNonce, Pass: 1, At: 2, Clock: 2},
		fsm.DispatchChanges{Job: "w", Nonce: testNonce, Segment: fsm.Segment{Name: bytes.Repeat([]byte("x"), 32), Lines: 1}, At: 3},
		fsm.AssignTasks{Grants: []fsm.Grant{{Task: 2, Node: benchNode}}})
	id := fsm.FollowerID("w")
	for _, rest := range []string{"", "/spec", "/errors", "/records", "/report", "/proof", "/why?key=a", "/rates", "/ranges", "/buckets", "/timeline"} {
		if resp, text := b.request(http.MethodGet, "/v1/jobs/"+id+rest, "", nil); resp.StatusCode != http.StatusNotFound {
			t.Errorf("GET %s%s = %s: %s; want 404", id, rest, resp.Status, text)
		}
	}
	for _, path := range []string{"/v1/jobs", "/v1/jobs/w", "/v1/machines/" + benchNode + "/tasks"} {
		if _, text := b.request(http.MethodGet, path, "", nil); strings.Contains(text, id) || !strings.Contains(text, `"w"`) {
			t.Errorf("GET %s = %s, want job w and not its follower", path, text)
		}
	}
}
