//go:build integration

package scheduler

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// wrongClock is the bubble's clock, set wrong.
type wrongClock struct {
	bubbleClock
	by *atomic.Int64
}

func (c wrongClock) Now() time.Time { return time.Now().Add(time.Duration(c.by.Load())) }

// TestClockThatJumps loses no pass and makes none twice, whichever way it is set.
func TestClockThatJumps(t *testing.T) {
	for name, s := range map[string]fsm.Schedule{"interval": {Every: int64(time.Hour)}, "crontab": {Cron: "0 * * * *"}} {
		t.Run(name, func(t *testing.T) {
			var by atomic.Int64
			bubble(t, func(t *testing.T, r *rig) {
				p := r.puppet("n", 1)
				by.Store(int64(400 * day)) // the first pass ends more than a year too late
				r.follows(p, s)
				by.Store(0)
				r.eventually("the plan is mended", func() bool { return r.job("a").NextAt <= time.Now().Add(time.Hour).UnixNano() })
				r.idle(p, time.Until(time.Unix(0, r.job("a").NextAt))-time.Minute)
				r.passes(p, 2)
				by.Store(-int64(10 * time.Minute)) // just after the pass its time comes again
				r.idle(p, 50*time.Minute)
				r.passes(p, 3)
			}, func(c *LeaderConfig) { c.Clock = wrongClock{by: &by} })
		})
	}
}

// TestPassOnDemand begins at once, with a schedule and without, and outlives the leader that was told.
func TestPassOnDemand(t *testing.T) {
	for name, s := range map[string]fsm.Schedule{"with a schedule": {Every: int64(day)}, "without": {}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				p := r.puppet("n", 1)
				r.follows(p, s)
				r.idle(p, time.Hour)
				asked := time.Now()
				r.must(fsm.PlanPass{Job: "a", Nonce: nonceOf("a"), Pass: 1, Now: true, At: asked.UnixNano()})
				r.stop()
				r.start()
				if took := r.passes(p, 2).Sub(asked); took > time.Minute {
					t.Errorf("began after %v", took)
				}
				if job := r.job("a"); !s.Repeats() != (job.NextAt == 0) || !s.Repeats() != (job.State == fsm.Succeeded) {
					t.Errorf("job = %+v, want succeeded with no next pass only if the schedule is empty (empty: %v)", job, !s.Repeats())
				}
				r.idle(p, 2*time.Hour)
			})
		})
	}
}

// TestPassesByInterval: the time counts from the end of a pass, over a change of the leader as well.
func TestPassesByInterval(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.follows(p, fsm.Schedule{Every: int64(time.Hour)})
		for pass := uint64(2); pass < 5; pass++ {
			job := r.job("a")
			if job.State != fsm.Waiting || job.NextAt != job.Finished+int64(time.Hour) {
				t.Fatalf("after pass %d: %+v", pass-1, job)
			}
			if pass == 3 {
				r.stop()
				r.start()
			}
			if late := r.passes(p, pass).Sub(time.Unix(0, job.NextAt)); late < 0 || late > time.Minute {
				t.Errorf("pass %d began %v after its time", pass, late)
			}
		}
	})
}

// TestPassThatCannotBegin is left out where somebody has to mend something, and waits for an outage to end.
func TestPassThatCannotBegin(t *testing.T) {
	for class, waits := range map[string]bool{"auth": false, "transient": true} {
		t.Run(class, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				p := r.puppet("n", 1)
				r.follows(p, fsm.Schedule{Every: int64(time.Hour)})
				due := r.job("a").NextAt
				for begin := time.Now(); time.Since(begin) < 110*time.Minute; {
					resp, err := r.leader.Sync(t.Context(), p.request())
					if err != nil {
						t.Fatal(err)
					}
					for _, ask := range resp.Preflight {
						p.report(protocol.Preflight{Job: ask.Key, Class: class, Reason: "no"})
					}
				}
				job := r.job("a")
				if postponed := job.NextAt > due; postponed == waits || job.Pass != 1 {
					t.Fatalf("job = %+v, want pass 1 and postponed = %v", job, !waits)
				}
				if !waits && (job.State != fsm.Failed || !strings.Contains(job.Reason, "pass 2 could not begin: no")) {
					t.Errorf("the job is %s: %s", job.State, job.Reason)
				}
				r.passes(p, 2)
			})
		})
	}
}

// TestScheduleOfAJobThatRests: the leader says when it goes on, counted from the end of its last pass.
func TestScheduleOfAJobThatRests(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.follows(p, fsm.Schedule{})
		r.idle(p, time.Hour)
		change := fsm.SetJobLimits{Job: "a", Nonce: nonceOf("a"), Spec: []byte(`{}`), Limits: fsm.JobLimits{Schedule: fsm.Schedule{Every: int64(2 * time.Hour)}}}
		r.must(change)
		r.eventually("planned", func() bool { return r.job("a").NextAt != 0 })
		if job := r.job("a"); job.State != fsm.Waiting || job.NextAt != job.Finished+int64(2*time.Hour) {
			t.Errorf("job = %+v, want waiting, with NextAt 2h after Finished", job)
		}
		r.passes(p, 2)
		change.Limits = fsm.JobLimits{}
		r.must(change)
		r.idle(p, 3*time.Hour)
	})
}
