package properties

import "github.com/bucketbrigade/brigade/transfer/store"

// Each calls visit for the properties in m. It omits defaults, and also Content-Type and
// the modification time, which nearly every object has, so that a plain copy needs no extra request.
func Each(m *store.Metadata, visit func(what, name, value string)) {
	for _, h := range [...]struct{ name, value string }{
		{"Cache-Control", m.CacheControl}, {"Content-Disposition", m.ContentDisposition}, {"Content-Encoding", m.ContentEncoding},
		{"Content-Language", m.ContentLanguage}, {"Expires", m.Expires},
	} {
		if h.value != "" {
			visit("header", h.name, h.value)
		}
	}
	for name, value := range m.User {
		if name != store.MTimeKey {
			visit("metadata", name, value)
		}
	}
	for name, value := range m.Tags {
		visit("tag", name, value)
	}
	if m.Redirect != "" {
		visit("website redirect", "", m.Redirect)
	}
	if m.Class.Name != "" && m.Class.Tier != store.TierStandard {
		visit("storage class", m.Class.Name, "")
	}
	if m.Access != store.AccessUnknown && m.Access != store.AccessPrivate {
		visit("access", string(m.Access), "")
	}
	if m.Encryption != store.EncryptionUnknown {
		visit("encryption", string(m.Encryption), "")
	}
}

// HasOwnType reports whether m, which may be nil, has a Content-Type other than the stores'
// defaults.
func HasOwnType(m *store.Metadata) bool {
	return m != nil && len(FileSystemLosses(&store.Metadata{ContentType: m.ContentType})) > 0
}

// Some servers hide a stored header behind one of their own; see store.Metadata.Unknown. Such a header
// is never a difference. At the source it is reported. At the destination a write is trusted to have
// stored it, and an existing copy that may lack it is written again or reported.

// UnconfirmedHeaders returns the content headers in want whose stored value in have could be any.
func UnconfirmedHeaders(want, have *store.Metadata) (found []store.Loss) {
	if have == nil || have.Unknown == nil {
		return nil
	}
	Each(want, func(what, name, _ string) {
		if only, unknown := have.Unknown[name]; what == "header" && unknown && only == "" {
			found = append(found, store.Loss{What: store.LossUnknownHeader, Name: name, Reason: ReasonUnconfirmed})
		}
	})
	return found
}
