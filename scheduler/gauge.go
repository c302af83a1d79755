package scheduler

import (
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

const (
	rateSpan    = 10 * time.Second // that a rate is the mean of
	longestSpan = 5 * time.Minute  // that the time left is told by, which is a third of the time before
	sampleStep  = time.Second

	// The time left is told once a hundredth of what there was is done, or after rateSpan: the first moments say nothing of the rest.
	tellingShare = 0.01
)

// Flow is bytes that went through nodes, failed attempts included.
type Flow struct {
	Sent int64 `json:"s,omitempty"` // to the destination
	Read int64 `json:"r,omitempty"` // from either side
}

// Rate is what is done per second.
type Rate struct {
	Bytes, Objects float64 // bytes that went to the destination, and objects that were done
	Read           float64 // bytes that were read, where none go there just now: as to compare them
}

// Reading is how far a pass is at one moment.
type Reading struct {
	Counts fsm.Counts
	Done   Work  // see Status
	Kept   int64 // likewise
	Flow   Flow  // since any moment before the first reading
	Limit  int64 // bytes a second; 0 for none
}

// Gauge tells rate and time left from the readings of one run. The zero value has none yet.
type Gauge struct {
	began time.Duration // time of the first reading
	// steady is the time of the first reading under the present limit that showed work. Up to it a run starts up, and finds what was done before.
	steady  time.Duration
	working bool
	before  Work // done at the first reading
	samples []sample
	last    Reading
	free    int64 // bytes that became done by being kept: they say nothing of the pace
}

// sample is what had been done at one time, or between two.
type sample struct {
	at        time.Duration
	done      Work
	flow      Flow
	copied    int64 // bytes of done that are copied, or being so
	recovered int64
}

// Add takes a reading. Times are monotonic.
func (g *Gauge) Add(at time.Duration, r Reading) {
	if len(g.samples) == 0 {
		g.began, g.steady, g.before, g.last = at, at, r.Done, r
	}
	if r.Limit != g.last.Limit || !g.working {
		g.steady = at
	}
	g.working = g.working || r.Done != g.last.Done || r.Flow != g.last.Flow
	g.free += max(0, r.Kept-g.last.Kept)
	g.last = r
	if n := len(g.samples); n > 1 && (g.samples[n-1].at-g.samples[n-2].at < sampleStep && g.samples[n-1].at != g.steady || g.samples[n-1].at >= at) {
		g.samples = g.samples[:n-1] // the latest, and of the older ones one a step
	}
	worked := r.Done.Bytes - g.free
	g.samples = append(g.samples, sample{at, Work{r.Done.Objects, worked}, r.Flow, worked - (r.Counts.BytesFound - r.Counts.BytesCopied), r.Counts.Recovered})
	for len(g.samples) > 2 && at-g.samples[1].at > longestSpan {
		g.samples = g.samples[1:]
	}
}

// Age is the time from the first reading to the last.
func (g *Gauge) Age() time.Duration {
	if len(g.samples) == 0 {
		return 0
	}
	return g.samples[len(g.samples)-1].at - g.began
}

// recent is what was done since the last sample that is as old as span, or else since the first.
func (g *Gauge) recent(span time.Duration) sample {
	if len(g.samples) == 0 {
		return sample{}
	}
	from, to := g.samples[0], g.samples[len(g.samples)-1]
	for _, s := range g.samples[1:] {
		if to.at-s.at < span {
			break
		}
		from = s
	}
	return sample{
		at:     to.at - from.at,
		done:   Work{max(0, to.done.Objects-from.done.Objects), max(0, to.done.Bytes-from.done.Bytes)},
		flow:   Flow{to.flow.Sent - from.flow.Sent, to.flow.Read - from.flow.Read},
		copied: max(0, to.copied-from.copied), recovered: to.recovered - from.recovered,
	}
}

// Rate is the mean of the last seconds.
func (g *Gauge) Rate() Rate {
	d := g.recent(rateSpan)
	rate := Rate{Bytes: perSecond(d.flow.Sent, d.at), Objects: perSecond(d.done.Objects, d.at)}
	switch latest := g.recent(maxSyncWait); {
	case latest.flow.Sent == 0 && latest.flow.Read > 0:
		rate.Read = perSecond(d.flow.Read, d.at)
	case g.last.Flow.Sent == 0 && d.flow.Read == 0 && d.recovered == 0: // what is copied and passes no node, the store copies by itself
		rate.Bytes = perSecond(d.copied, d.at)
	}
	return rate
}

// TimeLeft is how long the rest takes, once all is listed; ok is false where nothing moves, too little did so far, or all is
// counted and the pass goes on, as with a retry.
func (g *Gauge) TimeLeft() (left time.Duration, ok bool) {
	r := g.last
	all := Work{r.Counts.Listed, r.Counts.BytesListed}
	steady := g.began + g.Age() - g.steady
	if steady < sampleStep || steady < rateSpan && r.Done.less(g.before).Share(all.less(g.before)) < tellingShare {
		return 0, false
	}
	d := g.recent(min(max(rateSpan, steady/3), longestSpan, steady))
	d.done.Bytes = max(d.done.Bytes, d.flow.Sent) // an interrupted object takes its bytes back, and the pace is none the less
	// Bytes that are skipped, or that a store copies by itself, are not limited. Their share of the rest is taken to be as it was.
	limit := int64(0)
	if d.flow.Sent > 0 {
		limit = int64(min(float64(r.Limit)*float64(d.done.Bytes)/float64(d.flow.Sent), 1<<62))
	}
	return timeLeft(all.less(r.Done), d.done, d.at, limit)
}

func perSecond(n int64, span time.Duration) float64 {
	if span <= 0 {
		return 0
	}
	return float64(n) / span.Seconds()
}
