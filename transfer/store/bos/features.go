package bos

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var featureHeaders = wire.FeatureHeaders{VersionID: "X-Bce-Version-Id"}

// BucketFeatures implements store.BucketInspector with GetBucketVersioning, GetBucketObjectLock
// and GetBucketStaticWebsite, as the vendor's Go SDK sends them.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	return wire.ReadBucketFeatures(s.Calls.BucketGetter(ctx), "versioning=", "objectlock=", "website=")
}
