package limit

import (
	"context"
	"sync"
	"time"
)

// An object or part that is buffered in memory reserves its bandwidth in advance and is then
// transferred at full speed. The stores therefore see a steady rate only if such reservations do
// not pile up.
const (
	// lateAfter is how much longer than its predecessor an object may take before it is considered
	// late.
	lateAfter = 250 * time.Millisecond
	// lateCount is the number of consecutive late objects that pauses new reservations. A single
	// hanging request does not indicate a problem with the store.
	lateCount = 2
	// firstTrial is the delay before one more object is admitted anyway, in case only the requests
	// in flight are hanging. Each further trial waits as long as all earlier ones together.
	firstTrial = 5 * time.Second
)

// Route is a pair of endpoints. A job has several routes if its buckets have separate endpoints.
type Route struct{ Source, Destination string }

// wholeObjects tracks the objects and parts on one route that reserve their bandwidth in advance.
type wholeObjects struct {
	turn chan struct{} // allows one caller of awaitStore at a time

	mu     sync.Mutex
	begun  int           // the number of objects started since the last one finished
	since  time.Time     // when the first of those objects started
	latest time.Time     // when the last of those objects started
	took   time.Duration // the duration of the last object that finished
	ended  chan struct{} // closed when the next object finishes; nil if there is no waiter
}

// TakeWhole waits until an object of n bytes may be transferred in one burst. Late objects delay
// only their own route. The caller must call end when the transfer has finished or failed.
func (l *Limiter) TakeWhole(ctx context.Context, lease Lease, route Route, n int64) (end func(), err error) {
	if !l.Limited() {
		return func() {}, nil
	}
	objects := l.objectsOn(route)
	if err := l.awaitWholeTurn(ctx, lease, objects.turn); err != nil {
		return nil, err
	}
	defer func() { <-objects.turn }()
	if err := objects.awaitStore(ctx); err != nil {
		return nil, err
	}
	if err := l.awaitWholeTurn(ctx, lease, l.wholeTurn); err != nil {
		return nil, err
	}
	defer func() { <-l.wholeTurn }()
	if err := l.Take(ctx, lease, n); err != nil {
		return nil, err
	}
	return objects.begin(), nil
}

// objectsOn returns the tracker for a route, and creates it if necessary.
func (l *Limiter) objectsOn(route Route) *wholeObjects {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.routes[route] == nil {
		l.routes[route] = &wholeObjects{turn: make(chan struct{}, 1)}
	}
	return l.routes[route]
}

// awaitWholeTurn waits for a turn to reserve bandwidth. It reports progress to the lease while
// the wait is caused by the limit, but not while it is caused by a hanging store.
func (l *Limiter) awaitWholeTurn(ctx context.Context, lease Lease, turn chan<- struct{}) error {
	alive := time.NewTicker(HeartbeatInterval)
	defer alive.Stop()
	for {
		select {
		case turn <- struct{}{}:
			return nil
		case <-alive.C:
			if l.Awaited() != nil {
				ReportProgress(lease, 1)
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// awaitStore waits while the objects in flight are late. Otherwise everything reserved during a
// stall would reach the store in one burst afterward.
func (w *wholeObjects) awaitStore(ctx context.Context) error {
	w.mu.Lock()
	age := time.Since(w.since)
	if w.begun < lateCount || age < w.took+lateAfter {
		w.mu.Unlock()
		return nil
	}
	ended, trial := make(chan struct{}), time.NewTimer(max(w.took+firstTrial-age, w.latest.Sub(w.since)-time.Since(w.latest)))
	defer trial.Stop()
	w.ended = ended
	w.mu.Unlock()
	select {
	case <-ended:
	case <-trial.C:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// begin records the start of an object whose bandwidth has been reserved.
func (w *wholeObjects) begin() (end func()) {
	began := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.begun++; w.begun == 1 {
		w.since = began
	}
	w.latest = began
	return func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.begun, w.took = 0, time.Since(began)
		if w.ended != nil {
			close(w.ended)
			w.ended = nil
		}
	}
}
