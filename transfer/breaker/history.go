package breaker

import (
	"slices"
	"time"
)

// recentOutages is a ring buffer of the start times of a bucket's outages.
type recentOutages struct {
	count int
	began [16]time.Time
}

func (r *recentOutages) add(began time.Time) {
	r.began[r.count%len(r.began)] = began
	r.count++
}

// History correlates the failures of one operation with outages. An operation that starts an outage
// on every attempt is probably crashing the server, and must not be retried forever.
type History struct {
	Err error // the latest failure

	// the time span of failures not yet attributed to an outage; first is zero if none
	first, last time.Time
	known       int // the number of outages that the endpoints had before those failures
	caused      int // the number of outages that began during an attempt
	met         int // the number of outages that attempts ran into
}

// Failed records an attempt that began at the given time and has just failed.
func (h *History) Failed(began time.Time, err error) {
	h.Err, h.last = err, time.Now()
	if h.first.IsZero() {
		h.first = began
	}
}

// Succeeded records a successful attempt.
func (h *History) Succeeded() { h.first = time.Time{} }

// Caused returns how many outages began during an attempt.
func (h *History) Caused() int { return h.caused }

// Update matches the latest failures with the breakers' outages, and reports whether the number of
// outages that the operation has caused has reached limit. Unexplained failures are kept, because
// an outage is detected some time after its first failure. Late failures from one outage can hide
// the cause of the next, so an operation also reaches the limit if it merely runs into three times
// as many outages.
func (h *History) Update(breakers []*Breaker, limit int) (exceeded bool) {
	count, during := 0, false
	for _, b := range breakers {
		b.mu.Lock()
		count += b.outages.count
		during = during || !h.first.IsZero() && slices.ContainsFunc(b.outages.began[:], h.spans)
		b.mu.Unlock()
	}
	met := !h.first.IsZero() && count != h.known
	h.known = count
	if !met {
		return false
	}
	if during {
		h.caused++
	}
	h.met++
	h.first = time.Time{}
	return h.Caused() >= limit || h.met >= 3*limit
}

func (h *History) spans(t time.Time) bool { return !t.Before(h.first) && !t.After(h.last) }
