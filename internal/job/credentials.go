package job

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/conf"
	"github.com/bucketbrigade/brigade/internal/leaf/exitcode"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// The names of the encrypted credential fields of a source or destination.
const (
	FieldAccessKey    = "access_key"
	FieldSecretKey    = "secret_key"
	FieldSessionToken = "session_token"
	FieldHeaders      = "headers" // the secret headers of a URL list; not a job key
)

// CredentialsOf returns the credentials for a source or destination from the job or, if it has
// none, from the environment variables that start with prefix (BRIGADE_SRC_ or BRIGADE_DST_). If
// neither has any, the result is empty and the provider uses its default credential chain.
func (a *Env) CredentialsOf(job *conf.Job, side string, s conf.Side, prefix string) (store.Credentials, error) {
	c, err := a.keysOf(job, side, s, prefix)
	if err == nil {
		c.Headers, err = SecretHeadersOf(job, side, s, conf.Secret.Reveal)
	}
	return c, err
}

// keysOf is CredentialsOf without the secret headers.
func (a *Env) keysOf(job *conf.Job, side string, s conf.Side, prefix string) (store.Credentials, error) {
	if s.AccessKey.IsZero() {
		of := func(name string) string { return conf.TrimSecret(a.Getenv(prefix + name)) }
		c := store.Credentials{AccessKey: of("ACCESS_KEY"), SecretKey: of("SECRET_KEY"), SessionToken: of("SESSION_TOKEN")}
		if (c.AccessKey == "") != (c.SecretKey == "") {
			return store.Credentials{}, exitcode.UsageError(fmt.Errorf("environment: %sACCESS_KEY and %sSECRET_KEY must be set together", prefix, prefix))
		}
		if c.AccessKey == "" && c.SessionToken != "" {
			return store.Credentials{}, exitcode.UsageError(fmt.Errorf("environment: %sSESSION_TOKEN requires %sACCESS_KEY", prefix, prefix))
		}
		return c, checkAccessKey(prefix+"ACCESS_KEY", c.AccessKey)
	}
	fields := []string{FieldAccessKey, FieldSecretKey, FieldSessionToken}
	if i := slices.IndexFunc([]conf.Secret{s.AccessKey, s.SecretKey, s.SessionToken}, conf.Secret.IsMistypedReference); i >= 0 {
		return store.Credentials{}, exitcode.UsageError(job.Fail(side+"."+fields[i], "looks like a mistyped secret reference, and would be used as the literal value",
			"env:NAME or file:PATH"))
	}
	return resolveCredentials(job, side, s)
}

// checkAccessKey rejects an access key that could not be sent in an HTTP header. The error does not
// include the key.
func checkAccessKey(name, key string) error {
	switch {
	case strings.ContainsAny(key, "\r\n"):
		return exitcode.UsageError(fmt.Errorf("%s contains a line break; it must contain only the access key", name))
	case strings.ContainsAny(key, " \t"):
		return exitcode.UsageError(fmt.Errorf("%s contains a space; it must contain only the access key, not a placeholder or other text", name))
	case strings.ContainsFunc(key, func(r rune) bool { return r < ' ' || r > '~' }):
		return exitcode.UsageError(fmt.Errorf("%s contains a character that is not valid in an access key, such as a "+
			"full-width or invisible one; retype the key", name))
	}
	return nil
}

// resolveCredentials resolves the credentials that the job specifies for a source or destination,
// following env: and file: references.
func resolveCredentials(job *conf.Job, side string, s conf.Side) (store.Credentials, error) {
	var c store.Credentials
	for _, f := range []struct {
		field string
		from  conf.Secret
		to    *string
	}{{FieldAccessKey, s.AccessKey, &c.AccessKey}, {FieldSecretKey, s.SecretKey, &c.SecretKey}, {FieldSessionToken, s.SessionToken, &c.SessionToken}} {
		if f.from.IsZero() {
			continue
		}
		value, err := f.from.Reveal()
		if err != nil {
			return store.Credentials{}, exitcode.UsageError(job.Fail(side+"."+f.field, err.Error(), ""))
		}
		if err := checkAccessKey(f.field, value); err != nil && f.field == FieldAccessKey {
			return store.Credentials{}, exitcode.UsageError(job.Fail(side+"."+f.field, err.Error(), ""))
		}
		*f.to = value
	}
	return c, nil
}

// credentialFiles returns a function that resolves the credentials of a source or destination
// again, or nil if none of them is in a file.
func credentialFiles(job *conf.Job, side string, s conf.Side) store.CredentialFiles {
	if s.AccessKey.IsZero() || !conf.CanReread(s.AccessKey, s.SecretKey, s.SessionToken) {
		return nil
	}
	return func() (store.Credentials, error) { return resolveCredentials(job, side, s) }
}

// ExplicitCredentials is a CredentialSource that uses only the credentials in the job's
// configuration. It ignores the environment, so that an edit can remove credentials.
func ExplicitCredentials(job *conf.Job, side string, s conf.Side, _ string) (store.Credentials, error) {
	c, err := resolveCredentials(job, side, s)
	if err == nil {
		c.Headers, err = SecretHeadersOf(job, side, s, conf.Secret.Reveal)
	}
	return c, err
}

// vendorVariable matches the names of environment variables that hold credentials for the vendors'
// own tools.
var vendorVariable = lazyre.New(`^(ALIBABA_CLOUD|AWS|AZURE|BCE|COS|OSS|QINIU|TENCENTCLOUD)_\w*(KEY|KEY_ID|SECRET|SECRET_?ID|TOKEN)$`)

// TrimVendorVariables trims the credentials in the vendors' environment variables, just as
// Brigade's own are trimmed. It modifies the process's environment, because the AWS SDK reads it
// directly.
func TrimVendorVariables() {
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if trimmed := conf.TrimSecret(value); trimmed != value && vendorVariable.MatchString(name) {
			// cannot fail, because name and value came from the environment
			_ = os.Setenv(name, trimmed)
		}
	}
}
