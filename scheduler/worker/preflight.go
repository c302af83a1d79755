package worker

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// preflight opens a job, sets up its bucket or lists the buckets of a parent job, and reports the
// result to the leader.
func (w *Worker) preflight(ctx context.Context, p protocol.PreflightTask) {
	if p.Bucket {
		w.reportPreflight(ctx, w.setUpBucket(ctx, &p))
		return
	}
	if p.Job.IsParent() {
		w.reportPreflight(ctx, w.listBuckets(ctx, &p))
		return
	}
	opened, err := w.open(ctx, p.Key, &p.Job)
	if err != nil {
		w.reportPreflight(ctx, protocol.FailedPreflight(p.Key, p.Job.Revision, err))
		return
	}
	defer w.jobs.release(opened)
	w.reportPreflight(ctx, opened.preflightReport(p.Key, p.Job.Revision))
}

// listBuckets returns the preflight of a parent job.
func (w *Worker) listBuckets(ctx context.Context, p *protocol.PreflightTask) protocol.Preflight {
	var listing protocol.BucketListing
	err := catchPanic(w.cfg.Logger, p.Job.ID, 0, func() (err error) {
		if w.cfg.ListBuckets == nil {
			return errors.New("this node cannot list buckets")
		}
		listing, err = w.cfg.ListBuckets(ctx, &p.Job)
		return err
	})
	if err != nil {
		return protocol.FailedPreflight(p.Key, p.Job.Revision, protocol.MarkOutage(&p.Job, p.Key, err))
	}
	return protocol.Preflight{Job: p.Key, Revision: p.Job.Revision, OK: true, Listing: &listing}
}

// reportPreflight sends a report until the leader has received it or ctx is canceled.
func (w *Worker) reportPreflight(ctx context.Context, report protocol.Preflight) {
	for retry := firstRetry; ctx.Err() == nil; retry = min(2*retry, maxRetry) {
		_, err := w.sync(ctx, protocol.SyncRequest{Preflights: []protocol.Preflight{report}})
		if err == nil || !w.sleep(ctx, retry) {
			return
		}
	}
}
