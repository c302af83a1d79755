package ctl

import (
	"bufio"
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/transfer/record"
)

// exportErrors prints a job's failures as a list that another job can read: a URL list if they have
// URLs, and otherwise a key list.
func (a *app) exportErrors(ctx context.Context, j *queriedJob) error {
	hasURLs := false
	_, err := eachError(ctx, j, j.id, func(e *client.KeyError) error {
		if e.GivenUp || e.Class == record.ClassInvalidLine { // Neither shows the kind of the job's list.
			return nil
		}
		hasURLs = e.URL != ""
		return audit.ErrStopReading
	})
	switch {
	case err != nil && !errors.Is(err, audit.ErrStopReading):
		return err
	case !hasURLs:
		return a.listErrors(ctx, j, false, true)
	}
	out := bufio.NewWriterSize(a.Out, 64<<10)
	missing, err := writeFailedURLs(ctx, j, out)
	if err = term.Flush(out, err); err != nil {
		return err
	}
	totals, err := j.Totals(ctx, j.id, "")
	if err == nil && totals.Job.Tasks.Failed > 0 {
		err = a.warnOmittedRanges(j, totals.Job.Tasks.Failed)
	}
	return errors.Join(err, missing.err())
}

// writeFailedURLs writes a job's dead links and other failed URLs as a URL list. It writes nothing if
// the caller may not read them.
func writeFailedURLs(ctx context.Context, j *queriedJob, out *bufio.Writer) (missing missingRecords, err error) {
	for from := ""; ; {
		page, err := j.FailedURLs(ctx, j.id, from, recordsPageSize)
		if err != nil {
			return missing, err
		}
		if from == "" {
			page.Lines = append([]string{audit.ListHeader}, page.Lines...)
		}
		for _, line := range page.Lines {
			if _, err := fmt.Fprintln(out, line); err != nil {
				return missing, err
			}
		}
		missing.Add(page.Missing)
		from = page.Continue
		if from == "" {
			return missing, nil
		}
	}
}
