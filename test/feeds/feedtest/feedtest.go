// Package feedtest runs a feed in a test, and records its reports.
package feedtest

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/internal/change"
)

// Reports holds everything that a feed has reported.
type Reports struct {
	Kind, Detail, Advice string
	Incomplete           string // the advice of Checker.Incomplete
	Doubt                string // the result of the latest check
	Err                  error  // the feed's result; nil while it runs
	Gaps                 []string
	Dropped              int64
	CaughtUp             int      // number of calls
	Flushed              int      // number of Keys that were followed by a completed Flush
	Keys                 []string // KEY or BUCKET/KEY, in order of arrival
}

// Sink implements change.Sink and change.Checker.
type Sink struct {
	// OnAdd and OnFlush are optional hooks that may block.
	OnAdd, OnFlush func()

	t       testing.TB
	mu      sync.Mutex
	reports Reports
	checks  chan chan struct{} // each request for a check is closed when it is done
}

// Start runs a feed until the test ends, and returns s.
func (s *Sink) Start(t testing.TB, follow func(context.Context, change.Sink) error) *Sink {
	s.t, s.checks = t, make(chan chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		err := follow(t.Context(), s)
		s.update(func(r *Reports) { r.Err = err })
	})
	t.Cleanup(running.Wait)
	return s
}

func (s *Sink) update(apply func(*Reports)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	apply(&s.reports)
}

// Reports returns the reports so far, whose slices must not be modified.
func (s *Sink) Reports() (now Reports) {
	s.update(func(r *Reports) { now = *r })
	return now
}

// Await waits until the reports satisfy a condition, and returns them.
func (s *Sink) Await(want string, done func(Reports) bool) Reports {
	s.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		r := s.Reports()
		if done(r) {
			return r
		}
		if r.Err != nil || time.Now().After(deadline) {
			r.Keys = r.Keys[:min(len(r.Keys), 50)]
			s.t.Fatalf("the feed reported %+v, want %s", r, want)
		}
	}
}

// AwaitLive waits for the subscription.
func (s *Sink) AwaitLive() Reports {
	s.t.Helper()
	return s.Await("a subscription", func(r Reports) bool { return r.Kind != "" })
}

// AwaitCaughtUp waits for the next call of CaughtUp.
func (s *Sink) AwaitCaughtUp() Reports {
	s.t.Helper()
	before := s.Reports().CaughtUp
	return s.Await("CaughtUp", func(r Reports) bool { return r.CaughtUp > before })
}

// AwaitError waits until the feed ends.
func (s *Sink) AwaitError() error {
	s.t.Helper()
	return s.Await("an error", func(r Reports) bool { return r.Err != nil }).Err
}

// Take waits for some keys. It then returns and forgets all keys so far.
func (s *Sink) Take(keys ...string) (all []string) {
	s.t.Helper()
	for _, key := range keys {
		s.Await("the key "+key, func(r Reports) bool { return slices.Contains(r.Keys, key) })
	}
	s.update(func(r *Reports) { all, r.Keys = r.Keys, nil })
	return all
}

// TakeOnly is like Take, but fails the test if there are other keys.
func (s *Sink) TakeOnly(keys ...string) {
	s.t.Helper()
	for _, key := range s.Take(keys...) {
		if !slices.Contains(keys, key) {
			s.t.Errorf("the feed reported %q, want only %q", key, keys)
		}
	}
}

// Subscribed implements change.Sink.
func (s *Sink) Subscribed(kind, detail string) {
	s.update(func(r *Reports) { r.Kind, r.Detail = kind, detail })
}

// Unavailable implements change.Sink.
func (s *Sink) Unavailable(advice string) { s.update(func(r *Reports) { r.Advice = advice }) }

// Incomplete implements change.Checker.
func (s *Sink) Incomplete(kind, advice string) {
	s.update(func(r *Reports) { r.Kind, r.Incomplete = kind, advice })
}

// AwaitCheck implements change.Checker.
func (s *Sink) AwaitCheck(ctx context.Context, timeout time.Duration) (done func(doubt string)) {
	select {
	case request := <-s.checks:
		return func(doubt string) {
			s.update(func(r *Reports) { r.Doubt = doubt })
			close(request)
		}
	case <-time.After(timeout):
	case <-ctx.Done():
	}
	return nil
}

// Check has the feed check its source as for a cutover, and returns the reports after that.
func (s *Sink) Check() Reports {
	request := make(chan struct{})
	s.checks <- request
	<-request
	return s.Reports()
}

// CaughtUp implements change.Sink.
func (s *Sink) CaughtUp() { s.update(func(r *Reports) { r.CaughtUp++ }) }

// Gap implements change.Sink.
func (s *Sink) Gap(reason string) { s.update(func(r *Reports) { r.Gaps = append(r.Gaps, reason) }) }

// Dropped implements change.Sink.
func (s *Sink) Dropped(n int64) { s.update(func(r *Reports) { r.Dropped += n }) }

// Add implements change.Sink.
func (s *Sink) Add(ctx context.Context, changes ...change.Change) error {
	if s.OnAdd != nil {
		s.OnAdd()
	}
	for _, c := range changes {
		if c.Bucket != "" {
			c.Key = c.Bucket + "/" + c.Key
		}
		s.update(func(r *Reports) { r.Keys = append(r.Keys, c.Key) })
	}
	return ctx.Err()
}

// Flush implements change.Sink.
func (s *Sink) Flush(ctx context.Context) error {
	added := len(s.Reports().Keys)
	if s.OnFlush != nil {
		s.OnFlush()
	}
	s.update(func(r *Reports) { r.Flushed = added })
	return ctx.Err()
}
