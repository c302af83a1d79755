// Package gatecheck examines a job's servers for package switchover. It is separate because it opens
// stores, and so runs on the job's host instead of in the operator's command.
package gatecheck

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/internal/job"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/s3"
)

const (
	// heldAfter is how long a write may go without a response before it counts as held by the gate.
	heldAfter = 2 * time.Second
	// concurrency is the number of buckets that an inspection examines at once.
	concurrency = 16
)

// Inspect runs a query of package switchover. children holds the children of a job with buckets.all.
func Inspect(
	ctx context.Context, env *job.Env, s job.Sides, spec fsm.Spec, children []*fsm.Job, q client.GateQuery,
) (*client.GateFindings, error) {
	if why := refusal(s, &spec); why != "" {
		return &client.GateFindings{Refusal: why}, nil
	}
	var buckets []job.Sides
	for _, child := range children {
		if child.Child.Listed() {
			buckets = append(buckets, s.Of(child))
		}
	}
	if !spec.Buckets.All {
		buckets = []job.Sides{s}
	} else if buckets == nil {
		buckets = []job.Sides{s.Bucket(fsm.BucketPair{Source: job.AnyBucket, Destination: job.AnyBucket})}
	}
	switch q.Subject {
	case client.GateUploads:
		return findUploads(ctx, env, buckets, searchOf(q))
	case client.GateSettings:
		return digestSettings(ctx, env, buckets, &spec)
	case client.GateBypass:
		return probeBypass(ctx, env, buckets[0])
	}
	found := &client.GateFindings{Partial: omission(s.Source.At, &spec), Unlisted: whyUploadsAreUnlisted(ctx, env, s.Source)}
	for _, address := range q.Addresses {
		at := store.Location{Scheme: "s3", Bucket: job.AnyBucket, Options: url.Values{"endpoint": {address}}}
		found.Servers = append(found.Servers, job.ServerAt(env.Stores, at))
	}
	for _, side := range []*job.Side{buckets[0].Destination, buckets[0].Source} {
		if slices.Contains(found.Servers, job.ServerAt(env.Stores, side.At)) || markedByGate(ctx, env, side) {
			found.Gated = string(side.Role)
		}
	}
	return found, nil
}

// refusal says why the requests of the source's clients would not work at the destination, or returns "".
func refusal(s job.Sides, spec *fsm.Spec) string {
	if spec.Type != fsm.TypeCopy || spec.Move.Enabled {
		return "it is not a copy"
	}
	renames := func(entry string) bool {
		from, to, _ := strings.Cut(entry, "=")
		return from != to
	}
	switch from, to := s.Source.At, s.Destination.At; {
	case from.Scheme != "s3" || to.Scheme != "s3":
		return "its source and destination are not both S3 servers"
	case from.Bucket != to.Bucket || slices.ContainsFunc(spec.Buckets.Rename, renames):
		return "it renames a bucket, and applications would still ask for the old name"
	case strings.TrimSuffix(from.Path, "/") != strings.TrimSuffix(to.Path, "/") || spec.RenameTo != "":
		return "it changes the keys, and applications would still ask for the old ones"
	}
	return ""
}

// omission says what a job leaves out of its source's server, or returns "".
func omission(source store.Location, spec *fsm.Spec) string {
	filter := spec.Filter
	filter.Patterns, filter.IgnoreCase = "", false // They only say how to read the other fields.
	switch {
	case !spec.Buckets.All:
		return "it copies only " + strings.TrimSuffix(source.Bucket+"/"+source.Path, "/")
	case len(spec.Buckets.Include)+len(spec.Buckets.Exclude) > 0:
		return "it selects buckets"
	case !reflect.ValueOf(filter).IsZero():
		return "it filters objects"
	case spec.Delete.Mode != conf.DeleteApply:
		return "it does not apply deletions"
	}
	return ""
}

// withS3 opens the bucket of a side for the duration of a call.
func withS3(ctx context.Context, env *job.Env, side *job.Side, use func(*s3.Store) error) error {
	opened, err := env.OpenUnchecked(ctx, side)
	if err != nil {
		return side.WrapError(err)
	}
	defer func() { _ = opened.Close() }() // No object was written.
	bucket, ok := opened.(*s3.Store)
	if !ok {
		return side.WrapError(errors.ErrUnsupported)
	}
	return side.WrapError(use(bucket))
}

// markedByGate ignores errors, because probeBypass has the last word.
func markedByGate(ctx context.Context, env *job.Env, side *job.Side) (marked bool) {
	_ = withS3(ctx, env, side, func(bucket *s3.Store) (err error) {
		marked, err = bucket.MarkedByGate(ctx)
		return err
	})
	return marked
}

// probeBypass finds the side whose reads pass while its writes are held. It must be called during a hold.
func probeBypass(ctx context.Context, env *job.Env, s job.Sides) (*client.GateFindings, error) {
	found := &client.GateFindings{}
	for _, side := range []*job.Side{s.Source, s.Destination} {
		err := withS3(ctx, env, side, func(bucket *s3.Store) error {
			if _, err := bucket.MarkedByGate(ctx); err != nil { // A server that hangs is not behind the gate.
				return err
			}
			limited, cancel := context.WithTimeout(ctx, heldAfter)
			defer cancel()
			err := bucket.ProbeWrite(limited)
			if err != nil && limited.Err() != nil && ctx.Err() == nil {
				found.Gated = string(side.Role)
				return nil
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("check that the job bypasses the gate: %w", err)
		}
		if found.Gated != "" {
			break
		}
	}
	return found, nil
}
