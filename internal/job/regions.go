package job

import (
	"context"

	"github.com/bucketbrigade/brigade/internal/job/selection"
	"github.com/bucketbrigade/brigade/transfer/breaker"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// located returns the location that the side's requests go to. It cannot use Env.Stores, because a
// side's errors depend on the result too, and have no Env.
func (s *Side) located() store.Location {
	if s.Region == "" {
		return s.At
	}
	return Providers().InRegion(s.At, s.Region)
}

// BucketRegions returns the region of each bucket on the server of a side, or an error if the server is
// unavailable. The result is empty if regions do not matter to the provider, or if the server refuses to
// list its buckets: a destination needs that permission only for buckets outside the region of its URL.
func (a *Env) BucketRegions(ctx context.Context, s *Side) (map[string]string, error) {
	regions := map[string]string{}
	if s == nil || s.At.Scheme == "file" || s.At.Bucket != "" {
		return regions, nil
	}
	buckets, err := a.ListBuckets(ctx, s)
	if err != nil && (store.ClassOf(err).MayPass() || breaker.IsUnreachable(err)) {
		return nil, s.WrapError(err)
	}
	if a.Stores[s.At.Scheme].LocateRegion == nil {
		return regions, nil
	}
	for _, b := range buckets {
		regions[b.Name] = selection.Region(b)
	}
	return regions, nil
}
