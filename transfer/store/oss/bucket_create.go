package oss

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var _ store.BucketCreator = (*Store)(nil)

// BucketExists implements store.BucketCreator with a listing, which needs no further permission.
func (s *Store) BucketExists(ctx context.Context) (bool, error) {
	_, err := s.Check(ctx)
	return wire.BucketFound(err)
}

// CreateBucket implements store.BucketCreator (see PutBucket in oss/api_op_bucket.go of Alibaba's
// SDK). We believe that the endpoint determines the region.
func (s *Store) CreateBucket(ctx context.Context, _ store.BucketOptions) error {
	_, err := s.Calls.Discard(ctx, wire.Request{Op: store.OpCreateBucket, Method: http.MethodPut, Bucket: true})
	return err
}

// HandlesConfig implements store.BucketConfigurer. Only versioning has the same format as in S3.
func (s *Store) HandlesConfig(name store.BucketConfig) bool { return name == store.ConfigVersioning }

// ReadConfig implements store.BucketConfigurer.
func (s *Store) ReadConfig(ctx context.Context, name store.BucketConfig) ([]byte, error) {
	return s.Calls.GetConfig(ctx, name)
}

// WriteConfig implements store.BucketConfigurer.
func (s *Store) WriteConfig(ctx context.Context, name store.BucketConfig, document []byte) error {
	return s.Calls.PutConfig(ctx, name, document)
}
