package kodo

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// listBuckets implements store.BucketLister. The listing has only names, and only one page (see
// BucketManager.Buckets in storage/bucket.go of Qiniu's SDK).
func listBuckets(ctx context.Context, cfg store.Config) ([]store.Bucket, error) {
	cfg.Location.Bucket = "any-bucket" // any valid name
	s, err := open(cfg)
	if err != nil {
		return nil, err
	}
	defer s.Client.Transport.CloseIdleConnections()
	return wire.ListBuckets(func(string) (page []store.Bucket, _ string, err error) {
		var names []string
		r := wire.Request{Op: wire.OpListBuckets, Method: http.MethodPost, Path: "/buckets", Query: "shared=false"}
		_, err = s.api[ofBuckets].Read(ctx, r, &names)
		for _, name := range names {
			page = append(page, store.Bucket{Name: name})
		}
		return page, "", err
	})
}
