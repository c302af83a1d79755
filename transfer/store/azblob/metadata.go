package azblob

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/binary"
	"encoding/xml"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// classes returns the access tiers of block blobs
// (https://learn.microsoft.com/azure/storage/blobs/access-tiers-overview).
func classes() store.StorageClasses {
	return store.StorageClasses{
		{Name: "Hot", Tier: store.TierStandard}, {Name: "Cool", Tier: store.TierInfrequent}, {Name: "Cold", Tier: store.TierCold},
		{Name: "Archive", Tier: store.TierArchive},
	}
}

const tierArchive = "Archive"

// metaRules returns the rules for the metadata that Azure can store. Azure encrypts every blob, so
// a request for encryption with provider-managed keys is always satisfied.
func metaRules() wire.MetaRules {
	return wire.MetaRules{
		Prefix: "X-Ms-Meta-", Most: maxMetadata, Store: "Azure", Name: metaNameReason, Drops: []string{"Expires"}, Classes: classes(),
		MostTags: maxTags, Tag: tagReason, Encryption: []store.Encryption{store.EncryptionStore},
	}
}

// Fit implements store.MetadataAdapter.
func (s *Store) Fit(m store.Metadata) (store.Metadata, []store.Loss) { return metaRules().Fit(m) }

// metaNameReason returns why name is not a valid metadata name, or "" if it is valid. Names must be
// C# identifiers
// (https://learn.microsoft.com/rest/api/storageservices/setting-and-retrieving-properties-and-metadata-for-blob-resources).
func metaNameReason(name string) string {
	for i := range len(name) {
		c := name[i]
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_'
		if !letter && (i == 0 || c < '0' || c > '9') {
			return "Azure metadata names may contain only letters, digits and underscores, and must not start with a digit"
		}
	}
	return ""
}

// tagReason returns why a tag cannot be stored, or "" if it can
// (https://learn.microsoft.com/rest/api/storageservices/set-blob-tags).
func tagReason(name, value string) string {
	switch {
	case name == "" || utf8.RuneCountInString(name) > 128:
		return "Azure tag names must be 1 to 128 characters long"
	case utf8.RuneCountInString(value) > 256:
		return "Azure tag values are limited to 256 characters"
	case !isTagText(name) || !isTagText(value):
		return "Azure tags may contain only letters, digits, spaces and + - . / : = _"
	}
	return ""
}

func isTagText(text string) bool {
	for i := range len(text) {
		c := text[i]
		plain := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !plain && strings.IndexByte(" +-./:=_", c) < 0 {
			return false
		}
	}
	return true
}

// setMeta adds a blob's metadata, access tier and tags to the headers of a write request.
func setMeta(h http.Header, m *store.Metadata) error {
	own := make(http.Header, 8)
	rules := metaRules()
	if err := rules.Set(own, m); err != nil {
		return err
	}
	for name, values := range own {
		if strings.HasPrefix(name, rules.Prefix) {
			h[strings.ToLower(name)] = values // the service preserves the case of names
			continue
		}
		h["X-Ms-Blob-"+name] = values // a plain Content-Type would describe the request body
	}
	if m.Class.Name != "" {
		h["X-Ms-Access-Tier"] = []string{m.Class.Name}
	}
	if len(m.Tags) > 0 {
		pairs := make([]string, 0, len(m.Tags))
		for _, name := range slices.Sorted(maps.Keys(m.Tags)) {
			pairs = append(pairs, wire.EscapeQuery(name)+"="+wire.EscapeQuery(m.Tags[name]))
		}
		h["X-Ms-Tags"] = []string{strings.Join(pairs, "&")}
	}
	return nil
}

// metaOf returns a blob's metadata from the response headers.
func metaOf(h http.Header) *store.Metadata {
	m := metaRules().Get(h)
	if tier := h.Get("X-Ms-Access-Tier"); tier != "" {
		m.Class = classes().Named(tier)
	}
	switch {
	case h.Get("X-Ms-Encryption-Scope") != "":
		m.Encryption = store.EncryptionKMS
	case h.Get("X-Ms-Server-Encrypted") == "true":
		m.Encryption = store.EncryptionStore
	}
	return m
}

// Detail implements store.TagACLReader. Reading tags takes one request. Blobs have no ACLs, because
// access is set on the container.
func (s *Store) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	if !want.Tags {
		return nil, nil
	}
	resp, err := s.Calls.Do(ctx, wire.Request{Op: "tags", Method: http.MethodGet, Key: key, Query: "comp=tags"})
	if plainer.IsInvalid(err) {
		// Accounts of type v1 or with a hierarchical namespace have no tags
		// (https://github.com/Azure/azure-sdk-for-net/issues/39388). The blob's properties confirm that.
		o, statErr := s.Stat(ctx, key)
		if statErr != nil {
			return nil, statErr
		}
		if o.Features&store.FeatureTags == 0 {
			s.lacksTags.Store(true)
			return nil, nil
		}
	}
	if err != nil {
		return nil, err
	}
	var out struct {
		XMLName xml.Name `xml:"Tags"`
		Tags    []struct {
			Key   string
			Value string
		} `xml:"TagSet>Tag"`
	}
	if err := readDocument(resp, &out); err != nil {
		return nil, wire.Wrap(ctx, "tags", key, err)
	}
	for _, t := range out.Tags {
		if m.Tags == nil {
			m.Tags = make(map[string]string)
		}
		m.Tags[t.Key] = t.Value
	}
	return nil, nil
}

// StatCountsTags implements store.TagCounter. It spares the requests that the account would reject.
func (s *Store) StatCountsTags() bool { return s.lacksTags.Load() }

// Restore implements store.Restorer. Azure rehydrates a blob permanently by changing its tier to
// Hot, so the number of days is ignored. speed is "Standard" or "High"
// (https://learn.microsoft.com/azure/storage/blobs/archive-rehydrate-overview).
func (s *Store) Restore(ctx context.Context, key string, _ int, speed string) error {
	const op = "restore"
	h, err := s.Calls.Discard(ctx, wire.Request{Op: op, Method: http.MethodHead, Key: key})
	if err != nil || h.Get("X-Ms-Access-Tier") != tierArchive || h.Get("X-Ms-Archive-Status") != "" {
		return err
	}
	header := http.Header{"X-Ms-Access-Tier": {"Hot"}}
	if speed != "" {
		header["X-Ms-Rehydrate-Priority"] = []string{speed}
	}
	_, err = s.Calls.Discard(ctx, wire.Request{Op: op, Method: http.MethodPut, Key: key, Query: "comp=tier", Header: header})
	return err
}

// featureHeaders names the headers described at
// https://learn.microsoft.com/rest/api/storageservices/get-blob.
var featureHeaders = wire.FeatureHeaders{
	VersionID:   "X-Ms-Version-Id",
	RetainUntil: "X-Ms-Immutability-Policy-Until-Date",
	LegalHold:   "X-Ms-Legal-Hold",
	TagCount:    "X-Ms-Tag-Count",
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

const headerCRC64 = "X-Ms-Content-Crc64"

// sumState records what earlier responses revealed about the service's checksum support.
type sumState struct {
	crc64 atomic.Bool // set once a write response has included a CRC64
}

// WantSums implements store.SumChooser. It always requests the MD5, because that is stored with the
// blob.
func (s *Store) WantSums() store.SumKinds {
	return store.SumKinds{MD5: true, CRC64NVME: s.sums.crc64.Load(), ListsAnnounced: true}
}

// announce adds a checksum header for the service to verify, and returns the checksum if the
// service is known to verify it. A request can carry only one. Whole blobs use the MD5, because it
// is stored with the blob. Blocks use the CRC64 if it is supported, because the CRCs of blocks can
// be combined.
func (s *Store) announce(h http.Header, sums store.Checksums, block bool) (checked store.Checksums) {
	knows := s.sums.crc64.Load()
	switch {
	case sums.CRC64NVME != "" && (sums.MD5 == "" || block && knows):
		h[headerCRC64] = []string{base64.StdEncoding.EncodeToString(swapBytes(sums.CRC64NVME))}
		if knows {
			checked.CRC64NVME = sums.CRC64NVME
		}
	case sums.MD5 != "":
		h["Content-Md5"] = []string{base64.StdEncoding.EncodeToString([]byte(sums.MD5))}
		checked.MD5 = sums.MD5
	}
	return checked
}

// sumsOfWrite returns the checksums that the service computed over the uploaded content.
func (s *Store) sumsOfWrite(h http.Header) store.Checksums {
	c := store.Checksums{MD5: wire.DecodeSum(h.Get("Content-Md5"), md5.Size)}
	if raw := wire.DecodeSum(h.Get(headerCRC64), 8); raw != "" {
		c.CRC64NVME = string(swapBytes(raw))
		s.sums.crc64.Store(true)
	}
	return c
}

// swapBytes reverses the byte order of a CRC64, which the service encodes as little-endian.
func swapBytes(crc string) []byte {
	return binary.LittleEndian.AppendUint64(nil, binary.BigEndian.Uint64([]byte(crc)))
}

var _ store.MD5Declarer = (*Store)(nil)

// DeclaresMD5 implements store.MD5Declarer. Put Block List and Set Blob Properties store any
// Content-MD5 that they are given.
func (s *Store) DeclaresMD5() bool { return true }

// PublicByACL implements store.PublicInspector with Get Container Properties, whose response has this
// header only for a public container.
func (s *Store) PublicByACL(ctx context.Context) (bool, error) {
	r := wire.Request{Op: "get container properties", Method: http.MethodGet, Bucket: true, Query: "restype=container"}
	h, err := s.Calls.Discard(ctx, r)
	return h.Get("X-Ms-Blob-Public-Access") != "", err
}
