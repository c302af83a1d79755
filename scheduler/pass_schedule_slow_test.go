//go:build integration || race

package scheduler

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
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
				if job := r.job("a"); s.IsZero() != (job.NextAt == 0) || s.IsZero() != (job.State == fsm.Succeeded) {
					t.Errorf("job = %+v, want succeeded with no next pass only if the schedule is empty (empty: %v)", job, s.IsZero())
				}
				r.idle(p, 2*time.Hour)
			})
		})
	}
}
