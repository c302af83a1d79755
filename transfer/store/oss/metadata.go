package oss

import (
	"context"
	"net/http"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// detailHeaders returns the header names defined at
// https://www.alibabacloud.com/help/en/oss/developer-reference/putobject.
func detailHeaders() wire.DetailHeaders {
	return wire.DetailHeaders{
		Class: "X-Oss-Storage-Class", Tags: "X-Oss-Tagging", Access: headerACL, Encryption: "X-Oss-Server-Side-Encryption",
		Managed: "AES256", KMS: "KMS",
	}
}

const headerACL = "X-Oss-Object-Acl"

// maxTags is the maximum number of tags per object. The same page also gives the naming rules:
// https://www.alibabacloud.com/help/en/oss/user-guide/object-tagging-8.
const maxTags = 10

func tagRule() func(name, value string) string {
	return wire.TagRule("+-=._:/", func(r rune) bool { return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' })
}

// classes returns the storage classes
// (https://www.alibabacloud.com/help/en/oss/user-guide/overview-53).
func classes() store.StorageClasses {
	return store.StorageClasses{
		{Name: "Standard", Tier: store.TierStandard}, {Name: "IA", Tier: store.TierInfrequent}, {Name: "Archive", Tier: store.TierArchive},
		{Name: "ColdArchive", Tier: store.TierArchive}, {Name: "DeepColdArchive", Tier: store.TierDeepArchive},
	}
}

// Fit implements store.MetadataAdapter.
func (s *Store) Fit(m store.Metadata) (store.Metadata, []store.Loss) {
	r := userMetadata()
	r.Classes, r.MostTags, r.Tag = classes(), maxTags, tagRule()
	r.Access = []store.Access{store.AccessPrivate, store.AccessPublicRead, store.AccessPublicWrite}
	r.Encryption = []store.Encryption{store.EncryptionStore, store.EncryptionKMS}
	return r.Fit(m)
}

// setMeta adds all of a new object's metadata to the headers of a write request.
func (s *Store) setMeta(h http.Header, m *store.Metadata) error {
	detailHeaders().Set(h, m, m.Class.Name)
	s.writes.Apply(h)
	return userMetadata().Set(h, m)
}

// setUploadMeta is like setMeta for a multipart upload. It omits the ACL, which is sent when the
// upload is completed.
func (s *Store) setUploadMeta(h http.Header, m *store.Metadata) error {
	err := s.setMeta(h, m)
	delete(h, headerACL)
	return err
}

// isArchived reports whether a HEAD response shows that the object must be restored before it can
// be read (see x-oss-restore in
// https://www.alibabacloud.com/help/en/oss/developer-reference/headobject).
func isArchived(h http.Header, class store.StorageClass) bool {
	return class.Tier.Archived() && !wire.IsRestored(h.Get("X-Oss-Restore"))
}

var featureHeaders = wire.FeatureHeaders{VersionID: "X-Oss-Version-Id", TagCount: "X-Oss-Tagging-Count"}

// BucketFeatures implements store.BucketInspector with GetBucketVersioning, GetBucketWorm,
// GetBucketObjectWormConfiguration and GetBucketWebsite, as the vendor's Go SDK sends them.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	return wire.ReadBucketFeatures(s.Calls.BucketGetter(ctx), "versioning", "worm", "objectWorm", "website")
}

const headerCRC64 = "X-Oss-Hash-Crc64ecma"

// Values of the x-oss-object-type header
// (https://www.alibabacloud.com/help/en/oss/developer-reference/headobject).
const (
	typeNormal  = "Normal"
	typeSymlink = "Symlink"
)

// sumState records what earlier responses revealed about the bucket's checksum support.
type sumState struct {
	etagOpaque atomic.Bool // a response showed encryption under which ETags are not MD5s
}

// WantSums implements store.SumChooser.
func (s *Store) WantSums() store.SumKinds {
	return store.SumKinds{MD5: !s.sums.etagOpaque.Load(), CRC64ECMA: true}
}

// sumsOf returns the checksums of a whole object or part from the response headers. The parameter
// kind is the object type.
func (s *Store) sumsOf(h http.Header, kind string) store.Checksums {
	c := wire.ParseCRC64(h.Get(headerCRC64))
	if how := h.Get("X-Oss-Server-Side-Encryption"); how != "" && how != "AES256" {
		s.sums.etagOpaque.Store(true)
	}
	return c.Merge(s.sumsOfETag(wire.Unquote(h.Get("Etag")), kind))
}

// sumsOfETag interprets the ETag of a Normal object as its MD5, unless an earlier response showed
// that this bucket's ETags are not MD5s.
func (s *Store) sumsOfETag(etag, kind string) store.Checksums {
	if kind != typeNormal || s.sums.etagOpaque.Load() {
		return store.Checksums{}
	}
	return store.Checksums{MD5: store.SumsOfETag(etag).MD5}
}
