package schedule

import (
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

const (
	// objectWeight is the cost of an object's requests, expressed as an equivalent number of bytes.
	objectWeight = 256 << 10
	// shortPass is the duration up to which a pass is considered short enough to have converged.
	shortPass = time.Minute
)

// Forecast estimates the duration of a pass that starts at the given time. The estimate is the time
// to list the source and destination, plus the time to copy the changes since the last pass, both
// derived from earlier passes. ok is false until two passes have completed, because the first one
// does not show how fast the source changes.
func Forecast(job *fsm.Job, begin time.Time) (long time.Duration, ok bool) {
	last, ok := job.LastPass()
	if !ok || len(job.Past) == 0 {
		return 0, false
	}
	return forecast(append(job.Past[:len(job.Past):len(job.Past)], last), begin.UnixNano())
}

// Settles reports whether the job's passes have converged, given the end time of the current pass.
// They have converged if the next pass is expected to be either short, or not much shorter than
// this one.
func Settles(job *fsm.Job, end time.Time) bool {
	if len(job.Past) == 0 {
		return false
	}
	last := fsm.PastPass{Started: job.Started, Ended: end.UnixNano(), Copied: job.Counts.Copied, Bytes: job.Counts.BytesCopied}
	all := slices.Concat(job.Past, []fsm.PastPass{last})
	next, ok := forecast(all, last.Ended)
	took := time.Duration(last.Ended - last.Started)
	// Passes get shorter only while the interval in which changes accumulate keeps shrinking. Once
	// it stops shrinking, they have converged, regardless of the forecast.
	return ok && (next <= shortPass || next >= took*3/4 || took >= time.Duration(last.Started-all[len(all)-2].Started)*3/4)
}

// forecast extrapolates from the amount that the last pass copied, which accumulated since the
// start of the pass before it.
func forecast(all []fsm.PastPass, begin int64) (time.Duration, bool) {
	last, before := all[len(all)-1], all[len(all)-2]
	gap, next := float64(last.Started-before.Started), float64(begin-last.Started)
	if gap < 0 || next < 0 { // The clock was set back.
		return 0, false
	}
	base, slope := fit(all)
	return time.Duration(base + slope*weight(last)*next/max(gap, 1)), true
}

func weight(p fsm.PastPass) float64 { return float64(p.Bytes) + objectWeight*float64(p.Copied) }

// fit returns the duration of a pass with nothing to copy, and the additional time per byte, from a
// least-squares fit. It minimizes relative errors, because the long first pass would otherwise
// outweigh the short ones.
func fit(all []fsm.PastPass) (base, slope float64) {
	var uu, uv, vv, u, v float64
	for _, p := range all {
		took := max(float64(p.Ended-p.Started), 1)
		x, y := 1/took, weight(p)/took
		uu, uv, vv, u, v = uu+x*x, uv+x*y, vv+y*y, u+x, v+y
	}
	if vv == 0 {
		return u / uu, 0
	}
	if det := uu*vv - uv*uv; det > 1e-9*uu*vv {
		base, slope = (u*vv-v*uv)/det, (v*uu-u*uv)/det
	}
	switch {
	case slope < 0:
		return u / uu, 0
	case base <= 0:
		return 0, v / vv
	}
	return base, slope
}
