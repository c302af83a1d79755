package s3

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// featureHeaders are described in https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObject.html.
// S3 omits the lock headers unless the caller has s3:GetObjectRetention and s3:GetObjectLegalHold.
var featureHeaders = wire.FeatureHeaders{
	VersionID:   "X-Amz-Version-Id",
	RetainUntil: "X-Amz-Object-Lock-Retain-Until-Date",
	LegalHold:   "X-Amz-Object-Lock-Legal-Hold",
	Redirect:    "X-Amz-Website-Redirect-Location",
}

// BucketFeatures implements store.BucketInspector with GetBucketVersioning,
// GetObjectLockConfiguration and GetBucketWebsite.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	get := func(query string) (*http.Response, error) {
		return s.do(ctx, request{op: "get bucket setting", method: http.MethodGet, bucket: true, query: query})
	}
	return wire.ReadBucketFeatures(get, "versioning=", "object-lock=", "website=")
}
