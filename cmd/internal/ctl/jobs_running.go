package ctl

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

const yesToRunningHelp = "stop a running job without asking"

// interruption is an action that the cluster refuses while a job is running. With the user's
// confirmation, ctl pauses the job first.
type interruption struct {
	outcome  string          // "removed" or "restarted"
	question string          // follows "Job photos is running."
	command  cmdline.Command // the command that the user typed, for this job alone
	do       func() error    // sends the request
}

// pauseReason is the job's reason between the pause and the action. It stays visible if ctl is
// killed in between.
func (in interruption) pauseReason() string { return "paused by an operator, to be " + in.outcome }

// interrupt performs an action on a job. If the job is running, it needs yes or the user's answer.
func (a *app) interrupt(ctx context.Context, cmd *cobra.Command, c *client.Client, id string, yes bool, in interruption) error {
	refusal := in.do()
	if !hasCode(refusal, client.CodeJobState) {
		return refusal
	}
	job, err := c.Job(ctx, id)
	if err != nil {
		return err
	}
	if job.State != fsm.Running && job.State != fsm.Pending {
		return in.do() // The pass has just ended, or the refusal has another cause.
	}
	if !yes {
		if !a.Interactive() || term.WantsJSON(cmd) {
			return fmt.Errorf("%w; to have it stopped and %s, run %s", refusal, in.outcome, in.command.With("--yes"))
		}
		declined := exitcode.FatalError(fmt.Errorf("%s was not %s", id, in.outcome))
		if err := a.RequireYes(fmt.Sprintf("Job %s is %s. %s", id, job.State, in.question), declined); err != nil {
			return err
		}
	}
	// A job that has ended in the meantime cannot be paused, and does not need to be.
	if _, err := c.Pause(ctx, id, in.pauseReason()); err != nil && !hasCode(err, client.CodeJobState) {
		return err
	}
	failure := in.do()
	if failure == nil {
		return nil
	}
	if err := resumeIfPausedFor(context.WithoutCancel(ctx), c, id, in.pauseReason()); err != nil {
		return fmt.Errorf("%w; the job may have been left paused; to resume it, run %s", failure, a.command("continue", id))
	}
	return failure
}

// resumeIfPausedFor undoes a pause with the given reason. It leaves any other state alone, because
// a request that seemed to fail may have been applied.
func resumeIfPausedFor(ctx context.Context, c *client.Client, id, reason string) error {
	job, err := c.Job(ctx, id)
	switch {
	case hasCode(err, client.CodeNoJob):
		return nil
	case err != nil:
		return err
	case job.State != fsm.Paused || job.Reason != reason:
		return nil
	}
	_, err = c.Continue(ctx, id)
	return err
}
