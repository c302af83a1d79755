package scheduler

import "time"

// costOfObject is what an object costs besides its bytes, as bytes that could be moved meanwhile. Disks and stores that do 1,000 small objects a second
// move about 100 MB a second, and faster ones both alike.
const costOfObject = 100_000

// timeOfObject is what an object takes by the same measure.
const timeOfObject = time.Millisecond

// A limit begins to set the pace where this share of it is used, and does so alone from the second share on.
const (
	limitFelt  = 0.5
	limitBinds = 0.9
)

// longestETA is the longest time that is told: what is further away nobody knows.
const longestETA = 365 * 24 * time.Hour

// Work is an amount of work.
type Work struct{ Objects, Bytes int64 }

// units makes one number of both: with rates of their own, a large object among small ones would have the time left jump between what the objects
// and what the bytes say.
func (w Work) units() float64 {
	return float64(max(0, w.Bytes)) + costOfObject*float64(max(0, w.Objects))
}

func (w Work) less(d Work) Work { return Work{w.Objects - d.Objects, w.Bytes - d.Bytes} }

// Share is which part of all the work this is.
func (w Work) Share(all Work) float64 {
	if all.units() == 0 {
		return 1
	}
	return w.units() / all.units()
}

// timeLeft is how long the rest takes at the pace at which done was done; ok is false where either is nothing. Under a limit of
// bandwidth, in bytes a second, it is no less than the bytes take, however fast the small objects went.
func timeLeft(rest, done Work, in time.Duration, limit int64) (left time.Duration, ok bool) {
	if rest.units() == 0 || done.units() == 0 || in <= 0 {
		return 0, false
	}
	takes := rest.units() / done.units() * float64(in)
	if limit > 0 {
		// A pace that the limit sets says nothing of objects: they do not count against it. The change is gradual, so that the time does not jump.
		used := float64(done.Bytes) / in.Seconds() / float64(limit)
		if weight := min((used-limitFelt)/(limitBinds-limitFelt), 1); weight > 0 {
			limited := max(float64(rest.Bytes)/float64(done.Bytes)*float64(in), float64(rest.Objects)*float64(timeOfObject))
			takes -= weight * max(takes-limited, 0)
		}
		takes = max(takes, float64(rest.Bytes)/float64(limit)*float64(time.Second))
	}
	return time.Duration(min(takes, float64(longestETA))), true
}
