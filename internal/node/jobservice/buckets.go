package jobservice

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// ListBuckets returns the buckets for the next pass of a parent job.
func (svc *Service) ListBuckets(ctx context.Context, j *fsm.Job) (protocol.BucketListing, error) {
	sides, spec, err := svc.unsealSides(j)
	if err != nil {
		return protocol.BucketListing{}, err
	}
	return svc.Env.ForJob(j.ID).SelectBuckets(ctx, sides, spec)
}

// listDestinations is like listDestination for a job with buckets.all. It counts the objects in
// those of the job's destination buckets that exist, and prefixes each key with its bucket.
func (svc *Service) listDestinations(ctx context.Context, sides job.Sides, spec fsm.Spec, p *client.Preview) error {
	listing, err := svc.Env.SelectBuckets(ctx, sides, spec)
	if err != nil {
		return err
	}
	existing, err := svc.Env.ListBuckets(ctx, sides.Destination)
	if err != nil {
		return sides.Destination.WrapError(err)
	}
	for _, pair := range listing.Buckets {
		if !slices.ContainsFunc(existing, func(b store.Bucket) bool { return b.Name == pair.Destination }) {
			continue
		}
		named := len(p.First)
		err := svc.listDestination(ctx, sides.Bucket(pair).For(spec).Destination, p)
		for i := named; i < len(p.First); i++ {
			p.First[i] = client.NewKey(pair.Destination + "/" + p.First[i].Exact())
		}
		if err != nil || p.More {
			p.More = p.Objects > 0
			return err
		}
	}
	return nil
}
