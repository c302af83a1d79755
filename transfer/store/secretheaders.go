package store

import (
	"net/url"
	"strings"
)

// SecretHeaderOption is the prefix of the urllist options that name a secret header. A stored location has
// the value Hidden for them, and Credentials.Headers has the real one. The colon is invalid in a header's
// name, so a release that would send the header to every host rejects the option.
const SecretHeaderOption = HeaderOption + "secret:"

// SecretHeaders holds the values of a URL list's secret headers. It is a string so that Credentials can be
// compared. The zero value has none.
type SecretHeaders string

// NewSecretHeaders encodes the values of headers, which are keyed by their canonical names.
func NewSecretHeaders(values map[string]string) SecretHeaders {
	query := url.Values{}
	for name, value := range values {
		query.Set(name, value)
	}
	return SecretHeaders(query.Encode())
}

// Values is the inverse of NewSecretHeaders.
func (h SecretHeaders) Values() map[string]string {
	query, _ := url.ParseQuery(string(h)) // NewSecretHeaders has encoded it.
	values := make(map[string]string, len(query))
	for name := range query {
		values[name] = query.Get(name)
	}
	return values
}

// SecretParts returns the value of a secret header, and the parts of it that a server might echo
// separately: a token without its scheme, and the value of each cookie.
func SecretParts(value string) []string {
	parts := []string{value}
	if _, token, ok := strings.Cut(value, " "); ok {
		parts = append(parts, token)
	}
	for cookie := range strings.SplitSeq(value, ";") {
		if _, secret, ok := strings.Cut(cookie, "="); ok {
			parts = append(parts, secret)
		}
	}
	return parts
}
