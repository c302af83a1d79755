package s3

import (
	"regexp"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// amazonRegionName matches exactly the name of an AWS region.
var amazonRegionName = regexp.MustCompile(`^` + amazonRegion + `$`)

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
	if o.endpoint == "" {
		return "", listed, amazonRegionName.MatchString(listed)
	}
	v, own := vendorOf(o.endpoint)
	switch host := hostOf(o.endpoint); {
	case v == nil || v.name != "Amazon S3" || own == listed || !amazonRegionName.MatchString(listed):
		return "", "", false
	case strings.Contains(host, ".vpce."): // Traffic must not leave a private endpoint unasked.
		return "", "", false
	case own == "": // An acceleration endpoint serves all regions.
		return o.endpoint, listed, true
	case strings.Contains(host, "."+own+"."):
		return strings.Replace(strings.ToLower(o.endpoint), "."+own+".", "."+listed+".", 1), listed, true
	}
	// The global endpoint and the legacy form s3-REGION do not exist for every region.
	return "https://s3." + listed + ".amazonaws.com", listed, true
}
