package breaker

import (
	"sync"
	"time"
)

// warningInterval is the minimum time between two warnings about one server while it has an outage.
const warningInterval = time.Minute

// server is the state that the breakers of one endpoint's buckets share. It keeps the probes and
// the log of a server that is down from growing with the number of its buckets.
type server struct {
	throttle *Throttle

	mu        sync.Mutex
	open      int           // the number of open breakers
	probers   int           // the number of running probers
	warned    time.Time     // when the latest warning was logged
	recovered chan struct{} // closed and replaced when a breaker closes
}

func newServer() *server { return &server{throttle: NewThrottle(), recovered: make(chan struct{})} }

// opened records that a breaker has opened, and reports whether that needs a warning.
func (s *server) opened() (warn bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open++
	if s.open > 1 && time.Since(s.warned) < warningInterval {
		return false
	}
	s.warned = time.Now()
	return true
}

// closed undoes opened. If the bucket has responded, the others are probed at once.
func (s *server) closed(responded bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open--
	if responded {
		close(s.recovered)
		s.recovered = make(chan struct{})
	}
}

func (s *server) countProber(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.probers += n
}

// probeInterval returns the pause between two probes of one open breaker that keeps the server at
// about one probe per MinProbeInterval, and a channel that ends the pause early.
func (s *server) probeInterval() (time.Duration, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return min(time.Duration(s.probers)*MinProbeInterval, maxProbeTimeout), s.recovered
}
