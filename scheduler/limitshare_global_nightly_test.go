//go:build integration && nightly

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
