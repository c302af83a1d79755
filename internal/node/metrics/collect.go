package metrics

import (
	"context"
	"iter"
	"maps"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/bucketbrigade/brigade/cluster"
	"github.com/bucketbrigade/brigade/cluster/spool"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/breaker"
)

// Sources provides the node data that is read at scrape time. All fields except Outages and
// HasState are required.
type Sources struct {
	State  interface{ Read(func(*fsm.State)) }
	Status func(job string) (scheduler.Status, bool) // see scheduler.Leader.Status
	Raft   func() cluster.RaftStats
	// Nodes returns the number of nodes in each state, and the failure tolerance or nil if it is unknown.
	Nodes   func() (states map[string]int, tolerance *int)
	Mover   *transfer.Engine
	Spool   Spool
	Singles func() int // counts unreplicated segments
	DiskLow func() bool
	Now     func() time.Time
	Outages func() []breaker.Outage // defaults to Mover.Outages
	// HasState reports whether State is the full cluster state. It is false if the node has just
	// started and its state is empty or old, or if it holds only a view. A nil HasState is treated
	// as always true.
	HasState func() bool
}

// Spool is the subset of the spool's methods needed to measure its size.
type Spool interface {
	List(ctx context.Context) iter.Seq2[spool.Entry, error]
	Space() (free, total uint64, err error)
}

const (
	spoolScanInterval = 30 * time.Second // minimum time between scans of the spool
	spoolScanTimeout  = 5 * time.Second
)

// Observe registers the metrics that are read from s at scrape time. It must be called only once.
func (m *Metrics) Observe(s Sources) {
	if s.Outages == nil {
		s.Outages = s.Mover.Outages
	}
	c := &collector{Sources: s, descs: map[string]*prometheus.Desc{}}
	for _, f := range Families() {
		c.descs[f.Name] = f.desc()
	}
	m.registry.MustRegister(c)
}

// collector reads a node's state on each scrape. It is safe for concurrent scrapes.
type collector struct {
	Sources
	descs map[string]*prometheus.Desc // by metric name

	mu        sync.Mutex // guards the cached spool usage below
	scannedAt time.Time
	segments  int
	bytes     int64
	known     bool
}

// Describe implements prometheus.Collector. It sends no descriptors, which makes the collector
// unchecked. That is safe because no other collector uses the same metric names.
func (c *collector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c *collector) Collect(to chan<- prometheus.Metric) {
	out, raft := output{to, c.descs}, c.Raft()
	hasState := c.HasState == nil || c.HasState()
	out.putBool(&stateAvailable, hasState)
	if hasState {
		c.collectState(out, raft.Leads)
	}
	c.collectRaft(out, raft)
	c.collectResources(out)
}

// output sends the samples of one scrape to Prometheus.
type output struct {
	to    chan<- prometheus.Metric
	descs map[string]*prometheus.Desc
}

func (o output) put(f *Family, value float64, labels ...string) {
	kind := prometheus.GaugeValue
	if f.Type == Counter {
		kind = prometheus.CounterValue
	}
	desc := o.descs[f.Name]
	metric, err := prometheus.NewConstMetric(desc, kind, value, labels...)
	if err != nil { // a label value is not valid UTF-8
		metric = prometheus.NewInvalidMetric(desc, err)
	}
	o.to <- metric
}

func (o output) putBool(f *Family, yes bool) {
	value := 0.0
	if yes {
		value = 1
	}
	o.put(f, value)
}

// putTime emits a timestamp in seconds. It emits nothing if unixNano is zero.
func (o output) putTime(f *Family, unixNano int64, labels ...string) {
	if unixNano != 0 {
		o.put(f, float64(unixNano)/1e9, labels...)
	}
}

func (c *collector) collectRaft(out output, r cluster.RaftStats) {
	out.put(&raftTerm, float64(r.Term))
	out.putBool(&raftLeads, r.Leads)
	out.putBool(&raftHasLeader, r.HasLeader)
	out.put(&raftLast, float64(r.Last))
	out.put(&raftCommitted, float64(r.Committed))
	out.put(&raftApplied, float64(r.Applied))
	out.put(&raftSnapshot, float64(r.Snapshot))
	out.put(&raftVoters, float64(r.Voters))
	if r.LastContact >= 0 {
		out.put(&raftContact, r.LastContact.Seconds())
	}
	states, tolerance := c.Nodes()
	if tolerance != nil {
		out.put(&raftTolerance, float64(*tolerance))
	}
	counts := map[string]int{"alive": 0, "suspect": 0, "dead": 0, "left": 0}
	maps.Copy(counts, states)
	for state, n := range counts {
		out.put(&members, float64(n), state)
	}
}

// collectResources collects the node's memory, concurrency, outage, disk and spool metrics.
func (c *collector) collectResources(out output) {
	out.put(&memory, float64(c.Mover.Memory.Total()))
	out.put(&memoryUsed, float64(c.Mover.Memory.InUse()))
	out.put(&slots, float64(c.Mover.Slots.Size()))
	out.put(&slotsUsed, float64(c.Mover.Slots.InUse()))
	longest := map[string]float64{} // several jobs may wait for credentials at one endpoint
	for _, o := range c.Outages() {
		longest[o.Endpoint] = max(longest[o.Endpoint], c.Now().Sub(o.Since).Seconds())
	}
	for endpoint, seconds := range longest {
		out.put(&outages, seconds, endpoint)
	}
	out.put(&spoolSingles, float64(c.Singles()))
	out.putBool(&diskLow, c.DiskLow())
	if free, total, err := c.Spool.Space(); err == nil { // the node logs this error elsewhere
		out.put(&diskFree, float64(free))
		out.put(&diskSize, float64(total))
	}
	if segments, bytes, ok := c.spoolUsage(); ok {
		out.put(&spoolSegments, float64(segments))
		out.put(&spoolBytes, float64(bytes))
	}
}

// spoolUsage returns the number and total size of the spool's segments. It caches the result for
// spoolScanInterval, because the spool may contain many files.
func (c *collector) spoolUsage() (segments int, bytes int64, ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := c.Now(); !c.known || now.Sub(c.scannedAt) >= spoolScanInterval {
		c.scannedAt = now
		ctx, cancel := context.WithTimeout(context.Background(), spoolScanTimeout)
		defer cancel()
		c.segments, c.bytes, c.known = 0, 0, true
		for entry, err := range c.Spool.List(ctx) {
			if err != nil {
				c.known = false
				break
			}
			c.segments++
			c.bytes += entry.Size
		}
	}
	return c.segments, c.bytes, c.known
}
