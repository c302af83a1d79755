//go:build integration

package scheduler

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// TestHeavySharesOfALargeCluster grows a cluster past the size at which shares are planned in rounds, and shrinks it again.
func TestHeavySharesOfALargeCluster(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		c := newCapRig(r, 20000, everyDay(capRate))
		defer c.end()
		check := func(nodes int) {
			r.eventually("all work", func() bool { return len(c.inUse()) == nodes })
			after(2 * time.Second)
			// Whole keys are counted, and each of many tasks is in the middle of one: that takes a longer span.
			if total, each := c.over(40 * time.Second); total < capRate*95/100 || total > capRate*105/100 {
				t.Errorf("%d nodes move %d a second, the limit is %d: %v", nodes, total, capRate, each)
			}
		}
		for i := range smallCluster + 4 {
			c.join(fmt.Sprint("n", i))
			after(200 * time.Millisecond)
		}
		check(smallCluster + 4)
		for i := range 6 {
			if c.lose(fmt.Sprint("n", i)); i%3 == 2 {
				after(protocol.LeaseTTL)
				check(smallCluster + 3 - i)
			}
		}
	})
}

// TestHeavyShareByTimetable: the limit comes and goes by the week of the leader's zone.
func TestHeavyShareByTimetable(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		now := time.Now()
		minute := (int(now.Weekday())*24+now.Hour())*60 + now.Minute()
		slots := []fsm.RateSlot{{From: minute, Rate: capRate}, {From: minute + 1}, {From: minute + 2, Rate: capRate / 4}}
		c := newCapRig(r, 60000, fsm.JobLimits{Bandwidth: slots})
		defer c.end()
		c.limit = 0 // it changes
		c.pace["n0"], c.pace["n1"] = 20*mib, 20*mib
		c.join("n0")
		c.join("n1")
		after(20 * time.Second)
		c.moves("in the first minute", 0.97, 1.02)
		if st, _ := r.leader.Status("a"); st.Bandwidth != capRate {
			t.Errorf("the status tells a limit of %d", st.Bandwidth)
		}
		after(35 * time.Second)
		if total, each := c.over(10 * time.Second); total < 3*capRate {
			t.Errorf("without a limit: %v", each)
		}
		after(50 * time.Second)
		c.moves("in the third minute", 0.24, 0.26)
	})
}
