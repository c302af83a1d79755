package properties

import (
	"cmp"
	"maps"

	"github.com/bucketbrigade/brigade/transfer/internal/proof"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Requested holds the values that every copy must have, whatever its source has.
type Requested struct {
	Meta store.Metadata // only the content headers, User and Tags are used
	Lock store.VersionLock
	// OnlyCopied exempts the objects that are up to date from everything but Lock.
	OnlyCopied bool
	// ForbidsLock returns the reason why Lock must not be set now, or "". It may be nil.
	ForbidsLock func() string
}

// RequestedFor returns the values that the copy of src must have, or nil. Directory markers get none.
func (r *Rules) RequestedFor(src *store.Object) *Requested {
	if src.Kind == store.KindDir {
		return nil
	}
	return r.Requested
}

// HasTags reports whether any tags are requested. want may be nil.
func HasTags(want *Requested) bool { return want != nil && len(want.Meta.Tags) > 0 }

// WithRequested returns m with the values that the copy of src must have.
func (r *Rules) WithRequested(src *store.Object, m store.Metadata) store.Metadata {
	if want := r.RequestedFor(src); want != nil {
		return overlay(m, &want.Meta)
	}
	return m
}

// Rewrite holds the values that an object keeps when it is written again to get the requested ones.
type Rewrite struct {
	Kept   store.Metadata
	Source store.Object // the version of the source whose content the object has
}

// WithKept returns m with the kept values, unless src has changed since its content was compared. w may
// be nil.
func (w *Rewrite) WithKept(src *store.Object, m store.Metadata) store.Metadata {
	if w == nil || !proof.SameVersion(&w.Source, src) {
		return m
	}
	return overlay(m, &w.Kept)
}

// overlay returns m with the content headers, user metadata and tags of top. It does not modify the maps
// of m, which are shared.
func overlay(m store.Metadata, top *store.Metadata) store.Metadata {
	m.CacheControl = cmp.Or(top.CacheControl, m.CacheControl)
	m.ContentType = cmp.Or(top.ContentType, m.ContentType)
	m.ContentDisposition = cmp.Or(top.ContentDisposition, m.ContentDisposition)
	m.ContentEncoding = cmp.Or(top.ContentEncoding, m.ContentEncoding)
	m.ContentLanguage = cmp.Or(top.ContentLanguage, m.ContentLanguage)
	m.Expires = cmp.Or(top.Expires, m.Expires)
	m.User, m.Tags = OverlayPairs(m.User, top.User), OverlayPairs(m.Tags, top.Tags)
	return m
}

// OverlayPairs returns the pairs of base and top. Those of top take precedence.
func OverlayPairs(base, top map[string]string) map[string]string {
	if len(top) == 0 {
		return base
	}
	all := make(map[string]string, len(base)+len(top))
	maps.Copy(all, base)
	maps.Copy(all, top)
	return all
}
