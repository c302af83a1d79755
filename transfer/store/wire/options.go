package wire

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"os"
	"strconv"
	"strings"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// ParseHost parses an option whose value is a host, a host and port, or a URL without a path. The
// default scheme is https. example is a valid value to show in errors.
func ParseHost(option, text, example string) (*url.URL, error) {
	u, err := ParseBase(option, text, example)
	if err == nil && u.Path != "" {
		err = store.Invalidf(option, "invalid %s %q: expected https://host or https://host:port without a path", option, text)
	}
	if err != nil {
		return nil, err
	}
	return u, nil
}

// ParseBase is like ParseHost, but allows a path. It removes any trailing "/".
func ParseBase(option, text, example string) (*url.URL, error) {
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || strings.ContainsAny(u.Host, "=;"):
		// do not echo the text, which may hold a password or a connection string
		return nil, store.Invalidf(option, "invalid %s: expected a URL such as %s", option, example)
	case u.User != nil:
		return nil, store.Invalidf(option, "invalid %s for host %q: do not put credentials in the URL", option, u.Host)
	case u.Scheme != "http" && u.Scheme != "https":
		return nil, store.Invalidf(option, "invalid %s %q: expected http:// or https://", option, text)
	case u.Hostname() == "" || u.RawQuery != "" || u.Fragment != "":
		return nil, store.Invalidf(option, "invalid %s for host %q: expected https://host or https://host:port without a path, query or credentials", option, u.Host)
	}
	return &url.URL{Scheme: u.Scheme, Host: strings.ToLower(u.Host), Path: strings.TrimRight(u.Path, "/")}, nil
}

// ParseBool parses a boolean option into *into. It leaves *into unchanged if the option is absent.
func ParseBool(l store.Location, option string, into *bool) error {
	text := l.Options.Get(option)
	if text == "" {
		return nil
	}
	v, err := strconv.ParseBool(text)
	if err != nil {
		return fmt.Errorf("invalid %s %q: expected true or false", option, text)
	}
	*into = v
	return nil
}

// IsLocal reports whether host is an IP address or localhost, and therefore cannot have a bucket as
// a subdomain.
func IsLocal(host string) bool { return net.ParseIP(host) != nil || host == "localhost" }

// BucketURL returns a bucket's base URL. If the argument bound is true, the endpoint is a custom
// domain for the bucket and is returned unchanged. Otherwise the bucket goes in the path if inPath
// is true, and in the host name if not.
func BucketURL(endpoint *url.URL, bucket string, inPath, bound bool) url.URL {
	u := *endpoint
	switch {
	case bound:
	case inPath:
		u.Path = "/" + bucket
	default:
		u.Host = bucket + "." + u.Host
	}
	return u
}

// CredentialsOf returns c or, if c is empty, the first complete credentials in the environment.
// Each element of variables names the variables for an access key, a secret key and, optionally,
// alternatives for a session token.
func CredentialsOf(c store.Credentials, variables ...[]string) (store.Credentials, error) {
	if c != (store.Credentials{}) {
		return c, nil
	}
	for _, names := range variables {
		c = store.Credentials{AccessKey: os.Getenv(names[0]), SecretKey: os.Getenv(names[1])}
		for _, name := range names[2:] {
			c.SessionToken = cmp.Or(c.SessionToken, os.Getenv(name))
		}
		if c.AccessKey != "" && c.SecretKey != "" {
			return c, nil
		}
	}
	return store.Credentials{}, NoCredentials()
}

// NoCredentials returns the error for opening a store without the credentials that it requires.
func NoCredentials() *store.Error {
	rule := RuleOfFailure(store.ErrNoCredentials)
	return &store.Error{Op: "open", Class: rule.Class, Hint: rule.Hint, Err: store.ErrNoCredentials}
}
