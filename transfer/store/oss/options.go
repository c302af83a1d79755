package oss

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
	endpoint  *url.URL
	region    string // may be "" only with signature V1
	profile   string // the Alibaba Cloud profile; "" for the machine's default credentials
	v1        bool   // use signature V1 instead of V4
	pathStyle bool   // the bucket name goes in the URL path
	bound     bool   // the endpoint is a custom domain bound to the bucket
	follow    bool   // copy the targets of symbolic links
	listOrder wire.ListOrder
	// signingRegion is the ID of region, which differs from the name in some hosts.
	signingRegion string
	// forbidOverwrite makes the creation of an object conditional, which OSS limits to a lower rate.
	forbidOverwrite bool
}

// Options returns the query options that this provider's URLs support.
func Options() store.Options {
	return writeDialect().AddOptions(store.Options{
		"endpoint": store.AffectsHost, "region": store.AffectsDefaultHost, "path_style": store.AffectsHost, "bound_domain": store.AffectsHost,
		"profile":   store.AffectsHost,
		"signature": store.Harmless, "links": store.Harmless, "forbid_overwrite": store.Harmless, wire.OptionListOrder: store.Harmless,
	})
}

// Validate checks a location for unknown options and invalid names. It does no I/O.
func Validate(l store.Location) error {
	_, err := parseOptions(l)
	return err
}

// bucketName matches valid bucket names
// (https://www.alibabacloud.com/help/en/oss/user-guide/bucket-naming-conventions).
var bucketName = lazyre.New(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)

func parseOptions(l store.Location) (options, error) {
	if err := Options().Check(l); err != nil {
		return options{}, err
	}
	if l.Bucket == "" {
		return options{}, l.Missing("bucket")
	}
	if !bucketName.MatchString(l.Bucket) {
		return options{}, fmt.Errorf("invalid bucket name %q: use 3 to 63 lowercase letters, digits and hyphens, "+
			"starting and ending with a letter or digit", l.Bucket)
	}
	if l.Path != "" && (l.Path[0] == '/' || l.Path[0] == '\\') {
		return options{}, fmt.Errorf("%s: OSS keys cannot start with %q", l.Plain(), l.Path[:1])
	}
	o := options{forbidOverwrite: true, profile: l.Options.Get("profile")}
	if err := o.parseEndpoint(l.Options.Get("endpoint"), l.Options.Get("region")); err != nil {
		return options{}, err
	}
	if err := o.parseChoices(l); err != nil {
		return options{}, err
	}
	if o.region == "" && !o.v1 {
		return options{}, store.Invalidf(store.FieldRegion, "cannot determine the region from endpoint %q; set the bucket's region, such as "+
			"region=cn-hangzhou, or set signature=v1", o.endpoint.Host)
	}
	return o, checkDomain(o, l.Bucket)
}

// parseEndpoint parses the endpoint and region options. If one is missing, it is derived from the
// other.
func (o *options) parseEndpoint(text, region string) error {
	region = strings.TrimPrefix(region, "oss-") // the console shows regions with this prefix
	if strings.ContainsAny(region, " /:.") {
		return store.Invalidf(store.FieldRegion, "invalid region %q: expected a name such as cn-hangzhou", region)
	}
	bothGiven := text != "" && region != ""
	if text == "" {
		if region == "" {
			return store.Invalidf(store.FieldRegion, "a region or endpoint is required, such as region=cn-hangzhou or endpoint=oss-cn-hangzhou.aliyuncs.com")
		}
		text = "oss-" + region + ".aliyuncs.com"
	}
	u, err := wire.ParseHost("endpoint", text, "https://oss-cn-hangzhou.aliyuncs.com")
	if err != nil {
		return err
	}
	o.endpoint = u
	if o.region = region; region == "" {
		o.region = regionOf(o.endpoint.Hostname())
	}
	o.signingRegion = o.region
	if !bothGiven {
		o.signingRegion = regionID(o.region)
	}
	o.pathStyle = wire.IsLocal(o.endpoint.Hostname()) || privateLink.MatchString(o.endpoint.Hostname())
	return nil
}

func (o *options) parseChoices(l store.Location) (err error) {
	if o.writes, err = writeDialect().Parse(l); err != nil {
		return err
	}
	if o.listOrder, err = wire.ParseListOrder(l); err != nil {
		return err
	}
	switch text := l.Options.Get("signature"); text {
	case "", "v4":
	case "v1":
		o.v1 = true
	default:
		return fmt.Errorf("invalid signature %q: expected v1 or v4", text)
	}
	switch text := l.Options.Get("links"); text {
	case "", "skip":
	case "follow":
		o.follow = true
	default:
		return fmt.Errorf("invalid links %q: expected skip or follow", text)
	}
	for name, into := range map[string]*bool{"path_style": &o.pathStyle, "bound_domain": &o.bound, "forbid_overwrite": &o.forbidOverwrite} {
		if err := wire.ParseBool(l, name, into); err != nil {
			return err
		}
	}
	if o.bound && l.Options.Get("path_style") == "" {
		o.pathStyle = false // the default of a local endpoint
	}
	if o.bound && o.pathStyle {
		return fmt.Errorf("bound_domain and path_style cannot be used together")
	}
	return nil
}

// vendorDomain is the suffix of Alibaba Cloud's endpoints.
const vendorDomain = ".aliyuncs.com"

// storageHost matches the endpoints of OSS, with or without a bucket name. The label before the
// domain names the service, as in oss-REGION, REGION.oss and vpc100-oss-REGION
// (https://www.alibabacloud.com/help/en/oss/user-guide/oss-domain-names). We believe that PrivateLink
// endpoints have the form ID.oss.REGION.privatelink.
var storageHost = lazyre.New(`(^|\.)((vpc[0-9]+-)?oss(-[a-z0-9-]+)?|oss\.[a-z0-9-]+\.privatelink)\.aliyuncs\.com$`)

// privateLink matches a PrivateLink endpoint and its region. We believe that it has no subdomains for
// buckets.
var privateLink = lazyre.New(`^[a-z0-9-]+\.oss\.([a-z0-9-]+)\.privatelink\.aliyuncs\.com$`)

// checkDomain rejects an endpoint that includes a bucket name, which is common in the
// configurations of older tools.
func checkDomain(o options, bucket string) error {
	host := o.endpoint.Hostname()
	inside, isVendors := strings.CutSuffix(host, vendorDomain)
	if !isVendors || privateLink.MatchString(host) {
		return nil
	}
	first, rest, more := strings.Cut(inside, ".")
	if !more || rest == "oss" || strings.HasPrefix(first, "oss-") {
		return nil
	}
	if first == bucket {
		return store.Invalidf(store.FieldEndpoint, "endpoint %q includes the bucket name; use endpoint=%s%s", host, rest, vendorDomain)
	}
	return store.Invalidf(store.FieldEndpoint,
		"endpoint %q includes the bucket name %q; use endpoint=%s%s and put the bucket in the URL, as in oss://%s/", host, first, rest, vendorDomain, bucket)
}

// regionOf extracts the region from an endpoint of the form oss-REGION.aliyuncs.com,
// oss-REGION-internal.aliyuncs.com or REGION.oss.aliyuncs.com
// (https://www.alibabacloud.com/help/en/oss/user-guide/regions-and-endpoints). It also knows
// PrivateLink endpoints, and returns "" for any other host.
func regionOf(host string) string {
	if m := privateLink.FindStringSubmatch(host); m != nil {
		return m[1]
	}
	name, ok := strings.CutSuffix(host, vendorDomain)
	if !ok {
		return ""
	}
	if region, ok := strings.CutSuffix(name, ".oss"); ok {
		return region
	}
	if i := strings.LastIndexByte(name, '.'); i >= 0 {
		name = name[i+1:] // drop a bucket name; checkDomain rejects it with a clearer error
	}
	region, ok := strings.CutPrefix(name, "oss-")
	if !ok || strings.HasPrefix(region, "accelerate") {
		return ""
	}
	return strings.TrimSuffix(region, "-internal")
}
