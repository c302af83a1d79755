package wire

import (
	"encoding/base64"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// MetaRules describes which metadata a store supports and how it is encoded in headers.
type MetaRules struct {
	Prefix string // the canonical prefix of user metadata headers, such as "X-Amz-Meta-"
	Most   int    // the maximum total bytes of user metadata names and values
	Store  string // the store's name in messages
	// Name returns why a user metadata name is invalid, or "" if it is valid. Nil allows every
	// valid header name.
	Name func(name string) string
	// Value returns why a user metadata value is invalid, or "" if it is valid. Nil allows every
	// value.
	Value func(value string) string
	// Drops lists the canonical names of the content headers that the store does not preserve.
	Drops []string
	// Classes lists the storage classes that a write can request.
	Classes store.StorageClasses
	// MostTags is the maximum number of tags per object. 0 means that tags are not supported.
	MostTags int
	// Tag returns why a tag is invalid, or "" if it is valid. Nil allows every tag.
	Tag func(name, value string) string
	// Access and Encryption list the ACLs and kinds of encryption that a write can request.
	Access     []store.Access
	Encryption []store.Encryption
	// Redirects is set if a write can give an object a website redirect.
	Redirects bool
}

// Set adds the content headers and user metadata in m to a write request. An error means that m is
// invalid for this store.
func (r MetaRules) Set(h http.Header, m *store.Metadata) error {
	for i, value := range contentFields(m) {
		if *value == "" {
			continue
		}
		if !isHeaderValue(*value) {
			return fmt.Errorf("%s contains characters that are not allowed in an HTTP header", contentHeaders[i])
		}
		h[contentHeaders[i]] = []string{*value}
	}
	size := 0
	for name, value := range m.User {
		if !isHeaderName(name) {
			return fmt.Errorf("user metadata name %q is not a valid HTTP header name", Truncate(name, 100))
		}
		value = encodeValue(value)
		size += len(name) + len(value)
		h[http.CanonicalHeaderKey(r.Prefix+name)] = []string{value}
	}
	if size > r.Most {
		return fmt.Errorf("the user metadata is %d bytes; the %s limit is %d", size, r.Store, r.Most)
	}
	return nil
}

// Get returns the content headers and user metadata from the response headers.
func (r MetaRules) Get(h http.Header) *store.Metadata {
	m := StoredHeaders(h, r.Store)
	for name, values := range h {
		if len(name) <= len(r.Prefix) || !strings.EqualFold(name[:len(r.Prefix)], r.Prefix) {
			continue
		}
		short, value := strings.ToLower(name[len(r.Prefix):]), strings.Join(values, ",")
		if m.User == nil {
			m.User = make(map[string]string)
		}
		m.User[short] = decodeValue(value)
	}
	return m
}

// encodeValue returns v as an RFC 2047 encoded word if it would not survive in a header unchanged,
// or if it already looks like an encoded word.
func encodeValue(v string) string {
	if v == strings.TrimSpace(v) && !strings.Contains(v, "=?") && !strings.Contains(v, "  ") && isPrintable(v) {
		return v
	}
	// Use a single word regardless of length, because decoders disagree about the space between
	// words.
	return "=?UTF-8?B?" + base64.StdEncoding.EncodeToString([]byte(v)) + "?="
}

// decodeValue decodes a value that encodeValue or S3 encoded. It returns any other value unchanged.
func decodeValue(v string) string {
	if !strings.Contains(v, "=?") {
		return v
	}
	if body, ok := strings.CutPrefix(v, "=?UTF-8?B?"); ok {
		if raw, err := base64.StdEncoding.DecodeString(strings.TrimSuffix(body, "?=")); err == nil {
			return string(raw)
		}
	}
	if text, err := new(mime.WordDecoder).DecodeHeader(v); err == nil {
		return text
	}
	return v
}

func isPrintable(v string) bool {
	for i := range len(v) {
		if v[i] < 0x20 || v[i] > 0x7e {
			return false
		}
	}
	return true
}

// isHeaderValue reports whether v is a valid HTTP header value, which may contain no control
// characters except tab.
func isHeaderValue(v string) bool {
	for i := range len(v) {
		if c := v[i]; c < 0x20 && c != '\t' || c == 0x7f {
			return false
		}
	}
	return true
}

// isHeaderName reports whether name is a valid token according to RFC 9110, section 5.6.2.
func isHeaderName(name string) bool {
	for i := range len(name) {
		c := name[i]
		if c <= 0x20 || c >= 0x7f || strings.IndexByte(`"(),/:;<=>?@[\]{}`, c) >= 0 {
			return false
		}
	}
	return name != ""
}

// ReplacesMeta reports whether a server-side copy must replace the source's content headers and
// user metadata, because opts.Meta differs from the source's metadata. Nil metadata counts as
// empty.
func ReplacesMeta(have *store.Metadata, opts store.PutOptions) bool {
	if have == nil {
		return !equalMeta(&store.Metadata{}, &opts.Meta)
	}
	return !equalMeta(have, &opts.Meta)
}

func equalMeta(a, b *store.Metadata) bool {
	return a.ContentType == b.ContentType && a.CacheControl == b.CacheControl && a.ContentDisposition == b.ContentDisposition &&
		a.ContentEncoding == b.ContentEncoding && a.ContentLanguage == b.ContentLanguage && a.Expires == b.Expires &&
		maps.Equal(a.User, b.User)
}

// PlainNames returns a MetaRules.Name function that allows only letters, digits and hyphens.
func PlainNames(vendor string) func(name string) string {
	return func(name string) string {
		for _, c := range name {
			if c != '-' && (c < '0' || c > '9') && (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') {
				return "metadata names in " + vendor + " may contain only letters, digits and hyphens"
			}
		}
		return ""
	}
}
