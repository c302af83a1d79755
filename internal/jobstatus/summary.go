package jobstatus

import (
	"cmp"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/tally"
	"github.com/bucketbrigade/brigade/scheduler"
)

// Summary holds the values from which the terminal, the web UI and email describe a job.
type Summary struct {
	Status
	Tone string // one of the Tone constants
	// Cause is why the job is paused, in trouble or not proven. It is "" for any other job, and
	// without a leader.
	Cause        string
	CauseMessage *client.Message // Cause as a code; may be nil
	// Obstructed is set for a migration that cannot finish until someone acts, whatever its passes do.
	Obstructed bool
	Outcomes   tally.Outcomes  // the objects of the latest pass
	Total      client.Lifetime // the work of all passes and changes
	NextRun    *time.Time      // when the job resumes, retries or starts a pass; nil if it does not
}

// Summarize returns the summary of a job.
func Summarize(j *client.Job) Summary {
	s := Summary{Status: StatusOf(j), Obstructed: isObstructed(j), NextRun: nextRun(j)}
	s.Tone = toneOf(j, s.Status)
	if j.Stale { // Nothing starts without a leader, and a cause may advise a change.
		s.NextRun = nil
	} else {
		s.Cause, s.CauseMessage = causeOf(j, s.Status)
	}
	o := &j.Objects
	s.Outcomes = tally.OutcomesOf(j.Type, &fsm.Counts{
		Copied: o.Copied, Skipped: o.Skipped, Filtered: o.Filtered, Vanished: o.Vanished, Changed: o.Changed, Failed: o.Failed,
	}, j.FailedBy)
	s.Total = *cmp.Or(j.Lifetime, &client.Lifetime{StartedAt: j.StartedAt, Copied: o.Copied, Bytes: j.Bytes.Arrived()})
	return s
}

func isObstructed(j *client.Job) bool {
	if j.Final == nil {
		return false
	}
	return migration.ObstaclesOf(j) != nil || j.Remedy != nil || progressOf(j).Health == NeedsAttention
}

// The tones, which select a color. Each is a CSS class of the web UI.
const (
	ToneDone    = "done"
	ToneRunning = "running"
	ToneIdle    = "idle"
	TonePaused  = "paused"
	ToneHeld    = "held"
	ToneFailed  = "failed"
)

// toneOf returns the tone of a job's health or, if that is OK, of its phase.
func toneOf(j *client.Job, s Status) string {
	switch {
	case s.Health == Failed, s.Health == Differs:
		return ToneFailed
	case s.Health == NeedsAttention && j.State == fsm.Failed:
		return ToneFailed
	case s.Health != OK:
		return ToneHeld
	case s.Phase == Waiting && HasCaughtUp(j, s): // The last pass has proven its result.
		return ToneDone
	}
	switch s.Phase {
	case InSync, SafeToSwitch, CutOver, Finished, Repaired:
		return ToneDone
	case Running, Syncing, CuttingOver:
		return ToneRunning
	case Paused:
		return TonePaused
	}
	return ToneIdle
}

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

// nextRun returns when a job will resume, retry or start a pass automatically, or nil.
func nextRun(j *client.Job) (next *time.Time) {
	if j.State == fsm.Paused {
		return nil
	}
	for _, at := range []*time.Time{j.WaitsUntil, j.NextRetryAt, j.NextPassAt} {
		if at != nil && (next == nil || at.Before(*next)) {
			next = at
		}
	}
	return next
}

// causeOf returns Summary.Cause and Summary.CauseMessage.
func causeOf(j *client.Job, s Status) (string, *client.Message) {
	switch d := doubt.Lasting(j); {
	case s.Phase == Repaired:
		return "", nil
	case s.Phase == Paused, s.Phase == Canceled:
	case hasProblemCause(j, s.Health):
		return j.Health.Cause.Text, j.Health.Cause.Message
	case d != nil && (j.Reason == "" || d.Code == fsm.DoubtFailed): // The text of that doubt is the reason.
		return d.Text, d.Message
	case j.Reason != "":
	case j.Remedy != nil:
		if obstacles := migration.ObstaclesOf(j); len(obstacles) > 0 {
			return obstacles[0].Text, obstacles[0].Message
		}
		return j.Remedy.Text, nil
	}
	return j.Reason, nil
}

// hasProblemCause reports whether the leader gives a cause that is more than an ordinary wait.
func hasProblemCause(j *client.Job, health Health) bool {
	if j.Health == nil || j.Health.Cause == nil {
		return false
	}
	return j.Health.Sick() || j.State == fsm.Failed || health == Delayed
}
