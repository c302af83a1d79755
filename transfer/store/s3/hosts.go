package s3

import (
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
)

// amazonRegion matches the name of an AWS region, such as eu-west-1 or us-gov-east-1.
const amazonRegion = `[a-z]{2,4}(?:-[a-z]+)+-[0-9]+`

// amazonDomain matches the domains of the public AWS partitions: the usual one, China and the European
// Sovereign Cloud.
const amazonDomain = `amazonaws\.(?:com|com\.cn|eu)`

// amazonHost matches the hosts of Amazon S3's API, with or without a leading bucket, access point or
// VPC endpoint name (https://docs.aws.amazon.com/general/latest/gr/s3.html). Other hosts under
// amazonaws.com, such as EC2 instances and load balancers, can belong to any AWS customer.
var amazonHost = lazyre.New(`^(?:[a-z0-9._-]+\.)?(?:` + strings.Join([]string{
	`s3(?:-accesspoint|-object-lambda|-outposts)?(?:-fips)?(?:\.dualstack)?\.` + amazonRegion,
	`s3(?:-fips)?-` + amazonRegion, // the legacy form
	`s3`, `s3-external-1`, `s3-accelerate(?:\.dualstack)?`, `accesspoint\.s3-global`,
	`s3(?:-fips)?\.` + amazonRegion + `\.vpce`,
}, "|") + `)\.` + amazonDomain + `$`)

// normalHost returns the host name of a URL in lower case and without a trailing dot.
func normalHost(u *url.URL) string { return strings.ToLower(strings.TrimSuffix(u.Hostname(), ".")) }

// isAWS reports whether an endpoint is Amazon S3. The empty endpoint is.
func isAWS(endpoint string) bool {
	u, err := url.Parse(endpoint)
	return err == nil && (u.Host == "" || amazonHost.MatchString(normalHost(u)))
}

// trustedHosts returns the hosts that may receive the machine's tokens, apart from those that the
// node allows. base is the bucket's URL, and endpoint is the job's endpoint option. Without that
// option, the host is AWS or was configured by the machine's owner.
func trustedHosts(base *url.URL, endpoint string) []string {
	if host := normalHost(base); endpoint == "" || amazonHost.MatchString(host) {
		return []string{host}
	}
	return nil
}

// regionAtEnd matches the region in one of Amazon's host names.
var regionAtEnd = lazyre.New(`(?:\.|s3-)(` + amazonRegion + `)\.` + amazonDomain + `$`)

// amazonRegionInHost returns the region in one of Amazon's host names, or "" if it has none.
func amazonRegionInHost(host string) string {
	if m := regionAtEnd.FindStringSubmatch(host); m != nil {
		return m[1]
	}
	return ""
}
