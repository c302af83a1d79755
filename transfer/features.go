package transfer

import (
	"context"
	"time"

	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/record"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

const (
	// inspectTimeout is the total time allowed for the requests made by SourceFeatures.
	inspectTimeout = 5 * time.Second
	// versionSamplePage is the number of keys among which sampleVersions picks the newest.
	versionSamplePage = 100

	redirectOmitted = "the copy was written without preserve.redirects"
)

// SourceFeatures returns the features of the source bucket that a copy job does not copy. It sends
// a few requests without retries, and omits any feature that it cannot read in time.
func (job *Job) SourceFeatures(ctx context.Context) store.Features {
	bucket, ok := job.Source.(store.BucketInspector)
	if job.SourceBucket != nil {
		bucket = job.SourceBucket
	}
	times := store.FeatureUploadTime.If(job.resetsUploadTimes())
	if !ok || job.Type != TypeCopy {
		return times
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	found, versioningHidden := bucket.BucketFeatures(ctx)
	if versioningHidden {
		found |= job.sampleVersions(ctx)
	}
	return found&^job.keptFeatures() | times
}

// sampleVersions returns FeatureVersions if one sample object has a version ID. It picks a recent
// object, because those written before versioning was enabled have none.
func (job *Job) sampleVersions(ctx context.Context) store.Features {
	var newest store.Object
	switch {
	case job.SingleKey != nil:
		newest.Key = *job.SingleKey
	case job.Source.Abilities().Order == store.OrderBytes:
		// Sample only a sorted listing, because an unordered one would have to be read in full.
		lister := job.Source.List(store.ListOptions{Page: versionSamplePage})
		defer lister.Close()
		page, _ := lister.Next(ctx) // the pass itself reports listing errors
		for _, o := range page {
			if o.Kind == store.KindObject && !o.ModTime.Before(newest.ModTime) {
				newest = o
			}
		}
	}
	if newest.Key == "" {
		return 0
	}
	o, err := job.Source.Stat(ctx, newest.Key)
	return (o.Features & store.FeatureVersions).If(err == nil)
}

// A task that is killed takes with it the losses that it has not committed. Its next owner does not read
// the objects that were already copied, so it stats them to find the features that their copies lack.

const reasonMissingInCopy = move.ReasonMissing

// inspectsCopies reports whether the task checks for the losses of a previous owner's copies.
func (e *taskEnv) inspectsCopies() bool {
	_, hasFeatures := e.job.Source.(store.BucketInspector)
	return hasFeatures && e.task.Takeover && e.policy.recoversLosses
}

// inspectCopy adds the features and the encryption that the copy of src lacks to r. The stores of
// requests must address the two objects. A copy that cannot be statted is taken to have none of them.
func (e *taskEnv) inspectCopy(ctx context.Context, requests request.Client, src *store.Object, r *record.Record) error {
	from, err := requests.Source().Stat(ctx, src.Name())
	if err != nil {
		return abortedOnly(ctx, err)
	}
	kept := e.job.keptFeatures() | store.FeatureVersions
	if from.Features&^kept == 0 && !e.job.isEncrypted(&from) {
		return nil
	}
	to, err := requests.Destination().Stat(ctx, src.Key)
	if err := abortedOnly(ctx, err); err != nil {
		return err
	}
	var seen seenFeatures
	seen.add(&from)
	lost := seen.losses(kept | to.Features)
	if e.job.lacksEncryption(&from, &to) {
		lost = append(lost, store.Loss{What: encryptionLoss, Name: string(encryptionOf(&from)), Reason: reasonMissingInCopy})
	}
	r.Lost = record.MergeLosses(r.Lost, record.LossLines(lost))
	return nil
}

// abortedOnly returns err if it must end the task, and nil otherwise.
func abortedOnly(ctx context.Context, err error) error {
	if ctx.Err() != nil || request.IsAborted(err) {
		return err
	}
	return nil
}
