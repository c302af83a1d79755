package ctl

import (
	"bufio"
	"cmp"
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// reportErased prints the script that removes the copies of erased versions.
func (a *app) reportErased(ctx context.Context, j *queriedJob) error {
	totals, err := j.Totals(ctx, j.id, "")
	if err != nil {
		return err
	}
	if totals.Job.Type != "" { // After --final, the latest job is the migration's check.
		return exitcode.UsageError(fmt.Errorf("%s is a %s job; name the migration itself", j.id, totals.Job.Type))
	}
	out := bufio.NewWriterSize(a.Out, 64<<10)
	script, err := beginErasureScript(out, totals.Job.Buckets != nil)
	if err != nil {
		return err
	}
	missing, err := eachLine(ctx, historyQueries{j}, j.id, a.warnIfStale, func(line []byte) error {
		r, err := record.Decode(line)
		if err != nil {
			return err
		}
		if r.Outcome != audit.OutcomeBucket {
			script.Add(r)
			return nil
		}
		b, err := audit.DecodeBucket(line)
		if err == nil {
			script.AddBucket(b.Name, b.Destination)
		}
		return err
	})
	if err == nil {
		err = script.End()
	}
	return term.Flush(out, cmp.Or(err, missing.err()))
}

// historyQueries lists the records of histories in place of those of the last pass.
type historyQueries struct{ job.Queries }

// Records implements job.Queries.
func (q historyQueries) Records(ctx context.Context, id, from string, limit int) (*client.RecordList, error) {
	return q.HistoryRecords(ctx, id, from, limit)
}
