package remote

import (
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Limits on a definition.
const (
	maxName    = 64       // characters
	maxSetting = 2 << 10  // bytes in an endpoint, a region, an option or a field of a role
	maxSecret  = 64 << 10 // bytes in an access key, a secret key or a session token
)

// fieldOptions is the field for all URL options that have none of their own.
const fieldOptions = "options"

// OptionProfile is the URL option that selects a profile of the shared AWS configuration.
const OptionProfile = "profile"

// Definition is a named remote. Its JSON form contains the secrets in plain text, so use View for
// display and Seal for storage.
type Definition struct {
	Name     string            `json:"name"`
	Provider string            `json:"provider"` // a URL scheme, such as s3
	Endpoint string            `json:"endpoint,omitempty"`
	Region   string            `json:"region,omitempty"`
	Options  map[string]string `json:"options,omitempty"` // the provider's other URL options, such as profile

	// If there is no access key, the provider uses its default credential chain.
	AccessKey    Secret `json:"access_key,omitempty"`
	SecretKey    Secret `json:"secret_key,omitempty"`
	SessionToken Secret `json:"session_token,omitempty"`

	RoleARN         string `json:"role_arn,omitempty"` // the role to assume with the credentials
	RoleExternalID  Secret `json:"role_external_id,omitempty"`
	RoleSessionName string `json:"role_session_name,omitempty"`

	// See store.Connection for these fields. Certificates and keys are PEM text, not file names.
	CA          string `json:"ca,omitempty"`
	Fingerprint string `json:"fingerprint,omitempty"`
	ClientCert  string `json:"client_cert,omitempty"`
	ClientKey   Secret `json:"client_key,omitempty"`
	Proxy       Secret `json:"proxy,omitempty"`
}

// LogValue returns only the remote's name, so that secrets are never logged.
func (d Definition) LogValue() slog.Value { return slog.StringValue(d.Name) }

// Clone returns a copy of d that shares no memory with it.
func (d *Definition) Clone() *Definition {
	c := *d
	c.Options = maps.Clone(d.Options)
	return &c
}

// secrets returns the fields that may hold a secret, by their JSON names.
func (d *Definition) secrets() map[string]*Secret {
	return map[string]*Secret{
		"access_key": &d.AccessKey, "secret_key": &d.SecretKey, "session_token": &d.SessionToken,
		"role_external_id": &d.RoleExternalID, "client_key": &d.ClientKey, "proxy": &d.Proxy,
	}
}

// References returns the JSON names of the fields that refer to an environment variable or a file,
// in sorted order.
func (d *Definition) References() (fields []string) {
	for field, secret := range d.secrets() {
		if secret.IsReference() {
			fields = append(fields, field)
		}
	}
	slices.Sort(fields)
	return fields
}

// Location returns the location of a prefix in one of the remote's buckets.
func (d *Definition) Location(bucket, path string) store.Location {
	options := url.Values{}
	for name, value := range d.Options {
		options.Set(name, value)
	}
	if d.Endpoint != "" {
		options.Set(store.FieldEndpoint, d.Endpoint)
	}
	if d.Region != "" {
		options.Set(store.FieldRegion, d.Region)
	}
	return store.Location{Scheme: d.Provider, Bucket: bucket, Path: path, Options: options}
}

// SelfContained reports whether the remote needs no credentials from the machine that uses it. That
// machine then has a say in where its requests go only if its configuration is meant for the same key.
func (d *Definition) SelfContained() bool {
	return d.AccessKey != "" || d.Options["anonymous"] == "true"
}

// Reaches reports whether the remote sends its credentials to the same hosts as a request for the
// location would.
func (d *Definition) Reaches(stores store.Registry, at store.Location) bool {
	options := stores[d.Provider].Options
	return maps.Equal(options.Targets(d.Location(at.Bucket, at.Path)), options.Targets(at))
}

// Providers returns the schemes that a remote can use, in sorted order.
func Providers(stores store.Registry) []string {
	return slices.DeleteFunc(stores.Schemes(), func(scheme string) bool { return scheme == "file" || scheme == store.ListScheme })
}

// isWellFormedName reports whether a name has only the allowed characters. A regular expression for all
// letters would take longer to compile than most commands take to parse.
func isWellFormedName(name string) bool {
	isForbidden := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsNumber(r) && !strings.ContainsRune("_.-", r)
	}
	startsWell := name != "" && name[0] != '.' && name[0] != '-'
	return startsWell && !strings.ContainsFunc(name, isForbidden)
}

// CheckName returns an error unless name is valid for a remote. Names are case-sensitive.
func CheckName(name string) error {
	switch {
	case !isWellFormedName(name) || utf8.RuneCountInString(name) > maxName:
		return store.Invalidf("name", `invalid remote name: use up to %d letters, digits, "_", "-" and ".", and do not start with "-" or "."`, maxName)
	case len(name) == 1:
		return store.Invalidf("name", "invalid remote name %q: it could be a Windows drive; use at least two characters", name)
	case slices.Contains([]string{"file", store.ListScheme, "http", "https", "env", "arn"}, strings.ToLower(name)):
		return store.Invalidf("name", "invalid remote name %q: %s: already has a meaning; choose another name", name, name)
	}
	return nil
}

var azureAccount = lazyre.New(`^[a-z0-9]{3,24}$`)

// SetDefaults fills in the settings of a new remote that follow from the others. An Azure access key is the
// name of the storage account, which the option must repeat unless the endpoint begins with it.
func (d *Definition) SetDefaults() {
	lacksAccount := d.Provider == "azblob" && d.Options["account"] == "" && !strings.Contains(d.Endpoint, ".blob.")
	if lacksAccount && azureAccount.MatchString(string(d.AccessKey)) {
		d.Options = maps.Collect(maps.All(d.Options))
		d.Options["account"] = string(d.AccessKey)
	}
}

// sampleBucket stands in for the bucket when a definition is validated. Every provider accepts it.
const sampleBucket = "bucket-1250000000"

// Validate checks the definition without I/O, so it does not follow references. Its errors contain
// no secrets, and name their field if they concern only one; see store.Invalidf.
func (d *Definition) Validate(stores store.Registry) error {
	if err := CheckName(d.Name); err != nil {
		return err
	}
	if known := Providers(stores); !slices.Contains(known, d.Provider) {
		return fmt.Errorf("unknown provider %.40q; supported providers: %s", d.Provider, strings.Join(known, ", "))
	}
	if err := d.validateSettings(); err != nil {
		return err
	}
	if err := stores.Validate(d.Location(sampleBucket, "")); err != nil {
		return store.Invalidf(fieldOfOption(store.FieldOf(err)), "%s", strings.ReplaceAll(err.Error(), sampleBucket, "BUCKET"))
	}
	if err := d.validateCredentials(); err != nil {
		return err
	}
	if err := d.validateRole(); err != nil {
		return err
	}
	return d.validateConnection()
}

func (d *Definition) validateSettings() error {
	if strings.ContainsAny(d.Endpoint, "@?") {
		return store.Invalidf(store.FieldEndpoint, "invalid endpoint: do not put credentials or a query in the URL")
	}
	settings := map[string]string{store.FieldEndpoint: d.Endpoint, store.FieldRegion: d.Region, "role_arn": d.RoleARN, "role_session_name": d.RoleSessionName}
	for name, value := range d.Options {
		if _, taken := settings[name]; taken {
			return store.Invalidf(fieldOptions, "%s is a setting of its own, not an option", name)
		}
		if value == "" {
			return store.Invalidf(fieldOptions, "the option %.40q has no value", name)
		}
	}
	maps.Copy(settings, d.Options)
	for _, name := range slices.Sorted(maps.Keys(settings)) {
		if value := settings[name]; len(value) > maxSetting || !utf8.ValidString(value) || strings.ContainsFunc(value, unicode.IsControl) {
			return store.Invalidf(fieldOfOption(name), "invalid %.40s: expected one line of text of at most %d bytes", name, maxSetting)
		}
	}
	return nil
}

// fieldOfOption returns the field that holds the setting or the URL option with the given name.
func fieldOfOption(name string) string {
	if slices.Contains([]string{store.FieldEndpoint, store.FieldRegion, "role_arn", "role_session_name"}, name) {
		return name
	}
	return fieldOptions
}

func (d *Definition) validateCredentials() error {
	const keysTogether = "an access key and a secret key must be given together"
	fields := d.secrets()
	for _, field := range slices.Sorted(maps.Keys(fields)) {
		if err := fields[field].validate(); err != nil {
			return store.Invalidf(field, "%s %w", field, err)
		}
	}
	switch {
	case max(len(d.AccessKey), len(d.SecretKey), len(d.SessionToken), len(d.RoleExternalID)) > maxSecret:
		return fmt.Errorf("a credential is larger than %d bytes", maxSecret)
	case d.AccessKey == "" && d.SecretKey != "":
		return store.Invalidf("access_key", keysTogether)
	case d.AccessKey != "" && d.SecretKey == "":
		return store.Invalidf("secret_key", keysTogether)
	case d.AccessKey == "" && d.SessionToken != "":
		return store.Invalidf("session_token", "a session token requires an access key and a secret key")
	case d.AccessKey != "" && d.Options["anonymous"] == "true":
		return store.Invalidf(fieldOptions, "anonymous=true cannot be used with an access key")
	case !d.AccessKey.IsReference():
		return checkAccessKey(string(d.AccessKey))
	}
	return nil
}

// checkAccessKey rejects an access key that could not be sent in an HTTP header.
func checkAccessKey(key string) error {
	if strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' }) {
		return store.Invalidf("access_key", "the access key contains a space, a line break or a character outside ASCII; retype the key")
	}
	return nil
}

var sessionNamePattern = lazyre.New(`^(?:[\w+=,.@-]{2,64})?$`)

func (d *Definition) validateRole() error {
	switch {
	case d.RoleARN == "" && (d.RoleExternalID != "" || d.RoleSessionName != ""):
		return store.Invalidf("role_arn", "an external ID or a session name requires a role to assume")
	case d.RoleARN == "":
		return nil
	case d.Provider != "s3":
		return store.Invalidf("role_arn", "only s3 remotes can assume a role")
	case !strings.HasPrefix(d.RoleARN, "arn:"):
		return store.Invalidf("role_arn", "invalid role: expected an ARN such as arn:aws:iam::123456789012:role/NAME")
	case d.Options["anonymous"] == "true":
		return store.Invalidf(fieldOptions, "anonymous=true cannot be used with a role")
	case !sessionNamePattern.MatchString(d.RoleSessionName):
		return store.Invalidf("role_session_name", "invalid role session name: expected 2 to 64 letters, digits or characters from _+=,.@-")
	}
	return nil
}

func (d *Definition) validateConnection() error {
	c := store.Connection{CA: d.CA, Fingerprint: d.Fingerprint, ClientCert: d.ClientCert, ClientKey: string(d.ClientKey), Proxy: string(d.Proxy)}
	if d.Proxy.IsReference() {
		c.Proxy = ""
	}
	if d.ClientKey.IsReference() && d.ClientCert != "" {
		// The pair is checked by Resolve. The certificate must pass the same checks as a CA's.
		if (store.Connection{CA: d.ClientCert}).Validate() != nil {
			return store.Invalidf("client_cert", "invalid client certificate: expected PEM certificates without a private key")
		}
		c.ClientCert, c.ClientKey = "", ""
	}
	return c.Validate()
}
