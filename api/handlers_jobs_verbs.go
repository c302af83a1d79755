package api

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler"
)

// verb is an action that an operator can perform on a job, with the states in which it is allowed.
type verb struct {
	name, summary string
	allowed       []fsm.JobState
	// aborts is set if the command discards the job's upload IDs, so that the uploads must be
	// aborted before it runs.
	aborts  bool
	command func(job *fsm.Job, given client.Reason) fsm.Command
}

func verbs() []verb {
	return []verb{
		{"pause", "Pause a job", []fsm.JobState{fsm.Pending, fsm.Running, fsm.Paused, fsm.Waiting}, false,
			func(j *fsm.Job, given client.Reason) fsm.Command {
				return fsm.PauseJob{Job: j.ID, Nonce: j.Nonce, Reason: given.Reason, Class: fsm.OperatorClass}
			}},
		{"continue", "Resume a paused job", []fsm.JobState{fsm.Paused}, false,
			func(j *fsm.Job, _ client.Reason) fsm.Command { return fsm.ContinueJob{Job: j.ID, Nonce: j.Nonce} }},
		{"redo", "Restart a job from scratch; it must not be running",
			[]fsm.JobState{fsm.Paused, fsm.Waiting, fsm.Succeeded, fsm.Failed, fsm.Canceled}, true,
			func(j *fsm.Job, given client.Reason) fsm.Command {
				return fsm.RedoJob{Job: j.ID, Nonce: j.Nonce, Paused: given.Paused}
			}},
		{"run", "Start a job's next pass now", []fsm.JobState{fsm.Waiting, fsm.Succeeded, fsm.Failed}, false, runNow},
		{"retry", "Retry a job's failed objects and dead links", []fsm.JobState{fsm.Failed}, false, retryNow},
		{"cancel", "End a job that is not running; it keeps its records, but cannot be resumed", []fsm.JobState{fsm.Pending, fsm.Paused, fsm.Waiting}, true,
			func(j *fsm.Job, given client.Reason) fsm.Command {
				return fsm.CancelJob{Job: j.ID, Nonce: j.Nonce, Reason: given.Reason}
			}},
	}
}

func removeVerb() verb {
	return verb{"rm", "", []fsm.JobState{fsm.Pending, fsm.Paused, fsm.Waiting, fsm.Succeeded, fsm.Failed, fsm.Canceled}, true,
		func(j *fsm.Job, _ client.Reason) fsm.Command { return fsm.RemoveJob{Job: j.ID, Nonce: j.Nonce} }}
}

// permits reports whether the job's state allows the verb. A failed job can be paused if another
// pass of it is scheduled, and a successful one can be retried if it has dead links.
func (v verb) permits(job *fsm.Job) bool {
	switch {
	case v.name == "pause" && job.Scheduled(), v.name == "retry" && job.CanRetry():
		return true
	}
	return slices.Contains(v.allowed, job.State)
}

// runNow returns a command that starts a job's next pass immediately, without changing its
// schedule.
func runNow(j *fsm.Job, _ client.Reason) fsm.Command {
	return fsm.PlanPass{Job: j.ID, Nonce: j.Nonce, Pass: j.Pass, Now: true}
}

// retryNow returns a command that retries a failed job: either the failed objects of its last pass,
// or a new pass that could not start.
func retryNow(j *fsm.Job, _ client.Reason) fsm.Command {
	// A failed job has a Class only if its pass did not run to completion.
	if j.Class != "" {
		return runNow(j, client.Reason{})
	}
	return fsm.RetryJob{Job: j.ID, Nonce: j.Nonce}
}

// pauseTimeout lets a job's tasks commit their progress before the pause itself is committed.
const pauseTimeout = scheduler.MaxWindDown + writeTimeout

func (h *jobHandlers) verb(v verb) func(context.Context, *request) (*response, error) {
	return func(ctx context.Context, in *request) (*response, error) {
		if _, err := h.act(ctx, in, v); err != nil {
			return nil, err
		}
		return h.describe(ctx, in.PathValue("id"))
	}
}

func (h *jobHandlers) remove(ctx context.Context, in *request) (*response, error) {
	removed := &client.Removed{ID: in.PathValue("id")}
	if job, err := h.state.job(removed.ID); err == nil { // A repeated request finds no job.
		h.state.Read(func(s *fsm.State) {
			if ids := s.DerivedJobs(job); ids != nil {
				removed.Remaining = &client.RemainingJobs{IDs: ids}
			}
		})
	}
	left, err := h.act(ctx, in, removeVerb())
	if err != nil {
		return nil, err
	}
	removed.Warning = warningOf(left)
	return &response{document: removed}, nil
}

// act applies v to the job named in the request path. The result left is the error, if any, from
// aborting the job's multipart uploads.
func (h *jobHandlers) act(ctx context.Context, in *request, v verb) (left, err error) {
	reason := client.Reason{Reason: "paused by an operator"}
	if v.name == "cancel" {
		reason.Reason = "canceled by an operator"
	}
	if len(bytes.TrimSpace(in.body)) > 0 {
		if err := decode(in.body, &reason); err != nil {
			return nil, err
		}
	}
	if len(reason.Reason) > maxReason {
		return nil, badRequest("the reason is longer than %d bytes", maxReason)
	}
	if in.replay != nil {
		return nil, nil
	}
	job, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	if err := errors.Join(checkInstance(in, job), rejectChild(v.name, job)); err != nil {
		return nil, err
	}
	if !v.permits(job) {
		return nil, verbNotAllowed(v, job)
	}
	if v.name == "continue" {
		if err := h.jobs.Openable(job); err != nil {
			return nil, problemf(http.StatusConflict, client.CodeConflict, "the job cannot be resumed", "%s", wire.Sanitize(err.Error(), maxReason))
		}
	}
	if v.name == "pause" {
		resume := h.leader.WindDown(ctx, job.ID)
		defer resume()
	}
	if v.aborts {
		left = h.abortUploads(ctx, job)
	}
	err = h.proposer.propose(ctx, in, v.name, job.ID, v.command(job, reason))
	if errors.Is(err, fsm.ErrJobState) {
		if now, gone := h.state.job(job.ID); gone == nil {
			job = now // its state changed after the check above
		}
		return nil, verbNotAllowed(v, job)
	}
	if err == nil {
		h.log.Info("job changed", "job", job.ID, "verb", v.name, "by", in.caller)
	}
	return left, err
}

// abortUploads makes a best effort to abort the job's multipart uploads. A failure does not prevent
// the job from being removed or restarted.
func (h *jobHandlers) abortUploads(ctx context.Context, job *fsm.Job) error {
	ctx, cancel := context.WithTimeout(ctx, abortTimeout)
	defer cancel()
	err := h.jobs.AbortUploads(ctx, job)
	if err != nil {
		h.log.Warn("failed to abort the job's multipart uploads", "job", job.ID, "error", err)
	}
	return err
}

// warningOf returns the warning for an error from aborting uploads, or "" if there was no error.
func warningOf(left error) string {
	if left == nil {
		return ""
	}
	return wire.Sanitize("incomplete multipart uploads may remain at the destination and must be aborted manually: "+strings.ReplaceAll(left.Error(), "\n", "; "), maxReason)
}

// verbNotAllowed returns an error that says why the job's state rules out v. Installed copies of
// deploy/oldtools/console.sh match the text ", which is succeeded", so it must not change.
func verbNotAllowed(v verb, job *fsm.Job) error {
	names := make([]string, len(v.allowed))
	for i, state := range v.allowed {
		names[i] = string(state)
	}
	const title = "not allowed in the job's current state"
	p := problemf(http.StatusConflict, client.CodeJobState, title,
		"cannot %s job %q, which is %s; the job's state must be %s", v.name, job.ID, job.ShownState(), joinOr(names))
	if v.name == "retry" {
		p = problemf(http.StatusConflict, client.CodeJobState, title,
			"cannot retry job %q, which is %s; %s", job.ID, job.ShownState(), whyNoRetry(job))
	}
	p.Allowed = v.allowed
	return p
}

// whyNoRetry says why a job cannot be retried, and what to do instead.
func whyNoRetry(job *fsm.Job) string {
	why, remedy := "it has no failed pass to retry", "start another pass instead (ctl run)"
	switch job.ShownState() {
	case fsm.Pending, fsm.Running:
		remedy = "wait for its pass to end (ctl status)"
	case fsm.Paused:
		remedy = "resume it instead (ctl continue)"
	case fsm.Canceled:
		remedy = "restart it from scratch instead"
	case fsm.Failed: // For example, an edit has abandoned the pass.
		why = "its last pass cannot be retried"
	}
	return why + "; " + remedy
}
