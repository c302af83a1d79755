package azblob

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

// CreateBucket implements store.BucketCreator
// (https://learn.microsoft.com/rest/api/storageservices/create-container).
func (s *Store) CreateBucket(ctx context.Context, _ store.BucketOptions) error {
	r := wire.Request{Op: store.OpCreateBucket, Method: http.MethodPut, Bucket: true, Query: "restype=container"}
	_, err := s.Calls.Discard(ctx, r)
	return err
}
