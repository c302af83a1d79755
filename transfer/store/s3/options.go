package s3

import (
	"errors"
	"fmt"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// options are the query options of a location.
type options struct {
	writes   store.WriteOptions
	endpoint string // a URL; "" means AWS or the endpoint in the environment
	region   string // "" means the region in the environment
	profile  string // a profile in the shared AWS configuration files
	// pathStyle is nil if the option is not set. The default is path-style requests, except for AWS
	// and the vendors listed in dialects.
	pathStyle *bool
	dialect   *dialect
	listOrder wire.ListOrder
	parts     partRules
	// anonymous disables request signing, for public data sets.
	anonymous bool
	// requesterPays is set if the requester agrees to pay for requests and data transfer
	// (https://docs.aws.amazon.com/AmazonS3/latest/userguide/ObjectsinRequesterPaysBuckets.html).
	requesterPays bool
}

// Validate checks a location for unknown options and invalid names. It does no I/O.
func Validate(l store.Location) error {
	_, err := parseOptions(l)
	return err
}

func parseOptions(l store.Location) (options, error) {
	if err := Options().Check(l); err != nil {
		return options{}, err
	}
	if l.Bucket == "" {
		return options{}, l.Missing("bucket")
	}
	if strings.HasSuffix(l.Bucket, "--x-s3") {
		return options{}, fmt.Errorf("%s: directory buckets are not supported, because their listings are not sorted", l.Plain())
	}
	if strings.HasPrefix(l.Bucket, "arn:") {
		return options{}, fmt.Errorf("%s: use the access point's alias instead of its ARN", l.Plain())
	}
	o := options{region: l.Options.Get("region"), profile: l.Options.Get("profile")}
	if strings.ContainsAny(o.region, " /\\:.?#@%") {
		return options{}, store.Invalidf(store.FieldRegion, "invalid region %q", o.region)
	}
	if l.Options.Get("path_style") != "" {
		o.pathStyle = new(bool)
		if err := wire.ParseBool(l, "path_style", o.pathStyle); err != nil {
			return options{}, err
		}
	}
	err := errors.Join(wire.ParseBool(l, "anonymous", &o.anonymous), wire.ParseBool(l, "requester_pays", &o.requesterPays))
	if err == nil && o.anonymous && o.requesterPays {
		err = errors.New("anonymous and requester_pays cannot be used together, because the requester must be identified for billing")
	}
	if err != nil {
		return o, err
	}
	if o.writes, err = writeDialect().Parse(l); err != nil {
		return o, err
	}
	if o.listOrder, err = wire.ParseListOrder(l); err != nil {
		return o, err
	}
	if o.parts, err = parsePartRules(l); err != nil {
		return o, err
	}
	if o.endpoint, err = parseEndpoint(l.Options.Get("endpoint")); err != nil {
		return o, err
	}
	if o.dialect = dialectOf(l.Scheme, o.endpoint); o.dialect != nil {
		err = o.dialect.complete(l, &o)
	}
	return o, err
}

// parseEndpoint validates an endpoint and returns it as a URL. The default scheme is https.
func parseEndpoint(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	u, err := wire.ParseHost(store.FieldEndpoint, text, "https://host:port")
	if err != nil {
		return "", err
	}
	return u.String(), nil
}

// Options returns the query options that this provider's URLs support. The profile option affects
// the host because a profile can set its own endpoint.
func Options() store.Options {
	return writeDialect().AddOptions(store.Options{
		"endpoint": store.AffectsHost, "region": store.AffectsDefaultHost, "path_style": store.AffectsHost, "profile": store.AffectsHost,
		"anonymous": store.Harmless, "requester_pays": store.Harmless, wire.OptionListOrder: store.Harmless,
		"part_size": store.Harmless, "max_parts": store.Harmless,
	})
}
