package remote

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Masked replaces a secret in a View.
const Masked = "***"

// Secret is a literal secret, or a reference to one: env:NAME or file:PATH. It is masked when it is
// printed or logged, but not when it is marshaled.
type Secret string

// Format writes Masked for every verb.
func (Secret) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, Masked) }

// LogValue returns Masked.
func (Secret) LogValue() slog.Value { return slog.StringValue(Masked) }

// IsReference reports whether s refers to an environment variable or a file.
func (s Secret) IsReference() bool {
	_, ok := conf.Reference(string(s))
	return ok
}

// Reveal returns the secret's value, reading the environment variable or file if s is a reference.
func (s Secret) Reveal() (string, error) {
	if ref, ok := conf.Reference(string(s)); ok {
		return ref.Reveal()
	}
	return string(s), nil
}

// validate returns an error whose text continues a sentence that starts with the field's name.
func (s Secret) validate() error {
	parsed, isReference := conf.Reference(string(s))
	path, isFile := strings.CutPrefix(string(s), "file:")
	switch {
	case s == Masked:
		return errors.New("is a placeholder; give the value itself")
	case !utf8.ValidString(string(s)):
		return errors.New("is not valid UTF-8")
	case parsed.IsMistypedReference(), parsed.IsReference() && !isReference:
		return errors.New("looks like a mistyped reference; write env:NAME or file:PATH")
	case isFile && !filepath.IsAbs(path):
		return errors.New("refers to a relative path; use an absolute one")
	case isReference && len(s) > maxSetting:
		return fmt.Errorf("is a reference of more than %d bytes", maxSetting)
	}
	return nil
}

// credentialFiles returns a function that reads the remote's credentials again, or nil if none of
// them is in a file.
func (d *Definition) credentialFiles() store.CredentialFiles {
	secret := func(s Secret) conf.Secret {
		parsed, _ := conf.Reference(string(s))
		return parsed
	}
	if !conf.CanReread(secret(d.AccessKey), secret(d.SecretKey), secret(d.SessionToken)) {
		return nil
	}
	keys := Definition{Name: d.Name, AccessKey: d.AccessKey, SecretKey: d.SecretKey, SessionToken: d.SessionToken}
	return func() (store.Credentials, error) {
		cfg, err := keys.Resolve("", "")
		return cfg.Credentials, err
	}
}

// Resolve follows the remote's references, and returns the configuration with which a store in one
// of its buckets is opened. The caller adds the role, the nonce and its own limits.
func (d *Definition) Resolve(bucket, path string) (store.Config, error) {
	cfg := store.Config{
		Location:   d.Location(bucket, path),
		Connection: store.Connection{CA: d.CA, Fingerprint: d.Fingerprint, ClientCert: d.ClientCert},
		AssumeRole: store.AssumeRole{ARN: d.RoleARN, SessionName: d.RoleSessionName},

		SelfContained: d.SelfContained(),
	}
	for _, f := range []struct {
		name string
		from Secret
		to   *string
	}{
		{"access key", d.AccessKey, &cfg.Credentials.AccessKey},
		{"secret key", d.SecretKey, &cfg.Credentials.SecretKey},
		{"session token", d.SessionToken, &cfg.Credentials.SessionToken},
		{"external ID", d.RoleExternalID, &cfg.AssumeRole.ExternalID},
		{"client key", d.ClientKey, &cfg.Connection.ClientKey},
		{"proxy", d.Proxy, &cfg.Connection.Proxy},
	} {
		value, err := f.from.Reveal()
		if err != nil {
			return store.Config{}, fmt.Errorf("%s of remote %s: %w", f.name, d.Name, err)
		}
		*f.to = value
	}
	cfg.CredentialFiles = d.credentialFiles()
	err := checkAccessKey(cfg.Credentials.AccessKey)
	if err == nil && (d.ClientKey.IsReference() || d.Proxy.IsReference()) {
		err = cfg.Connection.Validate()
	}
	if err != nil {
		return store.Config{}, fmt.Errorf("remote %s: %w", d.Name, err)
	}
	return cfg, nil
}
