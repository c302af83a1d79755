package gs

import (
	"context"
	"net/http"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// featureHeaders are those of the XML API, which does not return holds
// (https://cloud.google.com/storage/docs/xml-api/reference-headers).
var featureHeaders = wire.FeatureHeaders{RetainUntil: "X-Goog-Object-Lock-Retain-Until-Date"}

// lockFields selects the fields of objectLocks.
const lockFields = "temporaryHold,eventBasedHold,retentionExpirationTime,retention"

// objectLocks is the part of an object resource that describes holds and retention.
type objectLocks struct {
	TemporaryHold  bool   `json:"temporaryHold"`
	EventBasedHold bool   `json:"eventBasedHold"`
	Expiration     string `json:"retentionExpirationTime"`
	Retention      struct {
		Until string `json:"retainUntilTime"`
	} `json:"retention"`
}

func (l *objectLocks) features() store.Features {
	return store.FeatureLegalHold.If(l.TemporaryHold || l.EventBasedHold) |
		store.FeatureRetention.If(wire.IsRetained(l.Expiration) || wire.IsRetained(l.Retention.Until))
}

// BucketFeatures implements store.BucketInspector with buckets.get
// (https://cloud.google.com/storage/docs/json_api/v1/buckets#resource). Every object has a
// generation, so Stat cannot reveal versioning and versioningHidden is always false.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	var bucket struct {
		Versioning            struct{ Enabled bool }
		RetentionPolicy       struct{ RetentionPeriod string }
		ObjectRetention       struct{ Mode string }
		DefaultEventBasedHold bool
		Website               struct{ MainPageSuffix, NotFoundPage string }
	}
	r := request{
		op: "get bucket", method: http.MethodGet, path: "/storage/v1/b/" + wire.EscapeQuery(s.Bucket),
		query: "fields=" + wire.EscapeQuery("versioning,retentionPolicy,objectRetention,defaultEventBasedHold,website"),
	}
	if _, err := s.readJSON(ctx, r, &bucket); err != nil {
		return 0, false
	}
	retains := bucket.RetentionPolicy.RetentionPeriod != "" || bucket.ObjectRetention.Mode == "Enabled"
	return store.FeatureVersions.If(bucket.Versioning.Enabled) |
		store.FeatureRetention.If(retains) |
		store.FeatureLegalHold.If(bucket.DefaultEventBasedHold) |
		store.FeatureRedirect.If(bucket.Website.MainPageSuffix != "" || bucket.Website.NotFoundPage != ""), false
}
