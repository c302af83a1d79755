//go:build integration

package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestStoppedClusterMakesOnePass of all that were due meanwhile.
func TestStoppedClusterMakesOnePass(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.follows(p, fsm.Schedule{Cron: "0 2 * * *", Zone: "Asia/Shanghai"})
		r.stop()
		after(3*day + 3*time.Hour)
		r.start()
		came := time.Now()
		if began := r.passes(p, 2); began.Sub(came) > time.Minute {
			t.Errorf("the pass that was due began %v after the leader came", began.Sub(came))
		}
		next := time.Unix(0, r.job("a").NextAt).UTC()
		if next.Hour() != 18 || next.Before(time.Now()) || time.Until(next) > day {
			t.Errorf("the next one is at %v", next)
		}
		r.idle(p, time.Hour)
		after(time.Until(next) - time.Hour)
		r.passes(p, 3)
	})
}
