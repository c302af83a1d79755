// Package sites serves the hosts of a URL list on loopback ports, and measures the load on each.
package sites

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"
)

// Site responds to each request with the path, after a delay.
type Site struct {
	URL  string
	Host string // HOST:PORT

	mu          sync.Mutex
	delay       time.Duration
	inFlight    int
	maxInFlight int
	downloads   int
	arrivals    []time.Time
}

// Start returns a site that stops when the test ends.
func Start(t testing.TB, delay time.Duration) *Site {
	t.Helper()
	s := &Site{delay: delay}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	s.URL, s.Host = server.URL, strings.TrimPrefix(server.URL, "http://")
	return s
}

// ServeHTTP implements http.Handler.
func (s *Site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	s.inFlight++
	s.maxInFlight, s.arrivals = max(s.maxInFlight, s.inFlight), append(s.arrivals, time.Now())
	if r.Header.Get("Range") == "" {
		s.downloads++
	}
	delay := s.delay
	s.mu.Unlock()
	time.Sleep(delay)
	s.mu.Lock()
	s.inFlight-- // The client may send its next request as soon as it has the response.
	s.mu.Unlock()
	w.Header().Set("ETag", `"1"`)
	http.ServeContent(w, r, "", time.Unix(1e9, 0), strings.NewReader(r.URL.Path))
}

// SetDelay changes the delay of the following requests.
func (s *Site) SetDelay(delay time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.delay = delay
}

// Line returns the line of a URL list for object i. Its key is also its content, after a slash.
func (s *Site) Line(i int) string { return fmt.Sprintf("%s/%06d", s.URL, i) }

// Requests returns the number of requests that have arrived.
func (s *Site) Requests() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.arrivals)
}

// Downloads is like Requests, without those for a range.
func (s *Site) Downloads() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.downloads
}

// MaxInFlight returns the highest number of requests that were in flight at once.
func (s *Site) MaxInFlight() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.maxInFlight
}

// RateSince returns the mean number of requests per second, from began until the last one arrived.
func (s *Site) RateSince(began time.Time) float64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return float64(len(s.arrivals)) / s.arrivals[len(s.arrivals)-1].Sub(began).Seconds()
}
