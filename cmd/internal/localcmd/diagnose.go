package localcmd

import (
	"cmp"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/localrun"
	"github.com/bucketbrigade/brigade/internal/job/plan"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// diagnosisFlags holds -v and the logging flags.
type diagnosisFlags struct {
	verbose int
	log     cli.LogFlags
	// The lines of -v go to these writers, which --quiet does not affect. diagnose sets them.
	stdout, stderr io.Writer
}

func (d *diagnosisFlags) register(cmd *cobra.Command) {
	cmd.Flags().CountVarP(&d.verbose, "verbose", "v",
		"print a full report, and a line for each object that is copied or deleted, fails or differs; -vv includes all others")
	d.log.Register(cmd)
}

// diagnose calls run with an app that logs as the flags ask.
func (a *app) diagnose(f *importFlags, run func(*app) error) error {
	return a.WithLog(f.diagnosis.log, f.quiet, func(env *cli.Env) error {
		f.diagnosis.stdout = env.Overlay.Writer(env.Out, env.Terminals.Out)
		f.diagnosis.stderr = env.Overlay.Writer(env.Err, env.Terminals.Err)
		return run(&app{env})
	})
}

// printer returns the printer for standard output, which is brief on a terminal without -v.
func (a *app) printer(f *importFlags) *render.Printer {
	return &render.Printer{W: a.Out, Brief: cmp.Or(f.unmuted, a).Terminals.Out && f.diagnosis.verbose == 0 && !f.json}
}

// trail returns the printer for -v, or nil if the flag was not given. The lines go to standard error
// if standard output is reserved for JSON or for the keys of a listing.
func (f *importFlags) trail(jobType string) *trailPrinter {
	d := &f.diagnosis
	if d.verbose <= 0 {
		return nil
	}
	p := &trailPrinter{Out: d.stdout, Level: d.verbose, JSON: f.json, JobType: jobType}
	if f.json || jobType == fsm.TypeList && !f.dryRun {
		p.Out = d.stderr
	}
	return p
}

// withTrail adds the lines of -v to the options of a run or a dry run.
func (f *importFlags) withTrail(jobType string, opts localrun.Options) localrun.Options {
	switch p := f.trail(jobType); {
	case p == nil:
	case f.dryRun:
		opts.OnPlanned = p.Planned
	default:
		opts.OnSettled = p.Settled
	}
	return opts
}

// dropExamples removes the example keys from a dry run's summary, because -v has printed them all.
func dropExamples(p *plan.DryRun) {
	p.First, p.Refused, p.Delete.First, p.Delete.FirstKept = nil, nil, nil, nil
}

// hintAtFailures prints the commands that explain a run's failures.
func (c *console) hintAtFailures(result *localrun.Result) {
	if len(result.Failures.Errors) == 0 {
		return
	}
	c.Notef("to list the failures:   %s", cli.LocalJobCommand("errors", result.Job.ID, c.flags.stateDir))
	// The first key is of no use if it starts an abandoned range, or if its secrets have been hidden.
	if first := result.Failures.Errors[0]; !first.GivenUp && !strings.Contains(first.Key, store.Hidden) {
		c.Notef("to examine one of them: %s", cli.WhyCommand(result.Job.ID, c.flags.stateDir, first.Exact()))
	}
	if slices.ContainsFunc(result.Failures.Groups, (*audit.FailureGroup).CanBeDownloaded) {
		c.Notef("to export their URLs:   %s", job.LocalCommand("errors", c.flags.stateDir, result.Job.ID).With("--list"))
		c.Notef("to retry only them, run the same command with --retry-failed")
	}
}
