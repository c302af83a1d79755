package throughput

import (
	"time"
	"unsafe"
)

// Counts holds the traffic during one time interval.
type Counts struct {
	Written int64 `json:"w,omitempty"` // bytes sent to the destination, including failed attempts
	Read    int64 `json:"r,omitempty"` // bytes read, including failed attempts
	// objects with a final outcome, such as copied, skipped or failed
	Objects int64 `json:"o,omitempty"`
}

// Plus returns the sum of c and d.
func (c Counts) Plus(d Counts) Counts {
	return Counts{c.Written + d.Written, c.Read + d.Read, c.Objects + d.Objects}
}

// Tier is one resolution at which a series is kept: the length of a step, and the number of steps.
type Tier struct {
	Step  time.Duration
	Steps int
}

// Span returns how far back the tier reaches.
func (t Tier) Span() time.Duration { return t.Step * time.Duration(t.Steps) }

// tiers lists the resolutions of every series, finest first: 10 s for an hour, 1 min for a day, and
// 10 min for two weeks. Each step is a multiple of the previous one.
var tiers = [...]Tier{{10 * time.Second, 360}, {time.Minute, 1440}, {10 * time.Minute, 2016}}

// SeriesBytes is the maximum memory used by the counters of one series.
const SeriesBytes = (360 + 1440 + 2016) * int(unsafe.Sizeof(Counts{}))

// ring is a ring buffer of counts for one tier. Steps are numbered from the Unix epoch, and step n
// is stored at index n modulo the length. The ring grows as needed, because most jobs are young.
type ring struct {
	first int64 // number of the oldest step that was ever used
	last  int64 // number of the newest step; 0 if the ring is empty
	steps []Counts
}

// add adds c to the given step.
func (r *ring) add(t Tier, step int64, c Counts) {
	at := r.slot(t, step)
	*at = at.Plus(c)
}

// slot returns the counts of a step, and clears any steps that were skipped since the newest one. If
// the clock was set back, it returns the existing step. If it was set back beyond the oldest step,
// the ring is reset.
func (r *ring) slot(t Tier, step int64) *Counts {
	if r.steps == nil || step <= r.last-int64(t.Steps) {
		*r = ring{first: step, last: step}
	}
	r.first = min(r.first, step)
	r.grow(t, max(r.last, step)-r.first+1)
	n := int64(len(r.steps))
	for s := max(r.last+1, step-n+1); s <= step; s++ {
		r.steps[s%n] = Counts{}
	}
	r.last = max(r.last, step)
	return &r.steps[step%n]
}

// grow makes room for the given number of steps, up to those of the tier.
func (r *ring) grow(t Tier, span int64) {
	old := int64(len(r.steps))
	if old >= min(span, int64(t.Steps)) {
		return
	}
	n := min(max(span, 2*old), int64(t.Steps))
	steps := make([]Counts, n)
	for s := max(0, r.last-old+1); s <= r.last; s++ {
		steps[s%n] = r.at(s)
	}
	r.steps = steps
}

// at returns the counts of a step, or zero if the step is not in the ring.
func (r *ring) at(step int64) Counts {
	n := int64(len(r.steps))
	if n == 0 || step < 0 || step > r.last || step <= r.last-n {
		return Counts{}
	}
	return r.steps[step%n]
}

// series is the history of one job or endpoint.
type series struct {
	rings [len(tiers)]ring
	used  time.Time // when counts were last added
}

func (s *series) add(now time.Time, c Counts) {
	for i, t := range tiers {
		s.rings[i].add(t, stepNumber(now, t.Step), c)
	}
	s.used = now
}

// stepNumber returns the number of the step that contains the given time. Times before the Unix
// epoch map to step 0.
func stepNumber(at time.Time, step time.Duration) int64 {
	return max(0, at.Unix()/int64(step/time.Second))
}

// read returns the counts for each step of a window.
func (s *series) read(w Window) []Counts {
	sums := make([]Counts, w.Points())
	if w.Tier < 0 || w.Tier >= len(tiers) {
		return sums
	}
	per := int64(w.Step / tiers[w.Tier].Step)
	first := stepNumber(w.From, tiers[w.Tier].Step)
	for i := range sums {
		for k := range per {
			sums[i] = sums[i].Plus(s.rings[w.Tier].at(first + int64(i)*per + k))
		}
	}
	return sums
}
