package job

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job/selection"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/scheduler/protocol"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

// AnyBucket stands in for the bucket when a location without one is validated. It has the form that
// COS requires, which all other stores accept too.
const AnyBucket = "bucket-1250000000"

// NotBuckets starts the warning about the entries of a source directory that are not copied.
const NotBuckets = "only subdirectories become buckets; other entries at the top of the source are left out"

// validateSide checks the location of a job's source or destination. With buckets.all, that must
// be a whole server or a directory. The destination may also be a bucket.
func (a *Env) validateSide(job *conf.Job, role store.Role, at store.Location) error {
	if !job.Buckets.All {
		err := a.Stores.Validate(at)
		if err != nil && role == store.RoleSource && at.Bucket+at.Path == "" && a.Stores[at.Scheme].ListBuckets != nil {
			return fmt.Errorf("%w; to process every bucket, use --all-buckets", err)
		}
		return err
	}
	provider, known := a.Stores[at.Scheme]
	switch {
	case at.Scheme == "file", role == store.RoleDestination && at.Bucket != "":
		return a.Stores.Validate(at)
	case at.Scheme == store.ListScheme:
		return errors.New("buckets.all (--all-buckets) requires an object store, such as REMOTE: or s3://?endpoint=HOST")
	case at.Bucket != "" || at.Path != "":
		return errors.New("buckets.all (--all-buckets) requires a location without a bucket; select buckets with buckets.include")
	case known && role == store.RoleSource && provider.ListBuckets == nil:
		return fmt.Errorf("the buckets of %s locations cannot be listed; copy each bucket with a job of its own", at.Scheme)
	}
	at.Bucket = AnyBucket
	return a.Stores.Validate(at)
}

// sameServer reports whether a bucket name means the same bucket at the source and the destination.
func (s Sides) sameServer(stores store.Registry) bool {
	if s.Destination == nil || s.Destination.At.Scheme == "file" || s.Source.At.Scheme == "file" {
		return false
	}
	source, destination := s.Source.At, s.Destination.At
	source.Bucket, destination.Bucket = AnyBucket, AnyBucket
	return stores.SameBucket(s3.Place(source), s3.Place(destination))
}

// checkServers rejects a job with buckets.all that could only copy each bucket onto itself, or
// that has no server.
func checkServers(stores store.Registry, job *conf.Job, s Sides) error {
	if s.sharesBucket() {
		return checkSharedBucket(job, s)
	}
	if fromDisk := s.Source.At.Scheme == "file"; fromDisk && s.Destination.At.Scheme == "file" {
		return exitcode.UsageError(job.Fail("buckets.all", "requires an object store as the source or the destination", ""))
	} else if fromDisk && job.Watch.Enabled() {
		return exitcode.UsageError(job.Fail("buckets.all", "cannot be used to watch a directory", ""))
	}
	if !s.sameServer(stores) || len(job.Buckets.Rename) > 0 {
		return nil
	}
	return exitcode.UsageError(errors.New("source and destination are the same server; " +
		"use another destination, or give each bucket a new name with buckets.rename"))
}

// Bucket returns the source and destination of the child that copies one bucket. s must be the
// sides of a job with buckets.all.
func (s Sides) Bucket(pair fsm.BucketPair) Sides {
	s.Source = s.Source.InBucket(pair.Source, pair.Region)
	if s.Destination != nil {
		s.Destination = s.Destination.InBucket(pair.Destination, pair.DestinationRegion)
	}
	return s
}

// InBucket returns one bucket of a server, or the subdirectory for that bucket of a directory or of a
// shared bucket. The region is "" if it is unknown.
func (s *Side) InBucket(bucket, region string) *Side {
	side := *s
	switch {
	case side.At.Scheme == "file":
		side.At.Path = path.Join(side.At.Path, bucket)
	case side.At.Bucket != "":
		side.At.Path = AsPrefix(side.At).Path + bucket
	default:
		side.At.Bucket, side.Region = bucket, region
	}
	return &side
}

// Of returns the sides of j, which is either the job that s belongs to or one of its children.
func (s Sides) Of(j *fsm.Job) Sides {
	if j.Child == nil {
		return s
	}
	return s.Bucket(j.Child.Bucket)
}

// ChildSpec returns the spec that the state machine gives the child for one bucket of a parent.
func ChildSpec(parent fsm.Spec, pair fsm.BucketPair) fsm.Spec {
	spec := parent
	spec.ID, spec.Source = fsm.ChildID(parent.ID, pair.Source), parent.Source.InBucket(pair.Source)
	if parent.Destination != nil {
		spec.Destination = new(parent.Destination.InBucket(pair.Destination))
	}
	spec.Buckets.All, spec.Buckets.Include, spec.Buckets.Exclude, spec.Buckets.Rename = false, nil, nil, nil
	return spec
}

// SelectBuckets lists the buckets of the source of a job with buckets.all, and returns those that
// the job selects. It fails if there are none, or if the job would copy two buckets to the same
// destination or a bucket onto itself.
func (a *Env) SelectBuckets(ctx context.Context, s Sides, spec fsm.Spec) (protocol.BucketListing, error) {
	listed, others, err := a.listSource(ctx, s.Source)
	if err != nil {
		return protocol.BucketListing{}, s.Source.WrapError(err)
	}
	if s.sharesBucket() && s.sameServer(a.Stores) { // Its exclusion is no typo, even if it does not exist yet.
		listed = append(listed, store.Bucket{Name: s.Destination.At.Bucket})
	}
	pairs, warnings, err := selection.Select(listed, spec.Buckets, s.sameServer(a.Stores) && !s.sharesBucket())
	if err != nil {
		return protocol.BucketListing{}, s.Source.WrapError(&store.Error{Op: "select buckets", Class: store.Misconfigured, Err: err})
	}
	warnings = append(warnings, conf.BucketPatternWarnings(spec.Filter, pairs)...)
	if s.sharesBucket() && s.sameServer(a.Stores) && s.Destination.At.Path != "" {
		warnings = append(warnings, fmt.Sprintf("bucket %s holds the destination, so it is not copied", s.Destination.At.Bucket))
	}
	others = slices.DeleteFunc(others, func(name string) bool { return !spec.Buckets.Selects(name) })
	if len(others) > 0 {
		warnings = slices.Insert(warnings, 0, fmt.Sprintf("%s: %d, such as %.80q", NotBuckets, len(others), slices.Min(others)))
	}
	warnings = append(s3.BucketListWarnings(s.Source.At), warnings...)
	warnings = warnings[:min(len(warnings), fsm.MaxBucketWarnings)]
	regions, err := a.BucketRegions(ctx, s.Destination)
	if err != nil {
		return protocol.BucketListing{}, err
	}
	for i := range pairs {
		pairs[i].DestinationRegion = regions[pairs[i].Destination]
	}
	return protocol.BucketListing{Buckets: pairs, Warnings: warnings}, nil
}

// listSource returns the buckets of a job's source. Those of a directory are its subdirectories, and
// others names the remaining entries, including the hidden ones.
func (a *Env) listSource(ctx context.Context, s *Side) (buckets []store.Bucket, others []string, err error) {
	if s.At.Scheme != "file" {
		buckets, err = a.ListBuckets(ctx, s)
		return buckets, nil, err
	}
	root, err := a.OpenSide(ctx, s, "", 1) // This rejects a directory that jobs may not read.
	if err != nil {
		return nil, nil, err
	}
	entries, err := os.ReadDir(nativePath(s.At.Path))
	for _, entry := range entries {
		switch name := entry.Name(); {
		case name == "lost+found":
		case entry.IsDir() && name[0] != '.':
			buckets = append(buckets, store.Bucket{Name: name})
		default:
			others = append(others, name)
		}
	}
	return buckets, others, errors.Join(err, root.Store.Close())
}

// ListBuckets returns the buckets on the server of a side, sorted by name.
func (a *Env) ListBuckets(ctx context.Context, s *Side) (buckets []store.Bucket, err error) {
	if ctx.Value(noStoresKey{}) != nil {
		return nil, errNoStores
	}
	cfg := s.Config()
	cfg.Guard, cfg.Concurrency, cfg.Endpoint = a.Own, 1, s.endpoint()
	cfg.Diagnostics = a.StoreDiagnostics(cfg)
	err = a.Retry(ctx, func() (err error) {
		buckets, err = a.Stores.ListBuckets(ctx, cfg)
		return err
	})
	return buckets, err
}

// JobsWithUploads returns those of a job and its children for which the state records multipart
// uploads. The children have their parent's secrets, so that their destinations can be opened.
func JobsWithUploads(machine *fsm.Machine, j *fsm.Job) []*fsm.Job {
	jobs := []*fsm.Job{j}
	machine.Read(func(s *fsm.State) { jobs = append(jobs, s.Children(j.ID)...) })
	jobs = slices.DeleteFunc(jobs, func(j *fsm.Job) bool { return len(UploadsOf(machine, j.ID)) == 0 })
	machine.Read(func(s *fsm.State) {
		for i := range jobs {
			jobs[i] = s.WithSecrets(jobs[i])
		}
	})
	return jobs
}
