package notices

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/notify"
	"github.com/bucketbrigade/brigade/scheduler"
)

// maxCutoverAge is how long after a job's end its cutover is still announced. The state forgets old
// notifications, which must not be sent again.
const maxCutoverAge = 24 * time.Hour

// documentOf returns the parts of a job's API document that its state depends on.
func documentOf(m *fsm.Machine, st scheduler.Status) *client.Job {
	d := jobstatus.NewLiveJob(st)
	m.Read(func(s *fsm.State) { jobstatus.AddMigration(&d, s, st.Job) })
	return &d
}

// isCutoverStep reports whether n announces the last pass or the check before a switch. An email that
// says "succeeded" could make its reader switch too early.
func isCutoverStep(n *fsm.Notice, j *fsm.Job) bool {
	if n.Kind != fsm.NoticeJobDone || len(n.Closes) > 0 || jobstatus.Verdict(j).Caveat() != "" {
		return false
	}
	if j.Attempt != nil {
		return isDuringAttempt(n, j.Attempt, j.Cutover().Switched)
	}
	return j.Derived != nil && j.ID == fsm.CheckID(j.Derived.Job)
}

// isDuringAttempt reports whether n is about a pass of the given attempt. switched is 0 before the switch.
func isDuringAttempt(n *fsm.Notice, a *fsm.Attempt, switched int64) bool {
	switch {
	case n.At < a.Began:
		return false
	case switched != 0 && n.At >= switched:
		return false
	case a.Done: // Later passes are ordinary ones.
		return n.Pass <= a.Pass
	}
	return true
}

// cutoverKey returns the key and value that record the announcement of a job's latest attempt.
func cutoverKey(job *fsm.Job) (key, value string) {
	return keyCutover + job.ID + "/" + hex.EncodeToString(job.Nonce), fmt.Sprint(job.Attempt.Began)
}

// watchEndedCutovers calls watchCutover for the unannounced attempts of jobs that are no longer active. An
// attempt can begin and end between two checks, and writes stay stopped until its reader has heard of it.
func (w *watcher) watchEndedCutovers(ctx context.Context) (err error) {
	var jobs []*fsm.Job
	w.Machine.Read(func(s *fsm.State) { jobs = s.EndedAttempts() })
	for _, job := range jobs {
		key, value := cutoverKey(job)
		if last, _ := w.lastNotified(key); last.Value != value && job.State == fsm.Succeeded {
			err = errors.Join(err, w.watchCutover(ctx, job))
		}
	}
	return err
}

// hasRecentAttempt reports whether a job has a cutover that may still need an announcement.
func hasRecentAttempt(job *fsm.Job, now time.Time) bool {
	switch {
	case job.Attempt == nil:
		return false
	case job.State != fsm.Succeeded, job.OpenAttempt() != nil:
		return true
	}
	ended := time.Unix(0, max(job.Finished, job.Cutover().Ready))
	return now.Sub(ended) <= maxCutoverAge
}

// watchCutover posts a notification when it becomes safe to switch, and when that is withdrawn. Jobs have
// attempts only at a feature level at which all nodes know the kind.
func (w *watcher) watchCutover(ctx context.Context, job *fsm.Job) error {
	if !hasRecentAttempt(job, w.Now()) {
		return nil
	}
	st, ok := w.Status(job.ID)
	if !ok {
		return nil
	}
	key, value := cutoverKey(job)
	last, _ := w.lastNotified(key)
	announced := last.Value == value
	switch status := jobstatus.StatusOf(documentOf(w.Machine, st)); {
	case status.Health == jobstatus.DoNotSwitch && announced:
		value = "withdrawn"
	case announced, !status.AllowsSwitch():
		return nil
	}
	return w.Post(ctx, fsm.PostNotice{Kind: string(notify.Cutover), Key: key, Value: value, First: true, Job: job.ID})
}
