package wire

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/internal/leaf/clip"
	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// Rule is the class and hint to assign to an error.
type Rule struct {
	Class store.Class
	Hint  string
}

// NewRule returns a Rule and true. It shortens the cases in a provider's table of error codes.
func NewRule(class store.Class, hint string) (Rule, bool) {
	return Rule{Class: class, Hint: hint}, true
}

// Hints that several providers share. The exported values are part of the Go API and must not
// change; store.Error rewords some of them for display.
const (
	HintKeys   = "check the access key and the secret key"
	HintSecret = "check the secret key"
	HintToken  = "the session token is wrong or has expired"
	HintRights = "the credentials lack the permission for this"
	HintBucket = "check the bucket name and the endpoint"
	HintClock  = "the clock of this machine differs too much from the server's; set it"
	hintTLS    = "set SSL_CERT_FILE or AWS_CA_BUNDLE to the certificate of the CA that signed the server's certificate"
	hintName   = "the endpoint does not match the server's certificate; use a host name that the certificate lists"
	hintDates  = "the server's certificate has expired, or this machine's clock is wrong"

	hintRedirect = "the server responded with a redirect; check the endpoint and the region"
)

// RuleOfStatus returns the rule for an error response based only on its HTTP status.
func RuleOfStatus(status int) Rule {
	switch {
	case status == http.StatusMovedPermanently, status == http.StatusFound, status == http.StatusTemporaryRedirect, status == http.StatusPermanentRedirect:
		return Rule{store.Misconfigured, hintRedirect}
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return Rule{store.Auth, HintRights}
	case status == http.StatusNotFound:
		return Rule{store.NotFound, ""}
	case status == http.StatusPreconditionFailed, status == http.StatusNotModified:
		return Rule{store.Precondition, ""}
	case status == http.StatusTooManyRequests, status == http.StatusServiceUnavailable:
		return Rule{store.Throttled, ""}
	case status == http.StatusInsufficientStorage:
		return Rule{store.Full, ""}
	case status == http.StatusNotImplemented:
		return Rule{store.Permanent, "the server does not implement this operation"}
	case status == http.StatusProxyAuthRequired:
		return Rule{store.Misconfigured, hintProxyLogin}
	case status == http.StatusRequestTimeout, status == http.StatusTooEarly, status >= 500:
		return Rule{store.Transient, ""}
	}
	return Rule{store.Permanent, ""}
}

// hintUnknownCode is the hint for a refusal whose error code is not in the provider's table.
const hintUnknownCode = "look up this error code in the provider's documentation"

// RuleOfUnknownCode is like RuleOfStatus, for a response whose error code the provider does not know.
// Such a code is no evidence of a missing permission. code may be "".
func RuleOfUnknownCode(status int, code string) Rule {
	rule := RuleOfStatus(status)
	if code != "" && rule.Cause() == CauseRights {
		rule.Hint = hintUnknownCode
	}
	return rule
}

// maxErrorBody is the maximum number of bytes read from an error response.
const maxErrorBody = 64 << 10

// ResponseError is an HTTP error response.
type ResponseError struct {
	Status int
	Header http.Header
	Body   []byte // up to maxErrorBody bytes; empty if it could not be read

	sent http.Header // the headers of the request
}

// ReadResponseError reads an error response and closes its body. Callers may have to rely on the
// status alone, because responses to HEAD have no body and proxies respond with HTML.
func ReadResponseError(resp *http.Response) *ResponseError {
	r := &ResponseError{Status: resp.StatusCode, Header: resp.Header}
	if data, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorBody)); err == nil {
		r.Body = data
		if bytes.HasPrefix(bytes.TrimSpace(data), []byte("<")) {
			r.Body = RepairXML(data)
		}
	}
	DrainAndClose(resp.Body)
	return r
}

// Fault returns the classified error for r. rule supplies the class and hint, and code, message and
// requestID are the values that the server sent.
func (r *ResponseError) Fault(op, key string, rule Rule, code, message, requestID string, now time.Time) *store.Error {
	e := &store.Error{
		Op: op, Key: key, Class: rule.Class, Hint: rule.Hint, Code: Truncate(code, 100), RequestID: Truncate(requestID, 200),
		Status: r.Status, Err: errors.New(Message(message, r.Status)),
	}
	if e.Class == store.Throttled || e.Class == store.Transient {
		e.RetryAfter = RetryAfter(r.Header, now)
	}
	if e.Hint == hintRedirect {
		e.Hint = cmp.Or(redirectHint(r.Header), e.Hint)
	}
	return e
}

// maxMessage is the maximum length of a server's message in an error, in bytes.
const maxMessage = 300

// wrongSignature matches Amazon's long message for SignatureDoesNotMatch, which most vendors have
// copied. It adds nothing to the code and the hint.
var wrongSignature = lazyre.New(`^The request signature we calculated does not match the signature you provided\. Check your [\w ]+ signing method\.?`)

// Message returns a server's message as a single line of limited length, or the HTTP status if the
// message is empty.
func Message(text string, status int) string {
	text = wrongSignature.ReplaceAllString(clip.OneLine(text), "wrong signature.")
	if text == "" {
		text = fmt.Sprintf("HTTP %d %s", status, http.StatusText(status))
	}
	return Truncate(text, maxMessage)
}

// Truncate shortens a server's text to n bytes for a message.
func Truncate(s string, n int) string { return clip.Bytes(s, n, "...") }

// MaxRetryAfter caps the delay that a server can request with Retry-After.
const MaxRetryAfter = 10 * time.Minute

// RetryAfter parses the Retry-After header, which holds either seconds or an HTTP date (RFC 9110,
// section 10.2.3). It returns 0 if the header is missing or invalid.
func RetryAfter(h http.Header, now time.Time) time.Duration {
	text := h.Get("Retry-After")
	if sec, err := strconv.ParseUint(text, 10, 31); err == nil {
		return min(time.Duration(sec)*time.Second, MaxRetryAfter)
	}
	if at, err := http.ParseTime(text); err == nil && at.After(now) {
		return min(at.Sub(now), MaxRetryAfter)
	}
	return 0
}

// ErrCredentials is wrapped by errors that occur while retrieving credentials.
var ErrCredentials = errors.New("get credentials")

// RuleOfFailure returns the rule for an error that occurred without an HTTP response, such as a DNS
// or TLS failure.
func RuleOfFailure(err error) Rule {
	if rule, ok := ruleOfConnection(err); ok {
		return rule
	}
	var (
		authority *x509.UnknownAuthorityError
		value     x509.UnknownAuthorityError
		host      x509.HostnameError
		invalid   x509.CertificateInvalidError
		verify    *tls.CertificateVerificationError
		record    tls.RecordHeaderError
		dns       *net.DNSError
	)
	switch {
	case errors.As(err, &host):
		return Rule{store.Misconfigured, hintName}
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return Rule{store.Misconfigured, hintDates}
	case errors.As(err, &authority), errors.As(err, &value), errors.As(err, &invalid), errors.As(err, &verify):
		return Rule{store.Misconfigured, hintTLS}
	case errors.As(err, &record), strings.Contains(err.Error(), "server gave HTTP response to HTTPS client"):
		return Rule{store.Misconfigured, "the server does not use TLS on this port; use http:// in the endpoint"}
	case errors.As(err, &dns) && dns.IsNotFound:
		return Rule{store.Misconfigured, "check the endpoint and the region"}
	case errors.Is(err, store.ErrNoCredentials):
		return Rule{store.Auth, ""}
	case errors.Is(err, ErrCredentials):
		return Rule{store.Auth, "fix this error, or set access_key and secret_key in the job file"}
	}
	return Rule{store.Transient, ""}
}

// Wrap classifies an error other than an error response. It returns nil and errors that wrap a
// *store.Error unchanged.
func Wrap(ctx context.Context, op, key string, err error) error {
	_, known := errors.AsType[*store.Error](err)
	switch {
	case err == nil, known:
		return err
	case ctx.Err() != nil:
		return &store.Error{Op: op, Key: key, Class: store.Canceled, Err: context.Cause(ctx)}
	case errors.Is(err, ErrShortBody), errors.Is(err, ErrLongBody):
		return &store.Error{Op: op, Key: key, Class: store.Changed, Err: err}
	case errors.Is(err, ErrBadBody):
		return &store.Error{Op: op, Key: key, Class: store.Permanent, Err: err}
	}
	rule := RuleOfFailure(err)
	// callers of Lister.Next would mistake io.EOF for the end of the listing
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("the connection was closed without a response: %w", io.ErrUnexpectedEOF)
	}
	return &store.Error{Op: op, Key: key, Class: rule.Class, Hint: rule.Hint, Err: err}
}

// FirstContact reclassifies an error from a store's first request. At that point, a not-found error
// or a failed connection indicates a configuration problem.
func FirstContact(err error) error {
	var e *store.Error
	if !errors.As(err, &e) {
		return err
	}
	var netOp *net.OpError
	switch {
	case e.Class == store.NotFound:
		e.Class, e.Hint = store.Misconfigured, HintBucket
	case e.Class == store.Transient && errors.As(e.Err, &netOp) && netOp.Op == "dial":
		e.Class, e.Hint = store.Misconfigured, "the server is unreachable; check the endpoint"
	case e.Class == store.Transient && errors.As(e.Err, &netOp) && netOp.Op == "proxyconnect":
		e.Class = store.Misconfigured
	}
	return e
}

// Explained tries to find a more specific cause for a first request that failed without an error
// code. A response to HEAD has no body, so a wrong secret key looks like a missing permission, and
// an invalid bucket name gives no clue at all. The function check must send a request whose error
// response has a body. If it reveals nothing new, Explained returns err.
func Explained(ctx context.Context, err error, check func(context.Context) (time.Time, error)) error {
	var bare, reported *store.Error
	if !errors.As(err, &bare) || bare.Code != "" || bare.Class != store.Auth && bare.Class != store.Permanent {
		return err
	}
	// Credentials that can read one object may lack permission to list, so AccessDenied does not
	// explain the original error.
	if _, why := check(ctx); errors.As(why, &reported) && reported.Code != "" && reported.Code != "AccessDenied" && !reported.Class.MayPass() {
		return why
	}
	return err
}
