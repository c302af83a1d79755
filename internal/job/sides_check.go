package job

import "context"

// retryCheck retries check, which checks the store. If the job needs the features of the bucket, they
// are read during the first attempt, which saves a round trip.
func (o *OpenedSide) retryCheck(ctx context.Context, needs sideNeeds, check func() error) error {
	withFeatures := needs.features
	return o.retry(ctx, func() error {
		if !withFeatures {
			return check()
		}
		withFeatures = false
		return o.Bucket.ReadFeaturesDuring(ctx, check)
	})
}
