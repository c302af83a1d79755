package notices

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
)

// jobHealth is a job and its health at one moment.
type jobHealth struct {
	scheduler.Health
	job *fsm.Job
}

// watchHealth reports a job that is sick, reminds of it, and reports its recovery. The job must stay
// clear for the time hold before it counts as recovered.
func (w *watcher) watchHealth(ctx context.Context, h jobHealth, hold time.Duration) error {
	record := h.job.HealthRecord()
	alert := record.Alert
	next := w.nextStep(subject{
		key: keyJob + h.job.ID, alert: alert, sick: h.Sick(), news: isNews(h.Condition, record), clear: h.Clear,
		hold: hold, relapseHold: fsm.RelapsePeriod,
	})
	switch {
	case next == stepNone:
		return nil
	case next == stepAllClear:
		return w.Post(ctx, fsm.PostNotice{
			Kind: string(notify.JobRecovered), Job: h.job.ID, Alert: &fsm.Alert{Condition: fsm.ConditionOK}, Follows: alert.At,
		})
	case alert == nil && hasEnded(h.job):
		return nil // The job failed before the upgrade, and was reported then.
	}
	if st, ok := w.Status(h.job.ID); ok && st.Health.Condition == h.Condition {
		h.Health = st.Health // The leader may know the cause of a lag.
	}
	return w.Post(ctx, fsm.PostNotice{
		Kind: string(kindOf(h)), Job: h.job.ID, Reason: jobstatus.NewCause(h.Cause).Text, Follows: alert.Latest(),
		Alert: &fsm.Alert{Condition: h.Condition, Cause: h.Cause, Since: h.Since, Reminder: next == stepReminder},
	})
}

// hasEnded reports whether a job has no further work planned.
func hasEnded(job *fsm.Job) bool {
	switch {
	case job.Scheduled(): // Another pass follows.
		return false
	case job.FailingStep() != nil: // The step of its cutover is retried.
		return false
	}
	return job.State.Ended(job.RetryAt != 0)
}

// isNews reports whether a sick job needs a notification although it may have an open alert.
func isNews(condition fsm.Condition, record fsm.Health) bool {
	if condition != fsm.ConditionFailing {
		// The operator has acted on the last notification, and believes the job to be working.
		return record.Resumed > record.Alert.Latest()
	}
	// A recipient of only critical alerts has not heard of the job yet.
	reported := record.Alert.Has(fsm.NoticeJobFailed) || record.Alert.Has(fsm.NoticeMismatch)
	return scheduler.Persistent(record.Failure) && !reported
}

// kindOf returns the kind of the notifications about a sick job.
func kindOf(h jobHealth) notify.Kind {
	switch {
	case h.job.PausedItself():
		return notify.Kind(h.job.PauseKind())
	case h.Condition == fsm.ConditionFailing:
		return notify.JobFailed
	case h.Lagging:
		return notify.JobLagging
	case h.Condition == fsm.ConditionOverdue:
		return notify.JobOverdue
	}
	return notify.JobStalled
}
