package scheduler

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/scheduler/manifest"
)

// compactRetry is the delay after a failed compaction, which may be due to a full spool.
const compactRetry = 10 * time.Second

// compactor replaces long lists of segments in the state with manifests.
type compactor struct {
	cfg   *LeaderConfig
	batch *batcher
}

// segmentList is one of a job's segment lists that needs compaction.
type segmentList struct {
	job      *fsm.Job
	which    fsm.FoldSegments // has only the field that selects the list
	ledger   bool             // the list is the job's ledger instead; see fsm.State.MayDropMoves
	segments []fsm.Segment
}

// run compacts long segment lists one at a time until ctx is canceled. It has its own goroutine, so
// that its spool I/O does not delay the dispatcher. delay returns the minimum time between two checks
// of all jobs.
func (cp *compactor) run(ctx context.Context, delay func() time.Duration) {
	for {
		changed := cp.cfg.Machine.Changed()
		var retry <-chan time.Time
		for _, w := range cp.overlong() {
			if err := cp.compact(ctx, w); err != nil {
				if ctx.Err() != nil {
					return
				}
				cp.cfg.Logger.Warn("cannot compact the job's segment list, will retry", "job", w.job.ID, "error", err)
				retry, changed = time.After(compactRetry), nil
			}
		}
		if !tick.Sleep(ctx, delay()) {
			return
		}
		select {
		case <-changed:
		case <-retry:
		case <-ctx.Done():
			return
		}
	}
}

// overlong returns the segment lists that are longer than fsm.MaxSegments.
func (cp *compactor) overlong() (work []segmentList) {
	cp.cfg.Machine.Read(func(state *fsm.State) {
		for _, job := range state.Active() {
			for _, w := range []segmentList{
				{job: job, segments: job.Audit},
				{job: job, segments: job.Failed, which: fsm.FoldSegments{Failed: true}},
				{job: job, segments: job.DeadLinks, which: fsm.FoldSegments{DeadLinks: true}},
				{job: job, segments: job.ToDelete, which: fsm.FoldSegments{ToDelete: true}},
				{job: job, segments: job.Moved, which: fsm.FoldSegments{Moved: true}},
				{job: job, segments: job.Sightings, which: fsm.FoldSegments{Sightings: true}},
			} {
				if len(w.segments) > fsm.MaxSegments {
					work = append(work, w)
				}
			}
			if state.MayDropMoves(job) {
				work = append(work, segmentList{job: job, segments: slices.Concat(job.Ledger.Segments(), job.Audit), ledger: true})
			}
		}
	})
	return work
}

// compact writes a manifest for the segments, and commits a command that replaces them with it.
func (cp *compactor) compact(ctx context.Context, w segmentList) error {
	top, err := manifest.Append(ctx, cp.cfg.Spool, w.segments)
	if err != nil {
		return err
	}
	j, c := w.job, w.which
	c.Job, c.Nonce, c.First, c.Count, c.Manifest = j.ID, j.Nonce, w.segments[0].Name, len(w.segments), top
	var cmd fsm.Command = c
	if w.ledger {
		audit, err := manifest.Append(ctx, cp.cfg.Spool, j.Audit)
		if err != nil {
			return err
		}
		cmd = fsm.CarryEvidence{
			Job: j.ID, Nonce: j.Nonce, Incarnation: j.Incarnation, Pass: j.Pass, Audit: audit, Merge: true, Merged: &top, Lost: j.Lost,
		}
	}
	o := cp.batch.propose(ctx, cmd)[0]
	if err := cmp.Or(o.err, o.result.Err); err != nil {
		return fmt.Errorf("compact segment list: %w", err)
	}
	return nil
}
