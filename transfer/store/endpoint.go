package store

import (
	"net/url"
	"slices"
	"strings"
)

// Endpoint is what metrics and limits call the server of a location: its scheme with the host of the endpoint, where the URL names one, else
// with the bucket. Neither path nor options are in it.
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
	namespace := r[a.Scheme].Namespace
	if namespace == nil {
		namespace = func(l Location) string { _, origin := canonicalEndpoint(l); return origin }
	}
	return a.Scheme == b.Scheme && a.Bucket == b.Bucket && namespace(a) == namespace(b)
}

// GlobalNamespace returns the Provider.Namespace of a vendor whose bucket names are unique across all of its endpoints. These are the
// default endpoint and the hosts that end in one of the suffixes.
func GlobalNamespace(suffixes ...string) func(Location) string {
	return func(l Location) string {
		host, origin := canonicalEndpoint(l)
		if host == "" || slices.ContainsFunc(suffixes, func(suffix string) bool { return strings.HasSuffix(host, suffix) }) {
			return l.Scheme
		}
		return origin
	}
}

// canonicalEndpoint gives the endpoint of a location one spelling: the host in lower case, and no default port.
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
