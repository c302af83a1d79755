package history

import (
	"context"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/bucketbrigade/brigade/transfer/listing"
	"github.com/bucketbrigade/brigade/transfer/request"
)

// For 15 minutes after versioning is enabled, Amazon S3 intermittently responds with NoSuchKey for new
// objects (https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketVersioning.html).
const (
	// newVersionAge is the age up to which a version may be affected. It allows for clock skew.
	newVersionAge = 30 * time.Minute
	// maxVisibilityPause is the last of the pauses between attempts, each of which is twice as long
	// as the previous one.
	maxVisibilityPause = 8 * time.Second
)

// AwaitVersion calls access, which uses a version that the destination has acknowledged or listed.
// If the version is new, it repeats the call with backoff while isMissing is true for the error.
// written is the version's time, or zero if the version has not been listed yet.
func AwaitVersion(ctx context.Context, c request.Client, written time.Time, isMissing func(error) bool, access func() error) error {
	isNew := written.IsZero() || time.Since(written) < newVersionAge
	pauses := backoff.ExponentialBackOff{InitialInterval: listing.LagPause, Multiplier: 2, MaxInterval: time.Minute}
	for {
		err, pause := access(), pauses.NextBackOff()
		if !isNew || !isMissing(err) || pause > maxVisibilityPause {
			return err
		}
		c.CountRetry(err)
		if err := c.Pause(ctx, pause); err != nil {
			return request.Canceled(err)
		}
	}
}
