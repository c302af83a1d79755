package cos

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var featureHeaders = wire.FeatureHeaders{
	VersionID:   "X-Cos-Version-Id",
	RetainUntil: "X-Cos-Object-Lock-Retain-Until-Date",
	LegalHold:   "X-Cos-Object-Lock-Legal-Hold",
}

// BucketFeatures implements store.BucketInspector with GET Bucket versioning, object-lock and
// website, as the vendor's Go SDK sends them.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	return wire.ReadBucketFeatures(s.Calls.BucketGetter(ctx), "versioning", "object-lock", "website")
}
