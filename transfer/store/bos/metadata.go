package bos

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// oneZone returns the storage classes of single-AZ buckets, and multiZone those of multi-AZ buckets
// (https://cloud.baidu.com/doc/BOS/s/Nkc5uy7ox).
func oneZone() store.StorageClasses {
	return store.StorageClasses{
		{Name: "STANDARD", Tier: store.TierStandard}, {Name: "STANDARD_IA", Tier: store.TierInfrequent},
		{Name: "COLD", Tier: store.TierCold}, {Name: "ARCHIVE", Tier: store.TierArchive},
	}
}

func multiZone() store.StorageClasses {
	return store.StorageClasses{
		{Name: "MAZ_STANDARD", Tier: store.TierStandard}, {Name: "MAZ_STANDARD_IA", Tier: store.TierInfrequent},
		{Name: "MAZ_COLD", Tier: store.TierCold},
	}
}

func allClasses() store.StorageClasses { return slices.Concat(oneZone(), multiZone()) }

// Limits on tags (https://cloud.baidu.com/doc/BOS/s/hltz6hg6z).
const (
	maxTags     = 10
	maxTagName  = 128 // characters
	maxTagValue = 256 // characters
)

func rulesOf(o options) wire.MetaRules {
	classes := oneZone()
	if o.multiAZ {
		classes = multiZone()
	}
	return wire.MetaRules{
		Prefix: "X-Bce-Meta-", Most: maxMetadata, Store: "BOS", Classes: classes, MostTags: maxTags, Tag: checkTag,
		Access: []store.Access{store.AccessPrivate, store.AccessPublicRead}, Encryption: []store.Encryption{store.EncryptionStore},
	}
}

// checkTag returns why a tag cannot be stored, or "" if it can.
func checkTag(name, value string) string {
	switch {
	case name == "":
		return "its name is empty"
	case value == "":
		return "BOS does not support tags with an empty value"
	case utf8.RuneCountInString(name) > maxTagName:
		return fmt.Sprintf("BOS tag names are limited to %d characters", maxTagName)
	case utf8.RuneCountInString(value) > maxTagValue:
		return fmt.Sprintf("BOS tag values are limited to %d characters", maxTagValue)
	case !isTagText(name) || !isTagText(value):
		return "BOS tags may contain only letters, digits, spaces and +-=._:/"
	}
	return ""
}

func isTagText(text string) bool {
	for i := range len(text) {
		c := text[i]
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && strings.IndexByte(" +-=._:/", c) < 0 {
			return false
		}
	}
	return true
}

// Fit implements store.MetadataAdapter.
func (s *Store) Fit(m store.Metadata) (store.Metadata, []store.Loss) { return s.rules.Fit(m) }

// setPlace adds the storage class, ACL, encryption and tags to the headers of the request that
// creates an object.
func (s *Store) setPlace(h http.Header, m *store.Metadata) {
	if m.Class.Name != "" {
		h["X-Bce-Storage-Class"] = []string{m.Class.Name}
	}
	if m.Access != store.AccessUnknown {
		h["X-Bce-Acl"] = []string{string(m.Access)}
	}
	if m.Encryption == store.EncryptionStore {
		h["X-Bce-Server-Side-Encryption"] = []string{"AES256"}
	}
	if len(m.Tags) > 0 {
		h["X-Bce-Tagging"] = []string{encodeTags(m.Tags)}
	}
	s.writes.Apply(h)
}

// encodeTags encodes tags for a header, as a query string sorted by name.
func encodeTags(tags map[string]string) string {
	q := make(url.Values, len(tags))
	for name, value := range tags {
		q.Set(name, value)
	}
	return q.Encode()
}

// metaOf returns an object's metadata from the response headers.
func (s *Store) metaOf(h http.Header) *store.Metadata {
	m := s.rules.Get(h)
	if name := h.Get("X-Bce-Storage-Class"); name != "" {
		m.Class = allClasses().Named(name)
	}
	switch {
	case h.Get("X-Bce-Server-Side-Encryption-Bos-Kms-Key-Id") != "":
		m.Encryption = store.EncryptionKMS
	case h.Get("X-Bce-Server-Side-Encryption") != "":
		m.Encryption = store.EncryptionStore
	}
	return m
}

var featureHeaders = wire.FeatureHeaders{VersionID: "X-Bce-Version-Id"}

// BucketFeatures implements store.BucketInspector with GetBucketVersioning, GetBucketObjectLock
// and GetBucketStaticWebsite, as the vendor's Go SDK sends them.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	return wire.ReadBucketFeatures(s.Calls.BucketGetter(ctx), "versioning=", "objectlock=", "website=")
}

// PublicByACL implements store.PublicInspector with GetBucketAcl.
func (s *Store) PublicByACL(ctx context.Context) (bool, error) {
	return s.Calls.ReadPublicACL(ctx, wire.Request{Bucket: true, Query: "acl="})
}
