package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/switchwith"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/migration"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/internal/render"
)

// stepWait is the step of `ctl cutover` that only waits. The API has the others.
const stepWait = "wait"

var cutoverSteps = []string{stepWait, client.StepStopped, client.StepSwitched, client.StepAbort}

// cutoverFlags holds the flags of `ctl cutover`.
type cutoverFlags struct {
	step            string
	strict, yes     bool
	maxLag, timeout time.Duration
	report          reportOutput
	gate            switchwith.Flags
}

func newCtlCutover(a *app, f *clientFlags) *cobra.Command {
	var flags cutoverFlags
	cmd := &cobra.Command{
		Use:   "cutover JOB",
		Short: "Switch from a job's source to its destination",
		Long: `Guide the switch from the source to the destination of a job that follows
changes. The command waits until the lag is small, asks you to stop writes,
applies the last changes, and says when it is safe to switch. It then compares
both sides without touching newer objects at the destination, lists conflicts
and writes a signed report. With --strict, it compares before the switch.

A job with preset: migrate need not follow changes. Unless migration.check is
off, its cutover is strict, and checks all objects before the switch.

The cluster stores the progress, so you can interrupt the command and run it
again. Scripts take one step at a time with --step:

  wait      wait until the lag is small
  stopped   confirm that writes have stopped; wait until it is safe to switch
  switched  confirm the switch; wait for the comparison and write the report
  abort     give up before the switch, and follow changes again

Exit codes:
  0  the step or the cutover is complete
  1  the command failed or timed out, or a question was not confirmed
  3  the final comparison failed; fix the cause and run the command again
  4  objects differ: conflicts after the switch, or kept objects before it`,
		Example: `  brigade ctl cutover photos
  brigade ctl cutover photos --strict
  brigade ctl cutover photos --step stopped --timeout 5m --json`,
		Args: term.ArgCount(1, 1), ValidArgsFunction: a.completeJobs(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(checkID(args[0]), flags.check(args[0], a.Interactive())); err != nil {
				return err
			}
			return a.withClient(cmd.Context(), f, func(ctx context.Context, c *client.Client) error {
				co := &cutover{app: a, client: c, flags: flags, id: args[0], json: term.WantsJSON(cmd)}
				return co.run(ctx)
			})
		},
	}
	set := cmd.Flags()
	set.StringVar(&flags.step, "step", "", "take one `STEP` without questions: wait, stopped, switched or abort")
	set.BoolVar(&flags.strict, "strict", false, "run the final comparison before the switch, while writes are stopped")
	set.DurationVar(&flags.maxLag, "max-lag", migration.DefaultMaxLag, "wait until the lag is at most `DURATION` before writes are stopped")
	set.DurationVar(&flags.timeout, "timeout", 0, "stop waiting for a step after `DURATION`; the cutover continues (default: never)")
	set.StringVarP(&flags.report.file, "output", "o", "", "write the signed report to `FILE` (default: JOB-cutover.csv)")
	set.StringVar(&flags.report.format, "format", "",
		"`FORMAT` of the output file: "+strings.Join(report.Formats(), ", ")+" (default: from the file extension)")
	set.BoolVar(&flags.yes, "yes", false, "with --step abort, abort even if it was already safe to switch; with --switch-with, do not ask")
	flags.gate.Register(set)
	term.CompleteFlag(cmd, "step", term.OneOf(cutoverSteps...))
	flags.report.registerLang(cmd)
	term.CompleteFlag(cmd, "format", term.OneOf(report.Formats()...))
	return cmd
}

// check validates the flags and chooses the report's file.
func (f *cutoverFlags) check(id string, interactive bool) error {
	if err := f.gate.Check(f.yes || interactive); err != nil {
		return err
	}
	switch gated := f.gate.Enabled(); {
	case gated && (f.step != "" || f.strict):
		return exitcode.UsageError(errors.New("flag --switch-with cannot be used with --step or --strict"))
	case f.step != "" && !slices.Contains(cutoverSteps, f.step):
		return exitcode.BadFlag("step", "unknown step %q; allowed: %s", f.step, strings.Join(cutoverSteps, ", "))
	case f.yes && f.step != client.StepAbort && !gated:
		return exitcode.BadFlag("yes", "requires --step abort; confirm that writes have stopped with --step stopped")
	case f.step == "" && !interactive && !gated:
		return exitcode.UsageError(errors.New("cannot ask whether writes have stopped without a terminal; " +
			"use --step wait, --step stopped and --step switched"))
	case f.timeout < 0:
		return exitcode.BadFlag("timeout", "must not be negative")
	case f.maxLag < 0:
		return exitcode.BadFlag("max-lag", "must not be negative")
	}
	f.report.file = cmp.Or(f.report.file, id+"-cutover."+cmp.Or(f.report.format, "csv"))
	if err := f.report.check(); err != nil {
		return exitcode.UsageError(err)
	}
	return nil
}

// cutover implements `ctl cutover`. It keeps no state of its own that a later run would need.
type cutover struct {
	app    *app
	client *client.Client
	flags  cutoverFlags
	id     string
	json   bool

	job    *client.Job // the latest status
	result CutoverResult
	named  string // the text that nameLeftovers has printed

	unwatched bool   // the job is a migration that does not follow changes
	advice    string // the remedy that advise has printed last
}

func (co *cutover) run(ctx context.Context) (err error) {
	// A node that has never responded is not waited for, because its address may be wrong.
	if _, err := co.client.Job(ctx, co.id); err != nil && !hasCode(err, client.CodeNoLeader, client.CodeNotReady) {
		return err
	}
	if err := co.await(ctx, func() (string, error) { return "", nil }); err != nil {
		return err
	}
	switch co.flags.step {
	case stepWait:
		err = co.awaitSmallLag(ctx)
	case client.StepStopped:
		err = co.drain(ctx)
	case client.StepSwitched:
		err = co.finish(ctx)
	case client.StepAbort:
		err = co.abort(ctx)
	default:
		err = co.guide(ctx)
	}
	if err != nil && !co.switched() {
		co.advise()
	}
	if co.json {
		co.result.Job = *co.job
		return cmp.Or(err, co.app.PrintJSON(co.result))
	}
	return err
}

// advise prints the job's remedy, unless it has none or that is the one that was printed last.
func (co *cutover) advise() {
	if co.job == nil || co.job.Remedy == nil {
		return
	}
	if text := render.RemedyText(co.job.Remedy, co.app.node...); text != co.advice {
		co.advice = text
		fmt.Fprintln(co.app.Err, text)
	}
}

// say prints a result. With --json, standard output holds only the document.
func (co *cutover) say(format string, args ...any) {
	out := co.app.Out
	if co.json {
		out = co.app.Err
	}
	fmt.Fprintln(out, co.app.onNode(fmt.Sprintf(format, args...)))
}

// confirm asks a question, and returns an error with the given text unless the answer is yes.
func (co *cutover) confirm(ctx context.Context, question, declined string) error {
	yes, err := co.app.Ask(ctx, co.app.In, question)
	if err == nil && !yes {
		return errors.New(declined)
	}
	return err
}

// guide takes the remaining steps, and asks before each one that needs the operator.
func (co *cutover) guide(ctx context.Context) error {
	if co.flags.gate.Enabled() {
		return co.switchThroughGate(ctx)
	}
	if c := co.job.Watch.Cutover; c != nil && c.GateAttempt != "" && !co.switched() {
		return errors.New("the job is being switched through a gate; repeat the command that began that")
	}
	if co.job.Watch.Stage() == "" {
		if err := co.awaitSmallLag(ctx); err != nil {
			return err
		}
		err := co.confirm(ctx, "Have all writes to the source stopped?", "the cutover has not begun; the job keeps following changes")
		if err != nil {
			return err
		}
	}
	if !co.switched() {
		if co.guidance().Due == fsm.StepSwitched { // Applications may be using the destination already.
			co.say("it was safe to switch at %s; to check that again, use --step stopped", co.job.Watch.Cutover.ReadyAt.Format(time.RFC3339))
		} else if err := co.drain(ctx); err != nil {
			return err
		}
		err := co.confirm(ctx, "Have you switched your applications to the destination?",
			"the job no longer follows changes; run this command again after the switch, or go back with --step abort")
		if err != nil {
			return err
		}
	}
	return co.finish(ctx)
}

func (co *cutover) switched() bool {
	c := co.job.Watch.Cutover
	return c != nil && c.SwitchedAt != nil
}

func (co *cutover) awaitSmallLag(ctx context.Context) error {
	if w := co.job.Watch; w.Outdated != "" && w.Cutover == nil && co.job.State == fsm.Waiting {
		co.say("%s; running a full pass before writes are stopped", display.Printable(w.Outdated))
		if err := co.renewProof(ctx); err != nil {
			return err
		}
	}
	err := co.await(ctx, func() (string, error) {
		switch j := co.job; {
		case j.Watch.Cutover != nil:
		case co.unwatched && j.State == fsm.Failed && j.NextPassAt == nil:
			return "", comparisonError(j)
		case co.guidance().Obstacles != nil && j.NextPassAt != nil && !j.NextPassAt.After(time.Now()):
			return "a full pass is about to start", nil // It may find that the obstacles are gone.
		}
		return lagObstacle(co.job, co.flags.maxLag), nil
	})
	if err != nil {
		return err
	}
	w := co.job.Watch
	if co.switched() {
		return fmt.Errorf("job %s has been cut over already, and has ignored its source since; "+
			"for its result, use --step switched", co.id)
	}
	if w.Cutover != nil {
		co.say("the cutover of job %s has already begun, and is %s", co.id, display.Printable(w.Stage()))
		return nil
	}
	if g := co.guidance(); g.Due != fsm.StepStopped {
		return obstaclesError(g.Obstacles)
	}
	checks := co.job.Final != nil && co.job.Final.Check != ""
	if checks {
		co.say("writes must stay stopped for a full pass and a check of all objects; migration.check=false turns the check off")
	}
	final := cmp.Or(co.job.Final, &client.Final{})
	switch last := w.LastFullPass; {
	case !co.flags.strict && !checks && w.State != client.WatchPolling:
	case final.PauseSeconds > 0:
		co.say("%s", render.PauseText(final))
	case last != nil:
		co.say("writes must stay stopped for at least one full pass; the last one took %v", display.RoundDuration(last.FinishedAt.Sub(last.StartedAt)))
	}
	co.nameOtherWriters()
	co.nameLeftovers()
	co.say("job %s has caught up; stop all writes to the source now", co.id)
	return nil
}

// drain confirms that writes have stopped, and waits until it is safe to switch.
func (co *cutover) drain(ctx context.Context) error {
	switch stage := co.job.Watch.Stage(); {
	case co.unwatched, co.guidance().Blocked: // The step begins with a pass.
	case stage == client.CutoverReady: // Either side may have changed since.
		if err := co.renewProof(ctx); err != nil {
			return err
		}
	case stage != "" && !co.switched(): // The cluster waits only for the events from before the first confirmation.
		if !tick.Sleep(ctx, migration.EventDelay) {
			return ctx.Err()
		}
	}
	if err := co.advance(ctx, client.StepStopped, func(c *client.Cutover) bool { return c.ReadyAt != nil && !c.Withdrawn }); err != nil {
		return err
	}
	c := co.job.Watch.Cutover
	co.nameOtherWriters()
	co.nameLeftovers()
	if v := co.job.Verdict; v != nil && v.ComparedAt != nil {
		co.say("the last full comparison began at %s", v.ComparedAt.Format(time.RFC3339))
	}
	co.say("it is safe to switch to the destination (ready %v after writes stopped)", display.RoundDuration(c.ReadyAt.Sub(*c.StoppedAt)))
	if c.Strict {
		co.say("keep writes to the source stopped: after the switch they are neither copied nor reported")
	}
	return nil
}

// renewProof runs a pass and waits for its end.
func (co *cutover) renewProof(ctx context.Context) error {
	pass := co.job.Pass + 1
	if co.job.State == fsm.Running {
		pass-- // An earlier run of this command, which timed out, may have started it.
	} else if _, err := co.client.Run(ctx, co.id); err != nil {
		if now, lookErr := co.client.Job(ctx, co.id); lookErr != nil || now.Pass < pass {
			return err // Otherwise the job has just started that pass itself.
		}
	}
	return co.await(ctx, func() (string, error) {
		if j := co.job; j.Pass < pass && j.State != fsm.Failed || j.State == fsm.Running {
			return cmp.Or(passObstacle(j), "a full pass is about to start"), nil
		}
		return "", nil
	})
}

func (co *cutover) nameOtherWriters() {
	if text := render.OtherWritersText(co.job); text != "" {
		co.say("%s; after the switch they keep newer objects too, but you should remove those that are no longer needed", text)
	}
}

// nameLeftovers prints the list of what stays behind, unless it is the one that was printed last.
func (co *cutover) nameLeftovers() {
	var text strings.Builder
	render.PrintLeftovers(&render.Printer{W: &text, Brief: co.app.Terminals.Out}, co.job.Leftovers)
	if text.Len() == 0 || text.String() == co.named {
		return
	}
	co.named = text.String()
	co.say("%s", strings.TrimSpace(co.named))
	if leftbehind.HasPending(co.job.Leftovers) && !co.flags.strict && co.job.Watch.Cutover == nil && co.job.Final == nil {
		co.say("the settings that wait are installed after the switch; with --strict, they are installed before it")
	}
}

// finish confirms the switch, waits for the final comparison and reports its result.
func (co *cutover) finish(ctx context.Context) error {
	if err := co.advance(ctx, client.StepSwitched, func(c *client.Cutover) bool { return c.DoneAt != nil }); err != nil {
		return err
	}
	co.nameLeftovers()
	return co.reportResult(ctx)
}

func (co *cutover) abort(ctx context.Context) error {
	switch co.job.Watch.Stage() {
	case "":
		co.say("job %s has no cutover in progress", co.id)
		return nil
	case client.CutoverReady:
		if err := co.confirmLateAbort(ctx); err != nil {
			return err
		}
	}
	if err := co.take(ctx, client.StepAbort); err != nil {
		return err
	}
	if co.unwatched {
		co.say("aborted the cutover of job %s; writes to the source can resume", co.id)
		return nil
	}
	co.say("aborted the cutover; job %s follows changes again, and writes to the source can resume", co.id)
	return nil
}

// confirmLateAbort guards an abort when applications may already write to the destination.
func (co *cutover) confirmLateAbort(ctx context.Context) error {
	fmt.Fprintf(co.app.Err, "warning: an abort ends this cutover's protection of objects written at the destination since %s; "+
		"the job may then overwrite or delete them\n", co.job.Watch.Cutover.ReadyAt.Format(time.RFC3339))
	switch {
	case co.flags.yes:
		return nil
	case co.app.Interactive():
		return co.confirm(ctx, "Abort the cutover?", "the cutover was not aborted")
	}
	return errors.New("the cutover was not aborted; add --yes if the destination has no new writes that you need")
}
