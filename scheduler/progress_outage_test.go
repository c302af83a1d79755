package scheduler

import (
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// silentFor is what a node reports whose jobs get no answer from their destination.
func silentFor(since time.Time, jobs ...string) []breaker.Outage {
	o := breaker.Outage{Endpoint: "s3://store:9000", Since: since, Reason: "connection refused"}
	for _, job := range jobs {
		o.Sides = append(o.Sides, breaker.OutageSide{Job: job, Side: "destination"})
	}
	return []breaker.Outage{o}
}

// pollSilent is a poll that tells of outages.
func (p *puppet) pollSilent(outages []breaker.Outage) protocol.SyncResponse {
	p.r.t.Helper()
	req := p.request()
	req.Outages = outages
	resp, err := p.r.leader.Sync(p.r.t.Context(), req)
	if err != nil {
		p.r.t.Fatalf("poll of %s: %v", p.node, err)
	}
	for i := range resp.Assignments {
		t := &resp.Assignments[i].Task
		p.running = append(p.running, protocol.RunningTask{Task: t.ID, Epoch: t.Epoch, From: t.From, Line: t.Line})
	}
	for _, f := range resp.Preflight {
		p.report(protocol.Preflight{Job: f.Key, OK: true})
	}
	return resp
}

// TestTasksThatWaitAreLeft: a task that does nothing since its endpoint does not answer is not taken away, however long that
// lasts; the status names the endpoint, and nothing once it answers.
func TestTasksThatWaitAreLeft(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 2)
		copying(r, p, 2)
		since := time.Now()
		for time.Since(since) < 3*defaultTaskStall {
			if resp := p.pollSilent(silentFor(since, "a")); len(resp.Drop) > 0 {
				t.Fatalf("after %v tasks were taken: %+v", time.Since(since), resp.Drop)
			}
		}
		st, _ := r.leader.Status("a")
		if len(st.Outages) != 1 || st.Outages[0].Side != "destination" || !st.Outages[0].Since.Equal(since) ||
			st.Outages[0].Reason != "connection refused" || !slices.Equal(st.Outages[0].Nodes, []string{"n"}) {
			t.Errorf("outages = %+v, want one at the destination on node n, with \"connection refused\", since %v", st.Outages, since)
		}
		p.poll()
		if st, _ = r.leader.Status("a"); len(st.Outages) != 0 {
			t.Errorf("outages = %+v, want none", st.Outages)
		}
	}, func(c *LeaderConfig) { c.TaskStall = defaultTaskStall })
}

func held(r *rig, job string) (n int) {
	for _, id := range r.leased("n") {
		if r.task(id).Job == job {
			n++
		}
	}
	return n
}

// timeout is an error of the network.
type timeout struct{}

func (timeout) Error() string   { return "no answer" }
func (timeout) Timeout() bool   { return true }
func (timeout) Temporary() bool { return true }

// TestPaceIsMeasuredAnewAfterAnOutage, also where nobody asked for the status while it lasted.
func TestPaceIsMeasuredAnewAfterAnOutage(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		copying(r, p, 50)
		work := func(polls int) {
			for range polls {
				p.running[0].Progress.Copied++ // one in 2 s
				p.poll()
			}
		}
		work(5)
		for since := time.Now(); time.Since(since) < 2*time.Minute; {
			p.pollSilent(silentFor(since, "a"))
		}
		work(5)
		if st, _ := r.leader.Status("a"); st.ETA == nil || (*st.ETA-80*time.Second).Abs() > 5*time.Second {
			t.Errorf("40 objects take 80 s, and are said to take %v", st.ETA)
		}
	})
}

// TestPendingJobWaitsForItsTokenService checks that a job that has not started outlasts an outage of
// its token service, and shows that outage in its status.
func TestPendingJobWaitsForItsTokenService(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.submit("a", 0)
		job := r.job("a")
		key := protocol.KeyOf(job, 1)
		failure := store.RenewalPending(&store.Error{Class: store.Transient, Status: 503, Err: errWire})
		for began := time.Now(); time.Since(began) < 10*time.Minute; {
			p.report(protocol.FailedPreflight(key, job.Revision, protocol.MarkOutage(job, key, failure)))
			if _, err := r.leader.Sync(t.Context(), p.request()); err != nil { // p.poll would pass the preflight
				t.Fatal(err)
			}
		}
		if st, _ := r.leader.Status("a"); st.Job.State != fsm.Pending || len(st.Outages) != 1 {
			t.Fatalf("job is %s (%s) with outages %+v, want pending with 1 outage", st.Job.State, st.Job.Reason, st.Outages)
		}
		p.report(protocol.Preflight{Job: key, Revision: job.Revision, OK: true})
		r.eventually("running", func() bool { return r.job("a").State == fsm.Running })
	}, func(c *LeaderConfig) { c.Node = "n" })
}
