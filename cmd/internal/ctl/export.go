package ctl

import (
	"context"
	"fmt"
	"net"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/export"
	"github.com/bucketbrigade/brigade/internal/jobstatus"
	"github.com/bucketbrigade/brigade/internal/leaf/cmdline"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func newCtlExport(a *app, f *clientFlags) *cobra.Command {
	var format string
	var local localFlags
	cmd := &cobra.Command{
		Use:   "export JOB DIR",
		Short: "Export a job's results in ossimport or osstransfer format",
		Long: `Write a job's results under DIR, in the same layout that ossimport or
osstransfer uses in its working directory:

  --format ossimport
      master/jobs/JOB/{succeed_tasks,failed_tasks}/TASK@HOST/
      containing audit.log, error.list, STATUS, TASK and DONE
  --format osstransfer
      jobs/JOB/
      containing JOB-transfer-error-list.txt, JOB-check-error-list.txt,
      JOB-check-md5-list.txt and status

To copy the failed objects again, use a failure list as filter.keys_from in a
Brigade job, or as src-file-list in osstransfer.

The export is atomic. It replaces the failure lists that ts.py, console.sh or
import.sh wrote, but no other files. If the job's records lack information that
the format calls for, the command prints a note.

JOB is looked up in the cluster. If there is no node on this machine, or the
cluster has no such job, JOB is looked up among the local "brigade import" jobs.

Exit codes:
  0  success
  1  the export failed, or some records could not be read; the error message
     says how many`,
		Example: `  brigade ctl export photos --format osstransfer /srv/osstransfer
  brigade ctl export local_test --format ossimport report`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := term.ArgCount(2, 2)(cmd, args); err != nil {
				return err
			}
			return checkJobName(args[0])
		},
		ValidArgsFunction: a.completeJobs(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if format != export.Ossimport && format != export.Osstransfer {
				return exitcode.UsageError(fmt.Errorf("flag --format: unknown format %q; allowed: %s, %s", format, export.Ossimport, export.Osstransfer))
			}
			return a.findJob(cmd.Context(), f, local, args[0], func(ctx context.Context, c *client.Client) error {
				j, err := exportedJob(ctx, c, args[0])
				if err != nil {
					return err
				}
				return a.export(cmd, args[1], format, j)
			}, a.withState(local, func(ctx context.Context, s job.ImportState, spec fsm.Spec) error {
				if s.Job.IsParent() {
					return fmt.Errorf("job %s copies all buckets, but the %s format describes one bucket; use %s instead",
						s.Job.ID, format, job.LocalCommand("report", local.stateDir, s.Job.ID).With("--output", "FILE"))
				}
				return a.export(cmd, args[1], format, &export.Job{
					Job: jobstatus.NewJob(s.Job), Type: s.Job.Type, Source: spec.Source.URL, Hosts: map[string]string{s.Node: "localhost"},
					Records: func(visit func(*record.Record) error) (client.Missing, error) {
						return s.Pass().Lines(ctx, audit.Decoding(visit))
					},
				})
			}))
		},
	}
	cmd.Flags().StringVar(&format, "format", "", "output `FORMAT`: ossimport or osstransfer")
	local.register(cmd)
	term.CompleteFlag(cmd, "format", term.OneOf(export.Ossimport, export.Osstransfer))
	return cmd
}

// export writes the files and prints their location.
func (a *app) export(cmd *cobra.Command, dir, format string, j *export.Job) error {
	done, err := export.Write(dir, format, j)
	if err != nil {
		return err
	}
	if term.WantsJSON(cmd) {
		err = a.PrintJSON(done)
	} else {
		p := &render.Printer{W: a.Out}
		p.Line("%s: %s, %d failed; exported to %s", done.ID, display.Plural(done.Objects, "object", "objects"), done.Failed, done.Folder)
		for _, note := range done.Notes {
			p.Line("  %s", note)
		}
		err = p.Err
	}
	if err == nil && done.Missing > 0 {
		return fmt.Errorf("the export is incomplete: %s missing; %s", display.Plural(done.Missing, "record is", "records are"), audit.MissingRemedy)
	}
	return err
}

// exportedJob fetches the information needed to export a job from a node.
func exportedJob(ctx context.Context, c *client.Client, id string) (*export.Job, error) {
	d, err := c.Job(ctx, id)
	if err != nil {
		return nil, err
	}
	if d.Buckets != nil {
		return nil, exportParentError(ctx, c, id)
	}
	spec, err := fetchSpecHeader(ctx, c, id)
	if err != nil {
		return nil, err
	}
	machines, err := c.Machines(ctx)
	if err != nil {
		return nil, err
	}
	j := &export.Job{Job: *d, Type: spec.Type, Source: spec.Source.URL, Hosts: map[string]string{}}
	for _, m := range machines.Nodes {
		if host, _, err := net.SplitHostPort(m.Address); err == nil {
			j.Hosts[m.ID] = host
		}
	}
	j.Records = func(visit func(*record.Record) error) (client.Missing, error) { return eachRecord(ctx, c, id, visit) }
	return j, nil
}

// exportParentError returns the error for an attempt to export a job that copies all buckets.
func exportParentError(ctx context.Context, c *client.Client, id string) error {
	example := ""
	if page, err := c.Buckets(ctx, id, "", 1); err == nil && len(page.Buckets) > 0 && page.Buckets[0].Job != "" {
		example = ", such as " + page.Buckets[0].Job
	}
	return fmt.Errorf("job %s copies all buckets, but an export describes one bucket; export the job of a bucket%s "+
		"(%s lists them)", id, example, cmdline.New("ctl buckets", id))
}
