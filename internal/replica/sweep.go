package replica

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/tick"
)

const (
	sweepEvery    = 10 * time.Minute
	segmentMinAge = time.Hour // newer segments are kept, because their commands may still be in flight
)

// SweepPeriodically removes the segments that a standalone node no longer needs. Without
// it, the spool of a node that runs a scheduled job would grow with every pass.
func (r *Replica) SweepPeriodically(ctx context.Context) {
	for now := range tick.Every(ctx, sweepEvery) {
		used, err := job.UsedSegments(ctx, r.Machine, r.Local)
		if err == nil && !r.Held() {
			err = r.Local.Sweep(ctx, now.Add(-segmentMinAge), func(name [32]byte) bool { return used[name] })
		}
		if err != nil && ctx.Err() == nil {
			r.Logger.Warn("cannot remove unused segments from the spool", "error", err)
		}
	}
}
