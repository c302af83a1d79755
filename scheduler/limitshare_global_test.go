package scheduler

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// pacedRig is a cluster whose requests are limited, and a server that counts them.
type pacedRig struct {
	*capRig
	mu   sync.Mutex
	came []time.Time
}

const requestRate = 300 // a second, of these tests

// pacedSides is a description whose requests all go to one endpoint.
const pacedSides = `{"version":1,"source":{"url":"s3://from/"},"destination":{"url":"s3://to/"}}`

// newPacedRig has each key take four requests.
func newPacedRig(r *rig, keys int, limits fsm.JobLimits) *pacedRig {
	p := &pacedRig{capRig: newCapRig(r, keys, limits)}
	p.limit = 0 // the oracle is the server
	r.must(fsm.SetJobLimits{Job: "a", Nonce: nonceOf("a"), Spec: []byte(pacedSides), Limits: limits})
	p.engine.move = func(ctx context.Context, _ string, lease transfer.Lease) error {
		for range 4 {
			if err := lease.(request.PacedLease).Pace(ctx, "s3://to"); err != nil {
				return err
			}
			p.mu.Lock()
			p.came = append(p.came, time.Now())
			p.mu.Unlock()
		}
		return lease.Check()
	}
	return p
}

// count is how many requests came so far.
func (p *pacedRig) count() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.came)
}

// rate checks how many requests come within ten seconds.
func (p *pacedRig) rate(when string) {
	p.t.Helper()
	before := p.count()
	after(10 * time.Second)
	if part := float64(p.count()-before) / (10 * requestRate); part < 0.95 || part > 1.05 {
		p.t.Errorf("%s: %.3f of the limit", when, part)
	}
}

// TestEndpointSpelledOtherwise: the limit of an endpoint holds, and status tells it, whatever the case of its host and whether its usual port is named.
func TestEndpointSpelledOtherwise(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.must(fsm.SetSettings{Settings: map[string]string{
			fsm.EndpointSetting("a", fsm.EndpointURL): "s3://TO:443", fsm.EndpointSetting("a", fsm.EndpointRequests): "300",
		}})
		p := newPacedRig(r, 20000, fsm.JobLimits{})
		defer p.end()
		p.join("n0")
		r.eventually("it works", func() bool { return p.count() > 0 })
		p.rate("one node")
		if st, _ := r.leader.Status("a"); st.Requests != requestRate || st.RequestsOf != "s3://to" {
			t.Errorf("status tells a limit of %d, of %q", st.Requests, st.RequestsOf)
		}
	})
}

// TestBandwidthOfTheCluster: jobs share a limit that is nobody's own.
func TestBandwidthOfTheCluster(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingBandwidth: "12M"}})
		c := newCapRig(r, 6000, fsm.JobLimits{})
		defer c.end()
		c.limit = 0
		for i := range 3 {
			c.join(fmt.Sprint("n", i))
		}
		r.eventually("all work", func() bool { return len(c.inUse()) == 3 })
		after(3 * time.Second)
		c.moves("three nodes", 0.95, 1.05)
	})
}
