package localcmd

import (
	"bufio"
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/doubt"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/render"
)

// console implements localrun.UI on the terminal.
type console struct {
	*app
	flags *importFlags
}

// Notef prints a line to standard error, unless --json is given.
func (c *console) Notef(format string, args ...any) {
	if !c.flags.json {
		_, _ = fmt.Fprintf(c.Err, format+"\n", args...)
	}
}

// canAsk reports whether the user can be prompted.
func (c *console) canAsk() bool { return !c.flags.yes && !c.flags.json && c.Interactive() }

// ConfirmStartOver implements localrun.UI.
func (c *console) ConfirmStartOver(id string, diffs []job.Difference) bool {
	const question = "Job %s already exists with a different configuration: %s.\nDiscard its state and restart from scratch?"
	return c.canAsk() && c.Confirm(fmt.Sprintf(question, id, job.JoinDifferences(diffs)))
}

// Started implements localrun.UI.
func (c *console) Started(j *fsm.Job) {
	if text := render.ClocksText(jobstatus.NewJob(j).Clocks); text != "" {
		c.Notef("clocks: %s", text)
	}
	// Later passes stay silent, so that a scheduled script does not report the same warning every time.
	if spec, err := job.DecodeSpec(j); err == nil && j.Pass == 1 {
		c.warnUnlikeTool(c.flags.tool, &spec)
	}
}

// ShowProgress implements localrun.UI.
func (c *console) ShowProgress(ctx context.Context, poll func() localrun.Progress) {
	if c.flags.progress && c.flags.unmuted != nil {
		c = &console{c.flags.unmuted, c.flags}
	}
	if !c.flags.json || c.flags.progress {
		c.showProgress(ctx, &sampler{}, poll)
	}
}

// Stopped implements localrun.UI.
func (c *console) Stopped(j *fsm.Job) error {
	if !c.flags.json {
		return nil
	}
	return c.PrintJSON(documentOf(j, audit.RunStats{}, nil))
}

// Finished prints the report. It then either offers to retry failures, or returns an error that
// carries the run's exit code.
func (c *console) Finished(result *localrun.Result) (retry bool, err error) {
	j, r := result.Job, c.newReport(result)
	e := c.decideEnding(result, r)
	c.flags.last = e
	c.listFailures(result)
	if err := c.printEnding(result, r, &e); err != nil {
		return false, err
	}
	if e.fatal != nil {
		return false, e.fatal
	}
	if result.Resumed && j.Type == fsm.TypeList { // Only a copy or a check is compared again.
		c.Notef("this listing started at %s and was resumed, so it may lack later changes",
			time.Unix(0, j.Started).Format(time.DateTime))
	}
	if c.flags.repair && job.Repairable(j) > 0 {
		if result.Stopping() {
			return false, process.InterruptedError(j.ID)
		}
		if c.flags.repairPlan, err = result.PlanRepair(c.flags.repairBase); err != nil {
			return false, exitcode.FatalError(err)
		}
	}
	if e.retryQuestion != "" && !result.Stopping() && c.Confirm(e.retryQuestion) {
		return true, nil
	}
	if e.outrun {
		c.Warnf("the source's listings kept changing, so the copy may be incomplete; that is normal while applications " +
			"use the source: do not switch yet, but run the command again, or stop all writes and finish with --final")
	}
	if e.ignoresExtras && result.Job.Counts.Skipped == 0 {
		c.Warnf("the check selected no object at the source and compared nothing")
	} else if e.ignoresExtras {
		c.Notef("every source object is at the destination; --one-way ignores the others")
	}
	return false, exitcode.Reported(e.code)
}

// newReport returns the report of a pass.
func (c *console) newReport(result *localrun.Result) *render.Report {
	j := result.Job
	r := render.NewReport(j)
	r.Run, r.HashedBefore, r.Colored = result.Run, result.HashedBeforeWrite, c.Colored()
	r.Summary, r.Failures, r.Missing, r.Unmatched = result.Summary, result.Failures, result.Missing, result.Unmatched
	r.Files, r.Records, r.LossesHint = result.FailureFiles, result.RecordsFile, result.LossesFile
	r.Job.Buckets, r.BucketsHint = result.Buckets, cli.LocalJobCommand("buckets", j.ID, c.flags.stateDir)
	report := job.LocalCommand("report", c.flags.stateDir, j.ID)
	r.Job.Leftovers = leftbehind.WithReport(leftbehind.Shorten(result.Leftovers), report.String())
	r.Brief, r.Step = c.printer(c.flags).Brief, c.flags.repairStep
	if len(result.Failures.Errors) == 0 && !r.Step && !c.flags.migration.final { // Otherwise better advice follows.
		r.Details = report.With("-v").String()
	}
	if j.State == fsm.Paused {
		r.Job.Reason = "" // The error that ends the run gives the reason.
	}
	if j.State == fsm.Waiting {
		r.Job.State = fsm.Succeeded // The report is about the pass, although the job keeps watching.
	}
	if c.flags.emptyList {
		r.EmptyList, r.Job.List = true, nil // The stored list has other lines than the user's.
	}
	if r.SavedReplaced() && !c.flags.quiet && !c.flags.json { // Counting takes requests.
		r.Replaced = result.ReplacedUsage()
	}
	r.Outrun = c.leavesToLaterPass(result)
	if result.LaterPass {
		r.Span = "this pass"
	}
	return r
}

// printEnding prints the report, with the warnings and hints around it.
func (c *console) printEnding(result *localrun.Result, r *render.Report, e *ending) error {
	if e.unmatchedWildcard != "" {
		_, err := fmt.Fprintln(c.Out, noMatchText(e.unmatchedWildcard))
		return err
	}
	for _, warning := range e.warnings {
		c.Warnf("%s", warning)
	}
	if err := c.print(result, r, e.remedy); err != nil {
		return exitcode.FatalError(fmt.Errorf("print report: %w", err))
	}
	c.warnReserved(result)
	c.warnUnmatched(c.flags, r.Unmatched)
	c.warnAmbiguous(r.Summary.Ambiguous)
	if text := excludedCopiesText(result.Job); text != "" {
		c.Warnf("%s", text)
	}
	c.warnLeftOut(e.namesLeftOut)
	c.warnSettings(r)
	c.warnLosses(result)
	c.warnDenied(e.outlook)
	c.warnKeptRecent(r)
	if e.hintsAtFailures {
		c.hintAtFailures(result)
	}
	return nil
}

// leavesToLaterPass reports whether listings that disagree are presented as normal. Only a migration
// that has yet to be finished expects the source to change. The pass has proven nothing, so its exit
// code is still that of a failure.
func (c *console) leavesToLaterPass(result *localrun.Result) bool {
	j := result.Job
	unfinished := c.flags.command == migrateCommand && !c.flags.migration.final && j.Cutover().Ready == 0
	return unfinished && !j.Limits.Watch.Enabled() && result.OutrunBySource()
}

// warnSettings warns about bucket settings and files that were not copied, if --quiet hides the report.
func (c *console) warnSettings(r *render.Report) {
	if !c.flags.quiet || r.Type != fsm.TypeCopy {
		return
	}
	for _, warning := range render.SettingsWarnings(&r.Job, r.BucketsHint) {
		c.Warnf("%s", warning)
	}
	if b := r.Job.Buckets; b != nil && len(b.Warnings) > 0 && reasoncode.IsAboutLooseFiles(b.Warnings[0]) {
		c.Warnf("%s", b.Warnings[0])
	}
}

// warnDenied warns about the requests that would make a migration's last pass fail. final may be nil.
func (c *console) warnDenied(final *client.Final) {
	if final == nil {
		return
	}
	for _, denied := range final.Denied {
		c.Warnf("%s", render.DeniedText(denied))
	}
}

// warnKeptRecent warns about objects that were too new to delete, if --quiet hides the report.
func (c *console) warnKeptRecent(r *render.Report) {
	if n := r.Summary.KeptFor[audit.KeptRecent] + r.Summary.ExtraFor[audit.KeptRecent]; n > 0 && c.flags.quiet && c.flags.tool == "" {
		c.Warnf("kept %s written during this pass or just before it; the next run can delete such objects",
			display.Plural(n, "extra object that was", "extra objects that were"))
	}
}

// print writes the keys of a list job, followed by the report as JSON or text.
func (c *console) print(result *localrun.Result, r *render.Report, remedy string) error {
	to := c.Out
	if result.Job.Type == fsm.TypeList {
		out := bufio.NewWriterSize(c.Out, 64<<10)
		if err := result.ListedKeys(c.keyPrinter(out, c.flags.json)); err != nil {
			return err
		}
		if err := out.Flush(); err != nil {
			return err
		}
		to = c.Err // keep stdout for the keys only
	}
	if !c.flags.json {
		p := &render.Printer{W: to, Err: r.Write(to), Brief: r.Brief}
		c.adviseRepair(p, result.Job, result.AfterMove)
		if remedy != "" && !c.flags.migration.final && result.Job.OpenAttempt() == nil {
			p.Line("\n%s", remedy)
		}
		c.adviseHideNewer(p, result.Failures.Errors)
		return p.Err
	}
	d := documentOf(result.Job, r.Run, r.Failures.Errors)
	d.Lost, d.Unchanged, d.Compared = r.Summary.Lost, r.Summary.Unchanged, audit.ComparedIn(r.Verify, r.Summary.Compared)
	d.Denied, d.ETagMismatch, d.Buckets = r.Summary.Denied, r.Summary.ETagMismatch, result.Buckets
	d.Leftovers, d.Remedy, d.Final = r.Job.Leftovers, c.releaseRemedy(result.Remedy), result.Final
	return c.PrintJSON(d)
}

// documentOf returns the JSON document for a job at the end of a run.
func documentOf(job *fsm.Job, run audit.RunStats, errors []client.KeyError) client.Job {
	d := jobstatus.NewJob(job)
	d.Rate = client.Rate{BytesPerSecond: run.BytesPerSecond(), ObjectsPerSecond: run.ObjectsPerSecond()}
	d.Tasks.Pending, d.Tasks.Running = run.Pending, run.Running
	d.Bottleneck = run.Bottleneck
	if len(errors) > 0 {
		d.Errors = errors
	}
	return d
}

// warnUnmatched warns about each pattern that matched no keys, unless the user has just seen it in
// the text report. --quiet hides the warning, because a nightly job often excludes files that do not
// exist, and cron mails any output.
func (a *app) warnUnmatched(f *importFlags, patterns []string) {
	if f.quiet || !f.json && (f.isList() || f.dryRun || a.Terminals.Out && a.Terminals.Err) {
		return
	}
	for _, pattern := range audit.AbridgeUnmatched(patterns) {
		a.Warnf("pattern matched no keys: %s", pattern)
	}
}

// excludedCopiesText returns the warning about a pass's fsm.Job.ExcludedCopies, or "". --quiet does
// not hide it, because a nightly backup may have ended.
func excludedCopiesText(j *fsm.Job) string {
	if len(j.ExcludedCopies) == 0 {
		return ""
	}
	return render.DoubtText(new(doubt.Describe(fsm.DoubtExcludedCopies, doubt.Facts{Job: j})))
}

// warnAmbiguous warns if n objects were kept because the command line chose no dialect.
func (a *app) warnAmbiguous(n int64) {
	if n > 0 {
		a.Warnf("%s", cli.AmbiguousHint(n))
	}
}

// warnLeftOut warns if a pass did not find n names in --files-from, or skipped them as symbolic links.
func (a *app) warnLeftOut(n int64) {
	if n > 0 {
		a.Warnf("%s in --files-from matched no object at the source; to select the contents of directories, "+
			"use --include-from instead; a symbolic link needs --links", display.Plural(n, "name", "names"))
	}
}
