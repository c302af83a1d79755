//go:build integration

package scheduler

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestHeavyEachNodeIsCapped: a limit of each node is nobody's share.
func TestHeavyEachNodeIsCapped(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingNodeRequests: "100"}})
		p := newPacedRig(r, 100_000, fsm.JobLimits{})
		defer p.end()
		for i := range 3 {
			p.join(fmt.Sprint("n", i))
		}
		r.eventually("all work", func() bool { return len(p.inUse()) == 3 })
		after(3 * time.Second)
		p.rate("three nodes of a third each")
		r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingNodeRequests: ""}})
		after(5 * time.Second)
		before := p.count()
		after(time.Second)
		if came := p.count() - before; came < 2*requestRate {
			t.Errorf("%d requests in a second after the limit was taken back", came)
		}
	})
}

// TestHeavyCeilingIsTakenBack: tasks that were held to a limit go on without a break once it is off.
func TestHeavyCeilingIsTakenBack(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingRequests: "300"}})
		p := newPacedRig(r, 100_000, fsm.JobLimits{})
		p.engine.pause = 5 * time.Millisecond // 1,600 requests a second without a limit
		defer p.end()
		p.join("n0")
		r.eventually("it works", func() bool { return len(p.inUse()) == 1 })
		after(5 * time.Second)
		r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingRequests: ""}})
		after(5 * time.Second)
		for second := range 30 {
			p.mu.Lock()
			before := len(p.came)
			p.mu.Unlock()
			after(time.Second)
			p.mu.Lock()
			came := len(p.came) - before
			p.mu.Unlock()
			if came < requestRate {
				t.Errorf("%d requests in second %d after the limit was taken back", came, second)
			}
		}
	})
}
