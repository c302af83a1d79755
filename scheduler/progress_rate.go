package scheduler

import (
	"time"

	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

const (
	rateSpan   = 10 * time.Second // period over which rates are averaged
	maxETASpan = 5 * time.Minute  // maximum period of recent progress on which the ETA is based
	sampleStep = time.Second

	// An ETA is reported once this fraction of the work is done, or after rateSpan, because the
	// first moments of a run are not representative.
	minDoneForETA = 0.01
)

// Rate is a job's throughput per second.
type Rate struct {
	Bytes, Objects float64 // bytes sent to the destination, and objects processed
	Read           float64 // bytes read; set only while little is being sent, such as during a comparison
}

// rateEstimator computes the rate and the ETA from successive statuses of one run. The zero value
// is ready to use.
type rateEstimator struct {
	began time.Duration // time of the first status
	// steady is the time since which the rate has been representative of the remaining work. That
	// requires that the run has started up and skipped the work done earlier, both stores are
	// responding, the rate limit has not changed, and the listing is no longer skipping objects.
	steady  time.Duration
	working bool
	paused  bool          // the job has been idle since the last status
	before  Work          // work done before the rate became steady
	flowed  protocol.Flow // bytes transferred before the rate became steady
	samples []sample
	// keptBytes counts the bytes that were transferred before a task was interrupted, and so were
	// later counted as done without taking any time.
	keptBytes int64

	kept, limit, skipped int64 // values from the last status
	listing, sends       bool
}

// sample holds the cumulative progress at one point in time, or the difference between two such
// points.
type sample struct {
	at        time.Duration
	done      Work
	flow      protocol.Flow
	copied    int64 // the part of done.Bytes that was or is being copied
	recovered int64
}

// add records a status and the total bytes transferred so far. at is a monotonic time.
func (g *rateEstimator) add(at time.Duration, st *Status, flow protocol.Flow) {
	skipped := st.Counts.BytesFound - st.Counts.BytesCopied
	if len(g.samples) == 0 {
		g.began, g.before, g.kept = at, st.Done, st.Kept
	}
	interrupted := g.paused || len(st.Outages) > 0 || len(st.Failing) > 0
	started := g.working || st.Done != g.before || flow != g.flowed
	works := started && !interrupted
	if !g.working || !works || st.Bandwidth != g.limit || g.listing && skipped != g.skipped {
		g.steady, g.before, g.flowed = at, st.Done, flow
	}
	g.working, g.paused = works, false
	g.keptBytes += max(0, st.Kept-g.kept)
	g.kept, g.limit, g.skipped, g.listing, g.sends = st.Kept, st.Bandwidth, skipped, !st.ListingDone, flow.Sent > 0
	if n := len(g.samples); n > 1 && (g.samples[n-1].at-g.samples[n-2].at < sampleStep && g.samples[n-1].at != g.steady || g.samples[n-1].at >= at) {
		g.samples = g.samples[:n-1] // replace the latest sample, to keep one per sampleStep
	}
	worked := st.Done.Bytes - g.keptBytes
	g.samples = append(g.samples, sample{at, Work{st.Done.Objects, worked}, flow, worked - skipped, st.Counts.Recovered})
	for len(g.samples) > 2 && at-g.samples[1].at > maxETASpan {
		g.samples = g.samples[1:]
	}
}

// age returns the time between the first status and the last.
func (g *rateEstimator) age() time.Duration {
	if len(g.samples) == 0 {
		return 0
	}
	return g.samples[len(g.samples)-1].at - g.began
}

// recent returns the progress since the newest sample that is at least span old, or since the first
// sample if there is none.
func (g *rateEstimator) recent(span time.Duration) sample {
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
		flow:   protocol.Flow{Sent: to.flow.Sent - from.flow.Sent, Read: to.flow.Read - from.flow.Read},
		copied: max(0, to.copied-from.copied), recovered: to.recovered - from.recovered,
	}
}

// rate returns the average rate over the last rateSpan.
func (g *rateEstimator) rate() Rate {
	d := g.recent(rateSpan)
	rate := Rate{Bytes: perSecond(d.flow.Sent, d.at), Objects: perSecond(d.done.Objects, d.at)}
	switch latest := g.recent(protocol.MaxWait); {
	case latest.flow.Read > 4*latest.flow.Sent:
		rate.Read = perSecond(d.flow.Read, d.at)
	case !g.sends && d.flow.Read == 0 && d.recovered == 0:
		// Bytes that are copied without passing through a node are server-side copies.
		rate.Bytes = perSecond(d.copied, d.at)
	}
	return rate
}

// timeLeft estimates how long the remaining work in st will take. ok is false in the following
// cases:
//   - The source is still being listed.
//   - Nothing is being transferred, or there is too little data so far.
//   - All work is done, but the pass has not ended yet.
func (g *rateEstimator) timeLeft(st *Status) (left time.Duration, ok bool) {
	if !st.ListingDone || !g.working || st.Guessed && st.Done.Objects == 0 {
		return 0, false
	}
	steady := g.began + g.age() - g.steady
	minSteady := sampleStep
	if g.skipped > 0 {
		minSteady = protocol.MaxWait + sampleStep // skipping happens in bursts
	}
	if steady < minSteady || steady < rateSpan && st.Done.minus(g.before).Share(st.All.minus(g.before)) < minDoneForETA {
		return 0, false
	}
	d := g.recent(min(max(rateSpan, steady/3), maxETASpan, steady))
	// Interrupting an object lowers the completed bytes, but must not lower the estimated speed.
	d.done.Bytes = max(d.done.Bytes, d.flow.Sent)
	// Skipped bytes and server-side copies do not count against the limit. Assume that their
	// proportion stays the same.
	limit := int64(0)
	if d.flow.Sent > 0 {
		limit = int64(min(float64(st.Bandwidth)*float64(d.done.Bytes)/float64(d.flow.Sent), 1<<62))
	}
	return timeLeft(st.All.minus(st.Done), d.done, d.at, limit)
}

func perSecond(n int64, span time.Duration) float64 {
	if span <= 0 {
		return 0
	}
	return float64(n) / span.Seconds()
}

// costOfObject is the per-object overhead, expressed as the bytes that could be transferred in the
// same time. Disks and stores that handle 1,000 small objects per second transfer about 100 MB per
// second, and faster ones have a similar ratio.
const costOfObject = 100_000

// timeOfObject is the per-object overhead expressed as time, under the same assumption as
// costOfObject.
const timeOfObject = time.Millisecond

// A bandwidth limit starts to influence the ETA when its utilization reaches limitWeightFrom, and
// determines the ETA entirely from limitWeightFull on.
const (
	limitWeightFrom = 0.5
	limitWeightFull = 0.9
)

// maxETA caps the ETA, because a longer estimate would be meaningless.
const maxETA = 365 * 24 * time.Hour

// Work is an amount of work, in objects and bytes.
type Work struct{ Objects, Bytes int64 }

// units combines objects and bytes into a single number. With separate rates, one large object
// among many small ones would make the ETA jump between the two estimates.
func (w Work) units() float64 {
	return float64(max(0, w.Bytes)) + costOfObject*float64(max(0, w.Objects))
}

func (w Work) plus(d Work) Work  { return Work{w.Objects + d.Objects, w.Bytes + d.Bytes} }
func (w Work) minus(d Work) Work { return Work{w.Objects - d.Objects, w.Bytes - d.Bytes} }

// Share returns w as a fraction of all. It returns 1 if all is zero.
func (w Work) Share(all Work) float64 {
	if all.units() == 0 {
		return 1
	}
	return w.units() / all.units()
}

// timeLeft estimates how long the remaining work will take, based on the completed work and the
// time that it took. ok is false if any of these is zero. Under a bandwidth limit, in bytes per
// second, the result is at least the time needed to transfer the remaining bytes at that limit,
// regardless of how quickly small objects were copied.
func timeLeft(rest, done Work, in time.Duration, limit int64) (left time.Duration, ok bool) {
	if rest.units() == 0 || done.units() == 0 || in <= 0 {
		return 0, false
	}
	takes := rest.units() / done.units() * float64(in)
	if limit > 0 {
		// When the limit determines the speed, the object count is irrelevant, because objects do
		// not count against the limit. Blend the two estimates, so that the ETA does not jump.
		used := float64(done.Bytes) / in.Seconds() / float64(limit)
		if weight := min((used-limitWeightFrom)/(limitWeightFull-limitWeightFrom), 1); weight > 0 {
			limited := max(float64(rest.Bytes)/float64(done.Bytes)*float64(in), float64(rest.Objects)*float64(timeOfObject))
			takes -= weight * max(takes-limited, 0)
		}
		takes = max(takes, float64(rest.Bytes)/float64(limit)*float64(time.Second))
	}
	return time.Duration(min(takes, float64(maxETA))), true
}
