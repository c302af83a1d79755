package wire

import (
	"context"
	"net/http"
	"net/url"
)

// Interceptor is called in place of the transport for each request to a store, and must pass the
// request on to next. proxy is the proxy that the request will use, or nil. Requests for the
// machine's credentials are not intercepted.
type Interceptor func(req *http.Request, proxy *url.URL, next http.RoundTripper) (*http.Response, error)

type interceptorKey struct{}

// WithInterceptor returns a context whose requests go through i.
func WithInterceptor(ctx context.Context, i Interceptor) context.Context {
	return context.WithValue(ctx, interceptorKey{}, i)
}

// roundTrip sends req through the Interceptor of its context, if there is one.
func (c *Client) roundTrip(req *http.Request) (*http.Response, error) {
	ctx := req.Context()
	intercept, ok := ctx.Value(interceptorKey{}).(Interceptor)
	if !ok && c.direct != nil { // an Interceptor may need the hooks that only net/http calls
		return c.Diagnostics.RoundTrip(c.direct, req)
	}
	next := c.Diagnostics.Traced(c.Transport)
	if !ok || ctx.Value(credentialsKey{}) != nil {
		return next.RoundTrip(req)
	}
	proxy, _ := proxyFunc(c.Connection())(req) // the transport reports the error
	return intercept(req, proxy, next)
}
