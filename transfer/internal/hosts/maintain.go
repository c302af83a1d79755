package hosts

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	// maintainEvery is how often a gate reports to its broker, and forgets the hosts that it does not use.
	maintainEvery = 250 * time.Millisecond
	// minReportGap lets one report cover the new hosts of many keys.
	minReportGap = 5 * time.Millisecond
	// throttleMemory is how long an unused host is remembered if it was throttling.
	throttleMemory = time.Minute
	// A gate that starts fewer than minStarts keys in trafficSpan is congested.
	minStarts, trafficSpan = 125, 500 * time.Millisecond
)

// Broker divides the limits of hosts among the nodes of a cluster.
type Broker interface {
	// ShareHosts sends a report to the leader. The grant is nil if the leader made none.
	ShareHosts(context.Context, hostlimit.Report) (*hostlimit.Grant, error)
}

// traffic measures whether the hosts keep a node busy.
type traffic struct {
	since     time.Time
	starts    int  // the seats that have started since then
	congested bool // seats waited for slow or limited hosts in the previous span
}

// startMaintenance starts the goroutine that runs while the gate has queues. It takes g.mu itself.
func (g *Gate) startMaintenance(broker Broker) {
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	g.mu.Lock()
	defer g.mu.Unlock()
	g.broker, g.traffic, g.tasksWait = broker, traffic{since: time.Now()}, false
	for _, h := range g.hosts { // The leader has given their shares to other nodes.
		g.applyLimits(h)
	}
	g.stop = func() {
		cancel()
		<-ended
	}
	go func() {
		defer close(ended)
		g.maintain(ctx, broker)
	}()
}

// maintain takes g.mu itself. It has only one report in flight, so each describes the shares that are
// in effect, whatever the leader has granted before.
func (g *Gate) maintain(ctx context.Context, broker Broker) {
	ticker := time.NewTicker(maintainEvery)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		case <-g.wantShare:
		}
		report := g.sweep()
		if broker == nil {
			continue
		}
		// After an error the shares stay valid, for as long as the tasks keep their leases.
		if grant, err := broker.ShareHosts(ctx, report); err == nil && grant != nil {
			g.apply(grant)
		}
		tick.Sleep(ctx, minReportGap)
	}
}

// sweep forgets unused hosts, measures the traffic, and returns a report. It takes g.mu itself.
func (g *Gate) sweep() hostlimit.Report {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if span := now.Sub(g.traffic.since); span >= trafficSpan {
		isSlow := time.Duration(g.traffic.starts)*trafficSpan < minStarts*span
		g.traffic = traffic{since: now, congested: isSlow || g.isBlocked()}
	}
	report := hostlimit.Report{}
	var wanting []*host
	for name, h := range g.hosts {
		held := hostlimit.Share{Connections: max(h.share.Connections, h.connections), Rate: h.share.Rate}
		switch {
		case !h.inUse(now):
			g.release(h, now)
		case !h.limited:
		case held == hostlimit.Share{}:
			wanting = append(wanting, h)
		case len(report) < hostlimit.MaxReported:
			report[name] = held
		}
	}
	for _, h := range wanting[:min(len(wanting), hostlimit.MaxReported-len(report))] {
		report[h.name] = hostlimit.Share{}
	}
	return report
}

// release gives up the share of an unused host, and forgets the host unless it has been throttling.
func (g *Gate) release(h *host, now time.Time) {
	wasThrottling := h.throttle.interval > 0 || !h.throttle.since.IsZero()
	if !wasThrottling || now.Sub(h.next) > throttleMemory {
		delete(g.hosts, h.name)
	} else if g.broker != nil {
		h.share = hostlimit.Share{}
	}
}

// apply takes g.mu itself.
func (g *Gate) apply(grant *hostlimit.Grant) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.configure(grant.Settings)
	g.tasksWait = grant.TasksWait
	for name, h := range g.hosts {
		if share := grant.Shares[name]; h.limited && share != h.share {
			h.share = share
			g.update(h)
		}
	}
}
