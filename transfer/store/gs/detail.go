package gs

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// grant is one entry of an object's ACL
// (https://cloud.google.com/storage/docs/json_api/v1/objectAccessControls).
type grant struct {
	Entity string `json:"entity"`
	Role   string `json:"role"`
}

// Detail implements store.TagACLReader. Cloud Storage has no tags. With uniform bucket-level
// access, objects have no ACLs either, so Detail reports neither an ACL nor a loss.
func (s *Store) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	const op = "get access"
	if !want.Access {
		return nil, nil
	}
	full, err := s.fullName(op, key, true)
	if err != nil {
		return nil, err
	}
	var doc struct {
		Items []grant `json:"items"`
	}
	query := "fields=" + wire.EscapeQuery("items(entity,role)")
	r := wire.Request{Op: op, Method: http.MethodGet, Key: key, Path: s.objectPath(full) + "/acl", Query: query}
	_, err = s.readJSON(ctx, r, &doc)
	if e, ok := errors.AsType[*store.Error](err); ok && e.Hint == hintUniform {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var lost []store.Loss
	m.Access, lost = accessOf(doc.Items)
	return lost, nil
}

// accessOf returns the canned ACL that matches grants, and the grants that it cannot express. It
// ignores grants to the project's members, which are part of every default ACL.
func accessOf(grants []grant) (store.Access, []store.Loss) {
	access, owner := store.AccessPrivate, ""
	var lost []store.Loss
	for _, g := range grants {
		reads := g.Role == "READER"
		switch {
		case strings.HasPrefix(g.Entity, "project"): // the project's owners, editors and viewers
		case g.Role == "OWNER" && strings.HasPrefix(g.Entity, "user-") && owner == "":
			owner = g.Entity // the user who wrote the object
		case g.Entity == "allUsers" && reads:
			access = store.AccessPublicRead
		case g.Entity == "allAuthenticatedUsers" && reads:
			if access == store.AccessPrivate {
				access = store.AccessAuthenticated
			}
		default:
			lost = append(lost, store.Loss{What: "access", Name: wire.Truncate(g.Entity, 200),
				Reason: "a grant to specific accounts cannot be copied (" + wire.Truncate(g.Role, 50) + ")"})
		}
	}
	return access, lost
}

// featureHeaders names the XML API's headers, which do not include holds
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
	r := wire.Request{
		Op: "get bucket", Method: http.MethodGet, Path: "/storage/v1/b/" + wire.EscapeQuery(s.Bucket),
		Query: "fields=" + wire.EscapeQuery("versioning,retentionPolicy,objectRetention,defaultEventBasedHold,website"),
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

// PublicByACL implements store.PublicInspector with the bucket's IAM policy, which includes its ACL
// (https://cloud.google.com/storage/docs/json_api/v1/buckets/getIamPolicy).
func (s *Store) PublicByACL(ctx context.Context) (bool, error) {
	var policy json.RawMessage
	r := wire.Request{
		Op: "get bucket policy", Method: http.MethodGet, Path: "/storage/v1/b/" + wire.EscapeQuery(s.Bucket) + "/iam",
		Query: "optionsRequestedPolicyVersion=3",
	}
	_, err := s.readJSON(ctx, r, &policy)
	return wire.IsPublicACL(policy), err
}
