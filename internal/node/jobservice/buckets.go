package jobservice

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/audit"
	"github.com/bucketbrigade/brigade/internal/leaf/display"
)

// parallelPreviews is the number of destination buckets that a preview examines at a time.
const parallelPreviews = 32

// previewBucket is like listDestination, but accepts a missing bucket if the job would create it.
func (svc *Service) previewBucket(ctx context.Context, sides job.Sides, spec fsm.Spec, p *client.Preview) error {
	destination := sides.For(spec).Destination
	missing, err := svc.Env.WouldCreateBucket(ctx, destination, spec, spec.Buckets.All)
	if err != nil {
		return err
	}
	if missing {
		p.CreateBuckets++
		return nil
	}
	return svc.listDestination(ctx, destination, p)
}

// listDestinations is like previewBucket for a job with buckets.all. It prefixes each key with its
// bucket. Its error describes the first bucket that could not be checked.
func (svc *Service) listDestinations(ctx context.Context, sides job.Sides, spec fsm.Spec, p *client.Preview) error {
	listing, err := svc.Env.SelectBuckets(ctx, sides, spec)
	if err != nil {
		return err
	}
	found, errs := make([]client.Preview, len(listing.Buckets)), make([]error, len(listing.Buckets))
	var objects atomic.Int64
	var group errgroup.Group
	group.SetLimit(parallelPreviews)
	for i, pair := range listing.Buckets {
		if ctx.Err() != nil || objects.Load() >= maxPreviewObjects {
			p.More = true
			break
		}
		group.Go(func() error {
			errs[i] = svc.previewBucket(ctx, sides.Bucket(pair), spec, &found[i])
			objects.Add(found[i].Objects)
			return nil
		})
	}
	_ = group.Wait() // The errors are in errs.
	for i, pair := range listing.Buckets {
		mergePreview(p, &found[i], pair.Destination)
	}
	p.More = p.More && p.Objects > 0
	if sides.Destination.At.Bucket != "" { // All children share it.
		p.CreateBuckets = min(p.CreateBuckets, 1)
	}
	if ctx.Err() != nil {
		return fmt.Errorf("checking %s took longer than %v; brigade plan has no time limit",
			display.Plural(int64(len(found)), "bucket", "buckets"), previewTimeout)
	}
	if err := cmp.Or(errs...); err != nil {
		// Without the error's class, ctl add offers --yes, which lets the other buckets be copied.
		return errors.New(err.Error())
	}
	return nil
}

// mergePreview adds the preview of one bucket to p.
func mergePreview(p, more *client.Preview, bucket string) {
	p.Objects += more.Objects
	p.Bytes += more.Bytes
	p.CreateBuckets += more.CreateBuckets
	p.More = p.More || more.More
	for _, key := range more.First[:min(len(more.First), audit.MaxExamples-len(p.First))] {
		p.First = append(p.First, client.NewKey(audit.KeyInBucket(bucket, key.Exact())))
	}
}
