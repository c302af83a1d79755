package importjob

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/display"
	"github.com/bucketbrigade/brigade/internal/exitcode"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/importer"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/job/report"
	"github.com/bucketbrigade/brigade/internal/process"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/internal/render/plantext"
	"github.com/bucketbrigade/brigade/transfer/history"
)

// migrateFlags holds the flags that only `brigade migrate` has.
type migrateFlags struct {
	final, release bool
	report         string // the file of the signed report; "" for a name with the time
	lang           string // the language of the report; "" means English
	// withheld is set if the last pass left out a public policy because of retained data.
	withheld bool
}

// NewMigrate returns the `brigade migrate` command.
func NewMigrate(env *cli.Env) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "migrate SRC DST | JOBFILE",
		Short: "Move a server, bucket or prefix with everything that both sides support",
		Long: `Show a plan, ask for confirmation, and copy everything that both sides support:
all buckets if SRC names none, histories, deletions, tags, redirects, locks and
bucket settings. Everything else is listed as staying behind. Repeat the command
as often as you like while applications still use SRC.

Once writes to SRC have stopped, add --final. It runs the last pass, checks
both sides, installs policies, lifecycle rules and default retention, and writes
a signed report. From then on, migrate keeps what applications write to DST.

With --watch, the command follows changes and, on a terminal, guides you through
the cutover. Without a terminal, irreversible steps, --final and --watch need
--yes.

Exit codes:
  0    success; after --final or a cutover, it is safe to switch
  1    the job could not start, was paused, or was not confirmed
  2    usage error
  3    some objects failed, the source changed while it was listed, or a safety
       check prevented the deletions
  4    differences or conflicts remain
  130  interrupted`,
		Example: `  brigade migrate old: new:
  brigade migrate old: new: --final
  brigade migrate old:photos new:photos --watch
  brigade migrate old: new: --set preserve.object_lock=false`,
	}
	f := &importFlags{command: migrateCommand}
	(&app{env}).runsJob(cmd, f, "type", "follow", "every", "settle", "since", "compare", "create-bucket")
	fs := cmd.Flags()
	fs.BoolVar(&f.migration.final, "final", false, "after writes to SRC have stopped, finish the migration and write its report")
	fs.BoolVar(&f.migration.release, "release", false, "after a rehearsal, stop protecting the objects that were written to DST since --final")
	fs.VarP(term.NonEmpty(&f.migration.report), "output", "o", "write the signed report to `FILE` (default: migration-TIME.html)")
	fs.StringVar(&f.migration.lang, "lang", "", "`LANGUAGE` of the HTML report of a copy job: en or zh (default: en)")
	term.CompleteFlag(cmd, "lang", term.OneOf(report.Languages()...))
	cmd.Flag("dry-run").Usage = "show the plan, without writing anything"
	cmd.Flag("prune-dirs").DefValue = "true"
	return cmd
}

// configure turns j, to which the other flags have been applied, into a migration.
func (m *migrateFlags) configure(j *conf.Job) error {
	switch {
	case j.Type != fsm.TypeCopy:
		return errors.New("migrate always runs a job of type copy; use brigade import for other types")
	case !j.Schedule.IsZero() && !j.Watch.Enabled():
		return errors.New("migrate does not repeat passes on a schedule; use --watch, or brigade ctl add with preset: migrate")
	case m.final && j.Watch.Enabled():
		return errors.New("flag --final cannot be used with watch; on a terminal, --watch ends with a cutover of its own")
	case m.report != "" && !m.final && !j.Watch.Enabled():
		return errors.New("flag --output requires --final or --watch")
	case m.lang != "" && !slices.Contains(report.Languages(), m.lang):
		return fmt.Errorf("flag --lang: unknown language %q; allowed: %s", m.lang, strings.Join(report.Languages(), ", "))
	}
	if !j.Written("preset") {
		j.Preset = conf.PresetMigrate
	}
	return nil
}

// checkReport rejects a report file that could not be written, before writes are stopped for it.
func (m *migrateFlags) checkReport() error {
	name := cmp.Or(m.report, "migration.html")
	if report.FormatOf(name) == "" {
		return exitcode.BadFlag("output", "the name must end in one of .%s", strings.Join(report.Formats(), ", ."))
	}
	if info, err := os.Stat(m.report); err == nil && !info.Mode().IsRegular() {
		return exitcode.BadFlag("output", "%s is not a regular file", name)
	}
	probe, err := os.CreateTemp(filepath.Dir(name), ".brigade-")
	if err != nil {
		return exitcode.BadFlag("output", "cannot write the report to the directory %s: %w", filepath.Dir(name), errors.Unwrap(err))
	}
	return exitcode.FatalOrNil(errors.Join(probe.Close(), os.Remove(probe.Name())))
}

// MigrationResult is the output of a migration that has ended with --final or a cutover. Without --json,
// Job and Check hold text.
type MigrationResult struct {
	SafeToSwitch bool            `json:"safe_to_switch"`
	Job          json.RawMessage `json:"job,omitempty"`   // the status after the last pass
	Check        json.RawMessage `json:"check,omitempty"` // the status of the check; absent if none ran
	Report       string          `json:"report,omitempty"`
	Fingerprint  string          `json:"fingerprint,omitempty"` // of the key that signed the report

	signedByCheck bool   // the report and its key are those of the check
	copiesDiffer  bool   // the check found objects that exist on both sides, but differ
	keepSource    string // the advice to keep the source for now; "" if the report gives no reason to
}

// migrate plans a migration, asks for confirmation and runs it.
func (a *app) migrate(ctx context.Context, f *importFlags, j *conf.Job) error {
	m := &f.migration
	if !f.dryRun && (m.final || j.Watch.Enabled() && a.Interactive()) {
		if err := m.checkReport(); err != nil {
			return err
		}
	}
	check := importer.AsCheck(*j)
	im, err := a.newImporter(ctx, f, j)
	if err != nil {
		return err
	}
	p, err := im.PlanMigration(ctx)
	if err != nil {
		return err
	}
	if answered, err := a.decideSettings(ctx, f, j, p.Leftovers); err != nil {
		return err
	} else if answered {
		return a.migrate(ctx, f, j)
	}
	steps := irreversibleSteps(p, j, m)
	if err := a.printMigrationPlan(f, j, p, steps); err != nil {
		return exitcode.FatalError(err)
	}
	a.warnExcess(f, j, p.Delete.Excess)
	switch {
	case f.dryRun && p.FailingBuckets() > 0:
		return exitcode.Reported(exitcode.Failed)
	case f.dryRun:
		return nil
	}
	if err := a.confirmMigration(ctx, f, len(steps) > 0); err != nil {
		return err
	}
	if err := im.MakeStateDir(); err != nil {
		return err
	}
	if m.final {
		return a.finishMigration(ctx, f, im, check)
	}
	f.ended, err = im.Run(ctx, &console{a, f})
	switch {
	case f.ended == nil || exitcode.Of(err) == exitcode.Fatal:
	case j.Watch.Enabled() && f.ended.Cutover().Stage == fsm.CutoverDone:
		return a.reportMigration(ctx, f, &MigrationResult{}, j.ID, err)
	case f.ended.Cutover().Ready != 0 && exitcode.Of(err) == exitcode.Differs:
		a.announce(f, "conflicts are expected if applications have switched; if they never did, run "+a.CommandWith("--release"))
	case err == nil && j.Watch.Enabled() && f.ended.Cutover().Ready != 0:
		a.announce(f, "it is still safe to switch if writes to the source stay stopped; "+
			"for the check and the signed report, repeat the command with --final instead of --watch")
	case err == nil && f.ended.Cutover().Stage != fsm.CutoverDone:
		a.announce(f, "do not switch yet: stop all writes to the source, and then finish with --final")
	}
	return err
}

// warnExcess warns before anything starts if the planned deletions exceed the limits. n is
// plan.Deletions.Excess.
func (a *app) warnExcess(f *importFlags, j *conf.Job, n int64) {
	switch {
	case n == 0 || j.Delete.Mode != conf.DeleteApply || j.Watch.Enabled():
	case a.excessPrompt(f, j) != nil:
		a.Warnf("the deletions exceed the limits; if the copy succeeds, the command lists them and asks for your approval")
	default:
		a.Warnf("the deletions exceed the limits, so the pass will delete nothing there and fail; if the source is "+
			"complete, add --set delete.max=%d --set delete.max_share=100%%", n)
	}
}

// irreversibleSteps describes the steps of a migration that need confirmation.
func irreversibleSteps(p *importer.Migration, j *conf.Job, m *migrateFlags) (steps []string) {
	add := func(format string, args ...any) { steps = append(steps, fmt.Sprintf(format, args...)) }
	if m.release && !p.Protected.IsZero() {
		add("objects written to the destination since %s may be overwritten or deleted", p.Protected.UTC().Format(time.RFC3339))
	} else if m.release {
		add("objects written to the destination since another migration may be overwritten or deleted")
	}
	if h := p.Histories; h != nil && h.Compliance.Versions > 0 {
		add("%s under a compliance lock: nobody can delete the copies, some until %s",
			display.Plural(h.Compliance.Versions, "version is", "versions are"), h.Compliance.Until.UTC().Format(time.RFC3339))
	}
	if j.ObjectLock.Mode == fsm.LockCompliance {
		add("the copies get a compliance lock: nobody can delete them until %s", j.ObjectLock.RetainUntil)
	}
	if p.Overwrite > 0 && p.First {
		add("%s that the destination already has would be replaced", display.Plural(p.Overwrite, "object", "objects"))
	}
	addDeletions := func(n int64, verdict string) {
		if n > 0 && j.Delete.Mode == conf.DeleteApply {
			add("%s only at the destination, %s", display.Plural(n, "object exists", "objects exist"), verdict)
		}
	}
	allowed, excess, refused := p.Delete.ByVerdict()
	addDeletions(allowed, "and would be deleted")
	addDeletions(excess, "and would be deleted only if you approve that or raise the limits")
	addDeletions(refused, "but a safety check would prevent the deletion")
	if j.Watch.Enabled() {
		add("later changes, including deletions and locks, are applied without another question")
	}
	installs := j.Buckets.LateSettings != fsm.LateAtCutover || j.Watch.Enabled() || m.final
	for _, b := range append([]plan.Bucket{{Name: "bucket", Notes: p.BucketNotes}}, p.Buckets...) {
		for _, note := range b.Notes {
			if installs || strings.HasPrefix(note, leftbehind.HazardPrefix) { // Existing rules apply to every pass.
				add("%s: %s", b.Name, note)
			}
		}
	}
	return steps
}

// printMigrationPlan prints the plan. With --json, it is the output only of a dry run.
func (a *app) printMigrationPlan(f *importFlags, j *conf.Job, m *importer.Migration, steps []string) error {
	forecast, p := &plantext.Forecast{Forecast: m.Forecast}, &render.Printer{W: a.Out, NoFlags: true}
	forecast.PrecedesRun = !f.dryRun
	forecast.AsksToDelete = m.Delete.Excess > 0 && j.Delete.Mode == conf.DeleteApply && a.excessPrompt(f, j) != nil
	switch {
	case f.json && f.dryRun:
		return a.PrintJSON(struct {
			*plan.Forecast
			Irreversible []string `json:"irreversible,omitempty"`
		}{m.Forecast, steps})
	case f.json:
		p.W = a.Err
	}
	if err := forecast.Print(p); err != nil {
		return err
	}
	if !m.Protected.IsZero() && !f.migration.release {
		p.Line("the destination has been protected since %s: objects that were written or deleted at the destination since then stay as they are",
			m.Protected.UTC().Format(time.RFC3339))
	}
	hasRules := len(m.BucketNotes) > 0 || slices.ContainsFunc(m.Buckets, func(b plan.Bucket) bool { return len(b.Notes) > 0 })
	if hasRules && !f.migration.final && m.Protected.IsZero() {
		p.Line("policies, lifecycle rules and default retention wait for --final or the cutover")
	}
	if len(steps) > 0 {
		p.Line("\nirreversible steps:")
	}
	for _, step := range steps {
		p.Line("  %s", display.Printable(step))
	}
	p.Line("")
	return p.Err
}

// confirmMigration asks whether to carry out the plan. A script needs --yes only if the plan has
// irreversible steps, or for --final.
func (a *app) confirmMigration(ctx context.Context, f *importFlags, irreversible bool) error {
	question := "Start the migration?"
	if f.migration.final {
		question = "Have all writes to the source stopped, and should the migration be finished?"
	}
	switch {
	case f.yes:
		return nil
	case a.Interactive():
	case f.migration.final:
		return exitcode.UsageError(errors.New("nothing was written; add --yes to confirm the plan, and that writes to the source have stopped"))
	case irreversible:
		return exitcode.UsageError(errors.New("nothing was written, because the plan has irreversible steps; add --yes to confirm them"))
	default:
		return nil
	}
	stop := process.WatchSignals(ctx, a.Signals)
	defer stop.Close()
	yes, err := a.ask(stop.Soft, a.In, question)
	switch {
	case err != nil:
		return exitcode.Reported(exitcode.Interrupted)
	case !yes:
		return exitcode.FatalError(errors.New("the plan was not confirmed, so nothing was written"))
	}
	return nil
}

// finishMigration runs the last pass and then the verify job check. If both succeed, it completes the
// cutover. It writes a report either way.
func (a *app) finishMigration(ctx context.Context, f *importFlags, im *importer.Importer, check *conf.Job) error {
	var result MigrationResult
	var err error
	last := &lastPassConsole{console: &console{a, f}}
	f.ended, err = im.Run(ctx, last)
	result.Job = last.summary
	if f.ended == nil || !f.ended.Rests() || exitcode.Of(err) == exitcode.Fatal {
		return a.printResult(f, &result, err)
	}
	if err != nil {
		return a.reportMigration(ctx, f, &result, f.ended.ID, err)
	}
	// Each setting is read back when it is written, and those that stay behind are listed.
	check.Buckets.Settings, check.Buckets.Create = []string{}, false
	sum := sha256.Sum256([]byte(f.ended.ID))
	check.ID = fmt.Sprintf("check-%x", sum[:6])
	err = importer.ReadState(context.WithoutCancel(ctx), a.Jobs(), f.stateDir, f.ended.ID, func(state job.ImportState) (err error) {
		check.Verify, err = report.NextVerify(state, check.Verify)
		return err
	})
	if err != nil {
		return a.printResult(f, &result, exitcode.FatalError(err))
	}
	step := *f
	step.command, step.migration, step.restart, step.ended = importCommand, migrateFlags{}, true, nil
	a.announce(f, "checking the destination")
	output := a.capture(func(a *app) { err = a.runJob(ctx, &step, check) })
	passed := err == nil
	if saveErr := a.saveCheck(ctx, f, check, passed); saveErr != nil {
		return a.printResult(f, &result, exitcode.FatalError(errors.Join(err, fmt.Errorf("save the result of the check: %w", saveErr))))
	}
	if passed {
		f.ended, err = im.Complete(ctx, last)
	}
	if passed && !f.json { // The rest would repeat the summary of the pass.
		output = output[:bytes.IndexByte(output, '\n')+1]
	}
	result.Job, result.Check = last.summary, output
	switch {
	case passed && exitcode.Of(err) != exitcode.Fatal && exitcode.Of(err) != exitcode.Interrupted:
		return a.reportMigration(ctx, f, &result, f.ended.ID, err)
	case passed || step.ended == nil || !step.ended.Rests():
		return a.printResult(f, &result, err)
	}
	// The report of the migration would not name the differences.
	result.signedByCheck = true
	result.copiesDiffer = step.ended.Classes[audit.ClassDiffers] > 0
	return a.reportMigration(ctx, f, &result, check.ID, err)
}

// lastPassConsole delays the summary of a last pass that has succeeded, because the settings that
// are applied after the check will change it.
type lastPassConsole struct {
	*console
	summary []byte
}

// Finished implements importer.UI.
func (c *lastPassConsole) Finished(result *importer.Result) (retry bool, err error) {
	c.summary = nil
	if !c.flags.json && result.Job.State != fsm.Succeeded {
		return c.console.Finished(result) // It may ask whether to retry.
	}
	c.summary = c.capture(func(a *app) { retry, err = (&console{a, c.flags}).Finished(result) })
	return retry, err
}

// Stopped implements importer.UI.
func (c *lastPassConsole) Stopped(j *fsm.Job) (err error) {
	c.summary = c.capture(func(a *app) { err = (&console{a, c.flags}).Stopped(j) })
	return err
}

// capture calls run, and returns what it writes to standard output instead of printing it.
func (a *app) capture(run func(*app)) []byte {
	var out bytes.Buffer
	run(&app{a.With(func(t *term.App) { t.Out = &out })})
	return out.Bytes()
}

// saveCheck saves the result of a verify job for the reports of the migration.
func (a *app) saveCheck(ctx context.Context, f *importFlags, verifier *conf.Job, passed bool) error {
	ctx = context.WithoutCancel(ctx) // An interrupted check counts as one that failed.
	check := &report.Check{At: time.Now().UTC(), Verify: verifier.Verify}
	if passed {
		err := importer.ReadState(ctx, a.Jobs(), f.stateDir, verifier.ID, func(state job.ImportState) (err error) {
			check, err = report.CheckOf(ctx, state)
			return err
		})
		if err != nil {
			return err
		}
	}
	return importer.ReadState(ctx, a.Jobs(), f.stateDir, f.ended.ID, check.Save)
}

// reportMigration writes the signed report of the job id, and prints the outcome of the migration.
// verdict carries the exit code of that job.
func (a *app) reportMigration(ctx context.Context, f *importFlags, result *MigrationResult, id string, verdict error) error {
	file, err := filepath.Abs(cmp.Or(f.migration.report, time.Now().Format("migration-20060102-150405.html")))
	if err != nil {
		return exitcode.FatalError(err)
	}
	err = importer.ReadState(ctx, a.Jobs(), f.stateDir, id, func(state job.ImportState) error {
		spec, err := job.DecodeSpec(state.Job)
		if err != nil {
			return err
		}
		seal, err := report.WriteImportIn(ctx, state, spec, file, report.FormatOf(file), cmp.Or(f.migration.lang, report.English))
		if err != nil {
			return err
		}
		result.Report, result.Fingerprint = file, seal.Fingerprint()
		statement, err := seal.Open()
		if err == nil {
			result.keepSource = keepSourceAdvice(statement.Migration)
		}
		return err
	})
	if err != nil {
		verdict = exitcode.FatalError(fmt.Errorf("write the report: %w; run the command again with --final", err))
	}
	return a.printResult(f, result, verdict)
}

// keepSourceAdvice returns the reason that a report gives for keeping the source, or "". m may be nil.
func keepSourceAdvice(m *report.Migration) string {
	switch {
	case m == nil || m.Answer == report.AnswerYes:
		return ""
	case len(m.Leftovers) > 0:
		return "keep the source until you have dealt with what stays behind; the report lists it"
	}
	return "keep the source until you have read the report, which lists what needs your attention"
}

// printResult prints the outcome of a migration, and returns verdict.
func (a *app) printResult(f *importFlags, r *MigrationResult, verdict error) error {
	r.SafeToSwitch = verdict == nil
	if f.json {
		return cmp.Or(verdict, exitcode.FatalOrNil(a.PrintJSON(r)))
	}
	_, _ = a.Out.Write(slices.Concat(r.Job, r.Check)) // The lines below return any write error.
	p := &render.Printer{W: cmp.Or(f.unmuted, a).Out}
	p.Line("")
	switch code := exitcode.Of(verdict); {
	case code == exitcode.OK:
		p.Line("the migration is complete, and it is safe to switch to the destination")
		if r.keepSource != "" {
			p.Line("%s", r.keepSource)
		}
		if f.migration.withheld {
			p.Line("a public policy was NOT installed, so anonymous reads may fail there; see what stays behind")
		}
	case code == exitcode.Differs && f.ended.Counts.Conflicts == 0 && hasStricterLocks(f.ended):
		p.Line("the check cannot pass, because some copies have stricter locks than their sources, and Brigade never weakens one;")
		p.Line("before you switch, give those versions the same lock on both sides yourself, and run the command again;")
		p.Line("to accept the stricter locks and stop comparing locks, add --set preserve.object_lock=false")
	case code == exitcode.Differs && f.ended.ProtectSince != 0:
		p.Line("the destination differs from the source, which is expected if applications have switched;")
		p.Line("if they never did, run %s", a.CommandWith("--release"))
	default:
		p.Line("the migration is NOT complete, so do not switch; fix the cause and run the command again")
		if r.copiesDiffer {
			p.Line("if a copy is damaged, first delete it at the destination, because a pass skips objects that look unchanged;")
			p.Line("in a bucket with versioning, delete the damaged version and all newer ones by version ID")
		}
	}
	if r.Report != "" {
		p.Line("signed report: %s", display.Printable(r.Report))
		p.Line("signed by:     %s", r.Fingerprint)
		if r.signedByCheck {
			p.Line("this is the report of the check, which is a job with its own key; the migration's report will have a different one")
		}
	}
	return cmp.Or(verdict, exitcode.FatalOrNil(p.Err))
}

// hasStricterLocks reports whether a job compares locks, and has found copies with stricter ones.
func hasStricterLocks(j *fsm.Job) bool {
	spec, err := job.DecodeSpec(j)
	return err == nil && spec.Preserve.ObjectLock && j.Lost[history.StricterLock] > 0
}

// cutoverConsole implements importer.CutoverUI on the terminal.
type cutoverConsole struct {
	*app
	report string // the command that shows the job's records
}

// Ask implements importer.CutoverUI.
func (c *cutoverConsole) Ask(step fsm.CutoverStep, leftovers []client.Leftover) <-chan struct{} {
	p := &render.Printer{W: c.Err}
	p.Line("")
	render.PrintLeftovers(p, leftbehind.WithReport(leftovers, c.report))
	if step == fsm.StepStopped {
		p.Line("The destination has caught up. Writes must stay stopped for one more full pass.")
		p.Line(`When you are ready, stop all writes to the source, and then type "yes".`)
	} else {
		p.Line(`It is safe to switch. Point your applications at the destination, and then type "yes".`)
	}
	confirmed := make(chan struct{})
	go func() { // A read from the terminal cannot be canceled, so it is abandoned if the run ends.
		if term.AwaitYes(c.In) {
			close(confirmed)
		}
	}()
	return confirmed
}
