package xattr

import (
	"encoding/base64"
	"errors"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// maxEncoded is the maximum length of the metadata value, in bytes.
const maxEncoded = 16 << 10

var errInvalid = errors.New("the value is not a valid list of extended attributes")

// Encode returns the value of store.XattrsKey for attrs. It has the form NAME=VALUE&NAME=VALUE,
// sorted by name. Names are escaped as in a URL query, and values are in unpadded URL-safe base64.
func Encode(attrs store.Xattrs) string {
	pairs := make([]string, 0, len(attrs))
	for _, name := range slices.Sorted(maps.Keys(attrs)) {
		pairs = append(pairs, url.QueryEscape(name)+"="+base64.RawURLEncoding.EncodeToString([]byte(attrs[name])))
	}
	return strings.Join(pairs, "&")
}

// Decode is the inverse of Encode.
func Decode(text string) (store.Xattrs, error) {
	pairs, err := url.ParseQuery(text)
	if err != nil || len(text) > maxEncoded {
		return nil, errInvalid
	}
	attrs := make(store.Xattrs, len(pairs))
	for name, values := range pairs {
		value, err := base64.RawURLEncoding.DecodeString(values[0])
		if err != nil || len(values) > 1 || name == "" || strings.Contains(name, "\x00") {
			return nil, errInvalid
		}
		attrs[name] = string(value)
	}
	return attrs, nil
}

// fromMetadata returns the portable attributes that m records, and reports the rest as lost. m may
// be nil.
func fromMetadata(m *store.Metadata) (store.Xattrs, []store.Loss) {
	if m == nil {
		return nil, nil
	}
	attrs, err := Decode(m.User[store.XattrsKey])
	if err != nil {
		return nil, []store.Loss{{What: "metadata", Name: store.XattrsKey, Reason: err.Error()}}
	}
	return portable(attrs, "privileged attributes are never set from an object's metadata")
}

// portable returns the portable attributes, and a loss with the given reason for each of the others.
func portable(attrs store.Xattrs, reason string) (kept store.Xattrs, lost []store.Loss) {
	kept = store.Xattrs{}
	for _, name := range slices.Sorted(maps.Keys(attrs)) {
		switch {
		case isPortable(name):
			kept[name] = attrs[name]
		case name == NFS4ACL:
			lost = append(lost, loss(name, "an NFSv4 ACL is copied only between NFSv4 mounts"))
		default:
			lost = append(lost, loss(name, reason))
		}
	}
	return kept, lost
}

// fit returns the attributes that dst can store in addition to the other metadata in m, and reports
// the rest as lost. Attributes never displace other metadata.
func fit(dst store.Destination, m store.Metadata, attrs store.Xattrs) (store.Xattrs, []store.Loss) {
	attrs, lost := portable(attrs, "privileged attributes are not stored in an object's metadata")
	kept := store.Xattrs{}
	adapter, limited := dst.(store.MetadataAdapter)
	losses := func(attrs store.Xattrs) int {
		if !limited {
			return 0
		}
		_, lost := adapter.Fit(withAttrs(m, attrs))
		return len(lost)
	}
	before := losses(nil)
	for _, name := range byPriority(attrs) {
		kept[name] = attrs[name]
		if len(Encode(kept)) > maxEncoded || losses(kept) > before {
			delete(kept, name)
			lost = append(lost, loss(name, "it does not fit in the destination's user metadata"))
		}
	}
	return kept, lost
}

// withAttrs returns m with store.XattrsKey set to attrs, or without that key if there are none. It
// copies the map, because the original is shared.
func withAttrs(m store.Metadata, attrs store.Xattrs) store.Metadata {
	user := make(map[string]string, len(m.User)+1)
	maps.Copy(user, m.User)
	delete(user, store.XattrsKey)
	if len(attrs) > 0 {
		user[store.XattrsKey] = Encode(attrs)
	}
	m.User = user
	return m
}
