//go:build integration

package limit

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// TestSlotsAreShared: jobs get the same number of slots whatever number of tasks, sizes and parts they come with.
func TestSlotsAreShared(t *testing.T) {
	const size, second = 16, time.Second
	type task struct {
		job  string
		each time.Duration
	}
	for name, tasks := range map[string][]task{
		"two tasks against one":        {{"a", second}, {"a", second}, {"b", second}},
		"seven tasks against one":      {{"a", second}, {"a", second}, {"a", second}, {"a", second}, {"a", second}, {"a", second}, {"a", second}, {"b", second}},
		"large objects against small":  {{"a", 100 * second}, {"b", second}},
		"the large ones in many tasks": {{"a", 60 * second}, {"a", 60 * second}, {"a", 60 * second}, {"b", second}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &slotRun{slots: NewSlots(size), time: map[string]time.Duration{}}
				ctx, cancel := context.WithCancel(t.Context())
				ends := make(chan string, 1<<16)
				each := map[string]time.Duration{}
				for _, k := range tasks {
					each[k.job] = k.each
					go r.objects(ctx, k.job, k.each, ends)
				}
				<-time.NewTimer(time.Hour).C
				cancel()
				for r.slots.InUse() > 0 {
					<-time.NewTimer(second).C
				}
				for range len(ends) {
					job := <-ends
					r.time[job] += each[job]
				}
				share := float64(r.time["a"]) / float64(r.time["a"]+r.time["b"])
				if share < 0.45 || share > 0.55 {
					t.Errorf("job a had %.3f of the slots' time", share)
				}
			})
		})
	}
}
