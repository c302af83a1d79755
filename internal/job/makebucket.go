package job

import (
	"context"
	"errors"
	"os"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// NewBucket holds the properties of a bucket that MakeLocation creates.
type NewBucket struct {
	ObjectLock bool
	Versioning bool
}

// MakeLocation creates the bucket or the local directory of a destination, and reports whether it was
// missing. It never changes an existing bucket.
func (a *Env) MakeLocation(ctx context.Context, s *Side, want NewBucket) (created bool, err error) {
	if s.At.Scheme == "file" {
		dir := nativePath(s.At.Path)
		return !exists(dir), os.MkdirAll(dir, 0o777)
	}
	st, err := a.OpenUnchecked(ctx, s)
	if err != nil {
		return false, s.WrapError(err)
	}
	defer func() { _ = st.Close() }() // No object was written.
	creator, canCreate := st.(store.BucketCreator)
	if !canCreate { // The check fails if the bucket is missing.
		return false, s.WrapError(a.Retry(ctx, func() error {
			_, err := st.Check(ctx)
			return err
		}))
	}
	configurer, canConfigure := st.(store.BucketConfigurer)
	if want != (NewBucket{}) && (!canConfigure || s.At.Scheme != "s3") {
		return false, s.WrapError(errors.New("only S3 buckets can be created with versioning or Object Lock"))
	}
	status, err := a.statusOf(ctx, s, st)
	if status.Problem != "" {
		err = errors.New(status.Problem)
	}
	if err != nil || status.State == BucketExists {
		return false, s.WrapError(err)
	}
	err = a.createBucket(ctx, creator, store.BucketOptions{ObjectLock: want.ObjectLock})
	if store.CodeOf(err) == "BucketAlreadyOwnedByYou" { // Another run was faster.
		return false, nil
	}
	if err == nil && want.Versioning {
		const enabled = `<VersioningConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/">` +
			"<Status>Enabled</Status></VersioningConfiguration>"
		err = a.Retry(ctx, func() error { return configurer.WriteConfig(ctx, store.ConfigVersioning, []byte(enabled)) })
	}
	return err == nil, s.WrapError(err)
}

// createBucket creates a missing bucket. A failed attempt may have done so, so a retry checks first.
func (a *Env) createBucket(ctx context.Context, creator store.BucketCreator, opts store.BucketOptions) error {
	attempted := false
	return a.Retry(ctx, func() error {
		if attempted {
			if found, err := creator.BucketExists(ctx); found || err != nil {
				return err
			}
		}
		attempted = true
		return creator.CreateBucket(ctx, opts)
	})
}
