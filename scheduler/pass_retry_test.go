package scheduler

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// failedSegment names records of failed keys.
func failedSegment() *fsm.Segment { return &fsm.Segment{Name: make([]byte, 32), Lines: 1} }

// failure is an advance that ends a task with one failed key of a class; a retry fails in the same way.
func failure(t *fsm.Task, class string) fsm.AdvanceTask {
	a := fsm.AdvanceTask{Task: t.ID, Epoch: t.Epoch, From: t.From, To: t.To, FromLine: t.Line, ToLine: t.EndLine, Done: true,
		Failed: failedSegment()}
	if t.Kind == fsm.ScanTask {
		a.Counts = fsm.Counts{Listed: 1, Failed: 1}
		a.Classes = map[string]int64{class: 1}
	}
	return a
}

// fails lets the job's next task fail, and returns when the pass ended.
func (r *rig) fails(p *puppet, class string) time.Time {
	r.t.Helper()
	a := p.work()[0]
	if err := p.do(failure(&a.Task, class)); err != nil {
		r.t.Fatal(err)
	}
	r.eventually("the pass failed", func() bool { return r.job("a").State == fsm.Failed })
	return time.Now()
}

// stays polls for an hour and wants the job to stay failed.
func (r *rig) stays(p *puppet) {
	r.t.Helper()
	for begin := time.Now(); time.Since(begin) < time.Hour; {
		p.poll()
		if job := r.job("a"); job.State != fsm.Failed || job.RetryAt != 0 {
			r.t.Fatalf("after %v: job = %+v, want failed with no retry scheduled", time.Since(begin), job)
		}
	}
}

func retrying(c *LeaderConfig) { c.Retries = DefaultRetries }

// TestFailedJobIsRetried: after 1, 5 and 15 min, whoever leads then, and no more; a retry that somebody asks for starts the
// count again.
func TestFailedJobIsRetried(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.submit("a", 0)
		for n, delay := range []time.Duration{time.Minute, 5 * time.Minute, 15 * time.Minute} {
			ended := r.fails(p, "transient")
			job := r.job("a")
			if job.RetryAt != job.Finished+int64(delay) || job.Retries != n || !strings.Contains(job.Reason, "to be retried at") {
				t.Fatalf("after failure %d: %+v", n+1, job)
			}
			if n == 1 { // the plan is in the state
				r.stop()
				r.start(retrying)
			}
			for r.job("a").State == fsm.Failed {
				if time.Since(ended) > delay+5*time.Second {
					t.Fatalf("not retried after %v", time.Since(ended))
				}
				p.poll()
			}
			if waited := time.Since(ended); waited < delay {
				t.Errorf("retried after %v, want %v", waited, delay)
			}
		}
		r.fails(p, "transient")
		r.stays(p)
		r.must(fsm.RetryJob{Job: "a", Nonce: nonceOf("a")})
		r.fails(p, "transient")
		if job := r.job("a"); job.Retries != 0 || job.RetryAt == 0 {
			t.Errorf("after a retry that was asked for: %+v", job)
		}
	}, retrying)
}

// TestNotRetried: failures that no time heals, and clusters that are not to retry.
func TestNotRetried(t *testing.T) {
	for name, test := range map[string]struct {
		class   string
		retries int
	}{"permission": {"auth", 3}, "a name that the store refuses": {"permanent", 3}, "never": {"transient", 0},
		"listings that disagree": {"listing", 3}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				p := r.puppet("n", 1)
				r.submit("a", 0)
				r.fails(p, test.class)
				r.stays(p)
			}, func(c *LeaderConfig) { c.Retries = test.retries })
		})
	}
}

// TestRetriesOfAJob: what a job says holds, whatever the cluster does.
func TestRetriesOfAJob(t *testing.T) {
	for name, test := range map[string]struct{ cluster, job int }{"none": {3, 0}, "one": {0, 1}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				p := r.puppet("n", 1)
				r.submit("a", 0)
				r.must(fsm.SetJobLimits{Job: "a", Nonce: nonceOf("a"), Spec: r.job("a").Spec, Limits: fsm.JobLimits{Retries: &test.job}})
				for range test.job {
					r.fails(p, "transient")
					r.eventually("it is retried", func() bool {
						p.poll()
						return r.job("a").State == fsm.Running
					})
				}
				r.fails(p, "transient")
				r.stays(p)
			}, func(c *LeaderConfig) { c.Retries = test.cluster })
		})
	}
}

// TestStopAtALostRange: a job that is to stop at errors does not go on without a whole range that nobody can list.
func TestStopAtALostRange(t *testing.T) {
	for class, want := range map[string]fsm.JobState{"permanent": fsm.Paused, "transient": fsm.Failed} {
		t.Run(class, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				p := r.puppet("n", 1)
				r.submit("a", 0)
				r.must(fsm.SetJobLimits{Job: "a", Nonce: nonceOf("a"), Spec: r.job("a").Spec, Limits: fsm.JobLimits{StopOnError: true}})
				for s := r.job("a").State; s == fsm.Pending || s == fsm.Running; s = r.job("a").State {
					for _, a := range p.poll().Assignments {
						if err := p.do(fsm.FailTask{Task: a.Task.ID, Epoch: a.Task.Epoch, Class: class, Reason: "no such name"}); err != nil {
							t.Fatal(err)
						}
					}
				}
				if job := r.job("a"); job.State != want || len(job.LostRanges) == 0 && want == fsm.Failed {
					t.Errorf("job = %+v, want state %v, with lost ranges if failed", job, want)
				}
			})
		})
	}
}

// TestLostRangesAreRetried: a task that was given up is a reason too.
func TestLostRangesAreRetried(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.submit("a", 0)
		for r.job("a").State != fsm.Failed {
			for _, a := range p.poll().Assignments {
				if err := p.do(fsm.FailTask{Task: a.Task.ID, Epoch: a.Task.Epoch, Class: "throttled", Reason: "slow down"}); err != nil {
					t.Fatal(err)
				}
			}
		}
		if job := r.job("a"); job.RetryAt == 0 || len(job.LostRanges) != 1 {
			t.Fatalf("job = %+v, want a scheduled retry and 1 lost range", job)
		}
		for r.job("a").State == fsm.Failed {
			p.poll()
		}
		a := p.work()[0]
		if err := p.do(fsm.AdvanceTask{Task: a.Task.ID, Epoch: a.Task.Epoch, Done: true}); err != nil {
			t.Fatal(err)
		}
		r.eventually("the job is done", func() bool { return r.job("a").State == fsm.Succeeded })
	}, retrying)
}

// TestRetryWaitsForRoom: a retry is one more job that runs, and waits where only so many may.
func TestRetryWaitsForRoom(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.must(set(fsm.SettingMaxJobs, "1"))
		p := r.puppet("n", 1)
		r.submit("a", 0)
		r.fails(p, "transient")
		r.submit("b", 0)
		b := p.work()[0].Task
		for begin := time.Now(); time.Since(begin) < 3*time.Minute; {
			for i := range p.running { // A job without progress would give up its place.
				p.running[i].Worked += 100 << 20
			}
			p.poll()
			if state := r.job("a").State; state != fsm.Failed {
				t.Fatalf("a is %s while b runs", state)
			}
		}
		if err := p.do(fsm.AdvanceTask{Task: b.ID, Epoch: b.Epoch, Done: true}); err != nil {
			t.Fatal(err)
		}
		if next := p.work()[0].Task; next.Job != "a" {
			t.Errorf("next is %+v", next)
		}
	}, retrying)
}

// submitAwaiting submits a job that has archived objects restored.
func (r *rig) submitAwaiting(id string) {
	r.t.Helper()
	r.must(fsm.SubmitJob{ID: id, Nonce: nonceOf(id), Kind: fsm.TypeCopy, Spec: []byte(`{"version":1}`), Limits: fsm.JobLimits{AwaitArchived: true}})
}

// TestRestoredObjectsEndTheJob, and the setting says how often they are looked for.
func TestRestoredObjectsEndTheJob(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.must(set(fsm.SettingArchivedEvery, "2m"))
		p := r.puppet("n", 1)
		r.submitAwaiting("a")
		r.fails(p, fsm.ArchivedClass)
		if job := r.job("a"); time.Duration(job.RetryAt-job.Finished) != 2*time.Minute {
			t.Fatalf("job = %+v, want RetryAt 2m after Finished", job)
		}
		after(2 * time.Minute)
		task := p.work()[0].Task
		a := failure(&task, fsm.ArchivedClass)
		a.Failed, a.Counts, a.Classes = nil, fsm.Counts{Copied: 1, Failed: -1}, map[string]int64{fsm.ArchivedClass: -1}
		if err := p.do(a); err != nil {
			t.Fatal(err)
		}
		r.eventually("the job is done", func() bool { return r.job("a").State == fsm.Succeeded })
	})
}

// TestArchivedFailuresAreNotAwaited where the job does not ask for them.
func TestArchivedFailuresAreNotAwaited(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.submit("a", 0)
		r.fails(p, fsm.ArchivedClass)
		r.stays(p)
	}, retrying)
}

// TestRetriesGoToNodesOfLevelOne checks that only the first release is excluded from retries.
func TestRetriesGoToNodesOfLevelOne(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		node := r.puppet("a", 2)
		node.level = 1
		r.submit("a", 0)
		r.fails(node, "mismatch")
		r.must(fsm.RetryJob{Job: "a", Nonce: nonceOf("a")})
		if as := node.work(); !as[0].Task.Retry {
			t.Errorf("the node was assigned %+v, want the retry", as[0].Task)
		}
	})
}
