package scheduler

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/request"
)

const testStalled = 4 * time.Minute

// healthBubble runs a test with a stall time that is longer than that of tasks.
func healthBubble(t *testing.T, test func(t *testing.T, r *rig)) {
	t.Helper()
	bubble(t, func(t *testing.T, r *rig) {
		r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingStalled: testStalled.String(), fsm.SettingTaskStall: "90s"}})
		test(t, r)
	})
}

func (r *rig) wantHealth(id string, condition fsm.Condition, code fsm.CauseCode) Health {
	r.t.Helper()
	st, _ := r.leader.Status(id)
	if h := st.Health; h.Condition != condition || h.Cause.Code != code {
		r.t.Errorf("job %s is %s with the cause %+v, want %s with %q", id, h.Condition, h.Cause, condition, code)
	}
	return st.Health
}

// pollFor polls for d, and gives up the tasks that the leader revokes. The function report may change
// each request. The puppet passes its preflights if passes is set, and otherwise never finishes them.
func (p *puppet) pollFor(d time.Duration, passes bool, report func(*protocol.SyncRequest)) {
	p.r.t.Helper()
	for began := time.Now(); time.Since(began) < d; after(time.Second) {
		req := p.request()
		if report != nil {
			report(&req)
		}
		resp, err := p.r.leader.Sync(context.Background(), req)
		if err != nil {
			p.r.t.Fatalf("poll of %s: %v", p.node, err)
		}
		for _, te := range resp.Drop {
			p.forget(te.Task)
		}
		for _, task := range resp.Yield {
			p.forget(task)
		}
		for _, a := range resp.Assignments {
			p.running = append(p.running, protocol.RunningTask{Task: a.Task.ID, Epoch: a.Task.Epoch, From: a.Task.From})
		}
		for _, f := range resp.Preflight {
			if passes {
				p.report(protocol.Preflight{Job: f.Key, Revision: f.Job.Revision, OK: true})
			}
		}
	}
}

// copyingOne gives the puppet the only copy task of job a.
func copyingOne(r *rig) *puppet {
	p := r.puppet("n", 1)
	r.submit("a", 0)
	scan := p.work()[0].Task
	if err := p.do(cutsOf(&scan, 0, 1, true)); err != nil {
		r.t.Fatal(err)
	}
	p.work()
	return p
}

func (r *rig) logLength() (n int) {
	r.log.set(func(l *fakeLog) { n = len(l.entries) })
	return n
}

// resend reports that the first 10 MB of an object are sent over and over.
func resend(req *protocol.SyncRequest) {
	for i := range req.Running {
		h := &req.Running[i]
		h.Moved, h.Worked = h.Moved+4<<20, (h.Worked+2<<20)%(10<<20)
	}
}

func TestStuckJobNamesItsCause(t *testing.T) {
	for name, c := range map[string]struct {
		report    func(*protocol.SyncRequest)
		condition fsm.Condition
		code      fsm.CauseCode
	}{
		"reassigned again and again": {func(req *protocol.SyncRequest) {
			for i := range req.Running {
				req.Running[i].Moved = 5
			}
			req.Stalled = []string{"a"}
		}, fsm.ConditionStalled, fsm.CauseNoResponse},
		"sent again and again": {resend, fsm.ConditionStalled, fsm.CauseResending},
		"silent":               {nil, fsm.ConditionStalled, fsm.CauseUnknown},
		"outage": {func(req *protocol.SyncRequest) {
			req.Outages = silentFor(time.Unix(1, 0), "a")
		}, fsm.ConditionBlocked, fsm.CauseOutage},
		"objects fail": {func(req *protocol.SyncRequest) {
			req.Failing = map[string]transfer.Failing{"a": {Side: "source", Class: "auth"}}
		}, fsm.ConditionStalled, fsm.CauseObjectsFail},
		"stuck in the kernel": {func(req *protocol.SyncRequest) {
			for i := range req.Running {
				req.Running[i].Lost, req.Running[i].Job = true, "a"
			}
		}, fsm.ConditionStalled, fsm.CauseFileCall},
		"rate limit": {func(req *protocol.SyncRequest) {
			req.Bottlenecks = map[string]request.Bottleneck{"a": {Cause: request.ByLimit}}
		}, fsm.ConditionOK, fsm.CauseRateLimit},
	} {
		t.Run(name, func(t *testing.T) {
			healthBubble(t, func(t *testing.T, r *rig) {
				p := copyingOne(r)
				p.pollFor(testStalled-30*time.Second, true, c.report)
				r.wantHealth("a", fsm.ConditionOK, c.code)
				p.pollFor(90*time.Second, true, c.report)
				if h := r.wantHealth("a", c.condition, c.code); h.Sick() && (len(h.Cause.Nodes) != 1 || h.Cause.Nodes[0].ID != "n") {
					t.Errorf("the cause names the nodes %v, want n", h.Cause.Nodes)
				}
			})
		})
	}
}

func TestStallSurvivesLeadersAndEndsWithProgress(t *testing.T) {
	healthBubble(t, func(t *testing.T, r *rig) {
		p := copyingOne(r)
		for range 3 {
			p.pollFor(testStalled/2, true, resend)
			r.stop()
			r.start()
		}
		p.pollFor(30*time.Second, true, resend)
		r.wantHealth("a", fsm.ConditionStalled, fsm.CauseResending)
		p.pollFor(10*time.Second, true, func(req *protocol.SyncRequest) { req.Running[0].Worked += 100 << 20 })
		if h := r.wantHealth("a", fsm.ConditionOK, ""); !h.Clear {
			t.Errorf("health = %+v, want it to be clear", h)
		}
	})
}

func TestFirstBytesOfEachTaskAreNoProgress(t *testing.T) {
	healthBubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.submit("a", 0)
		scan := p.work()[0].Task
		if err := p.do(cutsOf(&scan, 0, 10, true)); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			p.pollFor(testStalled/3+5*time.Second, true, func(req *protocol.SyncRequest) {
				for i := range req.Running {
					req.Running[i].Worked = 5
				}
			})
			h := p.running[0]
			if err := p.do(fsm.FailTask{Task: h.Task, Epoch: h.Epoch, Class: "transient"}); err != nil {
				t.Fatal(err)
			}
		}
		if st, _ := r.leader.Status("a"); st.Health.Condition != fsm.ConditionStalled {
			t.Errorf("health = %+v, want stalled", st.Health)
		}
	})
}

func TestHealthyWaitsWriteNothing(t *testing.T) {
	for code, maxJobs := range map[fsm.CauseCode]string{fsm.CauseMaxJobs: "1", fsm.CauseBusy: ""} {
		healthBubble(t, func(t *testing.T, r *rig) {
			r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingMaxJobs: maxJobs}})
			p := copyingOne(r)
			r.submit("b", -1)
			copyLargeObject := func(req *protocol.SyncRequest) {
				req.Running[0].Worked += 1 << 20
				req.Running[0].Moved += 2 << 20
			}
			p.pollFor(20*time.Second, true, copyLargeObject)
			before := r.logLength()
			p.pollFor(evictionTime-time.Minute, true, copyLargeObject)
			r.wantHealth("a", fsm.ConditionOK, "")
			if h := r.wantHealth("b", fsm.ConditionOK, code); !slices.Equal(h.Cause.Jobs, []string{"a"}) {
				t.Errorf("job b waits for the jobs %q, want a", h.Cause.Jobs)
			}
			if n := r.logLength() - before; n != 0 {
				t.Errorf("the leader wrote %d log entries, want none", n)
			}
		})
	}
}

func TestJobThatCannotStartNamesItsCause(t *testing.T) {
	healthBubble(t, func(t *testing.T, r *rig) {
		r.submit("a", 0)
		r.must(fsm.SubmitJob{
			ID: "placed", Nonce: nonceOf("placed"), Kind: fsm.TypeCopy, Spec: []byte(`{}`),
			Limits: fsm.JobLimits{Placement: fsm.Placement{Nodes: []string{"gone"}}},
		})
		r.must(fsm.NameNodes{Names: []fsm.NodeName{{ID: "id-of-gone", Name: "gone"}}})
		r.wantHealth("a", fsm.ConditionOK, fsm.CauseNoNodes)
		r.puppet("n", 1).pollFor(testStalled+5*time.Second, false, nil)
		r.wantHealth("a", fsm.ConditionBlocked, fsm.CausePreflight)
		r.wantHealth("placed", fsm.ConditionBlocked, fsm.CausePlacement)
		if st, _ := r.leader.Status("placed"); !slices.Equal(st.Hosts, []string{"id-of-gone"}) {
			t.Errorf("Hosts = %q, want id-of-gone", st.Hosts)
		}
		r.must(fsm.PauseJob{Job: "a", Nonce: nonceOf("a"), Class: fsm.OperatorClass})
		r.wantHealth("a", fsm.ConditionOK, "")
		r.must(fsm.ContinueJob{Job: "a", Nonce: nonceOf("a")})
		after(2 * time.Minute)
		r.wantHealth("a", fsm.ConditionOK, fsm.CauseNoNodes)
	})
}

func TestOutageOfAParentNamesItsBuckets(t *testing.T) {
	healthBubble(t, func(t *testing.T, r *rig) {
		twoBuckets(r)
		r.puppet("n", 4).pollFor(testStalled+time.Minute, true, func(req *protocol.SyncRequest) {
			if len(req.Running) == 2 {
				req.Outages = silentFor(time.Unix(1, 0), fsm.ChildID("p", "two"))
			}
		})
		h, want := r.wantHealth("p", fsm.ConditionBlocked, fsm.CauseOutage), []string{"two"}
		if st, _ := r.leader.Status("p"); !slices.Equal(h.Cause.Buckets, want) || !slices.Equal(st.Outages[0].Buckets, want) {
			t.Errorf("the cause is %+v and the outages are %+v, want both to name only the bucket two", h.Cause, st.Outages)
		}
	})
}

func TestWhenAJobBecomesOverdue(t *testing.T) {
	now := time.Date(2026, 1, 10, 12, 0, 0, 0, time.UTC)
	ago := func(d time.Duration) int64 { return now.Add(-d).UnixNano() }
	waits := func(code fsm.CauseCode, d time.Duration) *fsm.Health {
		return &fsm.Health{Wait: &fsm.Wait{Cause: fsm.Cause{Code: code}, At: ago(d)}}
	}
	hourly := fsm.JobLimits{Schedule: fsm.Schedule{Every: int64(time.Hour)}}
	due := func(h *fsm.Health) fsm.Job { return fsm.Job{State: fsm.Waiting, NextAt: 1, Limits: hourly, Health: h} }
	runs := func(d time.Duration, succeeded int64) fsm.Job {
		return fsm.Job{State: fsm.Running, Started: ago(d), Limits: hourly, Health: &fsm.Health{Succeeded: succeeded}}
	}
	for name, c := range map[string]struct {
		job     fsm.Job
		overdue bool
	}{
		"pass cannot start":           {due(waits(fsm.CausePlacement, DefaultStalled)), true},
		"pass waits for its turn":     {due(waits(fsm.CauseMaxJobs, 59*time.Minute)), false},
		"pass has missed a turn":      {due(waits(fsm.CauseMaxJobs, time.Hour)), true},
		"window is closed for days":   {due(waits(fsm.CauseWindow, 6*24*time.Hour)), false},
		"one-off job queues":          {fsm.Job{State: fsm.Running, Health: waits(fsm.CauseBusy, 23*time.Hour)}, false},
		"one-off job queues all day":  {fsm.Job{State: fsm.Running, Health: waits(fsm.CauseBusy, 24*time.Hour)}, true},
		"first pass takes a week":     {runs(7*24*time.Hour, 0), false},
		"later pass takes hours":      {runs(23*time.Hour, 1), false},
		"later pass takes over a day": {runs(25*time.Hour, 1), true},
		"restores take two days":      {due(&fsm.Health{Restoring: ago(48 * time.Hour)}), false},
		"restores take four days":     {due(&fsm.Health{Restoring: ago(96 * time.Hour)}), true},
	} {
		want := map[bool]fsm.Condition{true: fsm.ConditionOverdue, false: fsm.ConditionOK}[c.overdue]
		if got := HealthOf(&fsm.State{}, &c.job, now).Condition; got != want {
			t.Errorf("%s: the job is %s, want %s", name, got, want)
		}
	}
}

func TestHangNamesItsObject(t *testing.T) {
	healthBubble(t, func(t *testing.T, r *rig) {
		copyingOne(r).pollFor(10*time.Second, true, func(req *protocol.SyncRequest) {
			req.Stalled, req.Troubles = []string{"a"}, map[string]transfer.Trouble{"a": {Side: "source", Key: "2024/a.jpg"}}
		})
		if c := r.wantHealth("a", fsm.ConditionOK, fsm.CauseNoResponse).Cause; c.Side != "source" || !strings.Contains(c.Detail, "2024/a.jpg") {
			t.Errorf("the cause is %+v, want it to name the source and the key", c)
		}
	})
}

func TestStuckJobNamesTheErrorThatIsRetried(t *testing.T) {
	const status = "HTTP 503: busy"
	for name, c := range map[string]struct {
		opened  bool
		stalled []string
		key     string
		want    fsm.CauseCode
	}{
		"an object":   {true, []string{"a"}, "k", fsm.CauseNoResponse},
		"a listing":   {true, nil, "", fsm.CauseNoResponse},
		"a preflight": {false, nil, "", fsm.CausePreflight},
	} {
		healthBubble(t, func(t *testing.T, r *rig) {
			var p *puppet
			if c.opened {
				p = copyingOne(r)
			} else {
				p = r.puppet("n", 1)
				r.submit("a", 0)
			}
			p.pollFor(time.Minute, c.opened, func(req *protocol.SyncRequest) {
				req.Stalled, req.Troubles = c.stalled, map[string]transfer.Trouble{"a": {Key: c.key, Error: status}}
			})
			if got := r.wantHealth("a", fsm.ConditionOK, c.want).Cause.Detail; !strings.HasPrefix(got, status) {
				t.Errorf("%s: the cause has the detail %q, want the prefix %q", name, got, status)
			}
		})
	}
}

func TestBackoffNamesTheErrorOfItsTask(t *testing.T) {
	healthBubble(t, func(t *testing.T, r *rig) {
		p := copyingOne(r)
		for _, reason := range []string{"an earlier error", "HTTP 502 [request 7]"} {
			p.pollFor(time.Minute, true, nil)
			h := p.running[0]
			if err := p.do(fsm.FailTask{Task: h.Task, Epoch: h.Epoch, Class: "transient", Reason: reason}); err != nil {
				t.Fatal(err)
			}
		}
		p.pollFor(2*time.Second, true, nil) // The second backoff lasts longer.
		if got, want := r.wantHealth("a", fsm.ConditionOK, fsm.CauseBackoff).Cause.Detail, "HTTP 502"; got != want {
			t.Errorf("the cause has the detail %q, want %q", got, want)
		}
	})
}

func TestBlockedJobDoesNotCountTowardMaxJobs(t *testing.T) {
	healthBubble(t, func(t *testing.T, r *rig) {
		r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingMaxJobs: "1"}})
		p := copyingOne(r)
		r.submit("b", 0)
		p.pollFor(70*time.Second, true, func(req *protocol.SyncRequest) { req.Outages = silentFor(time.Unix(1, 0), "a") })
		if state := r.job("b").State; state != fsm.Running {
			t.Errorf("job b is %s beside a blocked job, want it running", state)
		}
	})
}

// twoBuckets starts the parent p with the buckets one and two.
func twoBuckets(r *rig) {
	r.must(fsm.SubmitJob{ID: "p", Nonce: nonceOf("p"), Kind: fsm.TypeCopy, Spec: []byte(`{"buckets":{"all":true}}`)})
	r.must(fsm.ListBuckets{Job: "p", Nonce: nonceOf("p"), Buckets: []fsm.BucketPair{{Source: "one", Destination: "one"}, {Source: "two", Destination: "two"}}})
	r.must(fsm.StartPass{Job: "p", Nonce: nonceOf("p"), Pass: 1, Buckets: &fsm.StartBuckets{Count: 2, Parallel: 2}})
}

// listAllBut reports progress for the tasks of all jobs but one, which has an outage.
func (r *rig) listAllBut(stuck string) func(*protocol.SyncRequest) {
	return func(req *protocol.SyncRequest) {
		r.leader.cfg.Machine.Read(func(s *fsm.State) {
			for i, h := range req.Running {
				if task := s.Task(h.Task); task != nil && task.Job == stuck {
					req.Outages = silentFor(time.Unix(1, 0), stuck)
				} else {
					req.Running[i].Moved += 100
				}
			}
		})
	}
}

func TestStuckBucketIsReportedWhileOthersRun(t *testing.T) {
	healthBubble(t, func(t *testing.T, r *rig) {
		twoBuckets(r)
		p, report := r.puppet("n", 4), r.listAllBut(fsm.ChildID("p", "two"))
		p.pollFor(testStalled-time.Minute, true, report)
		r.wantHealth("p", fsm.ConditionOK, "")
		for range 2 { // The second leader continues the record.
			p.pollFor(2*time.Minute, true, report)
			if h := r.wantHealth("p", fsm.ConditionBlocked, fsm.CauseOutage); !slices.Equal(h.Cause.Buckets, []string{"two"}) {
				t.Errorf("the cause names the buckets %q, want two", h.Cause.Buckets)
			}
			r.stop()
			r.start()
		}
		p.pollFor(time.Minute, true, r.listAllBut(""))
		if h := r.wantHealth("p", fsm.ConditionOK, ""); !h.Clear {
			t.Errorf("health = %+v, want it to be clear", h)
		}
	})
}

func TestFailedBucketIsReportedButAQueuedOneIsNot(t *testing.T) {
	healthBubble(t, func(_ *testing.T, r *rig) {
		twoBuckets(r)
		p := r.puppet("n", 1)
		p.pollFor(2*testStalled, true, r.listAllBut(""))
		r.wantHealth("p", fsm.ConditionOK, "")
		two := r.job(fsm.ChildID("p", "two"))
		r.must(fsm.PauseJob{Job: two.ID, Nonce: two.Nonce, Class: "transient", Reason: "the bucket is unavailable"})
		p.pollFor(testStalled+time.Minute, true, r.listAllBut(""))
		r.wantHealth("p", fsm.ConditionBlocked, fsm.CauseFailed)
	})
}

// The buckets share the job's limit, so a bucket whose requests fail also has it as its bottleneck.
func TestRateLimitDoesNotExcuseAFailingBucket(t *testing.T) {
	healthBubble(t, func(_ *testing.T, r *rig) {
		twoBuckets(r)
		p, stuck := r.puppet("n", 4), fsm.ChildID("p", "two")
		var troubles map[string]transfer.Trouble
		report := func(req *protocol.SyncRequest) {
			r.listAllBut(stuck)(req)
			req.Outages, req.Troubles = nil, troubles
			req.Bottlenecks = map[string]request.Bottleneck{stuck: {Cause: request.ByLimit, Limit: "bandwidth", LimitOf: "job"}}
		}
		p.pollFor(testStalled+time.Minute, true, report)
		r.wantHealth("p", fsm.ConditionOK, "")
		troubles = map[string]transfer.Trouble{stuck: {Side: "source", Key: "a"}}
		p.pollFor(testStalled+time.Minute, true, report)
		r.wantHealth("p", fsm.ConditionStalled, fsm.CauseNoResponse)
	})
}
