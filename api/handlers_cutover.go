package api

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/api/internal/wire"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/message"
)

func (h *jobHandlers) cutover(ctx context.Context, in *request) (*response, error) {
	var body client.CutoverStep
	if err := decode(in.body, &body); err != nil {
		return nil, err
	}
	steps := []string{client.StepStopped, client.StepSwitched, client.StepAbort}
	if !slices.Contains(steps, body.Step) {
		return nil, badRequest("unknown step %q; expected %s", wire.Sanitize(body.Step, wire.MaxEcho), joinOr(steps))
	}
	job, err := h.state.job(in.PathValue("id"))
	if err != nil {
		return nil, err
	}
	if in.replay != nil {
		return h.describe(ctx, job.ID)
	}
	if err := errors.Join(checkInstance(in, job), rejectChild("cut over", job), checkCutoverStep(job, body)); err != nil {
		return nil, err
	}
	cmd := fsm.StepCutover{Job: job.ID, Nonce: job.Nonce, Step: fsm.CutoverStep(body.Step), Strict: body.Strict}
	cmd.Again = body.Step == client.StepStopped && migration.NeedsNewAttempt(job)
	if err := h.proposer.propose(ctx, in, "cutover-"+body.Step, job.ID, cmd); err != nil {
		return nil, err
	}
	h.log.Info("cutover step taken", "job", job.ID, "step", body.Step, "by", in.caller)
	return h.describe(ctx, job.ID)
}

// checkCutoverStep explains why a job cannot take a step, or returns nil if it can.
func checkCutoverStep(job *fsm.Job, s client.CutoverStep) error {
	c, watches, open := job.Cutover(), job.Limits.Watch.Enabled(), job.OpenAttempt() != nil
	switch {
	case !watches && !job.IsMigration() && !open:
		return jobStateProblem("job %q does not follow changes; enable that with %s", job.ID,
			cmdline.New("ctl edit", job.ID).With("--set", "watch=true"))
	case !watches && open && s.Step == client.StepSwitched:
		return stateProblemWith(message.New("api.not_safe",
			"it is not safe to switch yet: the cutover of job %q is still %s", job.ID, fsm.CutoverComparing))
	case !watches && (open || s.Step == client.StepStopped):
	case s.Step == client.StepStopped && job.HasRelativeMinAge():
		return jobStateProblem("filter.min_age would leave the newest objects behind; to turn it off, run %s",
			cmdline.New("ctl edit", job.ID).With("--set", "filter.min_age=off"))
	case s.Step == client.StepAbort && c.Switched != 0:
		return stateProblemWith(message.New("api.cannot_abort", "cannot abort the cutover of job %q, because the switch has been confirmed", job.ID))
	case s.Step == client.StepStopped && c.Switched != 0:
		return jobStateProblem("job %q has been cut over already, and has ignored its source since; "+
			"to cut over again, release its destination (brigade ctl destinations) and submit a new job", job.ID)
	case s.Step == client.StepStopped && c.Gated():
		return jobStateProblem("job %q is being switched through a gate; repeat the command that began that, or abort the cutover", job.ID)
	case s.Step == client.StepSwitched && c.Stage == "":
		return jobStateProblem("the cutover of job %q is not under way, and may have been aborted; "+
			"keep applications on the source until a new cutover says that it is safe to switch", job.ID)
	case s.Step == client.StepSwitched && c.Ready == 0:
		return stateProblemWith(message.New("api.not_safe", "it is not safe to switch yet: the cutover of job %q is still %s", job.ID, c.Stage))
	case s.Step != client.StepAbort && s.Strict && c.Stage != "" && !c.Strict:
		return jobStateProblem("the cutover of job %q is not strict; continue without strict, or abort it and begin again", job.ID)
	case s.Step == client.StepStopped && !s.Strict && c.Stage == "" && !job.NeedsCheck() && mayBeWriteOnly(job):
		return jobStateProblem("job %q has compare: always, so its destination may be write-only, and "+
			"newer objects there could not be protected; use a strict cutover (--strict)", job.ID)
	}
	return nil
}

// mayBeWriteOnly reports whether a job would run even if its destination denied listing.
func mayBeWriteOnly(job *fsm.Job) bool {
	var spec fsm.Spec
	if err := json.Unmarshal(job.Spec, &spec); err != nil {
		return false
	}
	return spec.Compare == "always" && spec.Delete.Mode == "" && !spec.Update && spec.BackupDir == ""
}

func jobStateProblem(format string, args ...any) error {
	return problemf(http.StatusConflict, client.CodeJobState, jobStateTitle, format, args...)
}

const jobStateTitle = "not allowed in the job's current state"

func stateProblemWith(detail *message.Message) error {
	return problemWith(http.StatusConflict, client.CodeJobState, jobStateTitle, detail)
}
