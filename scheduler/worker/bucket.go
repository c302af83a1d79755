package worker

import (
	"context"
	"errors"
	"fmt"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// errBucketLost ends the setup of a bucket that another node may have taken over. It is not a
// failure: the leader asks again if work remains.
var errBucketLost = errors.New("the setup of the bucket was superseded")

// setUpBucket does the work that a job's bucket is waiting for, and returns the report for the leader.
func (w *Worker) setUpBucket(ctx context.Context, p *protocol.PreflightTask) protocol.Preflight {
	ctx, stop := context.WithTimeout(ctx, protocol.BucketTimeout)
	defer stop()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w.workers.Go(func() {
		for range tick.Every(ctx, fenceTick) {
			if int64(w.cfg.Clock.Monotonic()) >= w.deadline.Load() {
				cancel(errBucketLost)
			}
		}
	})
	err := catchPanic(w.cfg.Logger, p.Job.ID, 0, func() error {
		if w.cfg.SetUpBucket == nil {
			return errors.New("this node cannot set up buckets")
		}
		return w.cfg.SetUpBucket(ctx, &p.Job, func(ctx context.Context, b fsm.Bucket) (uint64, error) {
			return w.commitBucket(ctx, fsm.SetBucket{Job: p.Job.ID, Nonce: p.Job.Nonce, Bucket: b})
		})
	})
	report := protocol.Preflight{Job: p.Key, Revision: p.Job.Revision, OK: true}
	if err != nil && !errors.Is(err, errBucketLost) && !errors.Is(context.Cause(ctx), errBucketLost) {
		report = protocol.FailedPreflight(p.Key, p.Job.Revision, protocol.MarkOutage(&p.Job, p.Key, err))
	}
	report.Bucket = true
	return report
}

// commitBucket sends cmd until a leader responds. A repetition of a command that was applied is
// rejected as outdated, and the next attempt continues from the stored state.
func (w *Worker) commitBucket(ctx context.Context, cmd fsm.SetBucket) (uint64, error) {
	level := int(w.level.Load())
	cmd.Bucket = cmd.Bucket.At(level)
	data, err := fsm.EncodeAt(level, cmd)
	if err != nil {
		return 0, err
	}
	if ctx.Err() != nil {
		return 0, context.Cause(ctx)
	}
	for delays := leaderBackoff(); ; {
		resp, err := w.sync(ctx, protocol.SyncRequest{Commands: [][]byte{data}})
		if err != nil {
			if w.sleep(ctx, delays.NextBackOff()) {
				continue
			}
			return 0, fmt.Errorf("%w: %w", errBucketLost, err)
		}
		err = resp.Results[0].Err()
		if errors.Is(err, fsm.ErrOutdated) || errors.Is(err, fsm.ErrJobState) || errors.Is(err, fsm.ErrNoJob) {
			return 0, fmt.Errorf("%w: %w", errBucketLost, err)
		}
		return resp.Results[0].Index, err
	}
}
