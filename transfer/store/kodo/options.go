package kodo

import (
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// options are the query options of a location.
type options struct {
	listOrder wire.ListOrder
	region    string // "" means that the region is looked up
	// hosts holds the base URLs of the services. If neither a region nor an endpoint is configured,
	// only the one for ofBuckets is set.
	hosts      hosts
	domain     *url.URL // the download domain; nil means the bucket's default
	public     bool     // downloads need no signature
	headByRead bool     // Stat sends HEAD to the download domain
}

// regions is the set of Kodo's region IDs
// (https://developer.qiniu.com/kodo/1671/region-endpoint-fq).
var regions = map[string]bool{
	"z0": true, "cn-east-2": true, "z1": true, "z2": true, "cn-northwest-1": true, "na0": true, "as0": true, "ap-southeast-2": true,
	"ap-southeast-3": true,
}

// Options returns the query options that this provider's URLs support.
func Options() store.Options {
	return store.Options{
		"endpoint": store.AffectsHost, "region": store.AffectsDefaultHost, "domain": store.AffectsHost,
		"private": store.Harmless, "meta": store.Harmless, wire.OptionListOrder: store.Harmless,
	}
}

// Validate checks a location for unknown options and invalid names. It does no I/O.
func Validate(l store.Location) error {
	_, err := parseOptions(l)
	return err
}

// bucketName matches valid bucket names (https://developer.qiniu.com/kodo/1312/upload). It also
// allows the capitals, underscores and dots that older buckets may have.
var bucketName = lazyre.New(`^[A-Za-z0-9][A-Za-z0-9._-]{1,61}[A-Za-z0-9]$`)

func parseOptions(l store.Location) (options, error) {
	order, err := wire.CheckOptions(l, Options())
	if err != nil {
		return options{}, err
	}
	if l.Bucket == "" {
		return options{}, l.Missing("bucket")
	}
	if !bucketName.MatchString(l.Bucket) {
		return options{}, fmt.Errorf("invalid bucket name %q: use 3 to 63 letters, digits, hyphens, underscores and "+
			"dots, starting and ending with a letter or digit", l.Bucket)
	}
	o := options{listOrder: order}
	if err := o.parseHosts(l); err != nil {
		return options{}, err
	}
	return o, o.parseChoices(l)
}

// parseHosts sets the service hosts from the region, or points them all at the endpoint.
func (o *options) parseHosts(l store.Location) error {
	o.region = l.Options.Get("region")
	endpoint := l.Options.Get("endpoint")
	switch {
	case endpoint != "":
		u, err := wire.ParseHost("endpoint", endpoint, "https://host")
		if err != nil {
			return err
		}
		if err := checkEndpoint(u.Hostname(), l.Bucket); err != nil {
			return err
		}
		o.hosts = hosts{u, u, u, u}
	case o.region == "":
		o.hosts[ofBuckets] = &url.URL{Scheme: "https", Host: hostOfBuckets}
	case !regions[o.region]:
		return store.Invalidf(store.FieldRegion, "unknown region %q: use one of %s, or set endpoint=https://host to send all requests to one host",
			o.region, strings.Join(slices.Sorted(maps.Keys(regions)), ", "))
	default:
		o.hosts = hosts{
			ofBuckets:  {Scheme: "https", Host: hostOfBuckets},
			ofUploads:  {Scheme: "https", Host: "up-" + o.region + ".qiniup.com"},
			ofObjects:  {Scheme: "https", Host: "rs-" + o.region + ".qiniuapi.com"},
			ofListings: {Scheme: "https", Host: "rsf-" + o.region + ".qiniuapi.com"},
		}
	}
	if text := l.Options.Get("domain"); text != "" {
		u, err := wire.ParseHost("domain", text, "https://host")
		if err != nil {
			return err
		}
		o.domain = u
	}
	return nil
}

// checkEndpoint rejects hosts that other tools take as their endpoint: Kodo's S3-compatible API,
// and download domains.
func checkEndpoint(host, bucket string) error {
	switch {
	case strings.HasSuffix(host, ".qiniucs.com"):
		return store.Invalidf(store.FieldEndpoint, "endpoint %q is for the S3-compatible API; use it with s3://%s/?endpoint=..., or use kodo:// with region=", host, bucket)
	case strings.HasPrefix(host, strings.ToLower(bucket)+"."), strings.HasSuffix(host, ".clouddn.com"), strings.HasSuffix(host, ".qiniudn.com"):
		return store.Invalidf(store.FieldEndpoint, "endpoint %q is a download domain of the bucket; use domain=%s, and set region= to the bucket's region", host, host)
	}
	return nil
}

func (o *options) parseChoices(l store.Location) error {
	private := true
	if err := wire.ParseBool(l, "private", &private); err != nil {
		return err
	}
	o.public = !private
	switch text := l.Options.Get("meta"); text {
	case "", "stat":
	case "head":
		o.headByRead = true
	default:
		return fmt.Errorf("invalid meta %q: expected stat or head", text)
	}
	return nil
}
