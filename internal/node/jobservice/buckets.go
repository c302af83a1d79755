package jobservice

import (
	"context"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
)

// ListBuckets returns the buckets for the next pass of a parent job.
func (svc *Service) ListBuckets(ctx context.Context, j *fsm.Job) (protocol.BucketListing, error) {
	sides, spec, err := svc.unsealSides(j)
	if err != nil {
		return protocol.BucketListing{}, err
	}
	return svc.Env.ForJob(j.ID).SelectBuckets(ctx, sides, spec)
}
