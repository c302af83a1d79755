package store

import (
	"net/url"
	"slices"
	"strings"
)

// Endpoint returns the name that metrics and rate limits use for a location's server. It consists
// of the scheme and the endpoint's host, or the scheme and the bucket if the URL has no endpoint.
// It never includes the path or options.
func (l Location) Endpoint() string {
	if given := l.Options.Get("endpoint"); given != "" {
		for _, text := range []string{given, "//" + given} {
			if u, err := url.Parse(text); err == nil && u.Host != "" {
				return l.Scheme + "://" + u.Host
			}
		}
	}
	if l.Bucket == "" {
		return l.Scheme
	}
	return l.Scheme + "://" + l.Bucket
}

// SameBucket reports whether two locations name the same bucket, however their endpoints are spelled.
func (r Registry) SameBucket(a, b Location) bool {
	return a.Scheme == b.Scheme && a.Bucket == b.Bucket && r.Namespace(a) == r.Namespace(b)
}

// Namespace returns the scope in which a location's bucket name is unique, among those of its scheme.
func (r Registry) Namespace(l Location) string {
	if namespace := r[l.Scheme].Namespace; namespace != nil {
		return namespace(l)
	}
	_, origin := canonicalEndpoint(l)
	return origin
}

// GlobalNamespace returns a Provider.Namespace for a vendor whose bucket names are unique across
// all of its endpoints. The vendor's endpoints are the default one and any host that ends in one of
// the suffixes.
func GlobalNamespace(suffixes ...string) func(Location) string {
	return func(l Location) string {
		host, origin := canonicalEndpoint(l)
		if host == "" || slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(host, suffix) }) {
			return l.Scheme
		}
		return origin
	}
}

// canonicalEndpoint normalizes a location's endpoint by converting the host to lower case and
// removing a default port.
func canonicalEndpoint(l Location) (host, origin string) {
	text := l.Options.Get(optionEndpoint)
	if text != "" && !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil {
		return text, text
	}
	host, port := strings.ToLower(u.Hostname()), u.Port()
	if host == "localhost" {
		host = "127.0.0.1"
	}
	if u.Scheme == "http" && port == "80" || u.Scheme == "https" && port == "443" {
		port = ""
	}
	return host, u.Scheme + "://" + host + ":" + port
}
