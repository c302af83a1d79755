package request

import (
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/transfer/concurrency"
)

const (
	// distantLatency is the latency of a route from which small objects start with twice the usual
	// concurrency. A short job ends before the tuner could take that step.
	distantLatency = 50 * time.Millisecond
	// maxTimedUpload is the size in bytes of the largest upload whose duration is mostly latency.
	maxTimedUpload = 64 << 10
)

// latency is the shortest time in which a server has responded to a job. Unlike a mean, it includes
// no time in queues. It is 0 until the first response.
type latency struct{ nanos atomic.Int64 }

// observe records a response time, and reports whether it is the shortest so far.
func (l *latency) observe(took time.Duration) bool {
	for {
		old := l.nanos.Load()
		if took <= 0 || old != 0 && old <= int64(took) {
			return false
		}
		if l.nanos.CompareAndSwap(old, int64(took)) {
			return true
		}
	}
}

// latency returns the time that an object waits for one response from each of the flow's servers.
func (f *flow) latency() time.Duration {
	return time.Duration(f.latencies[0].nanos.Load() + f.latencies[1].nanos.Load())
}

// latencyLayer measures the latency of one of a flow's servers.
type latencyLayer struct {
	flow *flow
	side *latency
}

func (latencyLayer) Begin() {}

func (l latencyLayer) End(c Call) {
	if c.Err != nil || !c.isRoundTrip() || !l.side.observe(c.Took) {
		return
	}
	start := concurrency.Initial
	if l.flow.latency() >= distantLatency {
		start *= 2
	}
	l.flow.small.Limiter.StartAt(start)
}

func (latencyLayer) Transferred(int, bool) {}

// isRoundTrip reports whether the call's duration is that of one short exchange. A page of a listing
// does not count, because it may have been prefetched.
func (c Call) isRoundTrip() bool {
	switch c.Op {
	case OpStat, OpGet, OpCheck, OpCreateUpload:
		return true
	case OpPut:
		return c.Sent <= maxTimedUpload
	}
	return false
}
