package jobstatus

import (
	"cmp"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
)

// newLifetime adds the progress of running tasks to a job's stored totals. It returns nil if the job
// has none.
func newLifetime(st *scheduler.Status) *client.Lifetime {
	t, committed := st.Job.Totals, &st.Job.Counts
	if t == nil {
		return nil
	}
	work := t.ByPasses.Add(t.ByChanges)
	return &client.Lifetime{
		StartedAt: TimeOf(t.Began), Copied: work.Copied + max(0, st.Counts.Copied-committed.Copied),
		Bytes: work.Bytes + max(0, st.Counts.BytesCopied-committed.BytesCopied) + st.InFlight,
	}
}

// LifetimeOf returns the totals of a job or, if it has none, those of its latest pass.
func LifetimeOf(j *client.Job) client.Lifetime {
	return *cmp.Or(j.Lifetime, &client.Lifetime{StartedAt: j.StartedAt, Copied: j.Objects.Copied, Bytes: j.Bytes.Arrived()})
}

// NextRun returns when a job will resume, retry or start a pass automatically, or nil.
func NextRun(j *client.Job) (next *time.Time) {
	for _, at := range []*time.Time{j.WaitsUntil, j.NextRetryAt, j.NextPassAt} {
		if at != nil && j.State != fsm.Paused && (next == nil || at.Before(*next)) {
			next = at
		}
	}
	return next
}

// CauseOf returns why a job is paused, in trouble or not proven. It returns "" for any other job.
func CauseOf(j *client.Job) string {
	switch h, d := j.Health, LastingDoubt(j); {
	case j.State == fsm.Paused, j.State == fsm.Canceled:
	case h != nil && h.Cause != nil && (h.Sick() || j.State == fsm.Failed || StateOf(j) == Delayed):
		return h.Cause.Text
	case j.Reason == "" && d != nil:
		return d.Text
	case j.Reason == "" && j.Remedy != nil:
		problem, _, _ := strings.Cut(j.Remedy.Text, "; ")
		return problem
	}
	return j.Reason
}
