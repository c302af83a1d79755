package bucketsetup

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Buckets and their settings are eventually consistent at Amazon S3, so a read may not show a write
// that has succeeded (https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketVersioning.html).
const (
	// maxWait is the time after the start of Run at which all waiting ends. It must leave time for
	// the remaining requests within protocol.BucketTimeout.
	maxWait = 40 * time.Second
	// optionalWait limits the wait for a setting that the objects do not depend on. Some servers
	// accept settings without ever storing them.
	optionalWait = 10 * time.Second

	firstPollDelay, maxPollDelay = 250 * time.Millisecond, 2 * time.Second
)

// poll calls done with a growing delay, until it returns true or the deadline has passed. It fails
// only if ctx ends.
func poll(ctx context.Context, deadline time.Time, done func() bool) error {
	delays := backoff.ExponentialBackOff{InitialInterval: firstPollDelay, Multiplier: 2, MaxInterval: maxPollDelay}
	for !done() && time.Now().Before(deadline) {
		if err := request.Sleep(ctx, min(delays.NextBackOff(), time.Until(deadline))); err != nil {
			return err
		}
	}
	return nil
}

// retry is like Retry, for a request to one side. While a new destination bucket is not visible, it
// also repeats the request. One success does not prove that the next request will find the bucket.
func (s *setup) retry(ctx context.Context, side *Side, operation func() error) (err error) {
	if side != &s.Destination || !s.bucketIsNew {
		return s.Retry(ctx, operation)
	}
	stop := poll(ctx, s.deadline, func() bool {
		err = s.Retry(ctx, operation)
		return !isMissingBucket(err)
	})
	if stop != nil {
		return stop
	}
	if isMissingBucket(err) {
		return &store.Error{
			Op: store.OpCreateBucket, Class: store.Misconfigured, Hint: "run the job again in a few minutes",
			Err: errors.New("the bucket was created, but is not yet visible"),
		}
	}
	return err
}

func isMissingBucket(err error) bool {
	return store.StatusOf(err) == http.StatusNotFound && store.ClassOf(err) == store.Misconfigured
}
