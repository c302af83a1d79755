package ctl

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/job/leftbehind"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/render"
	"github.com/bucketbrigade/brigade/transfer/record"
)

func newCtlReport(a *app, f *clientFlags) *cobra.Command {
	var lost, erased bool
	var to reportOutput
	cmd := &cobra.Command{
		Use:   "report JOB",
		Short: "Summarize a job's results, or write a signed report",
		Long: `Summarize a job's current or most recent pass: the number of objects with each
outcome, how the copies were verified, what was filtered and why, and what
failed. The report combines the records of all nodes. For a running job, it
covers the objects processed so far.

--json prints one JSON record per line with the latest outcome of each object,
including objects that exist only at the destination. The records are unordered,
except that failed objects come last. A deleted object has both an "extra" and a
"deleted" record, and with --delete-excluded also a "filtered" one. A final line
holds the totals.

--lost lists the copied objects whose metadata was not fully preserved. Each
line has the key, a tab, and what was lost and why.

--erased prints a bash script that uses mc to remove a migration's copies of the
versions that the source no longer has. Read it before you run it.

--output writes the record of every object to a file that you can give to
others. The file is sorted by key and signed with a key derived from the cluster
key. "brigade verify-report" detects any later change to it, without access to
the cluster. The job must be finished or paused.

` + localJobsHelp + `

Exit codes:
  0  success
  1  the command failed, or some records are missing because their nodes are
     down or lost; the error message gives their number and key ranges`,
		Example: `  brigade ctl report photos
  brigade ctl report photos --lost
  brigade ctl report photos --json | zstd > photos.jsonl.zst
  brigade ctl report photos -o photos.csv`,
		Args: term.ArgCount(1, 1), ValidArgsFunction: a.completeJobs(f, 1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkJobName(args[0]); err != nil {
				return err
			}
			if err := to.check(); err != nil {
				return exitcode.UsageError(err)
			}
			otherOutput := lost || to.file != "" || term.WantsJSON(cmd)
			if erased && otherOutput {
				return exitcode.UsageError(errors.New("flag --erased prints a script, and takes no other output option"))
			}
			if to.file != "" {
				return a.writeReport(cmd, f, args[0], to)
			}
			return a.queryJob(cmd.Context(), f, to.localFlags, args[0], func(ctx context.Context, j *queriedJob) error {
				if erased {
					return a.reportErased(ctx, j)
				}
				if lost {
					return a.reportLost(ctx, j, j.id, term.WantsJSON(cmd))
				}
				if term.WantsJSON(cmd) {
					return a.reportRecords(ctx, j, j.id)
				}
				return a.reportTotals(ctx, j, a.printer(cmd).Brief)
			})
		},
	}
	cmd.Flags().BoolVar(&lost, "lost", false, "list copied objects whose metadata was not fully preserved")
	cmd.Flags().BoolVar(&erased, "erased", false, "print a script that removes the copies of erased versions")
	to.register(cmd)
	addVerbose(cmd)
	return cmd
}

// addVerbose adds the flag that printer reads.
func addVerbose(cmd *cobra.Command) {
	cmd.Flags().BoolP("verbose", "v", false, "print all details, even on a terminal")
}

// printer returns the printer for standard output, which is brief on a terminal without -v.
func (a *app) printer(cmd *cobra.Command) *render.Printer {
	verbose, _ := cmd.Flags().GetBool("verbose") // false if the command has no such flag
	return &render.Printer{W: a.Out, Brief: a.Terminals.Out && !verbose}
}

func (a *app) warnIfStale(f client.Freshness) {
	if f.Stale {
		fmt.Fprintln(a.Err, "warning: the node cannot reach a leader, so this may not be the job's latest pass"+
			remedyAfter("; ", f))
	}
}

// reportLost prints one line, KEY TAB LOSS, for each piece of metadata that was not preserved. With
// asJSON it prints the affected records instead.
func (a *app) reportLost(ctx context.Context, c job.Queries, id string, asJSON bool) error {
	out := bufio.NewWriterSize(a.Out, 64<<10)
	missing, err := eachLine(ctx, c, id, a.warnIfStale, func(line []byte) error {
		if !bytes.Contains(line, []byte(audit.MarkLost)) {
			return nil
		}
		return a.writeLost(out, line, asJSON)
	})
	return term.Flush(out, cmp.Or(err, missing.err()))
}

// writeLost prints the metadata losses of one record.
func (a *app) writeLost(out io.Writer, line []byte, asJSON bool) error {
	if asJSON {
		_, err := fmt.Fprintf(out, "%s\n", line)
		return err
	}
	r, err := record.Decode(line)
	if err != nil {
		return err
	}
	return audit.WriteLosses(out, r, a.ListLine)
}

// TotalsLine is the last line of `ctl report --json`. Records is the number of lines before it.
type TotalsLine struct {
	Totals  *client.Totals `json:"totals"`
	Records int64          `json:"records"`
}

// reportRecords prints the record of every object, then the totals.
func (a *app) reportRecords(ctx context.Context, c job.Queries, id string) error {
	out := bufio.NewWriterSize(a.Out, 64<<10)
	lines := int64(0)
	missing, err := eachLine(ctx, c, id, a.warnIfStale, func(line []byte) error {
		lines++
		_, err := fmt.Fprintf(out, "%s\n", line)
		return err
	})
	if err != nil {
		return term.Flush(out, err)
	}
	t, err := totalsOf(ctx, c, id)
	if err != nil {
		return term.Flush(out, err)
	}
	if t.Missing = nil; missing.Records > 0 {
		t.Missing = &missing.Missing
	}
	enc := display.NewJSONEncoder(out)
	if err := term.Flush(out, enc.Encode(TotalsLine{t, lines})); err != nil {
		return err
	}
	return missing.err()
}

// totalsOf fetches and merges the totals of a job's records.
func totalsOf(ctx context.Context, c job.Queries, id string) (*client.Totals, error) {
	sum, stale := audit.NewSummary(fsm.FilterSpec{}), false
	var missing missingRecords
	for from := ""; ; {
		page, err := c.Totals(ctx, id, from)
		if err != nil {
			return nil, err
		}
		stale = stale || page.Stale
		sum.Merge(&page.Evidence)
		missing.Add(page.Missing)
		if from = page.Continue; from != "" {
			continue
		}
		page.Evidence, page.Stale = sum.Evidence, stale
		if missing.Records > 0 {
			page.Missing = &missing.Missing
		}
		return page, nil
	}
}

// reportTotals prints the report as text.
func (a *app) reportTotals(ctx context.Context, j *queriedJob, brief bool) error {
	t, err := totalsOf(ctx, j, j.id)
	if err != nil {
		return err
	}
	a.warnIfStale(t.Freshness)
	failed := audit.NewFailureCollector()
	missing, err := eachError(ctx, j, j.id, func(e *client.KeyError) error {
		failed.Add(*e)
		return nil
	})
	if err != nil {
		return err
	}
	until, runner := time.Now(), render.Cluster
	if j.local != nil {
		runner = render.OtherCommand
		until = j.local.Changed // the job may have been interrupted long ago
	} else if now, err := j.cluster.Job(ctx, j.id); err == nil && now.Pass == t.Job.Pass {
		// Only the leader has these values. They are optional, so errors are ignored.
		t.Job.Bottleneck, t.Job.Done, t.Job.Bytes.InFlight = now.Bottleneck, now.Done, now.Bytes.InFlight
	}
	r := &render.Report{
		Job: t.Job, Type: t.Type, Classes: t.Classes, Run: passStats(&t.Job, until), Span: "the pass", Failures: failed.Sum(), Summary: &audit.Summary{Evidence: t.Evidence},
		Verify: t.Verify, HashedBefore: t.HashedBefore, Colored: a.Colored(), Runner: runner, Records: j.command("report", "--json"),
		LossesHint: j.command("report", "--lost"), BucketsHint: j.command("buckets"), Brief: brief, Details: j.command("report", "-v"),
		Files: audit.FailureFiles{Records: j.command("errors"), List: j.command("errors", "--list")},
	}
	r.Job.Leftovers = leftbehind.WithReport(r.Job.Leftovers, j.command("report"))
	if audit.SawAllKeys(&r.Job) && t.Missing == nil { // a missing record might have matched a pattern
		r.Unmatched = t.Evidence.Idle
	}
	// This count includes the missing records of failed objects, so it replaces the earlier one.
	if t.Missing != nil {
		missing = missingRecords{*t.Missing}
	}
	r.Missing = missing.Missing
	j.adviseVerify(ctx, r)
	var text bytes.Buffer
	_ = r.Write(&text) // A Buffer does not fail.
	if _, err := fmt.Fprint(a.Out, a.onNode(text.String())); err != nil {
		return err
	}
	return missing.err()
}

// passStats returns the statistics of a pass so far, as if it were a single run. An unfinished
// pass is taken to last until end.
func passStats(j *client.Job, end time.Time) audit.RunStats {
	if j.StartedAt == nil {
		return audit.RunStats{}
	}
	if j.FinishedAt != nil {
		end = *j.FinishedAt
	}
	return audit.RunStats{Elapsed: end.Sub(*j.StartedAt), Bytes: j.Bytes.Arrived(), Objects: j.Objects.Found, Bottleneck: j.Bottleneck}
}
