package replica

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/tick"
	"github.com/bucketbrigade/brigade/transfer"
)

const (
	sweepEvery    = 5 * time.Minute
	segmentMinAge = time.Hour // newer segments are kept, because their commands may still be in flight
)

// UsedSegments returns the names of all segments that the state refers to.
type UsedSegments func(context.Context, *fsm.Machine, transfer.Spool) (map[[32]byte]bool, error)

// SweepPeriodically removes the segments that a standalone node no longer needs. Without
// it, the spool of a node that runs a scheduled job would grow with every pass.
func (r *Replica) SweepPeriodically(ctx context.Context, usedSegments UsedSegments) {
	for now := range tick.Every(ctx, sweepEvery) {
		used, err := usedSegments(ctx, r.Machine, r.Local)
		if err == nil && !r.Held() {
			err = r.Local.Sweep(ctx, now.Add(-segmentMinAge), func(name [32]byte) bool { return used[name] })
		}
		if err != nil && ctx.Err() == nil {
			r.Logger.Warn("cannot remove unused segments from the spool", "error", err)
		}
	}
}
