package sqs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/internal/change"
	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const roundTrip = 50 * time.Millisecond

// model is a queue in simulated time. A message's receipt is its key. A key that starts with "{" is
// sent as the body. Package test/feeds tests the protocol against moto.
type model struct {
	feedtest.Sink
	t                 *testing.T
	keys              chan string
	failure           atomic.Pointer[store.Error]
	receives, deleted atomic.Int64
}

func (m *model) Receive(ctx context.Context, limit int, wait time.Duration) (bodies, receipts []string, err error) {
	m.receives.Add(1)
	time.Sleep(roundTrip)
	if err := m.failure.Load(); err != nil {
		return nil, nil, err
	}
	for ; len(bodies) < limit; wait = time.Microsecond {
		select {
		case key := <-m.keys:
			body := `{"Records":[{"s3":{"bucket":{"name":"b"},"object":{"key":"` + key + `"}}}]}`
			if strings.HasPrefix(key, "{") {
				body = key
			}
			bodies, receipts = append(bodies, body), append(receipts, key)
		case <-time.After(wait):
			return bodies, receipts, ctx.Err()
		}
	}
	return bodies, receipts, nil
}

func (m *model) Delete(_ context.Context, receipts []string) error {
	r := m.Reports()
	for _, receipt := range receipts {
		if strings.HasPrefix(receipt, "{") {
			m.t.Errorf("message %s was deleted, but is not an event", receipt)
		}
		if key, ours := strings.CutPrefix(receipt, "in/"); ours && !slices.Contains(r.Keys[:r.Flushed], key) {
			m.t.Errorf("message %s was deleted before its key was stored", receipt)
		}
	}
	if len(receipts) > 10 {
		m.t.Errorf("Delete() got %d receipts, want at most 10", len(receipts))
	}
	time.Sleep(roundTrip)
	m.deleted.Add(int64(len(receipts)))
	return nil
}

func (m *model) awaitDeleted(n int64) {
	m.t.Helper()
	m.Await("a deleted event", func(feedtest.Reports) bool { return m.deleted.Load() == n })
}

func simulate(t *testing.T, test func(*testing.T, *model)) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{t: t, keys: make(chan string, 10000)}
		m.OnFlush = func() { time.Sleep(200 * time.Millisecond) }
		m.Start(t, func(ctx context.Context, sink change.Sink) error {
			return Follow(ctx, m, change.Scope{Bucket: "b", Prefix: "in/"}, sink)
		})
		test(t, m)
	})
}

func TestBacklogIsStoredThenDeletedAndReceiversRest(t *testing.T) {
	simulate(t, func(t *testing.T, m *model) {
		const n = 3000
		m.keys <- "{}"
		for i := range n {
			m.keys <- "in/" + strconv.Itoa(i)
		}
		start := time.Now()
		r := m.Await("all messages to be deleted", func(r feedtest.Reports) bool {
			if r.CaughtUp > 0 && len(r.Keys) < n {
				t.Fatalf("caught up after %d keys, want %d", len(r.Keys), n)
			}
			return m.deleted.Load() == n
		})
		if took := time.Since(start); took > 4*time.Second || r.Dropped != 1 {
			t.Errorf("%d messages took %v with %d dropped, want at most 4s and 1", n, took, r.Dropped)
		}
		m.AwaitCaughtUp()
		m.receives.Store(0)
		time.Sleep(time.Minute)
		if got := m.receives.Load(); got > 31 {
			t.Errorf("an idle minute took %d requests, want at most 31", got)
		}
	})
}

func TestOtherPrefixesDoNotPreventCatchingUp(t *testing.T) {
	simulate(t, func(_ *testing.T, m *model) {
		m.Await("CaughtUp", func(r feedtest.Reports) bool {
			m.keys <- "out/k"
			return r.CaughtUp > 0
		})
	})
}

func TestOnlyLastingFailuresEndTheSubscription(t *testing.T) {
	for class, limit := range map[store.Class]time.Duration{store.Auth: 3 * time.Second, store.Transient: 40 * time.Second} {
		simulate(t, func(t *testing.T, m *model) {
			m.failure.Store(&store.Error{Class: store.Transient})
			time.Sleep(5 * time.Second)
			if r := m.Reports(); r.Kind != "" || r.CaughtUp > 0 {
				t.Errorf("Follow() reported %+v during an outage, want nothing", r)
			}
			m.failure.Store(nil)
			m.AwaitLive()
			failure, start := &store.Error{Class: class}, time.Now()
			m.failure.Store(failure)
			if err := m.AwaitError(); !errors.Is(err, failure) || time.Since(start) > limit {
				t.Errorf("Follow() = %v after %v, want the %s error within %v", err, time.Since(start), class, limit)
			}
		})
	}
}

func TestThrottlingKeepsTheSubscription(t *testing.T) {
	simulate(t, func(_ *testing.T, m *model) {
		m.AwaitLive()
		m.failure.Store(&store.Error{Class: store.Throttled})
		time.Sleep(2 * time.Minute)
		m.failure.Store(nil)
		m.keys <- "in/k"
		m.awaitDeleted(1)
	})
}

func TestWrongQueueIsLeftAlone(t *testing.T) {
	for _, format := range []string{`{"order":%d}`, `{"Records":[{"order":%d}]}`, `{"events":[],"order":%d}`} {
		simulate(t, func(t *testing.T, m *model) {
			for i := range 1000 {
				m.keys <- fmt.Sprintf(format, i)
			}
			time.Sleep(time.Hour)
			if r := m.Reports(); r.Kind != "" || r.Advice != adviceForeign || m.receives.Load() > 5 {
				t.Errorf("%s: Follow() reported %+v after %d requests, want advice, no subscription and at most 5", format, r, m.receives.Load())
			}
		})
	}
}

func TestStrayMessageOpensOneGap(t *testing.T) {
	for _, quiet := range []time.Duration{5 * time.Second, time.Minute} {
		simulate(t, func(t *testing.T, m *model) {
			m.keys <- "{stray"
			time.Sleep(quiet)
			m.keys <- "in/k"
			if quiet > probeTime {
				time.Sleep(minPause)
			}
			m.awaitDeleted(1)
			for range 3 * maxForeign {
				m.keys <- "{stray"
				time.Sleep(time.Minute)
			}
			m.keys <- "in/later"
			m.awaitDeleted(2)
			if r := m.AwaitCaughtUp(); r.Kind == "" || len(r.Gaps) != 1 || r.Dropped != 1 {
				t.Errorf("Follow() reported %+v, want a subscription, one gap and one dropped message", r)
			}
		})
	}
}

func TestQueueThatStopsDeliveringEventsIsSuspect(t *testing.T) {
	simulate(t, func(t *testing.T, m *model) {
		m.keys <- "in/k"
		m.awaitDeleted(1)
		for i := range maxForeign + 1 {
			if r := m.AwaitCaughtUp(); r.Advice != "" {
				t.Fatalf("advice after %d foreign messages = %q, want none", i, r.Advice)
			}
			m.keys <- "{" + strconv.Itoa(i)
		}
		m.Await("advice", func(r feedtest.Reports) bool { return r.Advice != "" })
	})
}
