package s3

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// listBuckets implements store.BucketLister
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_ListBuckets.html).
func listBuckets(ctx context.Context, cfg store.Config) ([]store.Bucket, error) {
	s, err := openService(ctx, cfg)
	if err != nil {
		return nil, err
	}
	defer s.client.CloseIdleConnections()
	if s.aws {
		// Amazon requires a page size from accounts with a raised bucket quota, and reports regions
		// only if there is one. Other vendors may not know the parameter.
		return s.buckets(ctx, pageSize)
	}
	return s.buckets(ctx, 0)
}

// BucketListWarnings describes the buckets that the list of the service at l omits. The evidence for COS
// is a live test, src-tauri/tests/cos_e2e.rs in https://github.com/finch-xu/BucketCat.
func BucketListWarnings(l store.Location) []string {
	endpoint, _ := parseEndpoint(l.Options.Get("endpoint")) // An invalid one has no dialect.
	d := dialectOf(l.Scheme, endpoint)
	if l.Scheme != "s3" || d == nil || !d.listsOneRegion || d.regionOf(endpoint) == "" {
		return nil
	}
	return []string{"this endpoint lists only the buckets in " + d.regionOf(endpoint) + "; a cos:// URL covers all regions"}
}

// openService opens a store whose bucket requests address the service itself.
func openService(ctx context.Context, cfg store.Config) (*Store, error) {
	cfg.Location.Bucket = "bucket" // any valid name
	s, err := open(ctx, cfg)
	if err != nil {
		return nil, err
	}
	s.bucket = ""
	return s, s.resolve(ctx)
}

// buckets lists the buckets in pages of the given size, or of the server's choice if size is 0.
func (s *Store) buckets(ctx context.Context, size int) ([]store.Bucket, error) {
	return wire.ListBuckets(func(query string) ([]store.Bucket, string, error) {
		if size > 0 {
			query = strings.TrimPrefix(query+"&max-buckets="+strconv.Itoa(size), "&")
		}
		resp, err := s.do(ctx, request{op: wire.OpListBuckets, method: http.MethodGet, bucket: true, query: query})
		if err != nil {
			return nil, "", err
		}
		return wire.ReadBuckets(ctx, resp)
	})
}
