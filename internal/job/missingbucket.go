package job

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/survey"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// WouldCreateBucket reports whether a job would create the bucket of its destination. It returns an
// error if the job would try, but cannot use the name. child is set for a bucket of a parent job.
func (a *Env) WouldCreateBucket(ctx context.Context, destination *Side, spec fsm.Spec, child bool) (bool, error) {
	if !spec.Buckets.Create || destination == nil {
		return false, nil
	}
	status, err := a.BucketStatus(ctx, destination)
	if err != nil || status.Problem == "" {
		return status.State == BucketMissing, err
	}
	unusable := &store.Error{Op: "check", Class: store.Misconfigured, Err: errors.New(status.Problem), Hint: "choose another name"}
	if child {
		unusable.Hint += " with buckets.rename"
	}
	return false, destination.WrapError(unusable)
}

// OpenBeforeCreation is like OpenSides for the preview of a job whose destination bucket does not
// exist yet. That destination is neither checked nor listed, so it appears empty.
func (a *Env) OpenBeforeCreation(ctx context.Context, s Sides, nonce string, concurrency int) (*OpenedSides, error) {
	open, err := a.OpenSides(ctx, Sides{Source: s.Source}, nonce, concurrency)
	if err != nil {
		return nil, err
	}
	st, err := a.OpenUnchecked(ctx, s.Destination)
	if err != nil {
		return nil, errors.Join(s.Destination.WrapError(err), open.Close())
	}
	open.Destination = &OpenedSide{Store: st, Bucket: survey.MissingBucket(st), retry: a.Retry, unlisted: true}
	return open, nil
}

// LacksBucket reports whether the server of a side promptly states that its bucket does not exist.
func (a *Env) LacksBucket(ctx context.Context, s *Side) bool {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	return s.At.Bucket != "" && isMissingBucket(a.contact(ctx, s))
}

// isMissingBucket reports whether the check of a store failed because its bucket does not exist.
func isMissingBucket(err error) bool {
	return store.ClassOf(err) == store.Misconfigured && store.StatusOf(err) == http.StatusNotFound
}
