package wire

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/bucketbrigade/brigade/transfer/store"
)

// userAgent is the User-Agent header of every request.
const userAgent = "brigade"

// Request describes a request for a bucket or an object, before it has been given a URL and signed.
type Request struct {
	Op     string // the operation name for errors
	Method string
	Key    string // the key, relative to the prefix
	Bucket bool   // the request addresses the bucket instead of a key
	Path   string // the path in the bucket, for providers that do not derive it from Key
	Query  string // encoded, and ordered as the vendor's signature requires
	Header http.Header
	Body   *Payload // nil for none
	// Document is a request body held in memory, which is used instead of Body. Exchange and Do
	// drain the response to a request with a Body, but leave the response to a Document to the caller.
	Document []byte
	Slow     bool // use the long timeout, for a server-side copy or assembly
}

// Reads reports whether r is a GET or HEAD request.
func (r *Request) Reads() bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// Caller sends a provider's requests, using the vendor-specific functions in its fields.
type Caller struct {
	Client *Client
	// URL returns the URL for a request. It fails if the key is invalid.
	URL func(r *Request) (*url.URL, error)
	// Host, if not nil, returns the scheme and host that complete the result of URL. It is for vendors
	// whose hosts have to be looked up.
	Host func(ctx context.Context) (*url.URL, error)
	// Sign adds the vendor's required headers and the authorization. The body has already been
	// attached.
	Sign func(ctx context.Context, req *http.Request, r *Request) error
	// Fault converts an error response to a classified error.
	Fault func(op, key string, refused *ResponseError) *store.Error
	// Unmarshal decodes response bodies.
	Unmarshal func(data []byte, doc any) error
	// Failed reports whether the body of a successful response describes an error in JSON. It is for
	// vendors that send the status before the operation has finished, and may be nil.
	Failed func(data []byte) bool
	// RequestID extracts the request ID from the response headers.
	RequestID func(h http.Header) string
	// Answered, if not nil, is called with the headers of every response.
	Answered func(h http.Header)
	// Reauthorize, if not nil, is called with every request that got a response. It reports whether
	// the credentials were rejected and Sign will now use newer ones. In that case, a request
	// without a Body is sent once more.
	Reauthorize func(req *http.Request, status int) bool
	// Hint, if not nil, returns the hint for a request that got no response, or "" for the usual one.
	Hint func(err error) string
}

// Exchange sends a request. It returns exactly one of three results: a successful response, an
// error response, or an error that may be unclassified.
func (c *Caller) Exchange(ctx context.Context, r Request) (*http.Response, *ResponseError, error) {
	resp, _, refused, err := c.exchange(ctx, &r, false)
	return resp, refused, err
}

// exchange implements Exchange. If read is set, it also returns the body of a successful response.
func (c *Caller) exchange(
	ctx context.Context, r *Request, read bool,
) (resp *http.Response, data []byte, refused *ResponseError, err error) {
	if read || r.Bucket {
		ctx = ForDocument(ctx)
	}
	for first := true; ; first = false {
		if err := ctx.Err(); err != nil {
			return nil, nil, nil, err
		}
		req, err := c.newRequest(ctx, r)
		if err != nil {
			return nil, nil, nil, err
		}
		if read {
			resp, data, refused, err = c.Client.ExchangeRead(ctx, req, r.Body, c.Client.Limit(r.Slow))
		} else {
			resp, refused, err = c.Client.Exchange(ctx, req, r.Body, c.Client.Limit(r.Slow))
		}
		again := false
		switch {
		case err != nil:
			err = c.withHint(ctx, r, err)
		case refused != nil:
			again = c.observe(req, refused.Status, refused.Header)
		default:
			c.observe(req, resp.StatusCode, resp.Header)
		}
		if !again || !first || r.Body != nil {
			return resp, data, refused, err
		}
	}
}

// withHint returns err, which it classifies if the provider has a hint for it.
func (c *Caller) withHint(ctx context.Context, r *Request, err error) error {
	if c.Hint == nil || ctx.Err() != nil {
		return err
	}
	if hint := c.Hint(err); hint != "" {
		return &store.Error{Op: r.Op, Key: r.Key, Class: store.Misconfigured, Hint: hint, Err: err}
	}
	return err
}

// observe passes a response to the provider's hooks, and returns the result of Reauthorize.
func (c *Caller) observe(req *http.Request, status int, h http.Header) bool {
	if c.Answered != nil {
		c.Answered(h)
	}
	return c.Reauthorize != nil && c.Reauthorize(req, status)
}

func (c *Caller) newRequest(ctx context.Context, described *Request) (*http.Request, error) {
	// Both requests escape through the provider's functions, so they share one allocation.
	both := &struct {
		r   Request
		req http.Request
	}{r: *described}
	r := &both.r
	u, err := c.URL(r)
	if err != nil {
		return nil, BadKey(r.Op, r.Key, r.Reads(), err)
	}
	if c.Host != nil {
		host, err := c.Host(ctx)
		if err != nil {
			return nil, err
		}
		u.Scheme, u.Host = host.Scheme, host.Host
	}
	if !r.Bucket {
		u.RawQuery = c.Client.VersionedQuery(ctx, r.Key, u.RawQuery)
	}
	if r.Header == nil {
		r.Header = make(http.Header, 8)
	}
	both.req = *NewRequest(r.Method, u, r.Header)
	req := &both.req
	switch {
	case r.Body != nil:
		r.Body.Attach(req)
	case r.Document != nil:
		AttachDocument(req, r.Document)
	}
	if err := c.Sign(ctx, req, r); err != nil {
		return nil, err
	}
	SetUserAgent(req)
	return req, nil
}

// Do sends a request. It returns either a classified error or a response with a status below 300,
// whose body the caller must close.
func (c *Caller) Do(ctx context.Context, r Request) (*http.Response, error) {
	resp, refused, err := c.Exchange(ctx, r)
	if refused != nil {
		return nil, c.Fault(r.Op, r.Key, refused)
	}
	return resp, Wrap(ctx, r.Op, r.Key, err)
}

// Discard sends a request, discards the response body and returns the headers.
func (c *Caller) Discard(ctx context.Context, r Request) (http.Header, error) {
	resp, err := c.Do(ctx, r)
	if err != nil {
		return nil, err
	}
	DrainAndClose(resp.Body)
	return resp.Header, nil
}

// Remove sends a delete request, and ignores a not-found error.
func (c *Caller) Remove(ctx context.Context, r Request) error {
	_, err := c.Discard(ctx, r)
	return IgnoreNotFound(err)
}

// IgnoreNotFound returns err, or nil if its class is store.NotFound.
func IgnoreNotFound(err error) error {
	if store.ClassOf(err) == store.NotFound {
		return nil
	}
	return err
}

// Send sends a request with body as its content. The body of the returned response has already been
// drained and closed.
func (c *Caller) Send(ctx context.Context, r Request, body store.Body) (*http.Response, error) {
	content, err := NewPayload(ctx, body)
	if err != nil {
		return nil, Wrap(ctx, r.Op, r.Key, err)
	}
	r.Body = content
	return c.Do(ctx, r)
}

// SendWithMD5 is like Send, but adds a Content-MD5 header if the MD5 is known.
func (c *Caller) SendWithMD5(ctx context.Context, r Request, body store.Body) (*http.Response, error) {
	if body.Sums.MD5 != "" {
		r.Header["Content-Md5"] = []string{base64.StdEncoding.EncodeToString([]byte(body.Sums.MD5))}
	}
	return c.Send(ctx, r, body)
}

// ReadAll sends a request and returns the response body. It returns the headers even for an error
// response.
func (c *Caller) ReadAll(ctx context.Context, r Request) (http.Header, []byte, error) {
	resp, data, refused, err := c.exchange(ctx, &r, true)
	switch {
	case refused != nil:
		return refused.Header, nil, c.Fault(r.Op, r.Key, refused)
	case err != nil:
		return nil, nil, Wrap(ctx, r.Op, r.Key, err)
	}
	return resp.Header, data, nil
}

// Read is like ReadAll, but decodes the response body into doc.
func (c *Caller) Read(ctx context.Context, r Request, doc any) (http.Header, error) {
	h, data, err := c.ReadAll(ctx, r)
	if err != nil {
		return h, err
	}
	data = bytes.TrimSpace(data) // servers send white space as a keepalive during long operations
	if c.Failed != nil && c.Failed(data) {
		return nil, c.Fault(r.Op, r.Key, &ResponseError{Status: http.StatusInternalServerError, Header: h, Body: RepairXML(data)})
	}
	if err := c.Unmarshal(data, doc); err != nil {
		return nil, Malformed(r.Op, r.Key, c.RequestID(h), err)
	}
	return h, nil
}

// NewRequest returns an HTTP request without a body.
func NewRequest(method string, u *url.URL, header http.Header) *http.Request {
	return &http.Request{Method: method, URL: u, Host: hostHeader(u), Header: header, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1}
}

// hostHeader returns the host of u without the scheme's default port. Signatures cover the header, and
// proxies remove that port. See SanitizeHostForHeader in https://github.com/aws/aws-sdk-go-v2.
func hostHeader(u *url.URL) string {
	if u.Scheme == "https" {
		return strings.TrimSuffix(u.Host, ":443")
	}
	return strings.TrimSuffix(u.Host, ":80")
}

// AttachDocument sets an in-memory document as the body of req.
func AttachDocument(req *http.Request, document []byte) {
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(document)), nil }
	req.ContentLength, req.GetBody = int64(len(document)), open
	req.Body = io.NopCloser(bytes.NewReader(document))
}

// SetUserAgent sets User-Agent and a default Accept-Encoding. Call it after signing, because
// proxies may change these headers.
func SetUserAgent(req *http.Request) {
	values := []string{userAgent, "identity"} // one allocation for both headers
	req.Header["User-Agent"] = values[:1:1]
	if req.Header["Accept-Encoding"] == nil {
		req.Header["Accept-Encoding"] = values[1:]
	}
}

// Limit returns the idle timeout that applies until a response starts. slow selects the longer
// timeout for server-side copies and assembly.
func (c *Client) Limit(slow bool) time.Duration {
	if slow {
		return c.Slow
	}
	return c.Idle
}

// Permanent returns an error of class store.Permanent, for an invalid request or a response that a
// retry will not fix.
func Permanent(op, key string, err error) *store.Error {
	return &store.Error{Op: op, Key: key, Class: store.Permanent, Err: err}
}

// MissingField returns the error for a successful response that lacks a required field. It is transient,
// because a server may do that only occasionally (https://github.com/rclone/rclone/pull/9823).
func MissingField(op, key, field string) *store.Error {
	return &store.Error{Op: op, Key: key, Class: store.Transient, Err: fmt.Errorf("the server returned no %s", field)}
}

// Malformed is the error for a response that breaks the vendor's protocol. A retry may succeed.
func Malformed(op, key, requestID string, err error) *store.Error {
	return &store.Error{Op: op, Key: key, Class: store.Transient, RequestID: requestID, Err: fmt.Errorf("malformed response: %w", err)}
}

// BadKey returns the error for an invalid key. Its class is NotFound for reads, because no such
// object can exist, and Permanent for writes.
func BadKey(op, key string, reads bool, err error) *store.Error {
	class := store.Permanent
	if reads {
		class = store.NotFound
	}
	return &store.Error{Op: op, Key: key, Class: class, Err: err}
}

// KeyURL returns the URL for a request to the bucket at base, or to a key in it. check validates
// the full key, and escape encodes it.
func KeyURL(base url.URL, prefix string, r *Request, check func(full string) error, escape func(string) string) (*url.URL, error) {
	full := ""
	if !r.Bucket {
		full = prefix + r.Key
		if err := check(full); err != nil {
			return nil, err
		}
	}
	base.Path, base.RawPath, base.RawQuery = base.Path+"/"+full, base.Path+"/"+escape(full), r.Query
	return &base, nil
}
