package uss

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// defaultEndpoint lets UPYUN choose the network route. The hosts v1, v2 and v3 select China
// Telecom, China Unicom and China Mobile (https://help.upyun.com/knowledge-base/rest_api/).
const defaultEndpoint = "https://v0.api.upyun.com"

// options are the query options of a location.
type options struct {
	endpoint  *url.URL
	domain    *url.URL // the download domain; nil means the API endpoint
	emptyDirs bool     // list empty directories at a source
}

// Options returns the query options that this provider's URLs support.
func Options() store.Options {
	return store.Options{
		"endpoint": store.AffectsHost, "domain": store.AffectsHost, "empty_dirs": store.Harmless,
	}
}

// Validate checks a location for unknown options and invalid names. It does no I/O.
func Validate(l store.Location) error {
	_, err := parseOptions(l)
	return err
}

// bucketName matches valid service names. The console requires 5 to 20 characters, but older
// services have other lengths.
var bucketName = lazyre.New(`^[a-z0-9][a-z0-9-]{0,62}$`)

func parseOptions(l store.Location) (o options, err error) {
	if err := Options().Check(l); err != nil {
		return o, err
	}
	if l.Bucket == "" {
		return o, l.Missing("service")
	}
	if !bucketName.MatchString(l.Bucket) {
		return o, fmt.Errorf("invalid service name %q: use lowercase letters, digits and hyphens", l.Bucket)
	}
	if l.Path != "" {
		if err := checkKey(strings.TrimSuffix(l.Path, "/")); err != nil {
			return o, fmt.Errorf("%s: %w", l.Plain(), err)
		}
	}
	text := cmp.Or(l.Options.Get("endpoint"), defaultEndpoint)
	if o.endpoint, err = wire.ParseHost("endpoint", text, defaultEndpoint); err != nil {
		return o, err
	}
	if err := checkEndpoint(o.endpoint.Hostname(), l.Bucket); err != nil {
		return o, err
	}
	if text := l.Options.Get("domain"); text != "" {
		if o.domain, err = wire.ParseHost("domain", text, defaultEndpoint); err != nil {
			return o, err
		}
		if isAPI(o.domain.Hostname()) {
			return o, fmt.Errorf("domain %q is an API endpoint; domain= takes a domain that is bound to the service, "+
				"such as %s.b0.upaiyun.com",
				o.domain.Host, l.Bucket)
		}
	}
	return o, wire.ParseBool(l, "empty_dirs", &o.emptyDirs)
}

const apiDomain = ".api.upyun.com"

func isAPI(host string) bool { return strings.HasSuffix(host, apiDomain) }

// checkEndpoint rejects an endpoint that includes a service name or is a download domain.
func checkEndpoint(host, bucket string) error {
	if inside, ok := strings.CutSuffix(host, apiDomain); ok {
		if service, line, ok := strings.Cut(inside, "."); ok {
			return store.Invalidf(store.FieldEndpoint,
				"endpoint %q includes a service name; use endpoint=%s%s and put the service in the URL, as in uss://%s/", host, line, apiDomain, service)
		}
		return nil
	}
	for _, cdn := range []string{".upaiyun.com", ".upcdn.net"} {
		if strings.HasSuffix(host, cdn) {
			return store.Invalidf(store.FieldEndpoint, "endpoint %q is a download domain for %s; use domain=%s and remove endpoint=", host, bucket, host)
		}
	}
	return nil
}
