//go:build integration

package scheduler

import (
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
)

// TestChildrenFollowEachOtherWithoutDelay uses a list that needs several log entries.
func TestChildrenFollowEachOtherWithoutDelay(t *testing.T) {
	bubble(t, func(t *testing.T, r *rig) {
		r.must(fsm.SetSettings{Settings: map[string]string{fsm.SettingMaxJobs: "1"}})
		children, e, began := r.submitParent(700, fsm.JobLimits{}), &engine{keys: 1}, time.Now()
		defer r.node("n", 8, e.on("n")).end(t)
		most := 0
		job := r.awaitParent(func(j *fsm.Job) bool {
			most = max(most, j.Buckets.Running)
			return j.Rests()
		})
		if took := time.Since(began); job.State != fsm.Succeeded || job.Counts.Copied != 700 || most != minParallelBuckets || took > time.Second {
			t.Errorf("job is %s with %d copies after %v, and ran %d buckets at once; want 700 copies within 1s, %d at once",
				job.State, job.Counts.Copied, took, most, minParallelBuckets)
		}
		e.check(t, children...)
	})
}
