//go:build integration

package scheduler

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// inShares wants every share between low and high.
func inShares(t *testing.T, what string, shares []float64, low, high float64) {
	t.Helper()
	if len(shares) == 0 {
		t.Fatalf("%s: no window", what)
	}
	t.Logf("%s: %d windows, shares %.3f to %.3f", what, len(shares), slices.Min(shares), slices.Max(shares))
	for i, s := range shares {
		if s < low || s > high {
			t.Errorf("%s: share %.3f in window %d, want %.2f to %.2f", what, s, i, low, high)
		}
	}
}

// TestHeavyAbsenceEarnsNothing: a job that comes later, or was paused for long, gets its half from then on and no more.
func TestHeavyAbsenceEarnsNothing(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		m := newMill(map[string]load{"a": {50000, 10, 5 * mib}, "b": {50000, 10, 5 * mib}})
		end := r.cluster(m, 10*mib, 3)
		r.submit("b", 0)
		after(20 * time.Minute)
		r.submit("a", 0)
		after(time.Minute)
		begin := time.Now()
		after(30 * time.Minute)
		inShares(t, "a job that came later", m.shares("a", begin, time.Now(), 2*time.Minute), 0.45, 0.55)
		r.must(fsm.PauseJob{Job: "a", Nonce: nonceOf("a")})
		after(20 * time.Minute)
		r.must(fsm.ContinueJob{Job: "a", Nonce: nonceOf("a")})
		after(time.Minute)
		begin = time.Now()
		after(30 * time.Minute)
		inShares(t, "a job that was paused", m.shares("a", begin, time.Now(), 2*time.Minute), 0.45, 0.55)
		end()
	}, smallLimit)
}

// TestHeavyPrioritiesShare: the highest priority gets all that it can use; those that are equal share what is left.
func TestHeavyPrioritiesShare(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		m := newMill(map[string]load{"a": {50000, 10, 5 * mib}, "b": {50000, 10, 5 * mib}, "high": {1000, 10, 5 * mib}})
		end := r.cluster(m, 10*mib, 3, 2)
		r.submit("a", 1)
		r.submit("b", 1)
		after(20 * time.Minute)
		r.submit("high", 2)
		after(20 * time.Second) // tasks in hand end
		begin := time.Now()
		after(10 * time.Minute)
		// While the first cuts are made there is a moment without a task of it.
		inShares(t, "the high one while it lasts", m.shares("high", begin, time.Now(), time.Minute), 0.97, 1)
		r.eventuallyWithin(time.Hour, "the high one ends", func() bool { return r.job("high").State == fsm.Succeeded })
		after(time.Minute)
		begin = time.Now()
		after(20 * time.Minute)
		inShares(t, "one of the others after it", m.shares("a", begin, time.Now(), time.Minute), 0.45, 0.55)
		end()
	}, smallLimit)
}

// TestHeavyTenJobsOneSlot: ten jobs of many tasks all end on one slot, whatever the limit of tasks outstanding.
func TestHeavyTenJobsOneSlot(t *testing.T) {
	for _, limit := range []int{1, 3, 2000} {
		t.Run(fmt.Sprint("limit ", limit), func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				jobs := map[string]load{}
				for _, name := range jobNames(10) {
					jobs[name] = load{60, 3, mib}
				}
				m := newMill(jobs)
				end := r.cluster(m, 10*mib, 1)
				for i, name := range jobNames(10) {
					r.submit(name, i%3)
				}
				r.eventuallyWithin(2*time.Hour, "all ten end", func() bool { return allDone(r) })
				for _, name := range jobNames(10) {
					if c := r.job(name).Counts; c.Copied != 180 || c.Listed != 180 {
						t.Errorf("job %s: counts = %+v, want 180 listed and copied", name, c)
					}
				}
				end()
			}, func(c *LeaderConfig) { c.OutstandingLimit = limit })
		})
	}
}
