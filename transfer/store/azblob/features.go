package azblob

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// featureHeaders are described in https://learn.microsoft.com/rest/api/storageservices/get-blob.
var featureHeaders = wire.FeatureHeaders{
	VersionID:   "X-Ms-Version-Id",
	RetainUntil: "X-Ms-Immutability-Policy-Until-Date",
	LegalHold:   "X-Ms-Legal-Hold",
}

// BucketFeatures implements store.BucketInspector with Get Container Properties
// (https://learn.microsoft.com/rest/api/storageservices/get-container-properties). Versioning is
// a setting of the account, which only the management API returns.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	r := wire.Request{Op: "get container properties", Method: http.MethodGet, Bucket: true, Query: "restype=container"}
	h, err := s.Calls.Discard(ctx, r)
	if err != nil {
		return 0, true
	}
	const perVersion = store.FeatureVersions | store.FeatureRetention | store.FeatureLegalHold
	found = store.FeatureRetention.If(h.Get("X-Ms-Has-Immutability-Policy") == "true") |
		store.FeatureLegalHold.If(h.Get("X-Ms-Has-Legal-Hold") == "true") |
		perVersion.If(h.Get("X-Ms-Immutable-Storage-With-Versioning-Enabled") == "true")
	return found, found&store.FeatureVersions == 0
}
