// Package localcmd implements the commands that work on this machine: copy, move, sync, check,
// migrate, import, plan, ls, size, cat, rcat and rm. It holds their flags, prompts, progress display
// and reports. The work is done in the packages localrun, plan and browse under internal/job.
package localcmd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/job/switchover"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/machine"
	"github.com/bucketbrigade/brigade/internal/render/plantext"
	"github.com/bucketbrigade/brigade/transfer"
)

// app is the environment of this package's commands.
type app struct{ *cli.Env }

// importFlags holds the flags of `brigade import` and its front ends.
type importFlags struct {
	cli.JobFlags
	command                           string // the name of the command that the user typed
	browses                           bool   // the command is ls or size, whose argument is never a job file
	renames                           bool   // the command is copyto or moveto, whose DST names an object
	repair, oneWay                    bool
	repairStep                        bool // the job is one of those that --repair starts
	concurrency                       int
	memory, stateDir                  string
	dryRun, restart, yes, quiet, json bool
	retryFailed                       bool
	progress                          bool // show progress even with --quiet or --json
	needsTransfer                     bool // --error-on-no-transfer
	follow, settle                    bool
	every                             time.Duration // delay between passes
	outageTimeout                     time.Duration
	diagnosis                         diagnosisFlags
	migration                         migrateFlags
	ossimport                         ossimportHome
	// changed reports whether a flag was given. It is nil if there is no command line.
	changed func(flag string) bool

	// confirm asks before a pass deletes objects. It is nil if the user is not to be asked.
	confirm func(context.Context, *localrun.Deletions) (bool, error)
	// moveConfirmed is set once the user has agreed to move objects.
	moveConfirmed bool

	// The fields below are derived from the flags and the job, and are recomputed for each pass.
	unmuted       *app // with --quiet, the environment whose output is not suppressed
	memoryBytes   int64
	tool          string           // see otherTool
	emptyList     bool             // --files-from has no names
	relativeSince bool             // --since was given as an age
	schedule      fsm.Schedule     // the job's schedule
	notes         []conf.Note      // warnings about the job's configuration
	ended         *fsm.Job         // the job's state after the pass
	repairBase    conf.Job         // the job of a check, including the options that only a repair uses
	repairPlan    *localrun.Repair // nil unless --repair found something to repair
	confirmedLock fsm.LockSpec     // the lock that the user has confirmed
	last          ending           // the decisions about the latest pass
}

// isList reports whether the flags ask for a list job.
func (f *importFlags) isList() bool { return f.Type == fsm.TypeList }

// New returns the `brigade import` command.
func New(env *cli.Env) *cobra.Command {
	a := &app{env}
	f := &importFlags{command: importCommand}
	cmd := &cobra.Command{
		Use:   "import JOBFILE | SRC DST",
		Short: "Run a job of any type on this machine",
		Long: `Run one job on this machine: copy every object under SRC to DST, verify the
copies and print a report. Use --type to compare or list objects instead.

You can interrupt a job at any time and run the same command to resume it. Once
the job has finished, running it again copies only new and changed objects.

SRC and DST are local paths or store URLs. SRC can also be a file that lists
HTTP or HTTPS URLs, one per line:

  /data/photos
  s3://bucket/prefix?endpoint=http://host:port&region=eu-1
  urllist:FILE

Credentials are taken from the job file, then from the environment variables
BRIGADE_SRC_ACCESS_KEY, BRIGADE_SRC_SECRET_KEY and BRIGADE_SRC_SESSION_TOKEN
(BRIGADE_DST_... for the destination), and finally from the provider's default
credential chain.

Exit codes:
  0    success
  1    the job could not start, or was paused
  2    usage error
  3    some objects failed
  4    differences were found
  130  interrupted`,
		Example: `  brigade import ./photos s3://archive/photos/
  brigade import s3://photos/2019/ /mnt/photos --include '*.jpg' --exclude 'tmp/**'
  brigade import /data s3://backup/data/ --since 24h --bandwidth 10M --quiet
  brigade import job.yaml --set task.objects=500
  brigade import conf/local_job.cfg --follow
  brigade import urllist:urls.txt s3://archive/web/
  brigade import ./photos s3://archive/photos/ --set filter.keys_from=keys.txt
  brigade import ./photos 'oss://archive/photos/?region=cn-hangzhou'
  brigade import --type verify ./photos s3://archive/photos/
  brigade import --type list s3://archive/`,
		Args: term.ArgCount(1, 2),
		RunE: func(cmd *cobra.Command, args []string) error { return a.execute(cmd, f, args) },
	}
	f.register(cmd)
	f.ossimport.register(cmd)
	return cmd
}

// execute runs the job that a command line describes, once or repeatedly.
func (a *app) execute(cmd *cobra.Command, f *importFlags, args []string) error {
	f.json = term.WantsJSON(cmd)
	if f.command == syncCommand && !f.yes && a.Terminals.Err {
		f.confirm = a.confirmDeletions // even with --quiet or --json
	}
	if err := a.Harden(false); err != nil {
		return exitcode.FatalError(err)
	}
	a.logToHome(f)
	return a.diagnose(f, func(a *app) error {
		if f.repeats() {
			return a.follow(cmd.Context(), f, args)
		}
		return a.importOnce(cmd.Context(), f, args)
	})
}

// importOnce runs one pass.
func (a *app) importOnce(ctx context.Context, f *importFlags, args []string) error {
	if err := f.resolveSince(time.Now()); err != nil {
		return err
	}
	if f.quiet {
		return a.runQuietly(ctx, f, args)
	}
	return a.runImport(ctx, f, args)
}

// register adds the flags that import shares with copy, sync and check.
func (f *importFlags) register(cmd *cobra.Command) {
	fs := cmd.Flags()
	fs.StringVar(&f.ID, "id", "", "job `ID` (default: derived from the type, SRC and DST)")
	fs.Var(term.NonEmpty(&f.Since), "since", "include only objects modified after `TIME`: a date, "+
		"2024-01-31T12:00:00Z, or an age such as 24h or 7d (extended back to the last run)")
	fs.Var(term.NonEmpty(&f.Compare), "compare", "`MODE` for deciding whether an object needs copying: default, always, missing, size, mtime, etag, checksum, aws or rclone")
	fs.Var(term.NonEmpty(&f.Verify), "verify", "verification `MODE`: none, size or checksum (default); a verify job also accepts headers, sample:1% and reread")
	f.Register(cmd)
	fs.Var(term.NonEmpty(&f.Bandwidth), "bandwidth", "limit bandwidth to `RATE` bytes per second (10M), or follow a timetable (\"08:00,10M 19:00,off\")")
	f.RegisterDestinationOptions(cmd)
	f.changed = fs.Changed
	f.diagnosis.register(cmd)
	fs.IntVar(&f.concurrency, "concurrency", machine.DefaultConcurrency, machine.ConcurrencyUsage)
	cli.RegisterTransfers(fs)
	fs.StringVar(&f.stateDir, "state-dir", "", "keep job state in `DIR` (default $XDG_STATE_HOME/brigade)")
	fs.BoolVarP(&f.dryRun, "dry-run", "n", false, "show what would be copied, without writing anything")
	fs.BoolVar(&f.restart, "restart", false, "discard the job's saved state and restart from scratch")
	fs.BoolVarP(&f.progress, "progress", "P", false, "show progress even with --quiet or --json")
	fs.BoolVarP(&f.quiet, "quiet", "q", false, "print only warnings and errors")
	fs.BoolVarP(&f.yes, "yes", "y", false, "never prompt")
	fs.DurationVar(&f.outageTimeout, "patience", defaultOutageTimeout, "how long to wait for a store that has stopped responding")
	fs.Var(term.NonEmpty(&f.Retries), "retries", "retry transient failures up to `N` times, after 1, 5 and then every 15 minutes (default 0)")
	fs.BoolVar(&f.retryFailed, "retry-failed", false, "retry only the failed objects and dead links of the last run")
	fs.BoolVar(&f.follow, "follow", false, "keep running passes to copy new and changed objects, until interrupted")
	fs.DurationVar(&f.every, "every", 0, "like --follow, but wait this long between passes (default: the interval in job.cfg, or 24h)")
	fs.BoolVar(&f.settle, "settle", false, "repeat passes until they stop getting shorter, then estimate how long the final pass will take")
	fs.StringVar(&f.memory, "memory", machine.Auto, machine.MemoryUsage)
	for _, key := range []string{"compare", "verify"} {
		term.CompleteFlag(cmd, key, term.OneOf(conf.Words(key)...))
	}
}

// runImport validates the arguments and runs the import. The returned error carries the exit code.
func (a *app) runImport(ctx context.Context, f *importFlags, args []string) error {
	if err := f.validate(); err != nil {
		return err
	}
	j, err := describe(args, f)
	if err != nil {
		return err
	}
	if f.needsTransfer && (f.repeats() || j.Watch.Enabled()) {
		return exitcode.BadFlag("error-on-no-transfer", "does not apply to a job that repeats or watches")
	}
	f.takeSchedule(j)
	if f.dryRun {
		j.Watch = fsm.WatchSpec{} // A dry run previews the first pass.
	}
	a.PrintNotes(args[0], j.Notes)
	a.PrintNotes("", ignoredKeyNotes(j, f.command))
	j.Placement = fsm.Placement{}
	a.Warn(append(f.notes, f.renameNotes(a.Jobs(), j, args)...))
	a.noteLiftedLimits(f, j)
	if f.command == migrateCommand {
		return a.migrate(ctx, f, j)
	}
	err = a.runJob(ctx, f, j)
	if f.repairPlan != nil && exitcode.Of(err) == exitcode.Differs {
		return a.repair(ctx, f, f.repairPlan)
	}
	return err
}

// runJob runs one pass of a valid job, or previews it.
func (a *app) runJob(ctx context.Context, f *importFlags, j *conf.Job) error {
	rn, err := a.newRunner(ctx, f, j)
	if err != nil {
		return err
	}
	if err := a.confirmWatch(ctx, f, j, rn); err != nil {
		return err
	}
	if err := a.confirmMove(ctx, f, j, rn); err != nil {
		return err
	}
	if f.dryRun {
		a.warnUnlikeTool(f.tool, new(rn.Spec()))
		return a.dryRun(ctx, f, rn, j.Type)
	}
	if err := a.confirmLock(f, j); err != nil {
		return err
	}
	err = rn.MakeStateDir()
	if err != nil && j.Type == fsm.TypeList {
		return a.listOnce(ctx, f, rn.Survey())
	}
	if err != nil {
		return err
	}
	f.ended, err = rn.Run(ctx, &console{a, f})
	a.noteMisses(ctx, f, rn, f.mayBeMistyped(err))
	return cmp.Or(err, f.checkTransferred(rn.Copied()))
}

// confirmLock asks once for each command, however many passes it runs.
func (a *app) confirmLock(f *importFlags, j *conf.Job) error {
	err := a.ConfirmLock(j, f.yes || f.confirmedLock == j.ObjectLock)
	if err == nil && j.Type == fsm.TypeCopy {
		f.confirmedLock = j.ObjectLock
	}
	return err
}

// newRunner returns the runner for one run of a valid job.
func (a *app) newRunner(ctx context.Context, f *importFlags, j *conf.Job) (*localrun.Runner, error) {
	env := a.Jobs()
	env.RejectLookalikes = f.isFrontEnd()                       // import has always accepted such paths
	env.ThrottleTimeout = max(f.outageTimeout, time.Nanosecond) // 0 would select the default
	env.CommandWith, env.OwnCredentials = a.CommandWith, true
	opts := f.withTrail(j.Type, localrun.Options{
		Zone:     cmp.Or(f.schedule.Zone, j.Schedule.Zone),
		StateDir: f.stateDir, Restart: f.restart, RelativeSince: f.relativeSince, OutageTimeout: f.outageTimeout,
		Signals: a.Signals, ArchivedEvery: a.ArchivedEvery, RetryAfter: a.RetryAfter, ConfirmDeletions: f.confirm,
		ConfirmExcess: a.excessPrompt(f, j),
		Repeats:       f.repeats(), Repairs: f.repair, Final: f.migration.final, Release: f.migration.release,
		Limits: f.limits(), RetryFailed: f.retryFailed,
	})
	if j.Watch.Enabled() {
		opts.Watch, opts.ConfirmDeletions = newWatchConsole(&console{a, f}), nil
		opts.TimeScale = a.TimeScale
	}
	opts.NewCheck = func(ctx context.Context, check *conf.Job) (*localrun.Runner, localrun.UI, error) {
		return a.newCheck(ctx, f, check)
	}
	if gate := &f.migration.gate; gate.Enabled() {
		opts.NewSwitch = func(host switchover.Host) *switchover.Switch {
			return gate.New(a.App, host, &gateConsole{cmp.Or(f.unmuted, a), f})
		}
	} else if f.command == migrateCommand && !f.json && a.Interactive() {
		opts.Cutover = &cutoverConsole{console: &console{a, f}}
		opts.ShortCutover = !f.migration.strict
	}
	return localrun.New(ctx, env, j, opts)
}

// limits returns the resources that the validated flags allow.
func (f *importFlags) limits() machine.Limits {
	return machine.Limits{
		Concurrency: f.concurrency, ExplicitConcurrency: f.changed("concurrency") || f.changed("transfers"),
		Memory: f.memoryBytes, AutoMemory: f.memory == machine.Auto,
	}
}

// dryRun prints what a job of the given type would do.
func (a *app) dryRun(ctx context.Context, f *importFlags, rn *localrun.Runner, kind string) error {
	p, err := rn.DryRun(ctx)
	if err != nil {
		return err
	}
	if f.json {
		err = a.PrintJSON(p)
	} else {
		if f.diagnosis.verbose > 0 {
			dropExamples(p)
		}
		err = plantext.PrintDryRun(a.printer(f), p, kind)
	}
	a.warnUnmatched(f, p.Unmatched)
	a.warnAmbiguous(p.Ambiguous)
	a.noteMisses(ctx, f, rn, p.Objects.Listed == 0 && !f.emptyList)
	leftOut := f.NamesLeftOut(p.Objects.Missing, p.Symlinks)
	a.warnLeftOut(leftOut)
	allMissing := p.Objects.Missing > 0 && p.Objects.Missing == p.Objects.Listed
	wouldFail := leftOut > 0 || p.FailingBuckets() > 0 || allMissing
	if err == nil && wouldFail {
		return exitcode.Reported(exitcode.Failed)
	}
	return cmp.Or(err, f.checkTransferred(p.Objects.Copy))
}

// defaultOutageTimeout is the default of --patience.
const defaultOutageTimeout = 10 * time.Minute

// runQuietly runs an import with --quiet. It suppresses progress and notes, and prints the report
// only if something went wrong. Warnings and explicitly requested output, such as keys or JSON, are
// still printed. The other tools are silent if they find nothing to copy, and so are their lines.
func (a *app) runQuietly(ctx context.Context, f *importFlags, args []string) error {
	var report bytes.Buffer
	asked := f.json || f.dryRun || f.isList()
	quiet := a.With(func(t *term.App) {
		t.Err, t.Terminals = io.Discard, term.Terminals{} // also disables prompts
		if !asked {
			t.Out = &report
		}
	})
	quiet.Warnings, f.unmuted = a.Err, a
	err := (&app{quiet}).runImport(ctx, f, args)
	var exit *exitcode.Error
	failed := errors.As(err, &exit) && exit.Err == nil && exit.Code != exitcode.NoTransfer
	if failed && f.last.withheld != "" {
		_, printErr := fmt.Fprintln(a.Out, f.last.withheld)
		return errors.Join(err, printErr)
	}
	suspicious := err == nil && f.looksMistaken()
	if !asked && (failed || suspicious) {
		_, printErr := report.WriteTo(a.Out)
		return errors.Join(err, printErr)
	}
	return err
}

// listOnce runs a list job without saving any state, so the listing cannot be resumed. It is the
// fallback for when the state directory is not writable.
func (a *app) listOnce(ctx context.Context, f *importFlags, s *plan.Survey) error {
	j := s.Job
	out := bufio.NewWriterSize(a.Out, 64<<10)
	printKey := a.keyPrinter(out, f.json)
	var c fsm.Counts
	err := s.Walk(ctx, func(k transfer.Preview) error {
		c.Listed++
		if k.Action == "filter" {
			c.Filtered++
			return nil
		}
		c.Skipped, c.BytesSkipped, c.BytesFound = c.Skipped+1, c.BytesSkipped+k.Size, c.BytesFound+k.Size
		return printKey(k.Key, k.Size)
	})
	if err = term.Flush(out, err); err != nil {
		return err
	}
	if f.json {
		return a.PrintJSON(documentOf(&fsm.Job{ID: j.ID, Type: j.Type, State: fsm.Succeeded, Pass: 1, Counts: c}, audit.RunStats{}, nil))
	}
	_, err = fmt.Fprintf(a.Err, "%s: %s listed, %s\n", j.ID, display.Plural(c.Skipped, "object", "objects"), display.Bytes(c.BytesFound))
	return err
}

// keyPrinter returns a function that prints one line of a listing.
func (a *app) keyPrinter(out *bufio.Writer, asJSON bool) func(key string, size int64) error {
	if asJSON {
		enc := display.NewJSONEncoder(out)
		return func(key string, size int64) error {
			named := client.NewKeyError(key, "", "")
			return enc.Encode(ListedKey{named.Key, named.KeyBase64, size})
		}
	}
	return func(key string, size int64) error {
		line := append(append(out.AvailableBuffer(), a.ListLine(key)...), '\t')
		_, err := out.Write(append(strconv.AppendInt(line, size, 10), '\n'))
		return err
	}
}

// ListedKey is the JSON output for one object of a list job.
type ListedKey struct {
	Key       string `json:"key"`
	KeyBase64 []byte `json:"key_base64,omitempty"`
	Size      int64  `json:"size"`
}
