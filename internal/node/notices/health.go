package notices

import (
	"context"
	"encoding/hex"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/node/peers"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
)

// remindEvery is the interval between the notifications about a job that does not recover.
const remindEvery = 24 * time.Hour

// The key and values that record an alert below fsm.HealthLevel. Release 0.7.0 uses the same ones.
const (
	keyStalled   = "stalled/"
	valueStalled = "stalled"
	valueMoving  = "moving"
)

// jobHealth is a job and its health at one moment.
type jobHealth struct {
	scheduler.Health
	job *fsm.Job
}

// watchHealth reports a job that is sick, reminds of it, and reports its recovery. The job must stay
// clear for the time hold before it counts as recovered.
func (w *watcher) watchHealth(ctx context.Context, h jobHealth, hold time.Duration) error {
	job, record, now := h.job, h.job.HealthRecord(), w.Now()
	alert := record.Alert
	if alert == nil || !h.Clear {
		delete(w.clearSince, job.ID)
	}
	if h.Sick() {
		return w.reportProblem(ctx, h, record)
	}
	if alert == nil || !h.Clear {
		return nil
	}
	if w.clearSince[job.ID].IsZero() {
		w.clearSince[job.ID] = now
	}
	if alert.Relapse {
		hold = fsm.RelapsePeriod
	}
	if now.Sub(w.clearSince[job.ID]) < hold {
		return nil
	}
	return w.Post(ctx, fsm.PostNotice{
		Kind: string(notify.JobRecovered), Job: job.ID, Alert: &fsm.Alert{Condition: fsm.ConditionOK}, Follows: alert.At,
	})
}

// reportProblem posts a notification about a sick job, unless its recipients know.
func (w *watcher) reportProblem(ctx context.Context, h jobHealth, record fsm.Health) error {
	alert, failing := record.Alert, h.Condition == fsm.ConditionFailing
	ended := h.job.State.Ended(h.job.RetryAt != 0) && !h.job.Scheduled()
	reminder := false
	switch {
	case alert == nil && ended:
		return nil // The job failed before the upgrade, and was reported then.
	case alert == nil:
	case failing && scheduler.Persistent(record.Failure) && !alert.Has(fsm.NoticeJobFailed) && !alert.Has(fsm.NoticeMismatch):
		// A recipient of only critical alerts has not heard of the job yet.
	case !failing && record.Resumed > alert.At:
		// The operator has acted on the last notification, and believes the job to be working.
	case w.Now().Sub(time.Unix(0, alert.At)) < remindEvery:
		return nil
	default:
		reminder = true
	}
	if st, ok := w.Status(h.job.ID); ok && st.Health.Condition == h.Condition {
		h.Health = st.Health // The leader may know the cause of a lag.
	}
	return w.Post(ctx, fsm.PostNotice{
		Kind: string(kindOf(h)), Job: h.job.ID, Reason: jobstatus.NewCause(h.Cause).Text, Follows: alert.Latest(),
		Alert: &fsm.Alert{Condition: h.Condition, Cause: h.Cause, Since: h.Since, Reminder: reminder},
	})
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

// watchHealthDuringUpgrade replaces watchHealth below fsm.HealthLevel. There the state machine reports
// every pause and every final failure, and the next leader may know only the kinds of release 0.7.0.
func (w *watcher) watchHealthDuringUpgrade(ctx context.Context, h jobHealth) error {
	key := keyStalled + h.job.ID + "/" + hex.EncodeToString(h.job.Nonce)
	last, _ := w.lastNotified(key)
	switch {
	case h.Clear && last.Value == valueStalled:
		return w.Post(ctx, fsm.PostNotice{Key: key, Value: valueMoving})
	case !h.Sick(), h.job.PausedItself(), h.Condition == fsm.ConditionFailing && h.job.RetryAt == 0:
		return nil
	case last.Value == valueStalled && w.Now().Sub(time.Unix(0, last.At)) < remindEvery:
		return nil
	}
	kind, cause := kindOf(h), jobstatus.NewCause(h.Cause)
	if kind == notify.JobOverdue {
		kind = notify.JobStalled
	}
	return w.Post(ctx, fsm.PostNotice{
		Kind: string(kind), Key: key, Value: valueStalled, Again: int64(remindEvery), First: true, Job: h.job.ID,
		Reason: cause.Text + "; " + cause.Remedy,
	})
}

// dependentJobs returns the IDs of the jobs that no live node can run in place of a dead one.
func (w *watcher) dependentJobs(dead string, nodes []peers.Node) (ids []string) {
	var active []*fsm.Job
	w.Machine.Read(func(s *fsm.State) { active = s.Active() })
	for _, job := range active {
		if job.Parent != "" {
			continue
		}
		st, _ := w.Status(job.ID)
		replaces := func(n peers.Node) bool { return n.State == client.Alive && slices.Contains(st.Hosts, n.ID) }
		if slices.Contains(st.Hosts, dead) && !slices.ContainsFunc(nodes, replaces) {
			ids = append(ids, job.ID)
		}
	}
	return ids[:min(len(ids), fsm.MaxNoticeJobs)]
}
