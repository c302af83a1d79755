// Package silence notices servers that keep a command waiting.
package silence

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/tick"
)

const (
	// Threshold is how long a server may be silent before it is reported.
	Threshold = 5 * time.Second
	// checkEvery is the time between two checks. Waits only update counters, so they need no timers.
	checkEvery = 250 * time.Millisecond
	// maxServers limits the memory for a URL list. Further servers are not watched.
	maxServers = 1000
)

// Monitor reports each server once, when it has been waited for during Threshold without any sign of
// life. It is safe for concurrent use.
type Monitor struct {
	report  func(server string)
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup

	mu      sync.Mutex
	servers map[string]*server
}

type server struct {
	waits atomic.Int64 // the calls that are waiting for the server
	heard atomic.Bool  // the server has sent or taken data since the last check

	// Only the checks use the following fields.
	silent   time.Duration
	reported bool
}

// New returns a Monitor that calls report until it is stopped.
func New(report func(server string)) *Monitor {
	m := &Monitor{report: report, servers: map[string]*server{}}
	m.ctx, m.cancel = context.WithCancel(context.Background())
	return m
}

// Stop ends the reports. It may be called more than once, and does nothing if m is nil.
func (m *Monitor) Stop() {
	if m == nil {
		return
	}
	m.mu.Lock()
	m.cancel()
	m.mu.Unlock()
	m.running.Wait()
}

// Await records a wait for the named server, which lasts until done is called.
func (m *Monitor) Await(name string) (done func(responded bool)) {
	s := m.server(name)
	s.waits.Add(1)
	return s.endWait
}

func (s *server) endWait(responded bool) {
	s.waits.Add(-1)
	if responded {
		s.heard.Store(true)
	}
}

func (m *Monitor) server(name string) *server {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.servers[name]; s != nil {
		return s
	}
	if len(m.servers) == 0 && m.ctx.Err() == nil {
		m.running.Go(m.run)
	}
	s := new(server)
	if len(m.servers) < maxServers {
		m.servers[name] = s
	}
	return s
}

func (m *Monitor) run() {
	for {
		if !tick.Sleep(m.ctx, checkEvery) {
			return
		}
		for _, name := range m.check() {
			m.report(name)
		}
	}
}

// check returns the servers that are due to be reported.
func (m *Monitor) check() (due []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, s := range m.servers {
		heard := s.heard.Swap(false)
		if heard {
			s.silent = 0
		} else if s.waits.Load() > 0 {
			s.silent += checkEvery
		}
		if s.silent >= Threshold && !s.reported {
			s.reported = true
			due = append(due, name)
		}
	}
	return due
}
