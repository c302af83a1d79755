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

// regionID returns the ID of the region that has the given name in a host. The two differ in the
// Finance Cloud (https://help.aliyun.com/zh/oss/regions-and-endpoints).
func regionID(inHost string) string {
	switch inHost {
	case "cn-hzfinance", "cn-hzjbp", "cn-hzjbp-a", "cn-hzjbp-b":
		return "cn-hangzhou-finance"
	case "cn-szfinance", "cn-shenzhen-finance":
		return "cn-shenzhen-finance-1"
	case "cn-shanghai-finance":
		return "cn-shanghai-finance-1"
	}
	return strings.TrimSuffix(inHost, "-pub")
}
