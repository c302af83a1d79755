package s3

import (
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// amazonRegionName matches exactly the name of an AWS region.
var amazonRegionName = lazyre.New(`^` + amazonRegion + `$`)

// locateRegion implements store.RegionLocator for Amazon and the dialects. It leaves other servers
// alone, because the locations that they list need not be signing regions.
func locateRegion(l store.Location, listed string) (endpoint, region string, ok bool) {
	o, err := parseOptions(l)
	if err != nil {
		return "", "", false
	}
	if d := o.dialect; d != nil {
		own, wanted := d.regionOf(o.endpoint), d.regionOf(d.endpointOf(listed))
		return d.endpointOf(listed), "", own != "" && own != wanted
	}
	endpoint, ok = amazonEndpointIn(o.endpoint, listed)
	if _, own := vendorOf(o.endpoint); !ok || own == listed {
		return "", "", false
	}
	return endpoint, listed, true
}

// amazonEndpointIn returns the counterpart of one of Amazon's endpoints in a region. The empty
// endpoint, which the SDK resolves, is its own counterpart. ok is false if there is none.
func amazonEndpointIn(endpoint, region string) (counterpart string, ok bool) {
	if !amazonRegionName.MatchString(region) {
		return "", false
	}
	v, own := vendorOf(endpoint)
	switch host := hostOf(endpoint); {
	case endpoint == "", own == region:
		return endpoint, true
	case v == nil || v.name != "Amazon S3":
		return "", false
	case strings.Contains(host, ".vpce."): // Traffic must not leave a private endpoint unasked.
		return "", false
	case own == "": // An acceleration endpoint serves all regions.
		return endpoint, true
	case strings.Contains(host, "."+own+"."):
		return strings.Replace(strings.ToLower(endpoint), "."+own+".", "."+region+".", 1), true
	}
	// The global endpoint and the legacy form s3-REGION do not exist for every region.
	return AmazonEndpoint(region), true
}
