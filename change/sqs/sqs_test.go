package sqs

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/change"
	"github.com/bucketbrigade/brigade/change/event"
	"github.com/bucketbrigade/brigade/test/feeds/feedtest"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const roundTrip = 50 * time.Millisecond

// model is a queue in simulated time. A message's receipt is its key, and "" is not an event.
// Package test/feeds tests the protocol against moto.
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
			if key == "" {
				body = "hello"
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

func simulate(t *testing.T, test func(*testing.T, *model)) {
	synctest.Test(t, func(t *testing.T) {
		m := &model{t: t, keys: make(chan string, 10000)}
		m.OnFlush = func() { time.Sleep(200 * time.Millisecond) }
		m.Start(t, func(ctx context.Context, sink change.Sink) error {
			return Follow(ctx, m, event.Scope{Bucket: "b", Prefix: "in/"}, sink)
		})
		test(t, m)
	})
}

func TestBacklogIsStoredThenDeletedAndReceiversRest(t *testing.T) {
	simulate(t, func(t *testing.T, m *model) {
		const n = 3000
		m.keys <- ""
		for i := range n {
			m.keys <- "in/" + strconv.Itoa(i)
		}
		start := time.Now()
		r := m.Await("all messages to be deleted", func(r feedtest.Reports) bool {
			if r.CaughtUp > 0 && len(r.Keys) < n {
				t.Fatalf("caught up after %d keys, want %d", len(r.Keys), n)
			}
			return m.deleted.Load() == n+1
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
	for class, limit := range map[store.Class]time.Duration{store.Auth: 3 * time.Second, store.Transient: 35 * time.Second} {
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
