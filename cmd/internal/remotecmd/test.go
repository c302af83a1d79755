package remotecmd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/cmd/internal/cli"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
	"github.com/bucketbrigade/brigade/internal/remote/probe"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// tester implements `brigade remote test`.
type tester struct {
	*cli.Env
	opts      probe.Options
	full, yes bool
}

func newTest(env *cli.Env) *cobra.Command {
	var t tester
	var logging cli.LogFlags
	cmd := &cobra.Command{
		Use:   "test NAME[:BUCKET/PREFIX] | URL",
		Short: "Test a remote's connection, credentials and permissions",
		Long: `Check DNS, the connection or proxy, TLS, the clock, the credentials and each
permission, and say how to fix what fails. Name a bucket to test its permissions.

Nothing is written unless you add --write, which creates and deletes small test
objects under the prefix. The exit code is 1 if a check failed.

With --full, also test every behavior of the server that jobs rely on, in a new
directory that is deleted afterwards. The output contains no secrets.

A URL takes its credentials from the same places as a job's destination.`,
		Example: `  brigade remote test nas
  brigade remote test nas:archive/photos/ --write
  brigade remote test nas:archive --full`,
		Args:              term.ArgCount(1, 1),
		ValidArgsFunction: completeNames(env),
		RunE: func(cmd *cobra.Command, args []string) error {
			if t.opts.Timeout <= 0 {
				return exitcode.BadFlag("timeout", "must be positive, such as 30s")
			}
			return env.WithLog(logging, false, func(env *cli.Env) error {
				t.Env = env
				return t.run(cmd, args[0])
			})
		},
	}
	cmd.Flags().BoolVar(&t.opts.Write, "write", false, "also test writing, multipart uploads and deleting")
	cmd.Flags().BoolVar(&t.full, "full", false, "test all behaviors that jobs rely on, with about 1,400 objects")
	cmd.Flags().BoolVarP(&t.yes, "yes", "y", false, "do not ask for confirmation")
	cmd.Flags().DurationVar(&t.opts.Timeout, "timeout", probe.DefaultTimeout, "how long to wait for each operation")
	logging.Register(cmd)
	return cmd
}

// resolve returns the store that the argument names.
func (t *tester) resolve(jobs *job.Env, arg string) (*job.Side, error) {
	if strings.Contains(arg, "://") || filepath.IsAbs(arg) || strings.HasPrefix(arg, ".") {
		return jobs.ResolveDestination(&conf.Job{Destination: conf.Side{URL: arg}})
	}
	name, rest, _ := strings.Cut(arg, ":")
	if _, err := findUsable(t.Env, name); err != nil {
		return nil, err
	}
	side, err := jobs.RemoteSide(store.RoleSource, name+":"+rest)
	switch {
	case err != nil:
		return nil, exitcode.UsageError(err)
	case side == nil:
		return nil, exitcode.UsageError(errors.New("expected NAME or NAME:BUCKET/PREFIX"))
	case t.full && side.At.Bucket == "":
		return nil, exitcode.BadFlag("full", "needs a bucket, as in %s:BUCKET/PREFIX/", name)
	case t.opts.Write && side.At.Bucket == "":
		return nil, exitcode.BadFlag("write", "needs a bucket, as in %s:BUCKET/PREFIX/", name)
	}
	return side, nil
}

// prepare returns the function that runs the test, once the user has agreed to a full one.
func (t *tester) prepare(cfg store.Config) (func(context.Context) probe.Result, error) {
	if !t.full {
		return func(ctx context.Context) probe.Result { return probe.Run(ctx, t.Stores, cfg, t.opts) }, nil
	}
	full := probe.NewFull(t.Stores, cfg, t.opts.Timeout)
	fmt.Fprint(t.Err, full.Plan())
	switch {
	case t.yes:
	case !t.Interactive():
		return nil, exitcode.UsageError(errors.New("nothing was written; add --yes to run the test without a terminal"))
	default:
		refusal := exitcode.FatalError(errors.New("canceled; nothing was written"))
		if err := t.RequireYes("Run the test?", refusal); err != nil {
			return nil, err
		}
	}
	if t.Terminals.Err {
		full.Progress = func(topic string) { fmt.Fprintf(t.Err, "testing %s\n", topic) }
	}
	return full.Run, nil
}

func (t *tester) run(cmd *cobra.Command, arg string) error {
	jobs := t.Jobs()
	side, err := t.resolve(jobs, arg)
	if err != nil {
		return err
	}
	cfg := side.Config()
	cfg.Diagnostics = jobs.StoreDiagnostics(cfg)
	test, err := t.prepare(cfg)
	if err != nil {
		return err
	}

	stop := process.WatchSignals(cmd.Context(), t.Signals)
	defer stop.Close()
	done := make(chan probe.Result, 1)
	go func() { done <- test(stop.Soft) }()
	var result probe.Result
	select {
	case result = <-done:
	case <-stop.Hard.Done():
		return &exitcode.Error{Code: exitcode.Interrupted, Err: errors.New("interrupted; test objects may remain")}
	}
	if term.WantsJSON(cmd) {
		err = t.PrintJSON(result)
	} else {
		err = result.WriteText(t.Out)
	}
	switch {
	case err != nil || result.OK:
		return err
	case stop.Soft.Err() != nil:
		return exitcode.Reported(exitcode.Interrupted)
	}
	return exitcode.Reported(exitcode.Fatal)
}

// tryTimeout limits the request of tryConnection.
const tryTimeout = 5 * time.Second

// tryConnection lists the buckets of a remote and prints the outcome, if the command is attended.
func tryConnection(ctx context.Context, env *cli.Env, name string) {
	if !env.Attended {
		return
	}
	side, err := env.Jobs().RemoteSide(store.RoleSource, name+":")
	if err != nil {
		env.Warnf("the connection was not tested: %v", err)
	} else if side != nil {
		stop := process.WatchSignals(ctx, env.Signals)
		defer stop.Close()
		result := probe.Run(stop.Soft, env.Stores, side.Config(), probe.Options{Timeout: tryTimeout})
		fmt.Fprintln(env.Err, env.ConnectionText(name, result, false))
	}
}
