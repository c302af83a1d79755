package cos

import "github.com/bucketbrigade/brigade/transfer/store"

// locateRegion implements store.RegionLocator. Signatures do not depend on the region, so only a
// regional endpoint is replaced, with the public one of the bucket's region.
func locateRegion(l store.Location, listed string) (endpoint, region string, ok bool) {
	o, err := parseOptions(l)
	if err != nil {
		return "", "", false
	}
	_, _, own, vendors := vendorHost(o.endpoint.Hostname())
	return "", listed, vendors && own != accelerated && own != listed
}
