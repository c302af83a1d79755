package scheduler

import (
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestHangingJobsLendTheirSlots: tasks that hang and never come back keep no job of a lower priority out, however many jobs hang.
func TestHangingJobsLendTheirSlots(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 4)
		holds := func(want ...int) {
			t.Helper()
			for began := time.Now(); time.Since(began) < 15*time.Second; {
				p.poll()
				for _, h := range slices.Clone(p.running) {
					if task := r.task(h.Task); task != nil && task.Kind == fsm.ScanTask {
						if err := p.do(cutsOf(task, 0, 20, true)); err != nil {
							t.Fatal(err)
						}
					}
				}
			}
			if got := []int{held(r, "a"), held(r, "b"), held(r, "c")}; !slices.Equal(got, want) {
				t.Fatalf("while %v hang the jobs hold %v tasks, want %v", p.stalled, got, want)
			}
		}
		r.submit("a", 10)
		holds(4, 0, 0)
		r.submit("b", 5)
		holds(4, 0, 0)
		p.stalled = []string{"a"}
		holds(4, 4, 0)
		r.submit("c", 0)
		holds(4, 4, 0)
		p.stalled = []string{"a", "b"}
		holds(4, 4, 1)
	})
}
