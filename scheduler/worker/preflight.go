package worker

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// probeTimeout is how long a store may take to respond to a probe.
const probeTimeout = 15 * time.Second

// startPreflight runs a preflight in the background, unless too many of the job's are still running.
func (w *Worker) startPreflight(ctx context.Context, p protocol.PreflightTask) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.preflights[p.Job.ID] >= maxPreflights {
		return // The leader asks again.
	}
	w.preflights[p.Job.ID]++
	w.workers.Go(func() {
		w.preflight(ctx, p)
		w.mu.Lock()
		defer w.mu.Unlock()
		w.preflights[p.Job.ID]--
		if w.preflights[p.Job.ID] == 0 {
			delete(w.preflights, p.Job.ID)
		}
	})
}

// preflight opens a job, sets up its bucket or lists the buckets of a parent job, and reports the
// result to the leader.
func (w *Worker) preflight(ctx context.Context, p protocol.PreflightTask) {
	ctx = w.retrying.Track(ctx, p.Job.ID)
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
	if p.Probe {
		if report, failed := probe(ctx, &p, opened.job); failed {
			w.reportPreflight(ctx, report)
			return
		}
	}
	w.reportPreflight(ctx, opened.preflightReport(p.Key, p.Job.Revision))
}

// probe sends one request to each store of an open job, and returns a failed preflight if one is
// unavailable.
func probe(ctx context.Context, p *protocol.PreflightTask, job *transfer.Job) (report protocol.Preflight, failed bool) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	roles := []store.Role{store.RoleSource, store.RoleDestination}
	for i, side := range []store.Source{job.Source, job.Destination} {
		if side == nil {
			continue
		}
		err := store.CatchPanic(func() error {
			_, err := side.Check(ctx)
			return err
		})
		if err != nil && ctx.Err() != nil {
			err = &store.Error{Op: "check", Class: store.Transient, Err: fmt.Errorf("no response within %v", probeTimeout)}
		}
		if request.IsUnavailable(err) {
			report = protocol.FailedPreflight(p.Key, p.Job.Revision, protocol.MarkOutage(&p.Job, p.Key, err))
			report.Side = string(roles[i])
			return report, true
		}
	}
	return report, false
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
	for delays := leaderBackoff(); ctx.Err() == nil; {
		_, err := w.sync(ctx, protocol.SyncRequest{Preflights: []protocol.Preflight{report}})
		if err == nil || !w.sleep(ctx, delays.NextBackOff()) {
			return
		}
	}
}
