package ctl

import (
	"bufio"
	"cmp"
	"context"
	"fmt"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/reasoncode"
	"github.com/bucketbrigade/brigade/internal/render"
)

func newCtlBuckets(a *app, f *clientFlags) *cobra.Command {
	var local localFlags
	cmd := &cobra.Command{
		Use:   "buckets JOB",
		Short: "List a job's buckets, with their states and settings",
		Long: `List the buckets of a job that copies all buckets, or that creates its bucket.
Each entry shows the bucket's state, its object counts, the ID of the job that
copies it, and whether each setting was copied, adapted or not copied. With
--json, each line is a JSON document.

` + localJobsHelp,
		Example: `  brigade ctl buckets migration
  brigade ctl buckets @last --json | jq -r 'select(.state == "failed") | .name'`,
		Args: term.ArgCount(1, 1), ValidArgsFunction: a.completeJobs(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkJobName(args[0]); err != nil {
				return err
			}
			return a.queryJob(cmd.Context(), f, local, args[0], func(ctx context.Context, j *queriedJob) error {
				out := bufio.NewWriterSize(a.Out, 64<<10)
				return term.Flush(out, a.listBuckets(ctx, out, j, term.WantsJSON(cmd)))
			})
		},
	}
	local.register(cmd)
	return cmd
}

// listBuckets prints a job's buckets, fetching them page by page.
func (a *app) listBuckets(ctx context.Context, out *bufio.Writer, j *queriedJob, asJSON bool) error {
	p, enc := &render.Printer{W: out}, display.NewJSONEncoder(out)
	var summary client.BucketSummary
	for after := ""; ; {
		page, err := j.Buckets(ctx, j.id, after, 0)
		if err != nil {
			return err
		}
		if after == "" {
			a.warnIfNoLeader(page.Freshness)
		}
		for i := range page.Buckets {
			summary.Add(&page.Buckets[i])
			if asJSON {
				p.Err = cmp.Or(p.Err, enc.Encode(&page.Buckets[i]))
			} else {
				printBucket(p, &page.Buckets[i])
			}
		}
		after = page.Next
		if after == "" {
			break
		}
	}
	switch {
	case asJSON:
	case len(summary.States) == 0:
		fmt.Fprintf(a.Err, "job %s has no buckets to show\n", j.id)
	default:
		p.Line("\n%s", render.BucketStatesText(&summary))
	}
	return p.Err
}

func printBucket(p *render.Printer, b *client.Bucket) {
	p.Line("%s  %s", render.BucketName(b.Name, b.Destination), render.StateText(fsm.JobState(b.State), b.Reason))
	if reasoncode.OfJob(b.ReasonCodes, b.Reason).Has(reasoncode.RangesAbandoned) {
		p.Line("  the source may have changed while it was listed, or requests kept failing; another pass covers those keys")
	}
	if b.State != fsm.BucketVanished {
		created := ""
		if b.Created {
			created = "bucket created; "
		}
		failed := "" // "0 failed" would seem to contradict a bucket that failed for another reason.
		if b.Failed > 0 {
			failed = ", " + display.Plural(b.Failed, "object", "objects") + " failed"
		}
		p.Line("  job %s: %s%s, %s; %s copied%s", b.Job, created, display.Plural(b.Found, "object", "objects"),
			display.Bytes(b.Bytes), humanize.Comma(b.Copied), failed)
	}
	for _, s := range b.Settings {
		p.Line("  %s", display.Printable(audit.SettingText(s)))
	}
}
