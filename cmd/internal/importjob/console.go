package importjob

import (
	"bufio"
	"context"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/importer"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// console implements importer.UI on the terminal.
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

// ConfirmStartOver implements importer.UI.
func (c *console) ConfirmStartOver(id string, diffs []job.Difference) bool {
	const question = "Job %s already exists with a different configuration: %s.\nDiscard its state and restart from scratch?"
	return c.canAsk() && c.Confirm(fmt.Sprintf(question, id, job.JoinDifferences(diffs)))
}

// Started implements importer.UI.
func (c *console) Started(j *fsm.Job) {
	if text := render.ClocksText(jobstatus.NewJob(j).Clocks); text != "" {
		c.Notef("clocks: %s", text)
	}
	// Later passes stay silent, so that a scheduled script does not report the same warning every time.
	if spec, err := job.DecodeSpec(j); err == nil && j.Pass == 1 {
		c.warnUnlikeTool(c.flags.tool, &spec)
	}
}

// ShowProgress implements importer.UI.
func (c *console) ShowProgress(ctx context.Context, poll func() importer.Progress) {
	if c.flags.progress && c.flags.unmuted != nil {
		c = &console{c.flags.unmuted, c.flags}
	}
	if !c.flags.json || c.flags.progress {
		c.showProgress(ctx, &sampler{}, poll)
	}
}

// Stopped implements importer.UI.
func (c *console) Stopped(j *fsm.Job) error {
	if !c.flags.json {
		return nil
	}
	return c.PrintJSON(documentOf(j, audit.RunStats{}, nil))
}

// Finished prints the report. It then either offers to retry failures, or returns an error that
// carries the run's exit code.
func (c *console) Finished(result *importer.Result) (retry bool, err error) {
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
	r.Outrun = c.leavesToLaterPass(result)
	if result.LaterPass {
		r.Span = "this pass"
	}
	c.flags.migration.withheld = leftbehind.HasCause(result.Leftovers, leftbehind.CauseCoversRetained)
	c.flags.migration.obstacles = c.remedyText(result.Obstacles)
	c.flags.noneIncluded, c.flags.remedy = r.NoneIncluded(), c.remedyText(result.Remedy)
	if commands := result.MovedReleases(); commands != nil && j.Counts.Failed > 0 && c.flags.migration.final {
		const text = "objects that were moved to the destination are in the way; if those only copies may be replaced"
		c.flags.remedy = render.RemedyText(&client.Remedy{Text: text, Commands: commands}) + "\nthen run " + c.commandSetting()
	}
	c.listFailures(result)
	c.noteHeldDeletions(result)
	c.noteProtected(result)
	if err := c.print(result, r); err != nil {
		return false, exitcode.FatalError(fmt.Errorf("print report: %w", err))
	}
	c.warnReserved(result)
	c.warnUnmatched(c.flags, r.Unmatched)
	c.warnAmbiguous(r.Summary.Ambiguous)
	c.flags.namesLeftOut = c.warnLeftOut(c.flags, result.NonObjects(), r.Summary.Filtered[store.ReasonSymlink])
	c.warnSettings(r)
	c.warnLosses(result)
	c.warnDenied(result.Final)
	c.warnKeptRecent(r)
	repairable := c.flags.command == checkCommand && !j.IsParent() && r.Job.Versions == nil &&
		job.Repairable(j) == j.Counts.Failed+j.TasksLost
	if !r.Outrun && (!r.Brief || !repairable) { // The repair is the better next step.
		c.hintAtFailures(result)
	}
	if j.State == fsm.Paused {
		const format = "%s is paused: %s; its state is saved, so run the same command to resume"
		return false, exitcode.FatalError(fmt.Errorf(format, j.ID, display.Printable(fsm.DisplayReason(j.Reason))))
	}
	if r.Missing.Records > 0 {
		return false, incompleteError(r)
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
	if !result.Stopping() && !r.Outrun && c.confirmRetry(result) {
		return true, nil
	}
	code := jobstatus.ExitCode(&r.Job)
	if r.Outrun && code == exitcode.Failed {
		c.Warnf("the source's listings kept changing, so the copy may be incomplete; that is normal while applications " +
			"use the source: do not switch yet, but run the command again, or stop all writes and finish with --final")
	}
	if c.flags.ignoresExtras(code, j) {
		c.Notef("every source object is at the destination; --one-way ignores the others")
	}
	return false, exitcode.Reported(c.flags.passExitCode(code, j))
}

// leavesToLaterPass reports whether listings that disagree are presented as normal. Only a migration
// that has yet to be finished expects the source to change. The pass has proven nothing, so its exit
// code is still that of a failure.
func (c *console) leavesToLaterPass(result *importer.Result) bool {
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
	c.flags.migration.outlook = final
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
func (c *console) print(result *importer.Result, r *render.Report) error {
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
		if c.flags.remedy != "" && !c.flags.migration.final && result.Job.OpenAttempt() == nil {
			p.Line("\n%s", c.flags.remedy)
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

// confirmRetry asks whether to retry failures. It returns false if a retry cannot help or the
// user cannot be prompted.
func (c *console) confirmRetry(result *importer.Result) bool {
	j := result.Job
	failed := j.State == fsm.Failed && !j.FoundNothing() && j.Counts.Failed+j.TasksLost > 0
	if !failed || j.Type != fsm.TypeCopy || j.Watching() || !c.canAsk() {
		return false
	}
	if result.RetriesWithPass() {
		return c.Confirm("The source may have changed while it was listed. Run another pass?")
	}
	permanent := j.TasksLost == 0 && j.Classes[string(store.Permanent)] == j.Counts.Failed
	if permanent && c.flags.command != importCommand { // The replacement for ossimport's import.sh always asks.
		return false
	}
	what := display.Plural(j.Counts.Failed, "failed object", "failed objects")
	if j.Counts.Failed == 0 {
		what = display.Plural(j.TasksLost, "abandoned key range", "abandoned key ranges")
	}
	return c.Confirm("Retry the " + what + "?")
}

// incompleteError returns the error for a run that lost some of its records.
func incompleteError(r *render.Report) error {
	return exitcode.FatalError(fmt.Errorf("the report is incomplete: %s missing%s; run the same command again to get a complete report",
		display.Plural(r.Missing.Records, "record is", "records are"), audit.MissingKeysText(r.Missing.Ranges)))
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

// warnAmbiguous warns if n objects were kept because the command line chose no dialect.
func (a *app) warnAmbiguous(n int64) {
	if n > 0 {
		a.Warnf("%s", cli.AmbiguousHint(n))
	}
}

// warnLeftOut warns about the names in --files-from that a pass did not find or skipped as symbolic
// links. It reports whether there are any, in which case the command must not succeed.
func (a *app) warnLeftOut(f *importFlags, missing, links int64) bool {
	n := f.NamesLeftOut(missing, links)
	if n > 0 {
		a.Warnf("%s in --files-from matched no object at the source; a directory does not stand for its contents, "+
			"so list each object, and a symbolic link needs --links", display.Plural(n, "name", "names"))
	}
	return n > 0
}
