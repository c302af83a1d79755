package cos

import (
	"fmt"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// options are the query options of a location.
type options struct {
	writes    store.WriteOptions
	listOrder wire.ListOrder
	endpoint  *url.URL
	region    string // "" if neither the endpoint nor an option specifies it
	pathStyle bool   // the bucket name goes in the URL path; used for IP addresses and localhost
	bound     bool   // the endpoint is a custom domain bound to the bucket
	manyZones bool   // the bucket is multi-AZ, and so has different storage classes
}

// Options returns the query options that this provider's URLs support.
func Options() store.Options {
	return writeDialect().AddOptions(store.Options{
		"endpoint": store.AffectsHost, "region": store.AffectsDefaultHost, "bound_domain": store.AffectsHost,
		"multi_az": store.Harmless, wire.OptionListOrder: store.Harmless,
	})
}

// Validate checks a location for unknown options and invalid names. It does no I/O.
func Validate(l store.Location) error {
	_, err := parseOptions(l)
	return err
}

// Patterns for bucket and region names (https://www.tencentcloud.com/document/product/436/13312,
// https://www.tencentcloud.com/document/product/436/6224). An APPID has at least 8 digits.
var (
	bucketName = lazyre.New(`^[a-z0-9]([a-z0-9-]{0,48}[a-z0-9])?-[0-9]{8,12}$`)
	nameAlone  = lazyre.New(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
	regionName = lazyre.New(`^[a-z]+(-[a-z0-9]+)+$`)
)

// accelerated replaces the region name in the global acceleration endpoint.
const accelerated = "accelerate"

// oldRegions maps the region names used before 2018, which old job files may still contain, to the
// current names.
var oldRegions = map[string]string{
	"gz": "ap-guangzhou", "sh": "ap-shanghai", "tj": "ap-beijing-1", "bj": "ap-beijing", "cd": "ap-chengdu", "hk": "ap-hongkong",
	"cn-south": "ap-guangzhou", "cn-east": "ap-shanghai", "cn-north": "ap-beijing-1", "cn-southwest": "ap-chengdu", "sg": "ap-singapore",
}

func parseOptions(l store.Location) (options, error) {
	order, err := wire.CheckOptions(l, Options())
	if err != nil {
		return options{}, err
	}
	if err := checkBucket(l); err != nil {
		return options{}, err
	}
	if l.Path != "" && (l.Path[0] == '/' || l.Path[0] == '\\') {
		return options{}, fmt.Errorf("%s: COS keys cannot start with %q", l.Plain(), l.Path[:1])
	}
	o := options{listOrder: order}
	if o.writes, err = writeDialect().Parse(l); err != nil {
		return options{}, err
	}
	if err := o.parseRegion(l.Options.Get("region")); err != nil {
		return options{}, err
	}
	if err := o.parseEndpoint(l.Options.Get("endpoint")); err != nil {
		return options{}, err
	}
	for name, into := range map[string]*bool{"bound_domain": &o.bound, "multi_az": &o.manyZones} {
		if err := wire.ParseBool(l, name, into); err != nil {
			return options{}, err
		}
	}
	o.pathStyle = !o.bound && wire.IsLocal(o.endpoint.Hostname())
	return o, o.checkDomain(l.Bucket)
}

// checkBucket checks that the bucket name has the form NAME-APPID.
func checkBucket(l store.Location) error {
	name, _, region, isHost := vendorHost(l.Bucket)
	switch {
	case isHost && bucketName.MatchString(name):
		return fmt.Errorf("bucket %q is a host name; use cos://%s/%s?region=%s", l.Bucket, name, l.Path, region)
	case l.Bucket == "":
		return l.Missing("bucket")
	case bucketName.MatchString(l.Bucket):
		return nil
	case nameAlone.MatchString(l.Bucket):
		return fmt.Errorf("bucket name %q is missing its APPID; use the full name shown in the console, such as cos://%s-1250000000/", l.Bucket, l.Bucket)
	}
	return fmt.Errorf("invalid bucket name %q: use lowercase letters, digits and hyphens, followed by a hyphen and "+
		"the APPID, such as photos-1250000000", l.Bucket)
}

func (o *options) parseRegion(region string) error {
	region = strings.TrimPrefix(region, "cos.") // some tools print the region with this prefix
	if known := oldRegions[region]; known != "" {
		return store.Invalidf(store.FieldRegion, "region %q has been renamed; use region=%s", region, known)
	}
	if region != "" && region != accelerated && !regionName.MatchString(region) {
		return store.Invalidf(store.FieldRegion, "invalid region %q: expected a name such as ap-guangzhou", region)
	}
	o.region = region
	return nil
}

// parseEndpoint parses the endpoint option or, if it is empty, derives the endpoint from the
// region.
func (o *options) parseEndpoint(text string) error {
	if text == "" {
		if o.region == "" {
			return store.Invalidf(store.FieldRegion, "a region or endpoint is required, such as region=ap-guangzhou or endpoint=cos.ap-guangzhou.myqcloud.com")
		}
		text = "cos." + o.region + vendorDomain
	}
	u, err := wire.ParseHost("endpoint", text, "https://cos.ap-guangzhou.myqcloud.com")
	if err != nil {
		return err
	}
	o.endpoint = u
	return nil
}

// Suffixes of Tencent's endpoints. The second has separate host names for the internal network
// (https://www.tencentcloud.com/document/product/436/6224).
const (
	vendorDomain = ".myqcloud.com"
	newDomain    = ".tencentcos.cn"
)

// vendorHost splits a Tencent endpoint of the form [BUCKET.]SERVICE.REGION.myqcloud.com, where
// SERVICE is normally cos or cos-internal. ok is false if the host is not in one of Tencent's
// domains.
func vendorHost(host string) (bucket, service, region string, ok bool) {
	inside, ok := strings.CutSuffix(host, vendorDomain)
	if !ok {
		inside, ok = strings.CutSuffix(host, newDomain)
	}
	if !ok {
		return "", "", "", false
	}
	labels := strings.Split(inside, ".")
	n := len(labels)
	if n < 2 {
		return "", "", "", true
	}
	return strings.Join(labels[:n-2], "."), labels[n-2], labels[n-1], true
}

// isStorageHost reports whether host is an endpoint of COS, unlike the CDN domain
// BUCKET.file.myqcloud.com. A bucket's name ends in digits, so it cannot pass for a service.
func isStorageHost(host string) bool {
	_, service, _, _ := vendorHost(host)
	return host == serviceHost || service == "cos" || strings.HasPrefix(service, "cos-") && !strings.ContainsAny(service, "0123456789")
}

// checkDomain rejects invalid Tencent endpoints, and takes the region from valid ones.
func (o *options) checkDomain(bucket string) error {
	host := o.endpoint.Hostname()
	inside, service, region, ok := vendorHost(host)
	if !ok {
		return nil
	}
	name := strings.TrimPrefix(host, inside+".")
	switch {
	case o.bound:
		return store.Invalidf(store.FieldEndpoint, "endpoint %q is a default COS domain, not a custom domain; remove bound_domain", host)
	case service != "cos" && service != "cos-internal":
		return store.Invalidf(store.FieldEndpoint, "endpoint %q is not an object storage endpoint; use one such as "+
			"endpoint=cos.ap-guangzhou.myqcloud.com, or set only the region", host)
	case inside == bucket:
		return store.Invalidf(store.FieldEndpoint, "endpoint %q includes the bucket name; use endpoint=%s", host, name)
	case inside != "":
		return store.Invalidf(store.FieldEndpoint, "endpoint %q includes the bucket name %q; use endpoint=%s and put the bucket in the URL, as in cos://%s/", host, inside, name, bucket)
	case region != accelerated && !regionName.MatchString(region):
		return store.Invalidf(store.FieldEndpoint, "endpoint %q has invalid region %q: expected a name such as ap-guangzhou", host, region)
	case region == accelerated && o.region == accelerated:
		o.region = "" // the real region is unknown
	case region == accelerated: // keep the region from the option
	case o.region != "" && o.region != region:
		return store.Invalidf(store.FieldEndpoint, "endpoint %q does not match region %q; remove one of them", host, o.region)
	default:
		o.region = region
	}
	return nil
}
