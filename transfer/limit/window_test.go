package limit

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func pacedAccount(p Pace, fixed bool) *Account {
	w := NewWindow()
	w.SetPace(p)
	a := w.NewAccount()
	a.Open(false, fixed)
	return a
}

func TestWindowAdmitsEverythingUntilItIsPaced(t *testing.T) {
	for share, want := range map[int64]int{0: 100, 1 << 30: 1} {
		a, started := pacedAccount(Pace{Share: share}, false), 0
		for range 100 {
			if a.NewClaim(50 << 20).TryStart() {
				started++
			}
		}
		if started != want {
			t.Errorf("with a share of %d, %d large objects started, want %d", share, started, want)
		}
	}
}

// No estimate may hold up work for good.
func TestWindowAlwaysLetsWorkStart(t *testing.T) {
	for name, c := range map[string]struct {
		pace  Pace
		hangs bool // whether another object is in flight, without any progress
		wait  time.Duration
	}{
		"larger than the share":  {pace: Pace{Share: 1, Horizon: 1}},
		"refused, but not moved": {pace: Pace{Share: 1, Horizon: 1, Largest: 1}, wait: maxRefusal},
		"behind one that hangs":  {pace: Pace{Share: 1, Horizon: 1}, hangs: true, wait: maxSilence},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, began := pacedAccount(c.pace, false), time.Now()
			if c.hangs {
				a.NewClaim(50 << 20).TryStart()
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := a.NewClaim(50 << 20).Start(ctx); err != nil || time.Since(began) != c.wait {
				t.Errorf("%s: started after %v (%v), want %v", name, time.Since(began), err, c.wait)
			}
		})
	}
}

func TestBacklogFollowsTheBytes(t *testing.T) {
	const size = 8 << 20
	a := pacedAccount(Pace{}, false)
	a.SetQueued(3, 100)
	c := a.NewClaim(size)
	c.TryStart()
	c.Transferred(size/2, false)
	c.Transferred(size/2, true)
	if got, want := *a.Backlog(), (Backlog{Queued: 100, Units: 3, Pinned: size/2 + ObjectWork, Streams: 1, Done: size / 2}); got != want {
		t.Errorf("halfway: got %+v, want %+v", got, want)
	}
	c.End(true)
	if got, want := *a.Backlog(), (Backlog{Queued: 100, Units: 3}); got != want {
		t.Errorf("at the end: got %+v, want %+v", got, want)
	}
}

func TestAbandonInterruptsPartsUnlessTheTaskIsFixed(t *testing.T) {
	for fixed, want := range map[bool]error{false: ErrStopped, true: nil} {
		synctest.Test(t, func(t *testing.T) {
			a := pacedAccount(Pace{}, fixed)
			time.AfterFunc(time.Second, a.Abandon)
			err := a.NewClaim(1).UntilAbandoned(t.Context(), func(ctx context.Context) error {
				select {
				case <-ctx.Done():
				case <-time.After(time.Minute):
				}
				return ctx.Err()
			})
			if !errors.Is(err, want) {
				t.Errorf("fixed %v: got %v, want %v", fixed, err, want)
			}
		})
	}
}
