package api

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// nextPhase calls the poller, and returns a channel for the phase once the request waits at b. The
// channel receives the text of an error instead.
func (b *bench) nextPhase(poller *client.JobPoller) <-chan string {
	done := make(chan string, 1)
	go func() {
		j, err := poller.Next(b.t.Context(), time.Hour)
		if err != nil {
			done <- err.Error()
			return
		}
		done <- j.Phase()
	}()
	b.eventually("the request waits", func() bool { return b.server.waiting.count.Total() == 1 })
	return done
}

func TestPollerWaitsForAnotherPhase(t *testing.T) {
	t.Parallel()
	follower, leader, link := pair(t)
	link.shared = true
	leader.bring(fsm.Running)
	poller := follower.client.PollJob("j")
	if j, err := poller.Next(t.Context(), time.Hour); err != nil || j.Phase() != "running/1" {
		t.Fatalf("the first Next() = %+v, %v; want the phase running/1", j, err)
	}
	done := follower.nextPhase(poller) // The follower does not have the job yet.
	follower.bring(fsm.Running)
	progress := fsm.AdvanceTask{Task: 1, Epoch: leader.index, Done: true, Counts: fsm.Counts{Listed: 1, Copied: 1}}
	leader.must(progress)
	follower.must(progress)
	select {
	case got := <-done:
		t.Fatalf("Next() = %s after mere progress, want it to wait", got)
	case <-time.After(changePoll):
	}
	finish := fsm.FinishPass{Job: "j", Nonce: testNonce, Pass: 1, At: 3}
	leader.must(finish)
	follower.must(finish)
	select {
	case got := <-done:
		if got != "succeeded/1" {
			t.Errorf("Next() = %s, want succeeded/1", got)
		}
	case <-time.After(15 * time.Second):
		t.Error("Next() still waits after the job has ended")
	}
}

func TestPollerSendsOneRequestPerInterval(t *testing.T) {
	t.Parallel()
	const interval, calls = 30 * time.Millisecond, 5
	for name, serve := range map[string]func(node http.Handler, w http.ResponseWriter, r *http.Request){
		"a node that waits": http.Handler.ServeHTTP,
		"a node that ignores the query": func(node http.Handler, w http.ResponseWriter, r *http.Request) {
			r.URL.RawQuery = ""
			node.ServeHTTP(w, r)
		},
		"a node that fails": func(_ http.Handler, w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadGateway)
		},
	} {
		b := newBench(t)
		b.bring(fsm.Running)
		var requests atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			requests.Add(1)
			serve(b.server.Handler(), w, r)
		}))
		t.Cleanup(server.Close)
		poller, began := b.clientAt(server.URL, b.token).PollJob("j"), time.Now()
		for range calls {
			_, _ = poller.Next(t.Context(), interval) // Only the requests matter.
		}
		if took, least := time.Since(began), (calls-2)*interval; requests.Load() != calls || took < least {
			t.Errorf("%s: %d requests in %v, want %d in at least %v", name, requests.Load(), took, calls, least)
		}
	}
}

func TestPollForAPhaseRespondsAtOnce(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.bring(fsm.Running)
	check := func(id, phase string, want int) {
		t.Helper()
		path, began := "/v1/jobs/"+id+"?wait=60s&phase="+url.QueryEscape(phase), time.Now()
		if resp, _ := b.request(http.MethodGet, path, "", nil); resp.StatusCode != want || time.Since(began) >= maxWait {
			t.Errorf("GET %s = %s after %v, want %d at once", path, resp.Status, time.Since(began), want)
		}
	}
	check("j", "pending/0", http.StatusOK)
	check("j", "running/2", http.StatusOK)
	check("none", "running/1", http.StatusNotFound)
	b.server.waiting.count.Max = 1
	leave, _ := b.server.waiting.tryAcquire(Caller{Name: "other"})
	defer leave()
	check("j", "running/1", http.StatusOK)
}

func TestPhaseHasTheStageOfACutover(t *testing.T) {
	ready := &client.Cutover{Stage: client.CutoverReady}
	for _, j := range []client.Job{{Watch: &client.Watch{Cutover: ready}}, {Final: &client.Final{Cutover: ready}}} {
		j.State, j.Pass = fsm.Waiting, 3
		if got, want := j.Phase(), "waiting/3/ready"; got != want {
			t.Errorf("Phase() = %q, want %q", got, want)
		}
	}
}
