package limit

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// testLease is a lease of a limited job that counts signs of life.
type testLease struct {
	limiter *Limiter
	alive   atomic.Int64
}

func (l *testLease) Check() error              { return nil }
func (l *testLease) Stopping() <-chan struct{} { return nil }
func (l *testLease) Limiter() *Limiter         { return l.limiter }
func (l *testLease) Moved(n int64)             { l.alive.Add(n) }

// takers take bytes without end until their function is called; it returns what each took and the longest wait for a turn.
func takers(l *Limiter, n int, size int64) (stop func() (each []int64, longest time.Duration)) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	var mu sync.Mutex
	each, longest := make([]int64, n), time.Duration(0)
	for i := range n {
		wg.Go(func() {
			for {
				piece := l.Piece(size)
				before := time.Now()
				if l.Take(ctx, &testLease{limiter: l}, piece) != nil {
					return
				}
				mu.Lock()
				each[i] += piece
				longest = max(longest, time.Since(before))
				mu.Unlock()
			}
		})
	}
	return func() ([]int64, time.Duration) {
		cancel()
		wg.Wait()
		return each, longest
	}
}

func sum(each []int64) (total int64) {
	for _, n := range each {
		total += n
	}
	return total
}

func TestLimiterChangesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLimiter(1 << 10)
		begin := time.Now()
		took := make(chan time.Duration, 1)
		go func() {
			if err := l.Take(t.Context(), &testLease{limiter: l}, 10<<20); err != nil {
				t.Error(err)
			}
			took <- time.Since(begin)
		}()
		time.Sleep(500 * time.Millisecond) // in the middle of a wait for a piece
		l.Set(10 << 20)
		if d := <-took; d < 1400*time.Millisecond || d > 1600*time.Millisecond {
			t.Errorf("10 MiB took %v after the rate was raised to that a second", d)
		}
		l.Set(1 << 10)
		for range 3 {
			go func() {
				if err := l.Take(t.Context(), &testLease{limiter: l}, 1<<50); err != nil {
					t.Error(err)
				}
				took <- 0
			}()
		}
		time.Sleep(10 * time.Second)
		l.Set(0)
		time.Sleep(10 * time.Second)
		if used := l.Used(); used > 10<<20+12<<10 {
			t.Errorf("%d bytes were given out, some of them while there was nothing to give", used)
		}
		begin = time.Now()
		l.Set(NoLimit)
		for range 3 {
			<-took
		}
		if d := time.Since(begin); d > 0 {
			t.Errorf("without a limit somebody waited %v", d)
		}
	})
}

func TestLimiterWaitsEndWithTheirContext(t *testing.T) {
	for _, perSecond := range []int64{0, 1 << 10} {
		synctest.Test(t, func(t *testing.T) {
			l := NewLimiter(perSecond)
			lease := &testLease{limiter: l}
			gone := errors.New("lease lost")
			ctx, cancel := context.WithCancelCause(context.Background())
			errs := make(chan error, 3)
			for range 2 { // one has the turn, one waits for it
				go func() { errs <- l.Take(ctx, lease, 1<<30) }()
			}
			for range 4 {
				if perSecond > 0 && !l.TryEnter(4) {
					t.Fatal("no place for the first bodies")
				}
			}
			go func() { errs <- l.Enter(ctx, lease, 4) }()
			time.Sleep(5 * time.Minute)
			if lease.alive.Load() < 3*8 {
				t.Errorf("%d signs of life of 3 waits in 5 minutes", lease.alive.Load())
			}
			cancel(gone)
			begin := time.Now()
			for range 3 {
				if err := <-errs; !errors.Is(err, gone) {
					t.Errorf("waiter's error = %v, want %v", err, gone)
				}
			}
			if d := time.Since(begin); d > 0 {
				t.Errorf("the waits ended after %v", d)
			}
			l.Set(1 << 20) // the turn is free again
			if err := l.Take(t.Context(), lease, 1<<20); err != nil {
				t.Error(err)
			}
		})
	}
}

// TestLimiterLetsInAsManyAsAreOfUse: bodies that fill the limit keep others out, slow ones do not.
func TestLimiterLetsInAsManyAsAreOfUse(t *testing.T) {
	for _, tc := range []struct {
		name            string
		pace            int64 // of one body, bytes a second
		minBodies, most int
	}{{"fast bodies", 1 << 30, 4, 5}, {"slow bodies", 100 << 10, 20, 60}} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := NewLimiter(2 << 20)
				lease := &testLease{limiter: l}
				ctx, cancel := context.WithCancel(context.Background())
				var wg sync.WaitGroup
				bodies := 0
				for time.Duration(0) < time.Minute {
					admit, stop := context.WithTimeout(ctx, 30*time.Second)
					err := l.Enter(admit, lease, 4)
					stop()
					if err != nil {
						break
					}
					bodies++
					wg.Go(func() {
						for l.Take(ctx, lease, 16<<10) == nil {
							select {
							case <-time.After(time.Duration(int64(time.Second) * (16 << 10) / tc.pace)):
							case <-ctx.Done():
							}
						}
					})
					if bodies > 100 {
						break
					}
				}
				cancel()
				wg.Wait()
				if bodies < tc.minBodies || bodies > tc.most {
					t.Errorf("%d bodies were let in, want %d to %d", bodies, tc.minBodies, tc.most)
				}
			})
		})
	}
}

// TestLimitersAbove: two jobs share a limit evenly, and one of them has a lower one of its own.
func TestLimitersAbove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const shared = 8 << 20
		above := NewLimiter(shared)
		a, b := NewLimiter(NoLimit, above), NewLimiter(NoLimit, above)
		both := func() (ofA, ofB float64) {
			stopA, stopB := takers(a, 12, 256<<10), takers(b, 2, 256<<10)
			time.Sleep(50 * time.Second)
			eachA, _ := stopA()
			eachB, _ := stopB()
			return float64(sum(eachA)) / (50 * shared), float64(sum(eachB)) / (50 * shared)
		}
		if ofA, ofB := both(); ofA < 0.48 || ofA > 0.52 || ofB < 0.48 || ofB > 0.52 {
			t.Errorf("two jobs take %.2f and %.2f of what they share", ofA, ofB)
		}
		b.Set(shared / 4)
		if ofA, ofB := both(); ofA < 0.73 || ofA > 0.77 || ofB < 0.23 || ofB > 0.27 {
			t.Errorf("beside one with a quarter the other takes %.2f, and that one %.2f", ofA, ofB)
		}
	})
}
