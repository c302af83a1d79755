package azblob

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// Versions of the REST API
// (https://learn.microsoft.com/rest/api/storageservices/versioning-for-the-azure-storage-services).
const (
	// versionStartFrom is the first version in which a listing can start at a given name.
	versionStartFrom = "2026-02-06"
	// versionOldest is the first version with all other features that we use: tags, large blocks,
	// encoded names and the Cold tier.
	versionOldest  = "2021-12-02"
	versionDefault = versionStartFrom
)

// options are the query options of a location.
type options struct {
	listOrder wire.ListOrder
	account   string
	base      url.URL // the account's URL; its path is "" or "/ACCOUNT"
	version   string
	anonymous bool // send requests without credentials
	managed   bool // use the machine's managed identity
}

// startFrom reports whether the API version lets a listing start at a given name.
func (o *options) startFrom() bool { return o.version >= versionStartFrom }

// Options returns the query options that this provider's URLs support.
func Options() store.Options {
	return store.Options{
		"endpoint": store.AffectsHost, "account": store.AffectsHost, "path_style": store.AffectsHost, "api_version": store.Harmless,
		"anonymous": store.Harmless, "managed_identity": store.Harmless, wire.OptionListOrder: store.Harmless,
	}
}

// Validate checks a location for unknown options and invalid names. It does no I/O.
func Validate(l store.Location) error {
	_, err := parseOptions(l)
	return err
}

// accountURL returns the canonical URL of a location's account, or "" if the location is invalid.
func accountURL(l store.Location) string {
	o, err := parseOptions(l)
	if err != nil {
		return ""
	}
	return o.base.String()
}

var (
	// accountName matches valid storage account names
	// (https://learn.microsoft.com/azure/storage/common/storage-account-overview#storage-account-name).
	accountName = lazyre.New(`^[a-z0-9]{3,24}$`)
	// containerName matches valid container names, except for the special ones that start with "$"
	// (https://learn.microsoft.com/rest/api/storageservices/naming-and-referencing-containers--blobs--and-metadata).
	containerName = lazyre.New(`^[a-z0-9]([a-z0-9-]{1,61})[a-z0-9]$`)
	versionText   = lazyre.New(`^20[0-9]{2}-[01][0-9]-[0-3][0-9]$`)
)

func parseOptions(l store.Location) (options, error) {
	order, err := wire.CheckOptions(l, Options())
	if err != nil {
		return options{}, err
	}
	if l.Bucket == "" {
		return options{}, l.Missing("container")
	}
	special := l.Bucket == "$root" || l.Bucket == "$web"
	if !special && (!containerName.MatchString(l.Bucket) || strings.Contains(l.Bucket, "--")) {
		return options{}, fmt.Errorf("invalid container name %q: use 3 to 63 lowercase letters, digits and single "+
			"hyphens, starting and ending with a letter or digit", l.Bucket)
	}
	if l.Bucket == "$root" && strings.Contains(l.Path, "/") {
		return options{}, fmt.Errorf("%s: blob names in $root cannot contain \"/\"", l.Plain())
	}
	o := options{account: l.Options.Get("account"), version: versionDefault, listOrder: order}
	if err := o.parseVersion(l.Options.Get("api_version")); err != nil {
		return options{}, err
	}
	if err := wire.ParseBool(l, "anonymous", &o.anonymous); err != nil {
		return options{}, err
	}
	if err := wire.ParseBool(l, "managed_identity", &o.managed); err != nil {
		return options{}, err
	}
	if o.managed && o.anonymous {
		return options{}, errors.New("anonymous and managed_identity cannot be used together")
	}
	if err := o.parseEndpoint(l); err != nil {
		return options{}, err
	}
	if o.managed && o.base.Scheme != "https" {
		return options{}, store.Invalidf(store.FieldEndpoint, "managed_identity requires an https endpoint")
	}
	return o, nil
}

func (o *options) parseVersion(text string) error {
	if text == "" {
		return nil
	}
	if !versionText.MatchString(text) || text < versionOldest {
		return fmt.Errorf("invalid api_version %q: expected a version such as %s (%s or later)", text, versionDefault, versionOldest)
	}
	o.version = text
	return nil
}

// publicSuffix is the endpoint suffix of Azure's public cloud.
const publicSuffix = "core.windows.net"

// parseEndpoint determines the account's URL. The endpoint option may be a cloud's suffix
// (core.chinacloudapi.cn), the host of its blob service (blob.core.chinacloudapi.cn), the account's
// host, or any other host. If the host is an IP address or localhost, the account name goes in the
// path.
func (o *options) parseEndpoint(l store.Location) error {
	u, err := wire.ParseBase("endpoint", cmp.Or(l.Options.Get("endpoint"), publicSuffix), "https://blob.core.windows.net")
	if err != nil {
		return err
	}
	host, port := u.Hostname(), u.Port()
	first, rest, _ := strings.Cut(host, ".")
	if o.account == "" && strings.HasPrefix(rest, "blob.") && accountName.MatchString(first) {
		o.account = first
	}
	if o.account == "" {
		return fmt.Errorf("the storage account is missing; add account=NAME to the URL")
	}
	if !accountName.MatchString(o.account) {
		return fmt.Errorf("invalid account name %q: use 3 to 24 lowercase letters and digits", o.account)
	}
	pathStyle := wire.IsLocal(host) || u.Path == "/"+o.account
	switch {
	case pathStyle || first == o.account:
	case first == "core":
		host = o.account + ".blob." + host
	case first == "blob":
		host = o.account + "." + host
	case strings.HasPrefix(rest, "blob."):
		return store.Invalidf(store.FieldEndpoint, "endpoint %q belongs to account %q; use account=%s", host, first, first)
	}
	if first == l.Bucket && strings.HasPrefix(rest, o.account+".") {
		return store.Invalidf(store.FieldEndpoint, "endpoint %q includes the container name; use endpoint=%s", host, rest)
	}
	if u.Path != "" && u.Path != "/"+o.account {
		return store.Invalidf(store.FieldEndpoint, "invalid endpoint %q: expected https://host or https://host:port without a path", l.Options.Get("endpoint"))
	}
	if err := wire.ParseBool(l, "path_style", &pathStyle); err != nil {
		return err
	}
	o.base = url.URL{Scheme: u.Scheme, Host: host}
	if port != "" {
		o.base.Host = net.JoinHostPort(host, port)
	} else if strings.Contains(host, ":") {
		o.base.Host = "[" + host + "]"
	}
	if pathStyle {
		o.base.Path = "/" + o.account
	}
	return nil
}
