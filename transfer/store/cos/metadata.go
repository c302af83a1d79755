package cos

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// oneZone and manyZones list the storage classes of single-AZ and multi-AZ buckets. Each kind of
// bucket accepts only its own classes (https://www.tencentcloud.com/document/product/436/30925).
// INTELLIGENT_TIERING objects move between tiers automatically and can be read without a restore.
var (
	oneZone = store.StorageClasses{
		{Name: classStandard, Tier: store.TierStandard},
		{Name: "INTELLIGENT_TIERING", Tier: store.TierStandard},
		{Name: "STANDARD_IA", Tier: store.TierInfrequent},
		{Name: "COLD", Tier: store.TierCold},
		{Name: "ARCHIVE", Tier: store.TierArchive},
		{Name: "DEEP_ARCHIVE", Tier: store.TierDeepArchive},
	}
	manyZones = store.StorageClasses{
		{Name: "MAZ_STANDARD", Tier: store.TierStandard},
		{Name: "MAZ_INTELLIGENT_TIERING", Tier: store.TierStandard},
		{Name: "MAZ_STANDARD_IA", Tier: store.TierInfrequent},
		{Name: "MAZ_ARCHIVE", Tier: store.TierArchive},
	}
)

// classNamed looks up a single-AZ or multi-AZ storage class by name.
func classNamed(name string) store.StorageClass {
	if c := oneZone.Named(name); c.Tier != store.TierUnknown {
		return c
	}
	return manyZones.Named(name)
}

// classes returns the storage classes that a write to this bucket can request.
func (s *Store) classes() store.StorageClasses {
	if s.opts.manyZones {
		return manyZones
	}
	return oneZone
}

// classStandard is the storage class of an object whose response has no class header.
const classStandard = "STANDARD"

// The header and values for server-side encryption
// (https://www.tencentcloud.com/document/product/436/7728).
const (
	headerSSE = "X-Cos-Server-Side-Encryption"
	sseStore  = "AES256"
	sseKMS    = "cos/kms"
)

// Limits on metadata and tags (https://www.tencentcloud.com/document/product/436/7749,
// https://www.tencentcloud.com/document/product/436/35665).
const (
	maxMetadata = 2 << 10 // total bytes of user metadata names and values
	maxTags     = 10
	maxTagKey   = 127 // characters
	maxTagValue = 255 // characters
)

func (s *Store) metaRules() wire.MetaRules {
	return wire.MetaRules{
		Prefix: "X-Cos-Meta-", Most: maxMetadata, Store: "COS", Name: wire.PlainNames("COS"), Classes: s.classes(), MostTags: maxTags, Tag: tagReason,
		Access:     []store.Access{store.AccessPrivate, store.AccessPublicRead, store.AccessAuthenticated},
		Encryption: []store.Encryption{store.EncryptionStore, store.EncryptionKMS},
	}
}

// Fit implements store.MetadataAdapter.
func (s *Store) Fit(m store.Metadata) (store.Metadata, []store.Loss) { return s.metaRules().Fit(m) }

// tagReason returns why a tag cannot be stored, or "" if it can.
func tagReason(name, value string) string {
	switch {
	case name == "" || utf8.RuneCountInString(name) > maxTagKey:
		return "COS tag keys must be 1 to 127 characters long"
	case value == "" || utf8.RuneCountInString(value) > maxTagValue:
		return "COS tag values must be 1 to 255 characters long"
	case strings.ContainsFunc(name+value, notInTags):
		return "COS tags may contain only letters, digits, spaces and + - = . _ : / @"
	}
	return ""
}

func notInTags(c rune) bool {
	return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune(" +-=._:/@", c)
}

// setMeta adds all of a new object's metadata to the headers of a write request.
func (s *Store) setMeta(h http.Header, m *store.Metadata) error {
	if err := s.metaRules().Set(h, m); err != nil {
		return err
	}
	s.setPlacement(h, m)
	return nil
}

// setPlacement adds the headers for the storage class, tags, ACL and encryption, which a copy does
// not inherit from its source. It omits the STANDARD class, which is the default and has a
// different name in multi-AZ buckets.
func (s *Store) setPlacement(h http.Header, m *store.Metadata) {
	if name := m.Class.Name; name != "" && name != classStandard {
		h["X-Cos-Storage-Class"] = []string{name}
	}
	if len(m.Tags) > 0 {
		h["X-Cos-Tagging"] = []string{wire.EncodeTags(m.Tags)}
	}
	if m.Access != "" {
		h["X-Cos-Acl"] = []string{string(m.Access)}
	}
	switch m.Encryption {
	case store.EncryptionStore:
		h[headerSSE] = []string{sseStore}
	case store.EncryptionKMS:
		h[headerSSE] = []string{sseKMS}
		s.etagOpaque.Store(true) // responses to part uploads may not mention the encryption
	}
	s.writes.Apply(h)
}

// metaOf returns an object's metadata from the response headers.
func (s *Store) metaOf(h http.Header) *store.Metadata {
	m := s.metaRules().Get(h)
	m.Class, m.Encryption = classOf(h), encryptionOf(h)
	return m
}

// encryptionOf returns an object's encryption from the response headers. An unknown algorithm still means
// that the object is encrypted.
func encryptionOf(h http.Header) store.Encryption {
	switch algorithm := h.Get(headerSSE); {
	case algorithm == "":
		return store.EncryptionUnknown
	case strings.HasPrefix(algorithm, sseKMS):
		return store.EncryptionKMS
	}
	return store.EncryptionStore
}

func classOf(h http.Header) store.StorageClass {
	// COS omits the header for the standard class
	// (https://www.tencentcloud.com/document/product/436/7745).
	name := cmp.Or(h.Get("X-Cos-Storage-Class"), classStandard)
	return classNamed(wire.Truncate(name, 100))
}

// isArchived reports whether the response headers show that the object must be restored before it
// can be read.
func isArchived(h http.Header) bool {
	return classOf(h).Tier.Archived() && !wire.IsRestored(h.Get("X-Cos-Restore"))
}

var featureHeaders = wire.FeatureHeaders{
	VersionID:   "X-Cos-Version-Id",
	RetainUntil: "X-Cos-Object-Lock-Retain-Until-Date",
	LegalHold:   "X-Cos-Object-Lock-Legal-Hold",
	TagCount:    "X-Cos-Tagging-Count",
}

// BucketFeatures implements store.BucketInspector with GET Bucket versioning, object-lock and
// website, as the vendor's Go SDK sends them.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	return wire.ReadBucketFeatures(s.Calls.BucketGetter(ctx), "versioning", "object-lock", "website")
}

const headerCRC64 = "X-Cos-Hash-Crc64ecma"

// WantSums implements store.SumChooser.
func (s *Store) WantSums() store.SumKinds {
	return store.SumKinds{MD5: !s.etagOpaque.Load(), CRC64ECMA: true}
}

// sumsOf returns the checksums of a whole object or part from the response headers.
func (s *Store) sumsOf(h http.Header) store.Checksums {
	c := wire.ParseCRC64(h.Get(headerCRC64))
	if !etagIsMD5(h) {
		s.etagOpaque.Store(true) // listings do not distinguish such objects from others
		return c
	}
	return c.Merge(s.sumsOfETag(wire.Unquote(h.Get("Etag"))))
}

// etagIsMD5 reports whether an object's ETag may be the MD5 of its content. It returns false for
// objects encrypted with a KMS or customer key, for appendable objects, and for symbolic links,
// whose ETag is the MD5 of the target's name
// (https://www.tencentcloud.com/document/product/436/7729,
// https://cloud.tencent.com/document/product/436/109082).
func etagIsMD5(h http.Header) bool {
	how, kind := h.Get(headerSSE), h.Get("X-Cos-Object-Type")
	return (how == "" || how == sseStore) && h.Get("X-Cos-Server-Side-Encryption-Customer-Algorithm") == "" &&
		(kind == "" || strings.EqualFold(kind, "normal")) && h.Get("X-Cos-Symlink-Target") == ""
}

// sumsOfETag interprets an ETag that looks like an MD5 as one, unless an earlier response showed
// that this bucket's ETags may not be MD5s. The ETags of multipart objects do not look like MD5s.
func (s *Store) sumsOfETag(etag string) store.Checksums {
	if s.etagOpaque.Load() {
		return store.Checksums{}
	}
	return store.Checksums{MD5: store.SumsOfETag(etag).MD5}
}
