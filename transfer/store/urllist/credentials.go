package urllist

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/bucketbrigade/brigade/internal/leaf/redact"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Renew implements store.Renewer. The credentials become the headers for the hosts in auth_host.
func (s *Store) Renew(_ context.Context, c store.Credentials) error {
	header, err := s.opts.credentialHeaders(c)
	if err != nil {
		return &store.Error{Op: "open", Class: store.Misconfigured, Err: err}
	}
	s.credentials.Store(&header)
	return nil
}

// credentialHeaders returns the headers that carry c. A secret Authorization header takes precedence over
// Basic authentication.
func (o *options) credentialHeaders(c store.Credentials) (http.Header, error) {
	req := http.Request{Header: http.Header{}}
	if len(o.authHosts) == 0 {
		return req.Header, nil
	}
	if c.AccessKey != "" {
		req.SetBasicAuth(c.AccessKey, c.SecretKey)
	}
	values := c.Headers.Values()
	for _, name := range o.secretHeaders {
		value := values[name]
		if value == "" || value == store.Hidden {
			return nil, fmt.Errorf("the secret header %s has no value; write header.%[1]s=env:NAME or file:PATH", name)
		}
		req.Header.Set(name, value)
	}
	if len(req.Header) == 0 {
		return nil, errors.New("auth_host is set, but there are no credentials to send; " +
			"set access_key and secret_key, or add an option such as header.Cookie=env:NAME")
	}
	return req.Header, nil
}

// isAuthHost reports whether the credentials should be sent to a URL's host.
func (o *options) isAuthHost(u *url.URL) bool {
	if len(o.authHosts) == 0 {
		return false
	}
	name, port := strings.ToLower(u.Hostname()), u.Port()
	if port == "" {
		port = map[string]string{"http": "80", "https": "443"}[u.Scheme]
	}
	withPort := net.JoinHostPort(name, port)
	return slices.ContainsFunc(o.authHosts, func(host string) bool {
		return host == withPort || strings.Trim(host, "[]") == name
	})
}

// hideCredentials removes the credentials from text that a server has sent.
func (s *Store) hideCredentials(text string) string {
	if text == "" {
		return ""
	}
	var secrets []string
	for _, values := range *s.credentials.Load() {
		secrets = append(secrets, store.SecretParts(values[0])...)
	}
	return redact.New(secrets...).HideText(text)
}

// authHint returns the remedy for a request to u that was denied.
func (s *Store) authHint(u *url.URL) string {
	switch {
	case len(s.opts.authHosts) == 0:
		return "to send a cookie or token, add the options header.NAME=env:VARIABLE and auth_host=HOST; " +
			"for Basic authentication, set access_key, secret_key and auth_host"
	case !s.opts.isAuthHost(u):
		return fmt.Sprintf("no credentials were sent, because auth_host does not name %s", u.Host)
	}
	return "the server rejected the credentials; if they have expired, run the command again with new ones, " +
		"or replace them with ctl edit"
}
