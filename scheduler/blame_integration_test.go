//go:build integration

package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

func TestHeavyPassesAndBucketsWaitForAStoreThatWasReached(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.submitParent(40, fsm.JobLimits{Schedule: fsm.Schedule{Every: int64(10 * time.Minute)}})
		n := r.node("n", 8, (&engine{keys: 1, pause: time.Second}).on("n"))
		defer n.end(t)
		for pass, reached := range []func(*fsm.Job) bool{
			func(j *fsm.Job) bool { return j.Buckets.Succeeded > 0 }, (*fsm.Job).Rests,
		} {
			r.awaitParent(reached)
			for _, err := range []error{errRefused, nil} {
				n.mu.Lock()
				n.refuses = err
				n.mu.Unlock()
				if err != nil {
					after(15 * time.Minute)
				}
			}
			after(30 * time.Second)
			if job := r.job("a"); job.State != fsm.Waiting || job.Pass != uint64(pass+1) {
				t.Fatalf("30s after the outage the job is %s in pass %d (%s), want pass %d to have succeeded", job.State, job.Pass, job.Reason, pass+1)
			}
		}
	})
}
