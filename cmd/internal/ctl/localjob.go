package ctl

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/process"
)

// lastJob stands for the local job that was started most recently. It is not a valid job ID.
const lastJob = "@last"

// localJobsHelp is part of the help of the commands that accept local jobs.
const localJobsHelp = `JOB may also be a local job of a command such as "brigade copy", even while it
is running. This needs no node. @last is the local job that was started last.`

// localFlags holds the flags that select a local job instead of a cluster's.
type localFlags struct {
	local    bool
	stateDir string
}

func (l *localFlags) register(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&l.local, "local", false, "look for JOB only among this machine's local jobs")
	cmd.Flags().StringVar(&l.stateDir, "state-dir", "", "look for JOB only among the local jobs whose state is in `DIR`")
}

// checkJobName returns a usage error unless name is a job ID or @last.
func checkJobName(name string) error {
	if name == lastJob {
		return nil
	}
	return checkID(name)
}

// findJob calls fromCluster for a cluster job, or fromLocal with the ID of a local job. The job is
// local if the flags or its name say so, or if the cluster has no such job and the default state
// directory does. findJob does not fall back to a local job if the node is unreachable, because the
// cluster may have a different job with the same ID.
func (a *app) findJob(
	ctx context.Context, f *clientFlags, l localFlags, name string,
	fromCluster func(context.Context, *client.Client) error, fromLocal func(ctx context.Context, id string) error,
) error {
	var clusterErr error
	if l == (localFlags{}) && name != lastJob {
		clusterErr = a.withClient(ctx, f, fromCluster)
		if f.addr != "" || !errors.Is(clusterErr, errNoNode) && !hasCode(clusterErr, client.CodeNoJob) {
			return clusterErr
		}
		a.node = nil
	}
	ids, err := a.local.ImportIDs(a.Jobs(), l.stateDir)
	switch {
	case clusterErr != nil && len(ids) == 0:
		return clusterErr
	case err != nil:
		return exitcode.FatalError(err)
	case name == lastJob && len(ids) == 0:
		return exitcode.FatalError(fmt.Errorf("%s: %w; if the job ran with --state-dir, pass the same directory", lastJob, job.ErrNoState))
	case name == lastJob:
		name = ids[0]
	}
	stopper := process.WatchSignals(ctx, a.Signals)
	defer stopper.Close()
	err = stopper.WrapError(exitcode.FatalOrNil(fromLocal(stopper.Soft, name)))
	if !errors.Is(err, job.ErrNoState) || len(ids) == 0 {
		return err
	}
	if clusterErr != nil {
		err = clusterErr
	}
	recent := display.Printable(strings.Join(ids[:min(len(ids), 5)], ", "))
	return &exitcode.Error{Code: exitcode.Fatal, Err: fmt.Errorf("%w; the most recent local jobs are: %s", err, recent)}
}

// withState returns a function for findJob that locks a local job's state and passes it to read.
func (a *app) withState(l localFlags, read func(context.Context, job.ImportState, fsm.Spec) error) func(context.Context, string) error {
	return func(ctx context.Context, id string) error {
		return a.local.ReadImport(ctx, a.Jobs(), l.stateDir, id, func(state job.ImportState) error {
			spec, err := job.DecodeSpec(state.Job)
			if err != nil {
				return err
			}
			return read(ctx, state, spec)
		})
	}
}

// queriedJob is a job whose records can be looked up. Either cluster or local is set.
type queriedJob struct {
	job.Queries
	id       string
	cluster  *client.Client
	local    *job.LocalQueries
	stateDir string
	node     []string // see app.node
}

// queryJob finds a job as findJob does, and calls query with it.
func (a *app) queryJob(ctx context.Context, f *clientFlags, l localFlags, name string, query func(context.Context, *queriedJob) error) error {
	return a.findJob(ctx, f, l, name, func(ctx context.Context, c *client.Client) error {
		return query(ctx, &queriedJob{Queries: c, id: name, cluster: c, node: a.node})
	}, func(ctx context.Context, id string) error {
		local, err := a.local.QueryImport(a.Jobs(), l.stateDir, id)
		if err != nil {
			return err
		}
		if local.Unfinished {
			fmt.Fprintf(a.Err, "%s has not finished its pass; unless it is still running, run its command again to resume it\n", id)
		}
		return query(ctx, &queriedJob{Queries: local, id: id, local: local, stateDir: l.stateDir})
	})
}

// command returns the command line of a ctl command for this job.
func (j *queriedJob) command(verb string, flags ...string) string {
	if j.local != nil {
		return job.LocalCommand(verb, j.stateDir, j.id).With(flags...).String()
	}
	return cmdline.New("ctl "+verb, j.id).With(j.node...).With(flags...).String()
}

// retryHint tells the user how to retry the job's failures.
func (j *queriedJob) retryHint() string {
	if j.local != nil {
		return "run the job's command again"
	}
	return "run " + j.command("retry")
}

// nodeNames returns a function that maps the node IDs in the job's records to names.
func (j *queriedJob) nodeNames(ctx context.Context) func(id string) string {
	if j.local != nil {
		return func(string) string { return "localhost" }
	}
	return nodeNames(ctx, j.cluster)
}
