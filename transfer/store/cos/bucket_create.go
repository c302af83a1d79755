package cos

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var _ store.BucketCreator = (*Store)(nil)

// CreateBucket implements store.BucketCreator (see BucketService.Put in bucket.go of Tencent's SDK).
// We believe that the endpoint determines the region.
func (s *Store) CreateBucket(ctx context.Context, _ store.BucketOptions) error {
	r := wire.Request{Op: store.OpCreateBucket, Method: http.MethodPut, Bucket: true}
	if s.opts.manyZones {
		r.Document = []byte("<CreateBucketConfiguration><BucketAZConfig>MAZ</BucketAZConfig></CreateBucketConfiguration>")
	}
	_, err := s.Calls.Discard(ctx, r)
	return err
}
