package wire

import (
	"fmt"
	"maps"
	"slices"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// Fit implements store.MetadataAdapter according to the rules. If only some entries fit, the choice
// is deterministic.
func (r MetaRules) Fit(m store.Metadata) (store.Metadata, []store.Loss) {
	var lost []store.Loss
	lose := func(rule, name, reason string) {
		lost = append(lost, store.Loss{What: rule, Name: name, Reason: reason})
	}
	r.fitHeaders(&m, lose)
	r.fitUser(&m, lose)
	r.fitTags(&m, lose)
	if m.Redirect != "" && (!r.Redirects || !isHeaderValue(m.Redirect)) {
		lose("website redirect", "", r.Store+" cannot store it")
		m.Redirect = ""
	}
	class, exact := r.Classes.For(m.Class)
	switch {
	case exact:
	case len(r.Classes) == 0:
		// Storing a standard-tier object in a store without classes is not a loss.
		if m.Class.Tier != store.TierStandard {
			lose("storage class", m.Class.Name, r.Store+" has no storage classes")
		}
	case class.Name == "":
		lose("storage class", m.Class.Name, r.Store+" has no equivalent class")
	default:
		lose("storage class", m.Class.Name, fmt.Sprintf("%s has no equivalent class, so it is stored as %s", r.Store, class.Name))
	}
	m.Class = class
	if m.Access != "" && !slices.Contains(r.Access, m.Access) {
		if m.Access != store.AccessPrivate {
			lose("access", string(m.Access), r.Store+" does not support this ACL")
		}
		m.Access = store.AccessUnknown
	}
	if m.Encryption != "" && !slices.Contains(r.Encryption, m.Encryption) {
		lose("encryption", string(m.Encryption), r.Store+" does not support requesting this kind of encryption")
		m.Encryption = store.EncryptionUnknown
	}
	return m, lost
}

func (r MetaRules) fitHeaders(m *store.Metadata, lose func(rule, name, reason string)) {
	for i, value := range contentFields(m) {
		switch name := contentHeaders[i]; {
		case *value == "":
		case slices.Contains(r.Drops, name):
			lose("header", name, r.Store+" does not store this header")
			*value = ""
		case !isHeaderValue(*value):
			lose("header", name, "it contains characters that are not allowed in an HTTP header")
			*value = ""
		}
	}
}

// fitUser keeps as much user metadata as fits. It considers the modification time first, and then
// the other entries in order of name.
func (r MetaRules) fitUser(m *store.Metadata, lose func(rule, name, reason string)) {
	size, shared := 0, true
	for _, name := range appendNames(make([]string, 0, 8), m.User) {
		value := m.User[name]
		reason := ""
		room := len(name) + len(encodeValue(value))
		switch {
		case r.Most == 0:
			reason = r.Store + " does not support user metadata"
		case !isHeaderName(name):
			reason = "it is not a valid HTTP header name"
		case r.Name != nil && r.Name(name) != "":
			reason = r.Name(name)
		case r.Value != nil && r.Value(value) != "":
			reason = r.Value(value)
		case size+room > r.Most:
			reason = fmt.Sprintf("%s limits user metadata to %d bytes", r.Store, r.Most)
		}
		if reason == "" {
			size += room
			continue
		}
		lose("metadata", Truncate(name, 200), reason)
		if shared { // the caller's map must not change
			m.User, shared = maps.Clone(m.User), false
		}
		delete(m.User, name)
	}
}

func (r MetaRules) fitTags(m *store.Metadata, lose func(rule, name, reason string)) {
	if len(m.Tags) == 0 {
		return
	}
	kept, changed := make(map[string]string, len(m.Tags)), false
	for _, name := range slices.Sorted(maps.Keys(m.Tags)) {
		reason := ""
		switch {
		case r.MostTags == 0:
			reason = r.Store + " does not support tags"
		case r.Tag != nil && r.Tag(name, m.Tags[name]) != "":
			reason = r.Tag(name, m.Tags[name])
		case len(kept) == r.MostTags:
			reason = fmt.Sprintf("%s limits the number of tags per object to %d", r.Store, r.MostTags)
		}
		if reason != "" {
			lose("tag", Truncate(name, 200), reason)
			changed = true
			continue
		}
		kept[name] = m.Tags[name]
	}
	if changed {
		m.Tags = kept
	}
}

// appendNames appends the names in user to the empty slice names, in the order of fitUser.
func appendNames(names []string, user map[string]string) []string {
	if _, ok := user[store.MTimeKey]; ok {
		names = append(names, store.MTimeKey)
	}
	first := len(names)
	for name := range user {
		if name != store.MTimeKey {
			names = append(names, name)
		}
	}
	slices.Sort(names[first:])
	return names
}

// contentHeaders holds the names of the standard content headers, in the order of contentFields.
var contentHeaders = [...]string{"Content-Type", "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Expires"}

// contentFields returns the fields of m that hold the standard content headers.
func contentFields(m *store.Metadata) [len(contentHeaders)]*string {
	return [...]*string{&m.ContentType, &m.CacheControl, &m.ContentDisposition, &m.ContentEncoding, &m.ContentLanguage, &m.Expires}
}
