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
	if a, switched := j.Attempt, j.Cutover().Switched; a != nil {
		return n.At >= a.Began && (switched == 0 || n.At < switched) && (!a.Done || n.Pass <= a.Pass)
	}
	return j.Derived != nil && j.ID == fsm.CheckID(j.Derived.Job)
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

// watchCutover posts a notification when it becomes safe to switch, and when that is withdrawn. Jobs have
// attempts only at a feature level at which all nodes know the kind.
func (w *watcher) watchCutover(ctx context.Context, job *fsm.Job) error {
	if job.Attempt == nil {
		return nil
	}
	ended := time.Unix(0, max(job.Finished, job.Cutover().Ready))
	if job.State == fsm.Succeeded && job.OpenAttempt() == nil && w.Now().Sub(ended) > maxCutoverAge {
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
