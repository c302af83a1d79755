package bos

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
	pathStyle bool // the bucket name goes in the URL path
	bound     bool // the endpoint is a custom domain bound to the bucket
	multiAZ   bool // the bucket is multi-AZ, and so has different storage classes
}

// vendorDomain is the suffix of Baidu's endpoints (https://cloud.baidu.com/doc/BOS/s/akrqd2wcx).
const vendorDomain = ".bcebos.com"

// Patterns for valid names. Baidu's SDK applies the same rule to bucket names.
var (
	bucketName = lazyre.New(`^[a-z0-9][a-z0-9-]{1,61}[a-z0-9]$`)
	regionName = lazyre.New(`^[a-z0-9]+(-[a-z0-9]+)*$`)
)

// Options returns the query options that this provider's URLs support.
func Options() store.Options {
	return writeDialect().AddOptions(store.Options{
		"endpoint": store.AffectsHost, "region": store.AffectsDefaultHost, "path_style": store.AffectsHost, "bound_domain": store.AffectsHost,
		"multi_az": store.Harmless, wire.OptionListOrder: store.Harmless,
	})
}

// Validate checks a location for unknown options and invalid names. It does no I/O.
func Validate(l store.Location) error {
	_, err := parseOptions(l)
	return err
}

func parseOptions(l store.Location) (options, error) {
	order, err := wire.CheckOptions(l, Options())
	if err != nil {
		return options{}, err
	}
	if l.Bucket == "" {
		return options{}, l.Missing("bucket")
	}
	if !bucketName.MatchString(l.Bucket) {
		return options{}, fmt.Errorf("invalid bucket name %q: use 3 to 63 lowercase letters, digits and hyphens, "+
			"starting and ending with a letter or digit", l.Bucket)
	}
	if strings.HasPrefix(l.Path, "/") {
		return options{}, fmt.Errorf("%s: BOS keys cannot start with %q", l.Plain(), "/")
	}
	if hasDots(l.Path) {
		return options{}, fmt.Errorf("%s: BOS keys cannot contain the path segment \"..\"", l.Plain())
	}
	o := options{listOrder: order}
	if o.writes, err = writeDialect().Parse(l); err != nil {
		return options{}, err
	}
	if err := o.parseEndpoint(l.Options.Get("endpoint"), l.Options.Get("region")); err != nil {
		return options{}, err
	}
	if err := o.parseChoices(l); err != nil {
		return options{}, err
	}
	return o, o.checkDomain(l)
}

// parseEndpoint parses the endpoint option or, if it is empty, derives the endpoint from the
// region.
func (o *options) parseEndpoint(text, region string) error {
	if region != "" && !regionName.MatchString(region) {
		return store.Invalidf(store.FieldRegion, "invalid region %q: expected a name such as bj or gz", region)
	}
	if text == "" {
		if region == "" {
			return store.Invalidf(store.FieldRegion, "a region or endpoint is required, such as region=bj or endpoint=bj%s", vendorDomain)
		}
		text = region + vendorDomain
	}
	u, err := wire.ParseHost("endpoint", text, "https://bj"+vendorDomain)
	if err != nil {
		return err
	}
	o.endpoint = u
	o.pathStyle = wire.IsLocal(o.endpoint.Hostname())
	return nil
}

func (o *options) parseChoices(l store.Location) error {
	for name, into := range map[string]*bool{"path_style": &o.pathStyle, "bound_domain": &o.bound, "multi_az": &o.multiAZ} {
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

// checkDomain rejects an endpoint that includes a bucket name, belongs to the S3-compatible API, or
// contradicts the region.
func (o *options) checkDomain(l store.Location) error {
	host, bucket := o.endpoint.Hostname(), l.Bucket
	inside, isVendors := strings.CutSuffix(host, vendorDomain)
	if !isVendors || o.bound {
		return nil
	}
	first, rest, more := strings.Cut(inside, ".")
	switch {
	case more && first == "s3":
		return store.Invalidf(store.FieldEndpoint, "endpoint %q is for the S3-compatible API; use endpoint=%s%s, or change the URL to s3://%s/", host, rest, vendorDomain, bucket)
	case more && first == bucket:
		return store.Invalidf(store.FieldEndpoint, "endpoint %q includes the bucket name; use endpoint=%s%s", host, rest, vendorDomain)
	case more:
		return store.Invalidf(store.FieldEndpoint,
			"endpoint %q includes the bucket name %q; use endpoint=%s%s and put the bucket in the URL, as in bos://%s/", host, first, rest, vendorDomain, bucket)
	}
	if region := l.Options.Get("region"); region != "" && region != inside {
		return store.Invalidf(store.FieldRegion, "region %q does not match endpoint %q; remove one of them", region, host)
	}
	return nil
}

// isStorageHost reports whether host has the form [BUCKET.]REGION.bcebos.com. BUCKET.cdn.bcebos.com
// is a CDN domain that the bucket's owner configures.
func isStorageHost(host string) bool {
	inside, ok := strings.CutSuffix(host, vendorDomain)
	return ok && !strings.Contains(inside[strings.LastIndexByte(inside, '.')+1:], "cdn")
}
