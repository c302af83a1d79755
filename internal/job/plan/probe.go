package plan

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Limits on the measurements that a plan takes.
const (
	probeStats    = 7  // requests to each store
	probeStreams  = 32 // concurrent reads
	probeBytes    = 64 << 20
	minProbeBytes = 8 << 20 // smaller reads would measure latency rather than bandwidth
	probeTimeout  = 3 * time.Second
)

// Measurements holds the latency and bandwidth that a plan measured. A field is 0 if it was not
// measured.
type Measurements struct {
	SourceLatency      float64 `json:"source_latency"`      // in seconds per request
	DestinationLatency float64 `json:"destination_latency"` // in seconds per request
	ReadRate           int64   `json:"read_rate"`           // source throughput in bytes per second
	// SourceCall and DestinationCall are the seconds that one uncached call to a file system takes.
	SourceCall      float64 `json:"source_call,omitempty"`
	DestinationCall float64 `json:"destination_call,omitempty"`
	// Listing is the time in seconds that the plan took to list and compare both sides. It is set only if
	// a file system decided that time.
	Listing float64 `json:"listing,omitempty"`
}

// probe collects the largest objects of a survey, for use in measurements.
type probe struct {
	largest []transfer.Preview
	any     transfer.Preview
}

func (p *probe) add(k transfer.Preview) {
	p.any = k
	at, _ := slices.BinarySearchFunc(p.largest, k.Size-1, func(o transfer.Preview, size int64) int { return cmp.Compare(size, o.Size) })
	if at < probeStreams && k.Effort.Bytes > 0 && !k.Archived {
		p.largest = slices.Insert(p.largest[:min(len(p.largest), probeStreams-1)], at, k)
	}
}

// measure measures the latency of both stores and, if withRate is set, the source's throughput. It
// only reads. It ignores errors, because the survey has already shown that both stores respond. To
// measure the source's latency, it stats a few of the objects that o has sampled, and passes the
// results to o.
func (p *probe) measure(ctx context.Context, job *transfer.Job, withRate bool, o *Omissions) (m Measurements) {
	if p.any.Key == "" {
		return m
	}
	var both sync.WaitGroup
	if job.Destination != nil {
		both.Go(func() {
			m.DestinationLatency = latencyOf(ctx, job.Destination, p.any.Key, nil, nil)
			m.DestinationCall = callTimeOf(ctx, job.Destination)
		})
	}
	m.SourceLatency = latencyOf(ctx, job.Source, p.any.Name, spread(o.sample, probeStats), o.count)
	m.SourceCall = callTimeOf(ctx, job.Source)
	both.Wait()
	// The kernel may still have the attributes that the plan has just listed.
	m.SourceLatency, m.DestinationLatency = cmp.Or(m.SourceCall, m.SourceLatency), cmp.Or(m.DestinationCall, m.DestinationLatency)
	if withRate {
		m.ReadRate = p.readRate(ctx, job.Source)
	}
	return m
}

// latencyOf returns the median time in seconds that a store takes to stat a key, whether or not it
// exists. It stats each key in sample once and passes the result to inspect, then uses key for the
// remaining requests.
func latencyOf(ctx context.Context, s store.Source, key string, sample []string, inspect func(*store.Object)) float64 {
	ctx, cancel := context.WithTimeout(ctx, probeStats*probeTimeout)
	defer cancel()
	var took []time.Duration
	for i := range probeStats {
		name := key
		if i < len(sample) {
			name = sample[i]
		}
		began := time.Now()
		object, err := s.Stat(ctx, name)
		if err == nil || store.ClassOf(err) == store.NotFound || store.StatusOf(err) == http.StatusNotFound {
			took = append(took, time.Since(began))
		}
		if err == nil && i < len(sample) {
			inspect(&object)
		}
	}
	return medianSeconds(took)
}

// callTimeOf returns the median time in seconds of one call to a file system, or 0 for any other store.
func callTimeOf(ctx context.Context, s store.Source) float64 {
	timer, ok := s.(store.CallTimer)
	if !ok {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var took []time.Duration
	for range probeStats {
		if call, err := timer.TimeCall(ctx); err == nil {
			took = append(took, call)
		}
	}
	return medianSeconds(took)
}

// medianSeconds returns the median of the durations, or 0 if there are none.
func medianSeconds(took []time.Duration) float64 {
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return took[len(took)/2].Seconds()
}

// readRate returns the source's throughput in bytes per second, or 0 if there is too little data to
// measure it. It reads the start of the largest objects concurrently, and starts timing at the
// first response.
func (p *probe) readRate(ctx context.Context, s store.Source) int64 {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	var read atomic.Int64
	var streams sync.WaitGroup
	began := sync.OnceValue(time.Now)
	for _, k := range p.largest {
		streams.Go(func() {
			length := min(k.Size, probeBytes/int64(len(p.largest)))
			body, _, err := s.Open(ctx, k.Name, store.OpenOptions{Length: length})
			if err != nil {
				return
			}
			defer body.Close()
			began()
			n, _ := io.CopyN(io.Discard, body, length) // bytes read before the timeout still count
			read.Add(n)
		})
	}
	streams.Wait()
	took := max(time.Since(began()), time.Millisecond)
	if read.Load() < minProbeBytes && took < time.Second {
		return 0
	}
	return int64(float64(read.Load()) / took.Seconds())
}
