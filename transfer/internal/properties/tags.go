package properties

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// MustReadTags reports whether it takes a request to learn the tags of an object. tagged is set if
// a Stat has shown that it has some.
func MustReadTags(s store.Source, tagged bool) bool {
	if !s.Abilities().Tags {
		return false
	}
	counter, ok := s.(store.TagCounter)
	return tagged || !ok || !counter.StatCountsTags()
}

// ReadTags returns the tags of an object in s, or a loss if it has some that cannot be read. The
// requests pass through the layers of via.
func ReadTags(ctx context.Context, via request.Store, s store.Source, key string) (tags map[string]string, lost []store.Loss, err error) {
	reader, ok := s.(store.TagACLReader)
	if !ok {
		return nil, nil, nil
	}
	var m store.Metadata
	err = via.Client().RetryRead(ctx, func() error {
		return via.Call(ctx, request.OpStat, func(ctx context.Context) (err error) {
			lost, err = reader.Detail(ctx, key, store.Details{Tags: true}, &m)
			return err
		})
	})
	return m.Tags, lost, err
}

// PolicyUsesTags reports whether the policy of a bucket could publish a copy that lacks its tags. bucket
// may be nil.
func PolicyUsesTags(ctx context.Context, bucket store.BucketInspector) bool {
	inspector, ok := bucket.(interface{ PolicyUsesTags(context.Context) bool })
	return ok && inspector.PolicyUsesTags(ctx)
}
