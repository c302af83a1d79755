package store

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
)

// Flights tracks in-flight requests by host, so that they can all be canceled once a host is found
// to be unresponsive. Otherwise each would hold a connection, a buffer and a slot until its own
// timeout.
type Flights struct {
	mu   sync.Mutex
	next uint64
	last string
	cuts map[string]map[uint64]flight // by host and request number

	whole *Flights // see PartOf; nil if the requests are registered here
	sent  atomic.Uint32
}

// flight is a request in flight.
type flight struct {
	owner *Flights
	cut   func()
}

// PartOf makes f register its requests with whole, so that either can cancel them. It must be
// called before f is used.
func (f *Flights) PartOf(whole *Flights) { f.whole = whole }

// Sent records that a request has sent a piece of its body. It may be called on a nil Flights.
func (f *Flights) Sent() {
	if f != nil {
		f.sent.Add(1)
	}
}

// Pieces returns the number of calls to Sent.
func (f *Flights) Pieces() uint32 { return f.sent.Load() }

// FlightsOf returns the Flights in the context's hooks, or nil. Begin may be called on a nil
// Flights.
func FlightsOf(ctx context.Context) *Flights { return hooksOf(ctx).InFlight }

// Begin registers a request to host, with a function that cancels it. The caller must call end when
// the request finishes.
func (f *Flights) Begin(host string, cut func()) (end func()) {
	if f == nil {
		return func() {}
	}
	return cmp.Or(f.whole, f).begin(host, flight{f, cut})
}

func (f *Flights) begin(host string, request flight) (end func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.cuts == nil {
		f.cuts = map[string]map[uint64]flight{}
	}
	if f.cuts[host] == nil {
		f.cuts[host] = map[uint64]flight{}
	}
	f.next++
	f.last = host
	id := f.next
	f.cuts[host][id] = request
	return func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.cuts[host], id)
		if len(f.cuts[host]) == 0 {
			delete(f.cuts, host)
		}
	}
}

// Last returns the host of the most recently started request.
func (f *Flights) Last() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.last
}

// Cut cancels all in-flight requests to host and returns their number.
func (f *Flights) Cut(host string) int {
	f.mu.Lock()
	cuts := make([]func(), 0, len(f.cuts[host]))
	for _, request := range f.cuts[host] {
		cuts = append(cuts, request.cut)
	}
	f.mu.Unlock()
	for _, cut := range cuts {
		cut()
	}
	return len(cuts)
}

// CutOwn cancels the requests that were begun with f itself, at all hosts.
func (f *Flights) CutOwn() {
	var cuts []func()
	whole := cmp.Or(f.whole, f)
	whole.mu.Lock()
	for _, requests := range whole.cuts {
		for _, request := range requests {
			if request.owner == f {
				cuts = append(cuts, request.cut)
			}
		}
	}
	whole.mu.Unlock()
	for _, cut := range cuts {
		cut()
	}
}
