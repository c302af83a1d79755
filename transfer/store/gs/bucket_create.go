package gs

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var _ store.BucketCreator = (*Store)(nil)

// BucketExists implements store.BucketCreator with a listing, which needs no further permission.
func (s *Store) BucketExists(ctx context.Context) (bool, error) {
	_, err := s.Check(ctx)
	return wire.BucketFound(err)
}

// CheckBucketName implements store.BucketNameChecker
// (https://cloud.google.com/storage/docs/buckets#naming). The rules are our belief, and have not
// been checked against that page or the service.
func (s *Store) CheckBucketName() error {
	if strings.HasPrefix(s.Bucket, "goog") || strings.Contains(s.Bucket, "google") {
		return fmt.Errorf(`invalid bucket name %q: it cannot start with "goog" or contain "google"`, s.Bucket)
	}
	return nil
}

// CreateBucket implements store.BucketCreator
// (https://cloud.google.com/storage/docs/json_api/v1/buckets/insert). The bucket gets the service's
// default location, which is the US multi-region.
func (s *Store) CreateBucket(ctx context.Context, _ store.BucketOptions) error {
	if s.owner == "" {
		return &store.Error{
			Op: store.OpCreateBucket, Class: store.Misconfigured, Err: errors.New("a new bucket needs a project"),
			Hint: "set user_project or GOOGLE_CLOUD_PROJECT",
		}
	}
	document, err := json.Marshal(map[string]string{"name": s.Bucket})
	if err != nil {
		return wire.Permanent(store.OpCreateBucket, "", err)
	}
	_, _, err = s.Calls.ReadAll(ctx, wire.Request{
		Op: store.OpCreateBucket, Method: http.MethodPost, Path: "/storage/v1/b", Query: "project=" + wire.EscapeQuery(s.owner),
		Header: http.Header{"Content-Type": {"application/json"}}, Document: document,
	})
	return err
}
