package hosts

import (
	"slices"
	"time"
)

type seatState int

const (
	queued seatState = iota
	running
	left // the seat has been withdrawn, or has ended
)

// Seat is one key's place at the gate. A nil Seat limits nothing, and its methods other than Request
// and Answered may be called.
type Seat struct {
	gate  *Gate
	queue *Queue
	start func(Room)

	// The following fields are guarded by Gate.mu.
	state      seatState
	origin     *host // the host in the key's URL; nil if the seat was never queued
	connected  *host // the host of the seat's connection; nil if it has none
	began      time.Time
	rejections rejections
	unsent     bool // counted in origin.unsent
	stalls     int  // the seat is counted in origin.stalled while this is above 0
	limited    bool // the seat has been connected to a host with a limit on connections
}

// request is a request that waits for its host.
type request struct {
	seat    *Seat
	allowed chan struct{}
}

// Request asks to send a request to the host with the given hostlimit.Name. If allowed is nil, it may be
// sent at once. Otherwise the caller must wait until allowed is closed, or else call cancel.
func (s *Seat) Request(name string) (allowed <-chan struct{}, cancel func()) {
	g := s.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	h, now := g.host(name), time.Now()
	if s.connected != h {
		s.disconnect()
	}
	s.markSent()
	if len(h.requests) == 0 && s.maySend(h, now) {
		s.send(h, now)
		g.update(h)
		return nil, nil
	}
	r := &request{s, make(chan struct{})}
	h.requests = append(h.requests, r)
	s.stall(1)
	g.update(h)
	return r.allowed, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		if i := slices.Index(h.requests, r); i >= 0 {
			h.requests = slices.Delete(h.requests, i, i+1)
			s.stall(-1)
			g.update(h)
		}
	}
}

// serveRequests lets the requests go that the host's limits allow.
func (g *Gate) serveRequests(h *host, now time.Time) {
	for len(h.requests) > 0 && !h.next.After(now) {
		i := slices.IndexFunc(h.requests, func(r *request) bool { return r.seat.maySend(h, now) })
		if i < 0 {
			return
		}
		r := h.requests[i]
		h.requests = slices.Delete(h.requests, i, i+1)
		r.seat.send(h, now)
		r.seat.stall(-1)
		close(r.allowed)
	}
}

func (s *Seat) maySend(h *host, now time.Time) bool {
	hasConnection := s.connected == h || h.hasConnection()
	return hasConnection && h.hasRate() && !h.next.After(now)
}

func (s *Seat) send(h *host, now time.Time) {
	h.send(now)
	s.limited = s.limited || h.whole.Connections > 0
	if s.connected != h {
		h.connections++
		s.disconnect() // Another part of the object may have connected meanwhile.
		s.connected = h
	}
}

// Answered reports the response of a host to a request that was sent at the given time.
func (s *Seat) Answered(name string, sent time.Time, status int, retryAfter time.Duration) {
	g := s.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	h, now := g.host(name), time.Now()
	pause := h.throttle.record(&s.rejections, sent, now, status, retryAfter)
	if pause > 0 && now.Add(pause).After(h.next) {
		h.next = now.Add(pause)
		g.update(h)
	}
}

// HasOneConnection reports whether the key must not send requests in parallel.
func (s *Seat) HasOneConnection() bool {
	if s == nil {
		return false
	}
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	return s.limited
}

// Disconnect gives up the seat's connection until its next request. No response may be open, unless
// waiting for other keys could otherwise never end.
func (s *Seat) Disconnect() {
	if s == nil {
		return
	}
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	s.disconnect()
}

// Stall records that the key waits for a failure to end, until Resume is called. Its host then leaves
// further keys in the queue.
func (s *Seat) Stall() { s.addStalls(1) }

// Resume undoes Stall.
func (s *Seat) Resume() { s.addStalls(-1) }

func (s *Seat) addStalls(n int) {
	if s == nil {
		return
	}
	s.gate.mu.Lock()
	defer s.gate.mu.Unlock()
	s.stall(n)
}

// Leave ends a seat that is running. Calling it again only gives up a new connection.
func (s *Seat) Leave() {
	if s == nil {
		return
	}
	g := s.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	s.markSent()
	s.stall(-s.stalls)
	h := s.origin
	if h != nil {
		g.sequence++
		h.active--
		h.served, h.rank = h.served+time.Since(s.began), g.sequence
	}
	s.state, s.origin = left, nil
	connected := s.connected
	s.disconnect()
	if h != nil && h != connected {
		g.update(h)
	}
}

func (s *Seat) disconnect() {
	if h := s.connected; h != nil {
		s.connected = nil
		h.connections--
		s.gate.update(h)
	}
}

func (s *Seat) markSent() {
	if s.unsent {
		s.unsent = false
		s.origin.unsent--
		if s.origin != s.connected {
			s.gate.update(s.origin)
		}
	}
}

func (s *Seat) stall(n int) {
	was := s.stalls > 0
	s.stalls = max(s.stalls+n, 0)
	h := s.origin
	if h == nil || was == (s.stalls > 0) {
		return
	}
	if was {
		h.stalled--
	} else {
		h.stalled++
	}
	s.gate.update(h)
}
