package request

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/limit"
)

// stallRate is the limit of these tests, in bytes a second.
const stallRate = 4_000_000

// copyWhole has eight tasks copy objects for a minute under stallRate. takes tells how long the nth object needs that begins at a time.
// It returns how much of the limit arrived in all, and within the busiest ten seconds.
func copyWhole(t *testing.T, size int64, takes func(nth int, at time.Duration) time.Duration) (all, busiest float64) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var (
			wg      sync.WaitGroup
			mu      sync.Mutex
			begun   int
			arrived []time.Duration
		)
		c, began := NewClient(testConfig(1), Job{}, &limitLease{limiter: limit.NewLimiter(stallRate)}), time.Now()
		copyOne := func(f *Reservation) {
			defer f.Release()
			mu.Lock()
			begun++
			d := takes(begun, time.Since(began))
			mu.Unlock()
			if !f.spend(size) {
				t.Error("an object was not paid for")
			}
			if Sleep(ctx, d) == nil {
				mu.Lock()
				defer mu.Unlock()
				arrived = append(arrived, time.Since(began))
			}
		}
		for range 8 {
			wg.Go(func() {
				for f := c.NewReservation(); f.Fill(ctx, size, true) == nil; f = c.NewReservation() {
					wg.Go(func() { copyOne(f) })
				}
			})
		}
		wg.Wait()
		most, first := 0, 0
		for i, at := range arrived {
			for at-arrived[first] >= 10*time.Second {
				first++
			}
			most = max(most, i-first+1)
		}
		all, busiest = float64(int64(len(arrived))*size)/(60*stallRate), float64(int64(most)*size)/(10*stallRate)
	})
	return all, busiest
}

// TestWholeObjectsKeepToTheLimit: the store sees the limit kept and used, whether it is slow, stalls for a while or loses requests.
func TestWholeObjectsKeepToTheLimit(t *testing.T) {
	const quick, large = 20 * time.Millisecond, stallRate * 9 / 20
	always := func(d time.Duration) func(int, time.Duration) time.Duration {
		return func(int, time.Duration) time.Duration { return d }
	}
	stalls := func(_ int, at time.Duration) time.Duration {
		if at >= 20*time.Second && at < 28*time.Second {
			return 28*time.Second - at
		}
		return quick
	}
	// lose has count requests in a row hang for good, once in every so many.
	lose := func(count, every int) func(int, time.Duration) time.Duration {
		return func(nth int, _ time.Duration) time.Duration {
			if nth%every >= every-count {
				return time.Hour
			}
			return quick
		}
	}
	for name, test := range map[string]struct {
		size        int64
		takes       func(int, time.Duration) time.Duration
		least, most float64
	}{
		"large objects":               {large, always(quick), 0.98, 1.05},
		"a slow store":                {100_000, always(2 * time.Second), 0.9, 1.03},
		"a slow store, large objects": {large, always(2 * time.Second), 0.9, 1.05},
		"a stall":                     {100_000, stalls, 0.85, 1.05},
		"a stall, large objects":      {large, stalls, 0.85, 1.13}, // lateCount of them were in flight
		"single requests hang":        {large, lose(1, 20), 0.93, 1.05},
		"all in flight hang":          {large, lose(3, 100), 0.75, 1.05},
	} {
		t.Run(name, func(t *testing.T) {
			if all, busiest := copyWhole(t, test.size, test.takes); all < test.least || busiest > test.most {
				t.Errorf("%.3f of the limit arrived, %.3f in the busiest ten seconds; want %v to %v", all, busiest, test.least, test.most)
			}
		})
	}
}

func TestLimiterGivesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := limit.NewLimiter(2 << 20)
		c := NewClient(testConfig(64), Job{}, &limitLease{limiter: l})
		begin := time.Now()
		for range 100 { // objects that turn out not to be copied
			f := c.NewReservation()
			if err := f.Fill(t.Context(), 1<<20, true); err != nil {
				t.Fatal(err)
			}
			f.Release()
		}
		if d := time.Since(begin); d > 550*time.Millisecond {
			t.Errorf("paying and giving back a hundred times took %v", d)
		}
		f := c.NewReservation()
		if err := f.Fill(t.Context(), 1<<20, true); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if err := c.WithReservation(f).Pay(t.Context(), 1<<20); err != nil || time.Since(began) > 0 {
			t.Errorf("what is paid is paid again: %v, %v", time.Since(began), err)
		}
		if err := c.WithReservation(f).Pay(t.Context(), 1<<20); err != nil || time.Since(began) < 350*time.Millisecond {
			t.Errorf("reading again costs nothing: %v, %v", time.Since(began), err)
		}
	})
}

func TestStaleRequestPaysNoBandwidth(t *testing.T) {
	c := NewClient(testConfig(1), Job{}, &limitLease{limiter: limit.NewLimiter(1000)})
	r := c.NewReservation()
	r.paid.Store(1000)
	var answer error
	send := c.WithReservation(r).PayOnRetry(t.Context(), 100, func() error { return answer })
	for _, answer = range []error{&staleError{}, context.DeadlineExceeded, &staleError{}, nil} {
		_ = send()
	}
	if paid := 1000 - r.paid.Load(); paid != 100 {
		t.Errorf("%d bytes were paid for sending 100 a second time", paid)
	}
}

// The buckets of one job share its limiter, but each of them may have its own endpoint.
func TestHangingEndpointDelaysOnlyItsOwnReservations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lease := &limitLease{limiter: limit.NewLimiter(stallRate)}
		reserve := func(endpoint string) time.Duration {
			c, began := NewClient(testConfig(1), Job{Destination: Side{Endpoint: endpoint}}, lease), time.Now()
			if err := c.NewReservation().Fill(t.Context(), 1, true); err != nil {
				t.Errorf("Fill() error = %v, want nil", err)
			}
			return time.Since(began)
		}
		reserve("hanging")
		reserve("hanging")
		time.Sleep(time.Second)
		delayed := make(chan time.Duration)
		go func() { delayed <- reserve("hanging") }()
		synctest.Wait()
		if took := reserve("healthy"); took != 0 {
			t.Errorf("Fill() took %v for the healthy endpoint, want no delay", took)
		}
		if took := <-delayed; took < time.Second {
			t.Errorf("Fill() took %v for the hanging endpoint, want at least 1s", took)
		}
	})
}
