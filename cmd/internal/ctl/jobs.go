package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// jobWord is an optional word after a command, as in "ctl pause job photos". It is also a valid job
// ID and file name, and is treated as one if such a job or file exists.
const jobWord = "job"

func startsWithJobWord(args []string) bool { return len(args) > 1 && args[0] == jobWord }

// jobsNamed returns the job IDs in a command's arguments, without the optional jobWord. If a job is
// actually named "job", then "job photos" means both jobs, and a
// warning is printed. On a terminal, the user is asked instead.
func (a *app) jobsNamed(ctx context.Context, c *client.Client, args []string) ([]string, error) {
	if !startsWithJobWord(args) {
		return args, nil
	}
	if slices.Contains(args[1:], jobWord) {
		return args[1:], nil
	}
	_, err := c.Job(ctx, jobWord)
	if hasCode(err, client.CodeNoJob) {
		return args[1:], nil
	}
	if err != nil {
		return nil, err
	}
	if a.Interactive() {
		yes, err := a.Ask(ctx, a.In, `There is a job named "job". Apply the command to it too?`)
		if yes {
			return args, nil
		}
		return args[1:], err
	}
	fmt.Fprintln(a.Err, `warning: there is a job named "job", so the command applies to it too; omit the word "job" to exclude it`)
	return args, nil
}

// runWithJobs is like runWithClient, but calls the function do with the job IDs that jobsNamed
// finds in the arguments.
func (a *app) runWithJobs(f *clientFlags, do clientAction) func(*cobra.Command, []string) error {
	return a.runWithClient(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, args []string) error {
		ids, err := a.jobsNamed(ctx, c, args)
		if err != nil {
			return err
		}
		return do(ctx, cmd, c, ids)
	})
}

// sourcesNamed returns the arguments of `ctl add` without the optional jobWord. The word is treated
// as a path if it names a file, or if it names a directory and is followed by a destination.
func sourcesNamed(args []string) []string {
	if !startsWithJobWord(args) {
		return args
	}
	info, err := os.Stat(jobWord)
	if err != nil {
		return args[1:]
	}
	if info.IsDir() && (len(args) > 2 || isJobFile(args[1])) {
		return args[1:]
	}
	return args
}

func isJobFile(arg string) bool {
	info, err := os.Stat(arg)
	return err == nil && !info.IsDir()
}

func newCtlRun(a *app, f *clientFlags) *cobra.Command {
	return newCtlVerb(a, f, "run", "Start a job's next pass now",
		`Start the next pass of each job now, to copy objects that were added or changed
since the last pass. The request survives a change of leader.

A scheduled job keeps its schedule: the following pass starts one interval after
this pass ends, or at the next time that matches its cron expression.

To copy only the objects that failed, use "brigade ctl retry". To discard the
results of earlier passes, use "brigade ctl redo".`, (*client.Client).Run)
}

// jobVerb is a client method that performs an action on one job.
type jobVerb func(c *client.Client, ctx context.Context, id string) (*client.Job, error)

// newCtlVerb returns a command that calls the function do for each job ID and prints the job's
// resulting state.
func newCtlVerb(a *app, f *clientFlags, name, short, long string, do jobVerb) *cobra.Command {
	return &cobra.Command{
		Use: name + " [job] JOB...", Short: short, Long: long,
		Example: "  brigade ctl " + name + " photos",
		Args:    jobIDs(1, maxIDs), ValidArgsFunction: a.completeJobs(f, maxIDs),
		RunE: a.runWithJobs(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, ids []string) error {
			return each(ids, func(id string) error {
				job, err := do(c, ctx, id)
				if err != nil {
					return err
				}
				return a.printState(cmd, job)
			})
		}),
	}
}

// maxIDs is the maximum number of job IDs in one command.
const maxIDs = 1000

// each calls the function do for every ID, even after an error, and returns the joined errors.
func each(ids []string, do func(id string) error) error {
	var errs []error
	for _, id := range ids {
		errs = append(errs, do(id))
	}
	return errors.Join(errs...)
}

func (a *app) printState(cmd *cobra.Command, job *client.Job) error {
	text := stateAfter(cmd.Name(), job)
	if word := jobstatus.Summarize(job).String(); a.Terminals.Out && text == "is "+string(job.State) && word != string(job.State) {
		return a.print(cmd, job, "%s: %s", job.ID, word)
	}
	return a.print(cmd, job, "%s %s", job.ID, text)
}

// stateAfter describes a job's state after the named command was applied to it.
func stateAfter(command string, job *client.Job) string {
	// A failed job remains failed until its next pass starts.
	passPlanned := job.State == fsm.Waiting || job.State == fsm.Failed && job.NextPassAt != nil
	switch {
	case job.WaitsUntil != nil:
		return "is waiting: " + display.Printable(job.Reason)
	case (command == "run" || command == "retry") && passPlanned:
		return fmt.Sprint("is starting pass ", job.Pass+1)
	}
	return "is " + string(job.State)
}

// noteLostProgress reports how much in-flight data was discarded by a pause, to explain why the
// job's progress went down.
func (a *app) noteLostProgress(ctx context.Context, c *client.Client, before *client.Job) {
	const worthSaying = 1_000_000 // in bytes
	if before.Bytes.InFlight < worthSaying {
		return
	}
	if now, err := c.Job(ctx, before.ID); err == nil && now.WorkDone().Bytes+worthSaying <= before.WorkDone().Bytes {
		lost := display.Bytes(before.WorkDone().Bytes - now.WorkDone().Bytes)
		_, _ = fmt.Fprintf(a.Err, "%s: %s of partially transferred data will be compared or sent again when the job resumes\n", before.ID, lost)
	}
}

func newCtlPause(a *app, f *clientFlags) *cobra.Command {
	var reason string
	cmd := newCtlVerb(a, f, "pause", "Pause jobs, keeping their progress", `Pause jobs that are running or waiting to run. Writes stop within seconds.

Objects that were already copied are kept. Any that have not been counted yet
are counted when you resume the job with "brigade ctl continue". Transfers that
were in progress resume from their last checkpoint, or start over.`, func(c *client.Client, ctx context.Context, id string) (*client.Job, error) {
		before, unknown := c.Job(ctx, id)
		paused, err := c.Pause(ctx, id, reason)
		if err == nil && unknown == nil {
			a.noteLostProgress(ctx, c, before)
		}
		return paused, err
	})
	cmd.Flags().StringVar(&reason, "reason", "", "show `TEXT` as the reason in the job's status")
	return cmd
}

func newCtlRedo(a *app, f *clientFlags) *cobra.Command {
	var paused, yes bool
	cmd := &cobra.Command{
		Use:   "redo [job] JOB...",
		Short: "Restart jobs from scratch",
		Long: `Restart jobs from scratch, discarding their passes and failure lists, but not
their lifetime totals. Objects that were already copied to the destination are
skipped, and later reports still carry the records of those copies. Unfinished
multipart uploads are aborted.

If a job is running, you are asked first. A script must pass --yes.

With --paused, the job does not start until you resume it, so you can edit its
source, destination or type first, which discards those records. To copy only
the objects that failed, use "brigade ctl retry" instead.`,
		Example: "  brigade ctl redo photos\n  brigade ctl redo photos --paused && brigade ctl edit photos && brigade ctl continue photos",
		Args:    jobIDs(1, maxIDs), ValidArgsFunction: a.completeJobs(f, maxIDs),
		RunE: a.runWithJobs(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, ids []string) error {
			return each(ids, func(id string) error {
				var job *client.Job
				redo := interruption{
					outcome: "restarted", question: "Stop it and restart it from scratch?",
					command: a.command("redo", id),
					do: func() (err error) {
						job, err = c.Redo(ctx, id, paused)
						return err
					},
				}
				if paused {
					redo.command = redo.command.With("--paused")
				}
				if err := a.interrupt(ctx, cmd, c, id, yes, redo); err != nil {
					return err
				}
				if a.Terminals.Out {
					return a.print(cmd, job, "%s %s", job.ID, redoneText(job))
				}
				return a.printState(cmd, job)
			})
		}),
	}
	cmd.Flags().BoolVar(&paused, "paused", false, "leave the job paused after resetting it")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, yesToRunningHelp)
	return cmd
}

// redoneText describes on a terminal what ctl redo has done to a job.
func redoneText(job *client.Job) string {
	switch {
	case job.State == fsm.Paused:
		return "was reset and is paused"
	case job.WaitsUntil != nil:
		return "restarted from scratch and is waiting: " + display.Printable(job.Reason)
	}
	return "restarted from scratch"
}

func newCtlRemove(a *app, f *clientFlags) *cobra.Command {
	var ended, yes bool
	cmd := &cobra.Command{
		Use: "rm {[job] JOB... | --ended}", Aliases: []string{"clean"},
		Short: "Remove jobs from the cluster without deleting any objects",
		Long: `Remove jobs from the cluster and abort their unfinished multipart uploads.
Objects at the destination are not deleted.

If a job is running, you are asked first. A script must pass --yes.

--ended removes every job that succeeded, failed or was canceled, along with its
reports and failure lists. It keeps failed jobs that will be retried
automatically. It also keeps jobs whose passes have converged (until_settled),
because they may be waiting for a final pass; remove those by name.`,
		Example: "  brigade ctl rm photos\n  brigade ctl rm --ended",
		Args: func(cmd *cobra.Command, ids []string) error {
			if ended && len(ids) > 0 {
				return exitcode.UsageError(errors.New("rm takes either job IDs or --ended, not both"))
			}
			if ended {
				return nil
			}
			return jobIDs(1, maxIDs)(cmd, ids)
		},
		ValidArgsFunction: a.completeJobs(f, maxIDs),
		RunE: a.runWithJobs(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, ids []string) (err error) {
			if ended {
				if ids, err = jobsWhere(ctx, c, isFinal); err != nil {
					return err
				}
			}
			if len(ids) == 0 && !term.WantsJSON(cmd) {
				_, err := io.WriteString(a.Out, "no finished jobs to remove\n")
				return err
			}
			return each(ids, func(id string) error {
				var done *client.Removed
				remove := interruption{
					outcome: "removed", question: "Stop and remove it?",
					command: a.command("rm", id),
					do: func() (err error) {
						done, err = c.Remove(ctx, id)
						return err
					},
				}
				// --ended does not cover a job that has started again since it was listed.
				if err := a.interrupt(ctx, cmd, c, id, yes && !ended, remove); err != nil {
					return err
				}
				if left := done.Remaining; left != nil {
					left.IDs = slices.DeleteFunc(left.IDs, func(id string) bool { return slices.Contains(ids, id) })
				}
				return a.printRemoved(cmd, done)
			})
		}),
	}
	cmd.Flags().BoolVar(&ended, "ended", false, "remove all jobs that succeeded, failed or were canceled")
	cmd.Flags().BoolVarP(&yes, "yes", "y", false, yesToRunningHelp)
	return cmd
}

func (a *app) printRemoved(cmd *cobra.Command, done *client.Removed) error {
	if term.WantsJSON(cmd) {
		return a.PrintJSON(done)
	}
	if done.Warning != "" {
		fmt.Fprintln(a.Err, a.onNode(display.Printable(done.Warning)))
	}
	if left := done.Remaining; left != nil && len(left.IDs) > 0 {
		fmt.Fprintf(a.Err, "the checks and repairs of %s remain, and can be removed too: %s\n", done.ID, strings.Join(left.IDs, " "))
	}
	_, err := fmt.Fprintf(a.Out, "%s removed\n", done.ID)
	return err
}

// jobsWhere returns the IDs of the jobs that satisfy match.
func jobsWhere(ctx context.Context, c *client.Client, match func(*client.Job) bool) (ids []string, err error) {
	list, err := c.Jobs(ctx)
	if err != nil {
		return nil, err
	}
	for _, job := range list.Jobs {
		if match(&job) {
			ids = append(ids, job.ID)
		}
	}
	return ids, nil
}

// isFinal reports whether a job has finished and will not run again automatically. It excludes jobs
// whose passes have converged, because only the operator knows whether the final pass has run.
func isFinal(job *client.Job) bool {
	if job.Watching() {
		return false
	}
	return job.State == fsm.Canceled || !job.Settled && job.State.Ended(job.NextRetryAt != nil || job.NextPassAt != nil)
}

func newCtlRetry(a *app, f *clientFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "retry [[job] JOB...]",
		Short: "Retry a job's failed objects",
		Long: `Retry only the objects that a job failed to copy. If you do not name a job,
every job with failures is retried.

A job with transient failures is retried automatically after 1, 5 and 15
minutes. This command retries it immediately and resets the retry count.

The dead links of a URL list are retried only by this command, also if the job
accepts them and has succeeded.

If none of the objects in a job's key list were found at the source, the whole
list is retried. If the job was paused by an error, such as missing permissions,
it is resumed.

If the pass failed because its listings disagree, a new pass starts instead.
That never happens automatically.`,
		Example: "  brigade ctl retry photos\n  brigade ctl retry",
		Args:    jobIDs(0, maxIDs), ValidArgsFunction: a.completeJobs(f, maxIDs),
		RunE: a.runWithJobs(f, func(ctx context.Context, cmd *cobra.Command, c *client.Client, ids []string) (err error) {
			if len(ids) == 0 {
				if ids, err = jobsWhere(ctx, c, hasFailed); err != nil {
					return err
				}
			}
			if len(ids) == 0 && !term.WantsJSON(cmd) {
				_, err := io.WriteString(a.Out, "no job has failures\n")
				return err
			}
			return each(ids, func(id string) error {
				job, err := retry(ctx, c, id)
				if err != nil {
					return err
				}
				return a.printState(cmd, job)
			})
		}),
	}
}

// retry retries a job's failed objects, or resumes the job if an error paused it.
func retry(ctx context.Context, c *client.Client, id string) (*client.Job, error) {
	job, err := c.Job(ctx, id)
	if err != nil {
		return nil, err
	}
	if halted(job) {
		return c.Continue(ctx, id)
	}
	return c.Retry(ctx, id)
}

func hasFailed(job *client.Job) bool { return job.State == fsm.Failed || halted(job) }

// jobIDs is like term.ArgCount, but also validates each argument as a job ID, because IDs are used
// in URL paths.
func jobIDs(minArgs, maxArgs int) cobra.PositionalArgs {
	count := term.ArgCount(minArgs, maxArgs)
	return func(cmd *cobra.Command, args []string) error {
		if err := count(cmd, args); err != nil {
			return err
		}
		for _, id := range args {
			if err := checkID(id); err != nil {
				return err
			}
		}
		return nil
	}
}

// checkID returns a usage error if id is not a valid job ID.
func checkID(id string) error {
	if conf.ValidID(id) || conf.ValidID(strings.ReplaceAll(id, fsm.ChildSeparator, "-")) {
		return nil
	}
	return exitcode.UsageError(fmt.Errorf("invalid job ID %q; allowed: 1 to 128 characters from a-z A-Z 0-9 . _ -", id))
}
