package request

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
)

// The causes of a Bottleneck. A client cannot distinguish a slow server from a slow network path to
// it, so the source and destination include their networks.
const (
	BySource      = "source"
	ByDestination = "destination"
	ByBothSides   = "both_sides"
	ByDisk        = "disk"
	ByNetwork     = "network" // a network interface of the node itself
	ByCPU         = "cpu"
	ByLimit       = "limit"

	// With the following causes, which only the leader determines, other nodes are waiting for one.
	ByNode     = "node"     // the node is slow
	ByObject   = "object"   // the node has an object that cannot be shared
	ByChecksum = "checksum" // the node has an object whose checksum must be computed in order
)

// Bottleneck describes what limits a job's throughput. The zero value means that it is unknown.
type Bottleneck struct {
	Cause     string `json:"cause"`
	Side      string `json:"side,omitempty"`      // for ByDisk: "source" or "destination"
	Limit     string `json:"limit,omitempty"`     // for ByLimit: "bandwidth", "requests" or "host"
	LimitOf   string `json:"limit_of,omitempty"`  // the limit's scope: job, cluster, nodes, or an endpoint
	Throttled bool   `json:"throttled,omitempty"` // the store is throttling requests
	Capped    bool   `json:"capped,omitempty"`    // all slots of the node are in use
	// Node names the node that the others are waiting for or, with another cause, one that is much slower
	// than they are.
	Node string `json:"node,omitempty"`
}

// A bottleneck is determined from the latest maxSamples samples, and needs at least minSamples.
const minSamples, maxSamples = 12, 40

// flowSample records what a job is waiting for at one moment, like a sample in a profiler.
type flowSample struct {
	when   time.Time
	rate   Bottleneck // the limit or throttle that work was waiting for, if any
	waits  [2]int
	active int // objects and parts in flight that are not waiting for memory
	capped bool
	read   int64 // the total bytes that the node has read
	load   limit.Load
}

var sideCauses = [2]string{BySource, ByDestination}

// sample appends a flowSample. The caller must hold f.mu.
func (f *flow) sample(load limit.Load) {
	n := f.cfg
	s := flowSample{
		when: time.Now(), waits: [2]int{f.waits[0].value(), f.waits[1].value()}, load: load, read: n.Meter.BytesRead.Load(),
		active: max(f.small.InFlight()+f.large.InFlight()-n.Memory.Waiting(), 1), capped: n.Slots.InUse() >= n.Slots.Size(),
	}
	for side := range f.throttled {
		if f.throttled[side].value() > 0 {
			s.rate = Bottleneck{Cause: sideCauses[side], Throttled: true}
		}
	}
	if s.rate.Throttled && f.endpoints[0] == f.endpoints[1] {
		s.rate.Cause = ByBothSides
	}
	if w := f.hostWait.Load(); w != nil && s.when.Sub(w.seen) < hostWaitTTL {
		s.rate = w.cause
	}
	if l, ok := f.lease.(BoundLease); ok {
		if of := l.AwaitedBandwidth(); of != "" {
			s.rate = Bottleneck{Cause: ByLimit, Limit: "bandwidth", LimitOf: of}
		} else if of := l.AwaitedRequests(); of != "" && f.paced.value() > 0 {
			s.rate = Bottleneck{Cause: ByLimit, Limit: "requests", LimitOf: of}
		}
	}
	f.rateLimited.Store(s.rate.Cause != "")
	if len(f.samples) == maxSamples {
		f.samples = slices.Delete(f.samples, 0, 1)
	}
	f.samples = append(f.samples, s)
}

// Bottlenecks returns the recent bottleneck of each job with tasks on this node, keyed by job ID.
func (h *Hub) Bottlenecks() map[string]Bottleneck {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := map[string]Bottleneck{}
	for _, f := range h.flows {
		f.mu.Lock()
		all[f.job] = bottleneckOf(f.samples, f.endpoints)
		f.mu.Unlock()
	}
	return all
}

// bottleneckOf determines the bottleneck from samples. It returns the zero value if they are
// inconclusive.
func bottleneckOf(samples []flowSample, endpoints [2]string) Bottleneck {
	if len(samples) < minSamples {
		return Bottleneck{}
	}
	first, last, each := samples[0], samples[len(samples)-1], 1/float64(len(samples))
	bytesPerSecond := float64(last.read-first.read) / last.when.Sub(first.when).Seconds()
	var source, destination, active, capped, linkFull float64 // averages over the samples
	load, rates := limit.Load{Cores: last.load.Cores}, map[Bottleneck]float64{}
	for _, s := range samples {
		rates[s.rate] += each
		source += each * float64(s.waits[0])
		destination += each * float64(s.waits[1])
		active += each * float64(s.active)
		load.Running += each * s.load.Running
		load.Demand += each * s.load.Demand
		if s.capped {
			capped += each
		}
		if s.load.Link > 0 && bytesPerSecond > s.load.Link/2 {
			linkFull += each
		}
	}
	for rate, share := range rates {
		if rate.Cause != "" && share > 0.6 {
			return rate
		}
	}
	atStores := source + destination
	switch {
	case rates[Bottleneck{}] < 0.75: // waits for a rate limit would be mistaken for store latency
		return Bottleneck{}
	case load.CPUBound():
		return Bottleneck{Cause: ByCPU}
	case load.Share() > 0.6 || load.Demand > atStores/2 || atStores < active/2:
		// Much of the time is spent in this process.
		return Bottleneck{}
	}
	b, remote := Bottleneck{Cause: ByBothSides, Capped: capped > 0.6}, isServer(endpoints[0]) || isServer(endpoints[1])
	for side, waits := range [2]float64{source, destination} {
		if waits < 0.7*atStores {
			continue
		}
		b.Cause = sideCauses[side]
		if endpoints[side] == "file" {
			b.Cause, b.Side, remote = ByDisk, b.Cause, false
		}
	}
	if remote && linkFull > 0.6 {
		return Bottleneck{Cause: ByNetwork}
	}
	return b
}
