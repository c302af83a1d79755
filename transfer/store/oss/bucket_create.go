package oss

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var _ store.BucketCreator = (*Store)(nil)

// CreateBucket implements store.BucketCreator (see PutBucket in oss/api_op_bucket.go of Alibaba's
// SDK). We believe that the endpoint determines the region.
func (s *Store) CreateBucket(ctx context.Context, _ store.BucketOptions) error {
	_, err := s.Calls.Discard(ctx, wire.Request{Op: store.OpCreateBucket, Method: http.MethodPut, Bucket: true})
	return err
}
