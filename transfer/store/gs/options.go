package gs

import (
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// vendorHost is Google's default endpoint. Its regional and private endpoints end in vendorDomain
// (https://cloud.google.com/storage/docs/request-endpoints).
const (
	vendorHost   = "storage.googleapis.com"
	vendorDomain = ".googleapis.com"
)

// options are the query options of a location.
type options struct {
	writes    store.WriteOptions
	listOrder wire.ListOrder
	endpoint  *url.URL // nil means the default endpoint
	anonymous bool     // no credentials are sent
	multipart *bool    // nil means that it depends on the endpoint
	kmsKey    string   // resource name of the KMS key for new objects
	project   string   // the project to bill for Requester Pays buckets
}

// Options returns the query options that this provider's URLs support.
func Options() store.Options {
	return writeDialect().AddOptions(store.Options{
		"endpoint": store.AffectsHost, "anonymous": store.Harmless, "multipart": store.Harmless, "kms_key": store.Harmless,
		"user_project": store.Harmless, wire.OptionListOrder: store.Harmless,
	})
}

// Validate checks a location for unknown options and invalid names. It does no I/O.
func Validate(l store.Location) error {
	_, err := parseOptions(l)
	return err
}

var (
	// bucketName matches valid bucket names (https://cloud.google.com/storage/docs/buckets#naming).
	bucketName = lazyre.New(`^[a-z0-9][a-z0-9._-]{1,220}[a-z0-9]$`)
	kmsKeyName = lazyre.New(`^projects/[^/]+/locations/[^/]+/keyRings/[^/]+/cryptoKeys/[^/]+$`)
	projectID  = lazyre.New(`^([a-z0-9.-]+:)?[a-z0-9][a-z0-9-]*$`)
)

func parseOptions(l store.Location) (options, error) {
	order, err := wire.CheckOptions(l, Options())
	if err != nil {
		return options{}, err
	}
	if err := checkBucket(l); err != nil {
		return options{}, err
	}
	if strings.ContainsAny(l.Path, "\r\n") {
		return options{}, fmt.Errorf("%q: object names cannot contain line breaks", l.Plain())
	}
	o := options{listOrder: order}
	if o.writes, err = writeDialect().Parse(l); err != nil {
		return options{}, err
	}
	if text := l.Options.Get("endpoint"); text != "" {
		u, err := wire.ParseHost("endpoint", text, "https://"+vendorHost)
		if err != nil {
			return options{}, err
		}
		if err := checkHost(u, l.Bucket); err != nil {
			return options{}, err
		}
		o.endpoint = u
	}
	if err := wire.ParseBool(l, "anonymous", &o.anonymous); err != nil {
		return options{}, err
	}
	if l.Options.Get("multipart") != "" {
		o.multipart = new(bool)
		if err := wire.ParseBool(l, "multipart", o.multipart); err != nil {
			return options{}, err
		}
	}
	if o.kmsKey = l.Options.Get("kms_key"); o.kmsKey != "" && !kmsKeyName.MatchString(o.kmsKey) {
		return options{}, fmt.Errorf("invalid kms_key %q: expected projects/P/locations/L/keyRings/R/cryptoKeys/K", o.kmsKey)
	}
	if o.project = l.Options.Get("user_project"); o.project != "" && !projectID.MatchString(o.project) {
		return options{}, fmt.Errorf("invalid user_project %q: expected a project ID", o.project)
	}
	return o, nil
}

func checkBucket(l store.Location) error {
	b := l.Bucket
	switch {
	case b == "":
		return l.Missing("bucket")
	case !bucketName.MatchString(b), !strings.Contains(b, ".") && len(b) > 63, strings.Contains(b, ".."):
		return fmt.Errorf("invalid bucket name %q: use 3 to 63 lowercase letters, digits, hyphens, underscores and "+
			"dots, starting and ending with a letter or digit", b)
	case net.ParseIP(b) != nil:
		return fmt.Errorf("invalid bucket name %q: it cannot be an IP address", b)
	}
	return nil
}

// checkHost rejects an endpoint that includes a bucket name.
func checkHost(u *url.URL, bucket string) error {
	inside, ok := strings.CutSuffix(u.Hostname(), "."+vendorHost)
	switch {
	case !ok:
		return nil
	case inside == bucket:
		return store.Invalidf(store.FieldEndpoint, "endpoint %q includes the bucket name; remove the endpoint option", u.Host)
	}
	return store.Invalidf(store.FieldEndpoint,
		"endpoint %q includes the bucket name %q; remove the endpoint option and put the bucket in the URL, as in gs://%s/", u.Host, inside, inside)
}

// address returns the endpoint. In order of preference, that is the endpoint option,
// STORAGE_EMULATOR_HOST (which Google's client libraries also honor), or the default. It also
// reports whether the endpoint came from the environment, in which case default credentials must
// not be sent there.
func (o options) address(selfContained bool) (u *url.URL, emulated bool, err error) {
	if o.endpoint != nil {
		return o.endpoint, false, nil
	}
	host := os.Getenv("STORAGE_EMULATOR_HOST")
	if host == "" || selfContained {
		return &url.URL{Scheme: "https", Host: vendorHost}, false, nil
	}
	if !strings.Contains(host, "://") {
		host = "http://" + host
	}
	host = strings.TrimSuffix(strings.TrimSuffix(host, "/"), "/storage/v1")
	if u, err = wire.ParseHost("endpoint", host, "https://"+vendorHost); err != nil {
		return nil, false, fmt.Errorf("STORAGE_EMULATOR_HOST: %w", err)
	}
	return u, true, nil
}

// takesParts reports whether to use the XML API's multipart uploads with an endpoint.
func (o options) takesParts(endpoint *url.URL) bool {
	if o.multipart != nil {
		return *o.multipart
	}
	return strings.HasSuffix(endpoint.Hostname(), vendorDomain)
}

// isLoopback reports whether host is localhost or a loopback address.
func isLoopback(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
