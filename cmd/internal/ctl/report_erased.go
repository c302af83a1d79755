package ctl

import (
	"bufio"
	"cmp"
	"context"
	"fmt"

	"github.com/bucketbrigade/brigade/cmd/internal/term"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/erasure"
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
	var buckets map[string]string
	if totals.Job.Buckets != nil {
		buckets, err = destinationBuckets(ctx, j)
		if err != nil {
			return err
		}
	}
	out := bufio.NewWriterSize(a.Out, 64<<10)
	script, err := erasure.Begin(out, buckets)
	if err != nil {
		return err
	}
	missing, err := eachLine(ctx, j, j.id, a.warnIfStale, func(line []byte) error {
		head, err := record.DecodeHead(line)
		if err != nil || head.Outcome != record.Version {
			return err
		}
		r, err := record.Decode(line)
		if err != nil {
			return err
		}
		return script.Add(r)
	})
	if err == nil {
		err = script.End()
	}
	return term.Flush(out, cmp.Or(err, missing.err()))
}

// destinationBuckets maps the source's buckets in the job's last pass to the destination's.
func destinationBuckets(ctx context.Context, j *queriedJob) (map[string]string, error) {
	names := map[string]string{}
	for after := ""; ; {
		page, err := j.Buckets(ctx, j.id, after, 0)
		if err != nil {
			return nil, err
		}
		for _, b := range page.Buckets {
			if b.State != fsm.BucketVanished {
				names[b.Name] = b.Destination
			}
		}
		after = page.Next
		if after == "" {
			return names, nil
		}
	}
}
