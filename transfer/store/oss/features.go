package oss

import (
	"context"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

var featureHeaders = wire.FeatureHeaders{VersionID: "X-Oss-Version-Id"}

// BucketFeatures implements store.BucketInspector with GetBucketVersioning, GetBucketWorm,
// GetBucketObjectWormConfiguration and GetBucketWebsite, as the vendor's Go SDK sends them.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	return wire.ReadBucketFeatures(s.Calls.BucketGetter(ctx), "versioning", "worm", "objectWorm", "website")
}
