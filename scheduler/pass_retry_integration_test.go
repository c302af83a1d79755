//go:build integration

package scheduler

import (
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestHeavyArchivedObjectsAreAwaited: a pass whose archived objects are being restored is retried, ever more rarely, until they came
// or three days passed; nothing is held meanwhile.
func TestHeavyArchivedObjectsAreAwaited(t *testing.T) {
	clock := &jumpingClock{}
	bubble(t, func(t *testing.T, r *rig) {
		p := r.puppet("n", 1)
		r.submitAwaiting("a")
		began := r.fails(p, fsm.ArchivedClass)
		looks, last := 0, time.Duration(0)
		for {
			job := r.job("a")
			if job.RetryAt == 0 {
				break
			}
			if !strings.HasPrefix(job.Reason, "waiting for 1 archived objects") || job.Unfinished > 0 {
				t.Fatalf("check %d: job = %+v, want it waiting for 1 archived object with no unfinished tasks", looks, job)
			}
			delay := time.Duration(job.RetryAt - job.Finished)
			if delay < last || delay > time.Hour || looks == 0 && delay != 5*time.Minute {
				t.Fatalf("look %d comes %v after the last", looks, delay)
			}
			last = delay
			looks++
			clock.skip(delay, time.Minute) // nobody polls
			for r.job("a").State == fsm.Failed {
				p.poll()
			}
			r.fails(p, fsm.ArchivedClass)
		}
		if waited := clock.Now().Sub(began); waited < maxArchivedWait || waited > maxArchivedWait+2*time.Hour || looks < 70 || looks > 120 {
			t.Errorf("gave up after %v and %d looks", waited, looks)
		}
	}, func(c *LeaderConfig) { c.Clock = clock })
}
