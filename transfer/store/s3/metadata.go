package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"unicode"

	"github.com/bucketbrigade/brigade/transfer/internal/plainer"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// detailHeaders returns the header names defined at
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html.
func detailHeaders() wire.DetailHeaders {
	return wire.DetailHeaders{
		Class: "X-Amz-Storage-Class", Tags: "X-Amz-Tagging", Access: "X-Amz-Acl", Encryption: "X-Amz-Server-Side-Encryption",
		Managed: "AES256", KMS: "aws:kms",
	}
}

// maxTags is the maximum number of tags per object. The same page also gives the naming rules:
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/object-tagging.html.
const maxTags = 10

func tagRule() func(name, value string) string {
	chars := wire.TagRule("+-=._:/@", unicode.IsLetter)
	return func(name, value string) string {
		if strings.HasPrefix(name, "aws:") {
			return "tag names that start with aws: are reserved"
		}
		return chars(name, value)
	}
}

// These rules are the same for every bucket. They are built once, because rules is called for each
// object.
var (
	checkTag          = tagRule()
	offeredAccess     = []store.Access{store.AccessPrivate, store.AccessPublicRead, store.AccessPublicWrite, store.AccessAuthenticated}
	offeredEncryption = []store.Encryption{store.EncryptionStore, store.EncryptionKMS}
)

// rules returns the rules for the metadata that this bucket can store.
func (s *Store) rules() wire.MetaRules {
	r := userMetadata()
	r.Classes = s.offered
	if s.keepsTags {
		r.MostTags, r.Tag = maxTags, checkTag
	}
	r.Access, r.Encryption, r.Redirects = offeredAccess, offeredEncryption, true
	return r
}

// Fit implements store.MetadataAdapter.
func (s *Store) Fit(m store.Metadata) (store.Metadata, []store.Loss) { return s.rules().Fit(m) }

// setMeta adds all of a new object's metadata to the headers of a write request.
func (s *Store) setMeta(h http.Header, m *store.Metadata) error {
	s.setDetails(h, m)
	return userMetadata().Set(h, m)
}

// setDetails adds the headers for the storage class, tags, ACL, encryption and redirect. It omits
// default values, because some servers reject these headers.
func (s *Store) setDetails(h http.Header, m *store.Metadata) {
	given := *m
	if given.Access == store.AccessPrivate {
		given.Access = store.AccessUnknown
	}
	word := s.classes.word(m.Class.Name)
	if word == standardClass && s.plain {
		word = ""
	}
	detailHeaders().Set(h, &given, word)
	if m.Redirect != "" {
		h[featureHeaders.Redirect] = []string{m.Redirect}
	}
	s.writes.Apply(h)
	s.withCustomerKey(h)
}

// classOf parses a storage class name. At AWS an empty name means STANDARD, for which it omits the
// header (https://docs.aws.amazon.com/AmazonS3/latest/API/API_HeadObject.html).
func (s *Store) classOf(word string) store.StorageClass {
	if word == "" {
		if !s.aws {
			return store.StorageClass{}
		}
		word = standardClass
	}
	return s.classes.named(wire.Truncate(word, 64))
}

// isArchived reports whether a HEAD response shows that the object must be restored before it can
// be read.
func isArchived(h http.Header, class store.StorageClass) bool {
	return (class.Tier.Archived() || h.Get("X-Amz-Archive-Status") != "") && !wire.IsRestored(h.Get("X-Amz-Restore"))
}

// Detail implements store.TagACLReader. It is not an error if the server does not support tags or
// ACLs.
func (s *Store) Detail(ctx context.Context, key string, want store.Details, m *store.Metadata) ([]store.Loss, error) {
	var lost []store.Loss
	if want.Tags {
		var err error
		if lost, err = s.readTags(ctx, key, m); err != nil {
			return nil, err
		}
	}
	if want.Annotations {
		annotations, err := s.annotationLosses(ctx, key)
		if err != nil {
			return nil, err
		}
		lost = append(lost, annotations...)
	}
	if !want.Access {
		return lost, nil
	}
	resp, _, err := s.getSubresource(ctx, getACL, request{op: "get ACL", key: key, query: "acl="})
	if err != nil || resp == nil {
		return lost, err
	}
	var doc acl
	if err := wire.ReadXML(resp, &doc); err != nil {
		return nil, s.wrap(ctx, "get ACL", key, err)
	}
	access, grants := doc.canned()
	m.Access = access
	return append(lost, grants...), nil
}

// readTags reads an object's tags into m. A gateway may lack GetObjectTagging although the object
// has tags. If HEAD reports a tag count in that case, readTags reports the tags as metadata that
// could not be preserved.
func (s *Store) readTags(ctx context.Context, key string, m *store.Metadata) ([]store.Loss, error) {
	evidence := s.evidenceFor(ctx, getTags, key)
	if s.isKnownToHaveTags() {
		evidence.worked.Store(true)
	}
	mayBeSkipped := !evidence.worked.Load()
	resp, unsupported, err := s.getSubresource(ctx, getTags, request{op: "get tags", key: key, query: "tagging="})
	if resp != nil && err == nil {
		m.Tags, err = wire.ReadTags(resp)
		s.knowsTagging.CompareAndSwap(false, err == nil && resp.Header.Get("Etag") == "")
		return nil, s.wrap(ctx, "get tags", key, err)
	}
	if !unsupported && (!plainer.IsInvalid(err) || s.knowsTagging.Load()) {
		return nil, err
	}
	s.refusesTagging.CompareAndSwap(false, unsupported)
	resp, refused, err := s.exchangeDecrypting(ctx, request{op: "count tags", method: http.MethodHead, key: key})
	switch {
	case refused != nil && refused.isUnsupported():
		return nil, nil
	case refused != nil:
		return nil, s.classify("count tags", key, refused)
	case err != nil:
		return nil, s.wrap(ctx, "count tags", key, err)
	}
	_ = resp.Body.Close() // a response to HEAD has no body
	if count := resp.Header.Get(featureHeaders.TagCount); count == "" || count == "0" {
		return nil, nil
	}
	if mayBeSkipped { // The server has tags, so rejections for other keys prove nothing.
		evidence.worked.Store(true)
		return s.readTags(ctx, key, m)
	}
	return []store.Loss{{What: "tag", Reason: "the object has tags, but the source does not support GetObjectTagging"}}, nil
}

// getSubresource gets a subresource of an object. The response is nil if the object has no such
// subresource, or if the server does not support the request.
func (s *Store) getSubresource(
	ctx context.Context, kind optionalRequest, r request,
) (resp *http.Response, unsupported bool, err error) {
	evidence := s.evidenceFor(ctx, kind, r.key)
	if !s.aws && !s.isMinIO() { // These two have both subresources, so no request needs to wait.
		done, err := evidence.awaitTurn(ctx)
		if err != nil {
			return nil, false, s.wrap(ctx, r.op, r.key, err)
		}
		defer done()
	}
	if evidence.isMissing() {
		return nil, true, nil
	}
	r.method = http.MethodGet
	resp, refused, err := s.exchange(ctx, r)
	switch {
	case err != nil:
		return nil, false, s.wrap(ctx, r.op, r.key, err)
	case refused == nil && resp.Header.Get("Etag") != "" && resp.Header.Get("Accept-Ranges") != "":
		_ = resp.Body.Close() // "rclone serve s3" ignores the query, and sends the object
		evidence.noteRejection(r.key)
		return nil, true, nil
	case refused == nil && resp.ContentLength == 0:
		_ = resp.Body.Close() // Ceph 16.2 sends no document for an object without tags
		return nil, true, nil
	case refused == nil:
		evidence.worked.Store(true)
		return resp, false, nil
	case refused.isUnsupported():
		s.noteUnsupported(ctx, evidence, r.key, refused)
		return nil, true, nil
	case refused.meansNoTags():
		evidence.worked.Store(true)
		return nil, false, nil
	}
	return nil, false, s.classify(r.op, r.key, refused)
}

// isUnsupported reports whether the server does not implement the request at all.
func (r *responseError) isUnsupported() bool {
	return r.status == http.StatusNotImplemented || r.status == http.StatusMethodNotAllowed ||
		r.code == "NotImplemented" || r.code == "MethodNotAllowed"
}

// acl is the response to GetObjectAcl
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObjectAcl.html).
type acl struct {
	XMLName xml.Name `xml:"AccessControlPolicy"`
	Owner   string   `xml:"Owner>ID"`
	Grants  []grant  `xml:"AccessControlList>Grant"`
}

type grant struct {
	ID         string `xml:"Grantee>ID"`
	URI        string `xml:"Grantee>URI"`
	Permission string `xml:"Permission"`
}

// Predefined grantee groups
// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/acl-overview.html).
const (
	allUsers      = "http://acs.amazonaws.com/groups/global/AllUsers"
	authenticated = "http://acs.amazonaws.com/groups/global/AuthenticatedUsers"
)

// canned returns the closest canned ACL, and the grants that it cannot express.
func (a *acl) canned() (store.Access, []store.Loss) {
	access := store.AccessPrivate
	has := func(uri, permission string) bool {
		for _, g := range a.Grants {
			if g.URI == uri && (g.Permission == permission || g.Permission == "FULL_CONTROL") {
				return true
			}
		}
		return false
	}
	switch {
	case has(allUsers, "READ") && has(allUsers, "WRITE"):
		access = store.AccessPublicWrite
	case has(allUsers, "READ"):
		access = store.AccessPublicRead
	case has(authenticated, "READ"):
		access = store.AccessAuthenticated
	}
	var lost []store.Loss
	for _, g := range a.Grants {
		own := g.URI == "" && g.ID == a.Owner
		reported := g.URI == allUsers && (g.Permission == "READ" && access != store.AccessPrivate || g.Permission == "WRITE" && access == store.AccessPublicWrite) ||
			g.URI == authenticated && g.Permission == "READ" && access != store.AccessPrivate
		if !own && !reported {
			who := cmp.Or(g.URI[strings.LastIndexByte(g.URI, '/')+1:], g.ID)
			lost = append(lost, store.Loss{What: "access", Name: wire.Truncate(g.Permission, 50) + " of " + wire.Truncate(who, 100), Reason: "no canned ACL is equivalent to this grant"})
		}
	}
	return access, lost
}

// Restore implements store.Restorer
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_RestoreObject.html).
func (s *Store) Restore(ctx context.Context, key string, days int, speed string) (first error) {
	for _, forGood := range []bool{s.reads.forGood.Load(), !s.reads.forGood.Load()} {
		asked := days
		if forGood {
			asked = 0
		}
		err := s.restore(ctx, key, asked, speed)
		if !refusesDays(err, forGood) {
			if err == nil {
				s.reads.forGood.Store(forGood)
			}
			return err
		}
		if first == nil {
			first = err
		}
	}
	return first
}

// refusesDays reports whether a restore was rejected because Days was wrongly present or absent.
// Objects archived by Intelligent-Tiering are restored permanently and must not have Days
// (https://github.com/s3tools/s3cmd/issues/1377). All others require it
// (https://github.com/aws/aws-sdk-ruby/issues/3134).
func refusesDays(err error, forGood bool) bool {
	var e *store.Error
	if !errors.As(err, &e) {
		return false
	}
	return forGood && e.Code == "MalformedXML" || !forGood && e.Code == "InvalidArgument" && strings.Contains(strings.ToLower(fmt.Sprint(e.Err)), "days")
}

func (s *Store) restore(ctx context.Context, key string, days int, speed string) error {
	const op = "restore"
	text := "<RestoreRequest xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">"
	if days > 0 {
		text += "<Days>" + strconv.Itoa(days) + "</Days>"
	}
	if speed != "" {
		var escaped strings.Builder
		if err := xml.EscapeText(&escaped, []byte(speed)); err != nil {
			return wire.Permanent(op, key, fmt.Errorf("speed %q: %w", speed, err))
		}
		text += "<GlacierJobParameters><Tier>" + escaped.String() + "</Tier></GlacierJobParameters>"
	}
	body, err := wire.NewPayload(ctx, store.Body{Bytes: []byte(text + "</RestoreRequest>"), Size: int64(len(text) + len("</RestoreRequest>"))})
	if err != nil {
		return s.wrap(ctx, op, key, err)
	}
	r := request{op: op, method: http.MethodPost, key: key, query: "restore=", header: http.Header{"Content-Type": {"application/xml"}}, body: body}
	resp, refused, err := s.exchange(ctx, r)
	switch {
	case refused != nil && refused.code == "RestoreAlreadyInProgress":
		return nil
	case refused != nil && refused.code == "InvalidObjectState": // the object is not archived
		return nil
	case refused != nil:
		return s.classify(op, key, refused)
	case err != nil:
		return s.wrap(ctx, op, key, err)
	}
	wire.DrainAndClose(resp.Body)
	return nil
}

// featureHeaders names the headers described at
// https://docs.aws.amazon.com/AmazonS3/latest/API/API_GetObject.html. S3 omits the lock headers
// unless the caller has s3:GetObjectRetention and s3:GetObjectLegalHold.
var featureHeaders = wire.FeatureHeaders{
	VersionID:   "X-Amz-Version-Id",
	RetainUntil: "X-Amz-Object-Lock-Retain-Until-Date",
	LegalHold:   "X-Amz-Object-Lock-Legal-Hold",
	EventHold:   "X-Amz-Object-Lock-Event-Hold",
	Redirect:    "X-Amz-Website-Redirect-Location",
	TagCount:    "X-Amz-Tagging-Count",
}

// BucketFeatures implements store.BucketInspector with GetBucketVersioning,
// GetObjectLockConfiguration and GetBucketWebsite.
func (s *Store) BucketFeatures(ctx context.Context) (found store.Features, versioningHidden bool) {
	get := func(query string) (*http.Response, error) {
		return s.do(ctx, request{op: "get bucket setting", method: http.MethodGet, bucket: true, query: query})
	}
	return wire.ReadBucketFeatures(get, "versioning=", "object-lock=", "website=")
}

// standardClass is the name of the default storage class at all vendors.
const standardClass = "STANDARD"

// class is a storage class, with the vendor's own name for it and the name that its S3-compatible
// API uses.
type class struct {
	name string
	tier store.Tier
	word string // the name in S3 headers and listings; "" means the same as name
}

// classes lists one vendor's storage classes. Other vendors' classes map to the first class in the
// same tier.
type classes []class

// awsClasses returns Amazon's storage classes, which are also assumed for generic S3-compatible
// servers (https://docs.aws.amazon.com/AmazonS3/latest/userguide/storage-class-intro.html).
func awsClasses() classes {
	return classes{
		{name: standardClass, tier: store.TierStandard}, {name: "INTELLIGENT_TIERING", tier: store.TierStandard},
		{name: "REDUCED_REDUNDANCY", tier: store.TierStandard},
		{name: "STANDARD_IA", tier: store.TierInfrequent}, {name: "ONEZONE_IA", tier: store.TierInfrequent},
		{name: "GLACIER_IR", tier: store.TierCold}, {name: "GLACIER", tier: store.TierArchive}, {name: "DEEP_ARCHIVE", tier: store.TierDeepArchive},
	}
}

// threeClasses returns the classes of a vendor that has a standard, an infrequent-access and an
// archive class.
func threeClasses(rare, archive class) classes {
	rare.tier, archive.tier = store.TierInfrequent, store.TierArchive
	return classes{{name: standardClass, tier: store.TierStandard}, rare, archive}
}

func (c classes) all() store.StorageClasses {
	all := make(store.StorageClasses, len(c))
	for i := range c {
		all[i] = store.StorageClass{Name: c[i].name, Tier: c[i].tier}
	}
	return all
}

// word returns the header value for the class with the given name.
func (c classes) word(name string) string {
	for i := range c {
		if c[i].name == name && c[i].word != "" {
			return c[i].word
		}
	}
	return name
}

// named looks up a class by either of its names. An unknown name yields a class without a tier.
func (c classes) named(word string) store.StorageClass {
	for i := range c {
		if strings.EqualFold(c[i].name, word) || c[i].word != "" && strings.EqualFold(c[i].word, word) {
			return store.StorageClass{Name: c[i].name, Tier: c[i].tier}
		}
	}
	return store.StorageClass{Name: word}
}
