package jobservice

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
)

// TestOutlivedJobs: jobs that ended are kept for a year and by the thousands, the latest whatever a clock says; others are kept for good.
func TestOutlivedJobs(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	// jobs ended one each interval, the latest just now.
	jobs := func(count int, interval time.Duration, change func(*fsm.Job)) (all []*fsm.Job) {
		for i := range count {
			job := &fsm.Job{ID: fmt.Sprint(i), State: fsm.Succeeded, Finished: now.Add(-time.Duration(i) * interval).UnixNano()}
			change(job)
			all = append(all, job)
		}
		return all
	}
	state := func(s fsm.JobState) func(*fsm.Job) { return func(j *fsm.Job) { j.State = s } }
	for _, tc := range []struct {
		name string
		jobs []*fsm.Job
		now  time.Time
		want int
	}{
		{"one a day for three years", jobs(3*365, 24*time.Hour, state(fsm.Succeeded)), now, 3*365 - 366},
		{"canceled", jobs(400, 24*time.Hour, state(fsm.Canceled)), now, 34},
		{"failed", jobs(400, 24*time.Hour, state(fsm.Failed)), now, 34},
		{"failed, to be retried", jobs(400, 24*time.Hour, func(j *fsm.Job) { j.State, j.RetryAt = fsm.Failed, 1 }), now, 0},
		{"paused", jobs(6000, 24*time.Hour, state(fsm.Paused)), now, 0},
		{"one a minute", jobs(6000, time.Minute, state(fsm.Succeeded)), now, 1000},
		{"few, long ago", jobs(100, 100*24*time.Hour, state(fsm.Succeeded)), now, 0},
		{"a clock that is wrong", jobs(1000, time.Minute, state(fsm.Succeeded)), now.AddDate(50, 0, 0), 900},
	} {
		got := expiredJobs(tc.jobs, tc.now)
		if len(got) != tc.want {
			t.Errorf("%s: %d of %d are forgotten, want %d", tc.name, len(got), len(tc.jobs), tc.want)
		}
		if len(got) > 0 && got[len(got)-1] != tc.jobs[len(tc.jobs)-1] {
			t.Errorf("%s: not the oldest", tc.name)
		}
	}
}

// TestDrainedNodesAreForgotten: who drains nodes before they are replaced may do so for good; a node that is away stays drained.
func TestDrainedNodesAreForgotten(t *testing.T) {
	known := map[string]string{"n0001": client.Alive, "n0500": client.Dead}
	var drained []string
	for i := range 1000 {
		drained = append(drained, fmt.Sprintf("n%04d", i))
	}
	got := expiredNodes(drained, known)
	if len(got) != 1000-2-maxDrainedNodes || slices.Contains(got, "n0001") || slices.Contains(got, "n0500") {
		t.Errorf("%d are forgotten: %v", len(got), got)
	}
	if got := expiredNodes(drained[:100], known); len(got) != 0 {
		t.Errorf("of few, %v are forgotten", got)
	}
}

func TestWatchingJobDoesNotExpire(t *testing.T) {
	for _, state := range []fsm.JobState{fsm.Waiting, fsm.Failed} {
		job := &fsm.Job{State: state, Watch: &fsm.Watch{}, Limits: fsm.JobLimits{Watch: fsm.WatchSpec{Source: fsm.WatchAuto}}}
		if hasEnded(job) {
			t.Errorf("hasEnded(watching job that is %s) = true, want false", state)
		}
	}
}
