//go:build integration

package scheduler

import (
	"fmt"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// busiest is the most requests that came within any ten seconds, as a part of what the limit allows.
func (p *pacedRig) busiest() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	most, first := 0, 0
	for i, at := range p.came {
		for at.Sub(p.came[first]) > 10*time.Second {
			first++
		}
		most = max(most, i-first+1)
	}
	return float64(most) / (10 * requestRate)
}

// TestHeavyRequestsAreLimited: wherever a limit of requests comes from, nodes that come, die and are led by another together keep to it and use it.
func TestHeavyRequestsAreLimited(t *testing.T) {
	table := []fsm.RateSlot{{Rate: requestRate}}
	for name, test := range map[string]struct {
		limits   fsm.JobLimits
		settings map[string]string
	}{
		"job":     {limits: fsm.JobLimits{Requests: table}},
		"cluster": {settings: map[string]string{fsm.SettingRequests: "300"}},
		"endpoint": {settings: map[string]string{
			fsm.EndpointSetting("a", fsm.EndpointURL): "s3://to", fsm.EndpointSetting("a", fsm.EndpointRequests): "300",
			fsm.EndpointSetting("b", fsm.EndpointURL): "s3://other", fsm.EndpointSetting("b", fsm.EndpointRequests): "1",
		}},
		"endpoint of two names": {settings: map[string]string{
			fsm.EndpointSetting("a", fsm.EndpointURL): "s3://to", fsm.EndpointSetting("a", fsm.EndpointRequests): "300",
			fsm.EndpointSetting("b", fsm.EndpointURL): "s3://to", fsm.EndpointSetting("b", fsm.EndpointRequests): "900",
		}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				if test.settings != nil {
					r.must(fsm.SetSettings{Settings: test.settings})
				}
				p := newPacedRig(r, 20000, test.limits)
				defer p.end()
				for i := range 3 {
					p.join(fmt.Sprint("n", i))
				}
				r.eventually("all work", func() bool { return len(p.inUse()) == 3 })
				after(5 * time.Second)
				p.rate("three nodes")
				p.join("n3")
				after(10 * time.Second)
				p.rate("after one joined")
				p.lose("n1")
				after(20 * time.Second)
				p.rate("after one died")
				r.stop()
				r.log.set(func(l *fakeLog) { l.term++ })
				r.start()
				p.leads.Store(r.leader)
				after(20 * time.Second)
				p.rate("after the leader changed")
				if most := p.busiest(); most > 1.05 {
					t.Errorf("within 10 s %.3f of the limit", most)
				}
			})
		})
	}
}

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
