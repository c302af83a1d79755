package ctl

import (
	"bufio"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/failure"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func newCtlErrors(a *app, f *clientFlags) *cobra.Command {
	var list bool
	var local localFlags
	cmd := &cobra.Command{
		Use:   "errors JOB",
		Short: "List a job's failed objects and their errors",
		Long: `List the objects that failed in a job's current or most recent pass and have not
succeeded since. Each line shows the error class, the key and the reason. Key
ranges that were abandoned as a whole follow, and then the dead links of a URL
list. With --json, each line is a JSON document.

--list prints only the keys, one per line, in a format that a job can use as a
key list. Abandoned key ranges are omitted from this list, with a warning.
For a URL list, --list prints a URL list instead, with the whole URLs and their
keys. That needs the role admin, because URLs may contain secrets.

` + localJobsHelp + `

Exit codes:
  0  the list is complete (it may be empty)
  1  some entries are missing because the nodes that store them are unavailable;
     the error message says how many`,
		Example: `  brigade ctl errors photos
  brigade ctl errors photos --json | jq -r .reason | sort | uniq -c
  brigade ctl errors photos --list > failed.keys
  brigade ctl errors @last`,
		Args: term.ArgCount(1, 1), ValidArgsFunction: a.completeJobs(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkJobName(args[0]); err != nil {
				return err
			}
			return a.queryJob(cmd.Context(), f, local, args[0], func(ctx context.Context, j *queriedJob) error {
				if list && !term.WantsJSON(cmd) {
					return a.exportErrors(ctx, j)
				}
				return a.listErrors(ctx, j, term.WantsJSON(cmd), list)
			})
		},
	}
	local.register(cmd)
	cmd.Flags().BoolVar(&list, "list", false, "print only the keys, for use as a key list")
	return cmd
}

// listErrors streams a job's failed keys to standard output.
func (a *app) listErrors(ctx context.Context, j *queriedJob, asJSON, list bool) error {
	out := bufio.NewWriterSize(a.Out, 64<<10)
	enc := display.NewJSONEncoder(out)
	failed, ranges := int64(0), int64(0)
	write := func(e *client.KeyError) (err error) {
		failed++
		switch {
		case list && e.GivenUp:
			ranges++
		case asJSON:
			err = enc.Encode(e)
		case list && e.Class == record.ClassInvalidLine:
			_, err = fmt.Fprintln(out, audit.InvalidLineComment(e.Reason))
		case list:
			_, err = fmt.Fprintln(out, a.ListLine(e.Exact()))
		default:
			_, err = fmt.Fprintf(out, "%s  %s  %s\n",
				failure.Name(e.Class), audit.FailedKeyText(e), audit.ReasonText(e))
		}
		return err
	}
	missing, err := eachError(ctx, j, j.id, write)
	if err == nil {
		err = a.eachFailingChange(ctx, j, write)
	}
	if err = term.Flush(out, err); err != nil {
		return err
	}
	switch {
	case failed+missing.Records == 0 && !asJSON:
		_, err = fmt.Fprintf(a.Err, "job %s has no failed objects\n", j.id)
	case ranges > 0:
		err = a.warnOmittedRanges(j, ranges)
	}
	return errors.Join(err, missing.err())
}

func (a *app) warnOmittedRanges(j *queriedJob, ranges int64) error {
	_, err := fmt.Fprintf(a.Err, "warning: this list omits %s; %s to retry everything that failed\n",
		display.Plural(ranges, "abandoned key range", "abandoned key ranges"), j.retryHint())
	return err
}

// eachFailingChange visits the changed keys that a watching job is retrying. The job keeps only the
// oldest, so there is a warning if more are failing.
func (a *app) eachFailingChange(ctx context.Context, j *queriedJob, visit func(*client.KeyError) error) error {
	if j.cluster == nil {
		return nil // a local run prints them itself
	}
	status, err := j.cluster.Job(ctx, j.id)
	if err != nil || status.Watch == nil {
		return err
	}
	w := status.Watch
	for i := range w.Errors {
		if err := visit(&w.Errors[i]); err != nil {
			return err
		}
	}
	if more := w.Failing - int64(len(w.Errors)); more > 0 {
		fmt.Fprintf(a.Err, "warning: this list omits %s\n", display.Plural(more, "failing change", "failing changes"))
	}
	return nil
}
