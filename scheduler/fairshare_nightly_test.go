//go:build integration && nightly

package scheduler

import (
	"fmt"
	"testing"
	"time"
)

// TestHeavyEqualJobsShare: two equal jobs get the same bytes in every minute, on any number of slots.
func TestHeavyEqualJobsShare(t *testing.T) {
	for _, slots := range [][]int{{1}, {3}, {3, 2}, {1, 7}} {
		t.Run(fmt.Sprint("slots ", slots), func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				// Tasks of 2 s: on one slot a minute holds 30 of them, and one more or less is no matter.
				m := newMill(map[string]load{"a": {20000, 10, 2 * mib}, "b": {20000, 10, 2 * mib}})
				end := r.cluster(m, 10*mib, slots...)
				r.submit("a", 0)
				r.submit("b", 0)
				after(time.Minute)
				begin := time.Now()
				after(15 * time.Minute)
				inShares(t, "job a by the minute", m.shares("a", begin, time.Now(), time.Minute), 0.45, 0.55)
				end()
			}, smallLimit)
		})
	}
}

// TestHeavyUnequalTasksShare: jobs get the same bytes, whatever the sizes of their tasks and objects.
func TestHeavyUnequalTasksShare(t *testing.T) {
	for name, test := range map[string]struct {
		a, b  load
		slots []int
	}{
		"tasks of 60 s and 5 s, one slot":    {load{4000, 10, 60 * mib}, load{50000, 10, 5 * mib}, []int{1}},
		"tasks of 60 s and 5 s, three slots": {load{4000, 10, 60 * mib}, load{50000, 10, 5 * mib}, []int{3}},
		"objects of 200 MiB and 4 MiB":       {load{4000, 2, 200 * mib}, load{50000, 10, 4 * mib}, []int{2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, r *rig) {
				m := newMill(map[string]load{"a": test.a, "b": test.b})
				end := r.cluster(m, 10*mib, test.slots...)
				r.submit("a", 0)
				r.submit("b", 0)
				after(5 * time.Minute)
				begin := time.Now()
				after(100 * time.Minute)
				inShares(t, "job a by twenty minutes", m.shares("a", begin, time.Now(), 20*time.Minute), 0.45, 0.55)
				end()
			}, smallLimit)
		})
	}
}
