package urllist

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// requestError classifies a failure to send a request or to read its response.
func (s *Store) requestError(ctx context.Context, raw string, err error) error {
	if _, ok := errors.AsType[*store.Error](err); ok {
		return err
	}
	if ctx.Err() != nil {
		return &store.Error{Op: "get", Key: redactURL(raw), Class: store.Canceled, Err: context.Cause(ctx)}
	}
	if at, ok := errors.AsType[*url.Error](err); ok {
		err = at.Err // drop the URL, whose query may be a signature
	}
	e := &store.Error{Op: "get", Key: redactURL(raw), Class: store.Transient, Err: err}
	var refused *rejectedError
	var address addressError
	var unknown x509.UnknownAuthorityError
	var host x509.HostnameError
	var invalid x509.CertificateInvalidError
	var verify *tls.CertificateVerificationError
	var dns *net.DNSError
	switch {
	case errors.As(err, &refused):
		e.Class = store.Permanent
	case errors.As(err, &address):
		e.Class, e.Err = store.Permanent, address
	case errors.As(err, &verify), errors.As(err, &unknown), errors.As(err, &host), errors.As(err, &invalid):
		e.Class, e.Hint = store.Permanent, "set SSL_CERT_FILE to the certificate of the CA that signed the server's certificate"
	case errors.As(err, &dns) && dns.IsNotFound:
		e.Class, e.Hint = store.Permanent, "check the host name"
	}
	return e
}

// responseError classifies a response with an unexpected status.
func (s *Store) responseError(raw string, resp *http.Response) error {
	e := &store.Error{Op: "get", Key: redactURL(raw), Class: store.Permanent, Status: resp.StatusCode, Code: strconv.Itoa(resp.StatusCode),
		RequestID: clip.Bytes(s.hideCredentials(resp.Header.Get("X-Request-Id")), 100, ""),
		Err:       fmt.Errorf("the server responded with %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))}
	switch status := resp.StatusCode; {
	case status == http.StatusNotFound || status == http.StatusGone:
		e.Class = store.NotFound
	case status == http.StatusUnauthorized || status == http.StatusForbidden || status == http.StatusProxyAuthRequired:
		e.Class, e.Hint = store.Auth, s.authHint(resp.Request.URL)
	case status == http.StatusPreconditionFailed:
		e.Class = store.Precondition
	case status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable:
		e.Class, e.RetryAfter = store.Throttled, wire.RetryAfter(resp.Header, s.now())
	case status == http.StatusRequestTimeout || status == http.StatusTooEarly || status >= http.StatusInternalServerError:
		e.Class, e.RetryAfter = store.Transient, wire.RetryAfter(resp.Header, s.now())
	}
	return e
}
