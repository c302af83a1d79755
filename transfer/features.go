package transfer

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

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
	if !ok || job.Type != TypeCopy {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	found, versioningHidden := bucket.BucketFeatures(ctx)
	if versioningHidden {
		found |= job.sampleVersions(ctx)
	}
	return found &^ job.keptFeatures()
}

// keptFeatures returns the features that the job's options preserve.
func (job *Job) keptFeatures() store.Features {
	return job.Histories.Features() | store.FeatureTags.If(job.Keep.Tags) | store.FeatureRedirect.If(job.Keep.Redirects)
}

// lostFeatures returns a loss for each feature of the source that a finished copy lacks. lost holds the
// losses that are already known.
func (c *copier) lostFeatures(lost []store.Loss) []store.Loss {
	// A server-side copy keeps the tags, or has reported why it did not.
	tags := c.serverSide || len(c.meta.details.Tags) > 0 || slices.ContainsFunc(lost, func(l store.Loss) bool { return l.What == tagLoss })
	return c.source.features.losses(c.job.keptFeatures() | store.FeatureTags.If(tags) | store.FeatureRedirect.If(c.job.keepsRedirect(&c.src)))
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

// seenFeatures collects the store.Features of one source object from the responses that its copy
// receives anyway. It is safe for concurrent use, because parts are read in parallel.
type seenFeatures struct{ bits atomic.Uint32 }

func (s *seenFeatures) add(o *store.Object) { s.bits.Or(uint32(o.Features)) }

// losses returns one loss for each feature seen that is not in kept. Versions are reported for the
// whole bucket, because a version ID does not prove that the object has older versions.
func (s *seenFeatures) losses(kept store.Features) (lost []store.Loss) {
	for feature, name := range (store.Features(s.bits.Load()) &^ (kept | store.FeatureVersions)).All() {
		reason := "Brigade does not copy it"
		switch feature {
		case store.FeatureHardLink:
			reason = "the file was copied as a separate object; keeping links requires preserve.hard_links=true and a file system as the destination"
		case store.FeatureRetention, store.FeatureLegalHold:
			reason = "locks are copied only with versions: all and preserve.object_lock"
		case store.FeatureTags:
			reason = "tags are copied only with preserve.tags"
		case store.FeatureRedirect:
			reason = redirectOmitted
		case store.FeatureXattrs:
			reason = "extended attributes are copied only with preserve.xattrs"
		}
		lost = append(lost, store.Loss{What: name, Reason: reason})
	}
	return lost
}
