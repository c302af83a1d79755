//go:build linux

package slowfs

import (
	"sync"
	"time"
)

// Stats describes the calls of a period.
type Stats struct {
	Calls       map[string]int // by operation, such as "lookup" or "rename"
	MaxInFlight int
}

// Total returns the number of all calls.
func (s Stats) Total() (total int) {
	for _, n := range s.Calls {
		total += n
	}
	return total
}

// meter delays, limits and counts calls.
type meter struct {
	slots chan struct{} // holds a value for each call in flight; nil if there is no limit

	mu       sync.Mutex
	delay    time.Duration
	inFlight int
	stats    Stats
}

func newMeter(delay time.Duration, slots int) *meter {
	m := &meter{delay: delay, stats: Stats{Calls: map[string]int{}}}
	if slots > 0 {
		m.slots = make(chan struct{}, slots)
	}
	return m
}

// roundTrip waits for a slot, and then for the delay of one call.
func (m *meter) roundTrip(operation string) {
	if m.slots != nil {
		m.slots <- struct{}{}
		defer func() { <-m.slots }()
	}
	m.mu.Lock()
	delay := m.delay
	m.inFlight++
	m.stats.Calls[operation]++
	m.stats.MaxInFlight = max(m.stats.MaxInFlight, m.inFlight)
	m.mu.Unlock()

	time.Sleep(delay)

	m.mu.Lock()
	m.inFlight--
	m.mu.Unlock()
}

func (m *meter) setDelay(delay time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.delay = delay
}

// take returns the statistics and starts a new period.
func (m *meter) take() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	taken := m.stats
	m.stats = Stats{Calls: map[string]int{}}
	return taken
}
