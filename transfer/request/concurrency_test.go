package request

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bucketbrigade/brigade/transfer/concurrency"
	"github.com/bucketbrigade/brigade/transfer/limit"
)

// TestRouteIsShared checks that a bucket that keeps all permits leaves half as many to another
// bucket of its job, and takes none from other jobs.
func TestRouteIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hub, cfg := new(Hub), testConfig(512)
		for _, c := range []struct {
			job, to string
			want    int
		}{{"j~hangs", "s3://a", concurrency.Initial}, {"j~beside", "s3://a", concurrency.Initial / 2}, {"other", "s3://a", concurrency.Initial}} {
			f := flowOf(hub, cfg, Job{ID: c.job, Group: c.job[:1], Destination: Side{Endpoint: c.to}})
			go func() {
				for t.Context().Err() == nil {
					f.small.Enter(t.Context(), false)
				}
			}()
			synctest.Wait()
			if got := f.small.InFlight(); got != c.want {
				t.Errorf("%s has %d places, want %d", c.job, got, c.want)
			}
		}
	})
}

// TestPartsGetMoreConcurrency checks that the parts of one object at a distant store raise the limit
// of large objects, and leave nothing held.
func TestPartsGetMoreConcurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig(256)
		c, release := new(Hub).Open(cfg, Job{ID: "j"}, NoLease{})
		defer release()
		err := c.Parallel(t.Context(), 3000, 16<<20, func(context.Context, Client, int) error {
			time.Sleep(time.Second)
			return nil
		})
		f := c.task.flow
		large, small, held := f.large.Limiter.Limit(), f.small.Limiter.Limit(), f.large.InFlight()+cfg.Slots.InUse()
		if err != nil || large != 256 || small != concurrency.Initial || held != 0 {
			t.Errorf("Parallel() = %v with limits %d and %d and %d held, want nil, 256, 64 and 0", err, large, small, held)
		}
	})
}

func TestLargeObjectsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, release := new(Hub).Open(testConfig(16), Job{ID: "j"}, NoLease{})
		defer release()
		send := func(parts int) {
			err := c.Parallel(t.Context(), parts, 16<<20, func(_ context.Context, _ Client, i int) error {
				time.Sleep(time.Second + time.Duration(i)*time.Millisecond)
				return nil
			})
			if err != nil {
				t.Errorf("Parallel() = %v, want nil", err)
			}
		}
		var first sync.WaitGroup
		defer first.Wait()
		first.Go(func() { send(1000) })
		synctest.Wait() // the first object now holds all slots
		began := time.Now()
		send(40)
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("40 parts of a second object took %v, want at most 10s with half of 16 slots", took)
		}
	})
}

func TestRoutesStartAtTheChosenConcurrency(t *testing.T) {
	cfg := testConfig(300)
	cfg.StartAt = 300
	f := flowOf(new(Hub), cfg, Job{ID: "j"})
	if small, large := f.small.Limiter.Limit(), f.large.Limiter.Limit(); small != 300 || large != 300 {
		t.Errorf("the limits start at %d and %d, want 300", small, large)
	}
}

func TestDistantRoutesStartHigher(t *testing.T) {
	const far, near = 100 * time.Millisecond, time.Millisecond
	for name, c := range map[string]struct {
		calls    []Call
		rejected bool
		want     int
	}{
		"distant":               {calls: []Call{{Op: OpGet, Took: far}}, want: 2 * concurrency.Initial},
		"small upload":          {calls: []Call{{Op: OpPut, Took: far, Sent: 4096}}, want: 2 * concurrency.Initial},
		"near":                  {calls: []Call{{Op: OpGet, Took: near}, {Op: OpGet, Took: far}}, want: concurrency.Initial},
		"slow first response":   {calls: []Call{{Op: OpGet, Took: far}, {Op: OpGet, Took: near}}, want: concurrency.Initial},
		"large upload":          {calls: []Call{{Op: OpPut, Took: far, Sent: 4 << 20}}, want: concurrency.Initial},
		"slow listing":          {calls: []Call{{Op: OpList, Took: far}}, want: concurrency.Initial},
		"distant but throttled": {calls: []Call{{Op: OpGet, Took: far}}, rejected: true, want: concurrency.Initial},
	} {
		synctest.Test(t, func(t *testing.T) {
			cfg := testConfig(512)
			cfg.Load = func() limit.Load { return limit.Load{Cores: 2} }
			client, release := new(Hub).Open(cfg, Job{ID: "j", Source: Side{Endpoint: "s3://a"}}, NoLease{})
			defer release()
			if c.rejected {
				client.Admission().Rejected()
			}
			for _, call := range c.calls {
				began := client.Source().begin(call.Op)
				time.Sleep(call.Took)
				client.Source().endCall(call, began)
			}
			if got := client.Admission().Limiter.Limit(); got != c.want {
				t.Errorf("%s: the limit is %d, want %d", name, got, c.want)
			}
		})
	}
}
