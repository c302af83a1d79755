package properties

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/compare"
	"github.com/bucketbrigade/brigade/transfer/internal/move"
	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/request"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The values of store.Loss.What that more than one rule uses.
const (
	TagLoss        = "tag"
	EncryptionLoss = "encryption"
	RedirectLoss   = "website redirect"
	AccessTimeLoss = "access time"
)

// The values of store.Loss.Reason that a later pass recognizes or repeats.
const (
	ReasonMissing     = move.ReasonMissing
	ReasonRejected    = "rejected by the destination"
	ReasonUnconfirmed = move.ReasonUnconfirmed
	EncryptionOmitted = "the copy was written without preserve.encryption, and has only the destination's default"
	RedirectOmitted   = "the copy was written without preserve.redirects"
)

// OmissionReason returns why an existing copy lacks a property: ReasonMissing if the job preserves it, and
// the given reason otherwise.
func OmissionReason(preserved bool, otherwise string) string {
	if preserved {
		return ReasonMissing
	}
	return otherwise
}

// HasLoss reports whether lost has a loss of the given kind.
func HasLoss(lost []store.Loss, what string) bool {
	return slices.ContainsFunc(lost, func(l store.Loss) bool { return l.What == what })
}

// MarkerLoss returns the loss for the content of a marker.
func MarkerLoss(src *store.Object) store.Loss {
	return store.Loss{What: "marker content", Reason: fmt.Sprintf("the marker became a directory, which cannot hold its %d B", src.Size)}
}

// LostETag returns a loss if the finished copy dst should have the ETag of src, but has another.
func (r *Rules) LostETag(src, dst *store.Object) []store.Loss {
	if !r.Same.Wanted || !proof.KnownToDiffer(src.ETag, dst.ETag) || src.Kind == store.KindDir {
		return nil
	}
	return []store.Loss{{What: "etag", Reason: "the destination assigned another one"}}
}

// FileSystemLosses lists the metadata in m that a file system cannot store, which is everything
// except the modification time. Default values, such as a generic Content-Type, do not count as
// losses.
func FileSystemLosses(m *store.Metadata) (lost []store.Loss) {
	const reason = "not supported by file systems"
	add := func(what, name string) { lost = append(lost, store.Loss{What: what, Name: name, Reason: reason}) }
	if t := m.ContentType; t != "" && t != "application/octet-stream" && t != "binary/octet-stream" {
		add("header", "Content-Type")
	}
	for _, h := range []struct{ name, value string }{
		{"Cache-Control", m.CacheControl}, {"Content-Disposition", m.ContentDisposition}, {"Content-Encoding", m.ContentEncoding},
		{"Content-Language", m.ContentLanguage}, {"Expires", m.Expires},
	} {
		if h.value != "" {
			add("header", h.name)
		}
	}
	_, timeKey := compare.RecordedTimeAndKey(m)
	for _, name := range sortedKeys(m.User) {
		isTime := timeKey != "" && name == timeKey
		if isTime || name == store.KindKey {
			continue // stored as the file's modification time or type
		}
		add("metadata", name)
	}
	for _, name := range sortedKeys(m.Tags) {
		add("tag", name)
	}
	if m.Redirect != "" {
		add("website redirect", "")
	}
	if m.Class.Name != "" && m.Class.Tier != store.TierStandard {
		add("storage class", m.Class.Name)
	}
	if m.Access != store.AccessUnknown && m.Access != store.AccessPrivate {
		add("access", string(m.Access))
	}
	if m.Encryption != store.EncryptionUnknown {
		add("encryption", string(m.Encryption))
	}
	return lost
}

// FeatureLosses returns one loss for each feature in seen that is not in kept. Versions are reported for
// the whole bucket, because a version ID does not prove that the object has older versions.
func FeatureLosses(seen, kept store.Features) (lost []store.Loss) {
	for feature, name := range (seen &^ (kept | store.FeatureVersions)).All() {
		reason := "Brigade does not copy it"
		switch feature {
		case store.FeatureHardLink:
			reason = "the file was copied as a separate object; " +
				"keeping links requires preserve.hard_links=true and a file system as the destination"
		case store.FeatureRetention, store.FeatureLegalHold:
			reason = "locks are copied only with versions: all and preserve.object_lock"
		case store.FeatureTags:
			reason = "tags are copied only with preserve.tags"
		case store.FeatureRedirect:
			reason = RedirectOmitted
		case store.FeatureXattrs:
			reason = "extended attributes are copied only with preserve.xattrs"
		}
		lost = append(lost, store.Loss{What: name, Reason: reason})
	}
	return lost
}

// MissingFeatures returns the features of src that the job does not preserve and dst does not have.
func (r *Rules) MissingFeatures(ctx context.Context, requests request.Client, src, dst *store.Object) ([]store.Loss, error) {
	o := *src
	if MustReadTags(r.Source, o.Features&store.FeatureTags != 0) && !r.Keep.Tags {
		tags, _, err := ReadTags(ctx, requests.Source(), r.Source, src.Key)
		var have map[string]string
		if len(tags) > 0 { // A server-side copy keeps them.
			if to := requests.Destination(); dst != nil {
				have, _, err = ReadTags(ctx, to, to.Raw, src.Key)
			}
			o.Features = o.Features&^store.FeatureTags | store.FeatureTags.If(!maps.Equal(tags, have))
		}
		// If the request is denied or unsupported, the Stat is all that is known.
		if class := store.ClassOf(err); err != nil && class != store.Auth && class != store.Permanent {
			return nil, err
		}
	}
	return r.MissingStatFeatures(&o, dst), nil
}

// MissingStatFeatures is like MissingFeatures, but does not read the tags.
func (r *Rules) MissingStatFeatures(src, dst *store.Object) []store.Loss {
	features := src.Features
	if dst != nil { // The other names of a copy are not those of its source.
		const locks = store.FeatureRetention | store.FeatureLegalHold | store.FeatureEventHold
		features &^= dst.Features & (locks | store.FeatureRedirect)
	}
	features |= store.FeatureXattrs.If(src.Kind == store.KindObject && !r.Keep.Xattrs && HasOwnXattrs(r.Source, src.Key))
	kept := r.KeptFeatures() | store.FeatureXattrs.If(r.Keep.Xattrs) | store.FeatureRedirect.If(r.KeepsRedirect(src))
	return FeatureLosses(features, kept)
}

// sortedKeys returns the keys of m in order. It does not allocate if m is empty, as most are.
func sortedKeys(m map[string]string) []string {
	if len(m) == 0 {
		return nil
	}
	return slices.Sorted(maps.Keys(m))
}
