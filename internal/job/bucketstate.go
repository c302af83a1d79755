package job

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// BucketState describes whether a destination bucket can be used or created.
type BucketState string

// The states of a destination bucket.
const (
	// BucketExists is also the state of a location whose bucket Brigade cannot create or examine,
	// such as a directory. Opening the location reports any problem.
	BucketExists  BucketState = "exists"
	BucketMissing BucketState = "missing"
	BucketTaken   BucketState = "taken"   // another account has the name
	BucketInvalid BucketState = "invalid" // the destination does not allow the name
)

// BucketStatus is the result of Env.BucketStatus.
type BucketStatus struct {
	State BucketState
	// Problem explains BucketTaken or BucketInvalid, without a remedy. It is "" for other states.
	Problem string
}

// BucketStatus examines the bucket of a destination. It writes nothing.
func (a *Env) BucketStatus(ctx context.Context, s *Side) (BucketStatus, error) {
	if s.At.Bucket == "" {
		return BucketStatus{State: BucketExists}, nil
	}
	// The rest of the location was validated when the job was parsed.
	if err := a.Stores.Validate(s.At); err != nil {
		return BucketStatus{BucketInvalid, err.Error()}, nil
	}
	st, err := a.OpenUnchecked(ctx, s)
	if err != nil {
		return BucketStatus{}, s.WrapError(err)
	}
	status, err := a.statusOf(ctx, s, st)
	return status, s.WrapError(errors.Join(err, st.Close()))
}

// OpenUnchecked opens the store of a side whose bucket may not exist.
func (a *Env) OpenUnchecked(ctx context.Context, s *Side) (store.Destination, error) {
	cfg := s.Config()
	cfg.Concurrency, cfg.Endpoint = 1, s.endpoint()
	return a.openStore(ctx, cfg)
}

// statusOf implements BucketStatus for the open store of s.
func (a *Env) statusOf(ctx context.Context, s *Side, st store.Destination) (BucketStatus, error) {
	creator, ok := st.(store.BucketCreator)
	if !ok {
		return BucketStatus{State: BucketExists}, nil
	}
	var exists bool
	err := a.Retry(ctx, func() (err error) {
		exists, err = creator.BucketExists(ctx)
		return err
	})
	if exists {
		return BucketStatus{State: BucketExists}, nil
	}
	code := store.StatusOf(err)
	if checker, ok := st.(store.BucketNameChecker); ok && (err == nil || code == http.StatusBadRequest) {
		if err := checker.CheckBucketName(); err != nil {
			return BucketStatus{BucketInvalid, err.Error()}, nil
		}
	}
	otherRegion := store.ClassOf(err) == store.Misconfigured && (code == http.StatusMovedPermanently || code == http.StatusForbidden)
	switch {
	case err == nil:
		return BucketStatus{State: BucketMissing}, nil
	case store.CodeOf(err) == "InvalidBucketName":
		return BucketStatus{BucketInvalid, fmt.Sprintf("invalid bucket name %q: the server rejects it", s.At.Bucket)}, nil
	case store.IsDenied(err) || otherRegion:
		return a.inaccessibleStatus(ctx, s)
	}
	return BucketStatus{}, err
}

// inaccessibleStatus returns the status of a bucket that denies listing or is in another region.
// Only the account's list of buckets shows whether the bucket belongs to it.
func (a *Env) inaccessibleStatus(ctx context.Context, s *Side) (BucketStatus, error) {
	own, err := a.ListBuckets(ctx, s)
	if store.ClassOf(err).MayPass() {
		return BucketStatus{}, err
	}
	if err != nil || slices.ContainsFunc(own, func(b store.Bucket) bool { return b.Name == s.At.Bucket }) {
		return BucketStatus{State: BucketExists}, nil
	}
	problem := fmt.Sprintf("the bucket name %q is taken by another account, or these credentials may not use it", s.At.Bucket)
	return BucketStatus{BucketTaken, problem}, nil
}
