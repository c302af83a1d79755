package oss

import (
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// locateRegion implements store.RegionLocator. An internal endpoint serves only its own region, so
// buckets in other regions are reached through their public endpoints.
func locateRegion(l store.Location, listed string) (endpoint, region string, ok bool) {
	o, err := parseOptions(l)
	region = strings.TrimPrefix(listed, "oss-")
	if err != nil || region == o.region {
		return "", "", false
	}
	// An acceleration endpoint or a gateway is kept, and traffic must not leave a private link unasked.
	if host := o.endpoint.Hostname(); regionOf(host) == "" || privateLink.MatchString(host) {
		endpoint = l.Options.Get("endpoint")
	}
	return endpoint, region, true
}
