package browse

import (
	"context"
	"errors"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/internal/job/selection"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Service returns the source of j if it is a remote or URL without a bucket, and nil otherwise.
func Service(env *job.Env, j *conf.Job) (*job.Side, error) {
	side, err := env.RemoteSide(store.RoleSource, j.Source.URL)
	switch {
	case err != nil:
		return nil, exitcode.UsageError(err)
	case side != nil && IsService(side.At):
		return side, nil
	case side != nil:
		return nil, nil
	}
	// Open reports what is wrong with a location that cannot be parsed.
	at, err := store.Parse(j.Source.URL)
	if valid := err == nil && store.ValidateLocation(j.Source.URL) == nil; !valid || !IsService(at) {
		return nil, nil
	}
	// Providers validate only locations that have a bucket.
	withBucket := at
	withBucket.Bucket = "bucket"
	if err := env.Stores.Validate(withBucket); err != nil {
		return nil, exitcode.UsageError(err)
	}
	credentials, err := env.CredentialsOf(j, string(store.RoleSource), j.Source, "BRIGADE_SRC_")
	return &job.Side{Role: store.RoleSource, At: at, Credentials: credentials}, err
}

// IsService reports whether a location names a whole object store instead of a bucket.
func IsService(at store.Location) bool {
	return at.Bucket == "" && at.Path == "" && at.Scheme != "file" && at.Scheme != store.ListScheme
}

// Buckets returns the buckets of a service, sorted by name.
func Buckets(ctx context.Context, env *job.Env, service *job.Side) (buckets []store.Bucket, err error) {
	env.ProtectOwn()
	cfg := service.Config()
	cfg.Guard, cfg.Concurrency, cfg.Diagnostics = env.Own, 1, env.StoreDiagnostics(cfg)
	err = env.Requests(nil).Retry(ctx, func() (err error) {
		buckets, err = env.Stores.ListBuckets(ctx, cfg)
		return err
	})
	return buckets, service.WrapError(err)
}

// OpenBucket is like Open for one of the buckets that Buckets has returned.
func OpenBucket(ctx context.Context, env *job.Env, j *conf.Job, service *job.Side, b store.Bucket) (*Location, error) {
	if !fsm.ValidBucketName(b.Name) { // The name may become part of a host name.
		return nil, errors.New("invalid bucket name")
	}
	return open(ctx, env, j, job.Sides{Source: service.InBucket(b.Name, selection.Region(b))})
}
