package job

import (
	"context"
	"slices"

	"github.com/bucketbrigade/brigade/fsm"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// reversalOf returns the switches that a migration between two servers reverses, or nil if it does not go
// back. records is the result of fsm.SwitchRecords, and listed holds the buckets of the pass.
func (a *Env) reversalOf(s Sides, spec fsm.Spec, records []fsm.Destination, listed []fsm.BucketPair) *reversal {
	if records == nil || !s.areServers() {
		return nil
	}
	ends := s.Bucket(fsm.BucketPair{Source: AnyBucket, Destination: AnyBucket}).locate(a.Stores)
	return findReversal(records, ends.Source.Server, ends.Destination.Server, spec.Buckets, listed)
}

// areServers reports whether both sides of a job with buckets.all are whole servers.
func (s Sides) areServers() bool {
	if s.Destination == nil || s.sharesBucket() {
		return false
	}
	return s.Source.At.Scheme != "file" && s.Destination.At.Scheme != "file"
}

// removedBuckets returns the buckets that the parent j would revive. listed holds those of its pass.
func (a *Env) removedBuckets(
	ctx context.Context, s Sides, spec fsm.Spec, j *fsm.Job, listed []fsm.BucketPair,
) fsm.RemovedBuckets {
	back := a.reversalOf(s, spec, j.BucketRecords, listed)
	if back == nil {
		return fsm.RemovedBuckets{}
	}
	there, err := a.ListBuckets(ctx, s.Destination)
	buckets := bucketsByName(there)
	// Without a list, any bucket may exist. The setup of a child notices that its own is missing.
	return back.RemovedBuckets(spec.Migration, func(name string) bool { return err != nil || buckets[name].Name != "" })
}

// destinationIsOlder reports whether a bucket of the pass was created at the destination before it was at the
// source. That is the only sign of going back if no record of the switch is left.
func (a *Env) destinationIsOlder(ctx context.Context, s Sides, listed []fsm.BucketPair) bool {
	here, _ := a.ListBuckets(ctx, s.Source) // A migration does not need the permission, and then has no sign.
	there, _ := a.ListBuckets(ctx, s.Destination)
	source, destination := bucketsByName(here), bucketsByName(there)
	return slices.ContainsFunc(listed, func(p fsm.BucketPair) bool {
		created := destination[p.Destination].Created
		return !created.IsZero() && created.Before(source[p.Source].Created)
	})
}

func bucketsByName(list []store.Bucket) map[string]store.Bucket {
	buckets := make(map[string]store.Bucket, len(list))
	for _, b := range list {
		buckets[b.Name] = b
	}
	return buckets
}
