package job

import (
	"slices"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
)

// This file holds the rules for a job with buckets.all whose destination is one shared bucket, in which
// each source bucket becomes a prefix.

// sharesBucket reports whether the sides of a job with buckets.all have such a destination.
func (s Sides) sharesBucket() bool { return s.Destination != nil && s.Destination.At.Bucket != "" }

// checkSharedBucket rejects the keys that need a destination bucket for each source bucket.
func checkSharedBucket(job *conf.Job, s Sides) error {
	var key, problem string
	switch {
	case s.Source.At.Scheme == "file":
		key, problem = "buckets.all", "is not needed to copy a directory into one bucket; omit it, or omit the bucket"
	case job.Preset == conf.PresetMigrate || job.Migration.Users:
		key, problem = "destination.url", "names a bucket, but a migration needs one for each source bucket; omit it, or run a copy"
	case len(job.Buckets.Settings) > 0:
		key, problem = "buckets.settings", "cannot be copied from several buckets to one; omit the key"
	default:
		return nil
	}
	return exitcode.UsageError(job.Fail(key, problem, ""))
}

// sharedBucketSpec adapts the bucket keys. One bucket's settings must not apply to the objects of the
// others, and the job must not read its own output.
func sharedBucketSpec(spec fsm.BucketsSpec, shared string, sameServer bool) fsm.BucketsSpec {
	spec.Settings = nil
	if sameServer && spec.Selects(shared) {
		spec.Exclude = append(slices.Clip(spec.Exclude), shared)
	}
	return spec
}
