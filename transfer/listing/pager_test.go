package listing

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// tiring is a listing of one key that costs many requests: every request but the last fails, and most of them with progress.
type tiring struct {
	store.Source
	requests, advanced, stuckAt int64
	lists                       int
}

func (t *tiring) Abilities() store.Capabilities { return store.Capabilities{Order: store.OrderBytes} }

func (t *tiring) List(store.ListOptions) store.Lister {
	t.lists++
	return t
}

func (t *tiring) Next(context.Context) ([]store.Object, error) {
	t.requests++
	switch {
	case t.advanced == t.stuckAt:
	case t.advanced < 50:
		t.advanced++
	case t.advanced == 50:
		t.advanced++
		return []store.Object{{Key: "k"}}, nil
	default:
		return nil, io.EOF
	}
	return nil, &store.Error{Op: "list", Class: store.Throttled, Err: errors.New("too many requests")}
}

func (t *tiring) Close() error    { return nil }
func (t *tiring) Resumes() bool   { return true }
func (t *tiring) Advanced() int64 { return t.advanced }

// TestListingsThatAdvanceAreNotGivenUp: failures with progress between them are no reason to give a listing up, others are.
func TestListingsThatAdvanceAreNotGivenUp(t *testing.T) {
	for name, c := range map[string]struct {
		stuckAt int64
		class   store.Class
	}{"advancing": {-1, ""}, "stuck": {20, store.Throttled}} {
		t.Run(name, func(t *testing.T) {
			s := &tiring{stuckAt: c.stuckAt}
			now := time.Unix(0, 0)
			cfg := request.Config{
				Meter: new(request.Meter), Now: func() time.Time { return now }, Jitter: func() float64 { return 0.5 },
				Sleep: func(_ context.Context, d time.Duration) error { now = now.Add(d); return nil },
			}
			client := request.NewClient(cfg, request.Job{Source: request.Side{Store: s}}, request.NoLease{}).WithThrottleTimeout(-1)
			p := NewPager(client.Source(), store.ListOptions{})
			o, err := p.Peek(t.Context())
			if store.ClassOf(err) != c.class || c.class == "" && (o == nil || o.Key != "k") || s.lists != 1 {
				t.Errorf("%v, %v after %d requests of %d listings; want class %q of one listing", o, err, s.requests, s.lists, c.class)
			}
			if c.class != "" && s.requests > c.stuckAt+2*request.MaxAttempts {
				t.Errorf("got %d requests, want at most %d", s.requests, c.stuckAt+2*request.MaxAttempts)
			}
		})
	}
}

// slowWalk is a file system whose first page takes ten minutes, during which it may make progress.
type slowWalk struct {
	tiring
	moves bool
	steps *atomic.Int64
}

func (w *slowWalk) List(opts store.ListOptions) store.Lister {
	w.steps = opts.Steps
	return w
}

func (w *slowWalk) Next(context.Context) ([]store.Object, error) {
	for range 600 {
		time.Sleep(time.Second)
		if w.moves {
			w.steps.Add(1)
		}
	}
	return nil, io.EOF
}

type movedLease struct {
	request.NoLease
	moved atomic.Int64
}

func (l *movedLease) Moved(n int64) { l.moved.Add(n) }

func TestOnlyAWalkThatMovesKeepsItsTaskAlive(t *testing.T) {
	for _, moves := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			lease, job := new(movedLease), request.Job{Source: request.Side{Store: &slowWalk{moves: moves}, Endpoint: "file"}}
			client := request.NewClient(request.Config{Meter: new(request.Meter), Now: time.Now}, job, lease)
			if _, err := NewPager(client.Source(), store.ListOptions{}).Peek(t.Context()); err != nil {
				t.Fatal(err)
			}
			if got := lease.moved.Load(); got > 0 != moves {
				t.Errorf("a walk with moves = %t reported progress %d times", moves, got)
			}
		})
	}
}

func TestMayHaveKeysBelow(t *testing.T) {
	endsAtKey := store.ListOptions{To: store.Next("a")}
	for name, c := range map[string]struct {
		pager *Pager
		want  bool
	}{
		"a listed child":        {&Pager{Page: []store.Object{{Key: "a-b"}, {Key: "a/b"}}}, true},
		"only siblings":         {&Pager{Page: []store.Object{{Key: "a-b"}, {Key: "ab"}}}, false},
		"unread pages":          {&Pager{}, true},
		"the range covers them": {&Pager{Ended: true, opts: store.ListOptions{To: "b"}}, false},
		"it ends at a sibling":  {&Pager{Ended: true, opts: store.ListOptions{To: store.Next("a2.")}}, false},
		"unknown keys follow":   {&Pager{Ended: true, opts: endsAtKey}, true},
		"a later key follows":   {&Pager{Ended: true, opts: endsAtKey, beyond: "b"}, false},
		"no key follows":        {&Pager{Ended: true, opts: endsAtKey, exhausted: true}, false},
		"a child was split off": {&Pager{Ended: true, opts: endsAtKey, exhausted: true, beyond: "a/b"}, true},
	} {
		if got := c.pager.MayHaveKeysBelow("a"); got != c.want {
			t.Errorf("%s: MayHaveKeysBelow(a) = %t, want %t", name, got, c.want)
		}
	}
}
