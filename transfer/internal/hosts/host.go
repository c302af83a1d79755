package hosts

import (
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/hostlimit"
)

const (
	// lead is how long before its first request may be sent that a key starts. It covers the lookup at
	// the destination.
	lead = 100 * time.Millisecond
	// maxLateness is how much of a timer's delay the following requests make up for.
	maxLateness = 5 * time.Millisecond
	// maxStalled is the number of a host's keys that may wait for something else before it starts no more.
	maxStalled = 64
)

// host is the state of one server. It is guarded by Gate.mu.
type host struct {
	name    string
	limited bool            // the job has a limit for the host
	whole   hostlimit.Share // the limits for the whole cluster
	share   hostlimit.Share // this node's portion of whole

	seats    []*Seat    // the seats that wait to start, in order; may include some that no longer do
	queued   int        // the number of seats that wait to start
	requests []*request // the requests of running seats that wait for this host, in order

	active      int // the running seats whose URL names this host
	unsent      int // the active seats that have sent no request yet
	stalled     int // the active seats that wait for another host, or for a failure to end
	connections int // the seats that are connected to this host, possibly after a redirect

	next     time.Time // the earliest time for the next request
	throttle throttle
	timer    *time.Timer // calls Gate.update; may be nil

	served time.Duration // the total time for which its seats have run
	rank   int64         // higher if a seat has left more recently; negative if none has
	index  int           // the position in Gate.ready, or -1
}

// first returns the first seat that is still queued. There must be one.
func (h *host) first() *Seat {
	for h.seats[0].state != queued {
		h.seats[0], h.seats = nil, h.seats[1:]
	}
	return h.seats[0]
}

// nextSeat returns the seat that should start next. There must be one. If the host is failing, the last key
// that may wait for it comes from the far end of the queue, because it is the best test of the whole host.
func (h *host) nextSeat() *Seat {
	if h.stalled < maxStalled-1 {
		return h.first()
	}
	for h.seats[len(h.seats)-1].state != queued {
		h.seats = h.seats[:len(h.seats)-1]
	}
	return h.seats[len(h.seats)-1]
}

// hasConnection reports whether another seat may connect.
func (h *host) hasConnection() bool {
	return h.whole.Connections == 0 || h.connections < h.share.Connections
}

// hasRate reports whether this node may send any requests.
func (h *host) hasRate() bool { return h.whole.Rate == 0 || h.share.Rate > 0 }

// interval returns the minimum time between two requests.
func (h *host) interval() time.Duration {
	if h.whole.Rate == 0 || h.share.Rate == 0 {
		return h.throttle.interval
	}
	return max(h.throttle.interval, time.Duration(float64(time.Second)/h.share.Rate))
}

// timeToStart returns how long the host's next seat must wait. possible is false if time is not enough.
func (h *host) timeToStart(now time.Time) (wait time.Duration, possible bool) {
	switch {
	case h.queued == 0:
		return 0, false
	case len(h.requests) > 0: // The keys that have started go first.
		return 0, false
	case h.stalled >= maxStalled:
		return 0, false
	case !h.hasConnection(), !h.hasRate():
		return 0, false
	}
	promised := time.Duration(h.unsent) * h.interval()
	if promised > lead {
		return 0, false
	}
	return h.next.Add(promised - lead).Sub(now), true
}

// send records a request.
func (h *host) send(now time.Time) {
	if now.Sub(h.next) > maxLateness {
		h.next = now
	}
	h.next = h.next.Add(h.interval())
}

// inUse reports whether any key needs the host, or a recent request still counts toward its rate.
func (h *host) inUse(now time.Time) bool {
	keys := h.queued + h.active + h.connections + len(h.requests)
	return keys > 0 || h.next.After(now)
}
