package s3

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// An unknown server gets path-style requests (https://endpoint/bucket/key). If it rejects that style,
// the store tries the virtual-hosted one (https://bucket.endpoint/key) once, and keeps it if it works.
// The new host is derived from the configured endpoint, and never taken from a response.

// Hints for a server that rejects path-style requests.
const (
	needsVirtualHost = "this endpoint requires virtual-hosted-style requests"
	hintPathStyle    = needsVirtualHost + "; set path_style=false"
	hintHostName     = needsVirtualHost + "; path_style=false needs a host name instead of an IP address in the endpoint"
	hintBucketInHost = needsVirtualHost + "; the bucket's name cannot be part of a host name"
	hintTrialFailed  = needsVirtualHost + "; path_style=false needs an endpoint that serves the host "
	hintStillRefused = "the bucket is not named in the path, but the server rejects the address; check the endpoint"
)

// rejectsPathStyle reports whether an error code means that the bucket must be part of the host name.
func rejectsPathStyle(code string) bool {
	switch code {
	case "InvalidPathAccess", // Volcengine TOS, https://github.com/apache/opendal/issues/6549
		"PathStyleDomainForbidden",   // Tencent COS, https://github.com/gobackup/gobackup/issues/268
		"SecondLevelDomainForbidden", // Alibaba OSS, https://github.com/treeverse/lakeFS/issues/3490
		"VirtualHostDomainRequired":  // Huawei OBS, https://github.com/elastic/beats/pull/52072
		return true
	}
	return false
}

// addressing holds a store's knowledge of virtual-hosted-style requests.
type addressing struct {
	explicit bool // the location has the option path_style

	// candidate is the bucket's virtual-hosted URL. It is nil until a request has been sent there.
	candidate atomic.Pointer[url.URL]

	mu      sync.Mutex // held during the trial, so that concurrent requests share its result
	failure error      // the reason why the trial failed for good; nil if it has not
}

// virtualURL returns the bucket's virtual-hosted URL. If the store cannot switch to one, it returns a
// hint instead.
func (s *Store) virtualURL(ctx context.Context) (_ *url.URL, hint string) {
	if s.route.Load().virtual != nil || !strings.HasSuffix(s.base.Path, "/"+s.bucket) {
		return nil, hintStillRefused
	}
	if net.ParseIP(s.base.Hostname()) != nil {
		return nil, hintHostName
	}
	u, err := s.bucketURL(ctx, s.identity.endpoint, s.api.Options().Region, false)
	switch {
	case err != nil || u.Host == s.base.Host: // The resolver falls back to the path.
		return nil, hintBucketInHost
	case s.addressing.explicit:
		return nil, hintPathStyle
	}
	return &u, ""
}

// learnAddressing handles the rejection of a path-style request that took the route used. It returns nil
// if the request should be repeated on the store's new route, and otherwise the request's error.
func (s *Store) learnAddressing(ctx context.Context, r request, used *route, refused *responseError) error {
	a := &s.addressing
	a.mu.Lock()
	defer a.mu.Unlock()
	if used.virtual == nil && s.route.Load().virtual != nil {
		return nil
	}
	rejection := s.classify(r.op, r.key, refused)
	to, hint := s.virtualURL(ctx)
	if to == nil {
		rejection.Hint = hint
		return rejection
	}
	err := a.failure
	if err == nil {
		a.candidate.Store(to)
		req, signErr := s.newTrial(ctx, to)
		if signErr != nil { // For example, the machine's tokens may not go to that host.
			return signErr
		}
		err = wire.FirstContact(s.tryVirtualHost(ctx, req))
	}
	switch class := store.ClassOf(err); {
	case err == nil:
		s.route.Store(virtualRoute(to, s.currentRegion()))
		warnOnce(s.cfg.Diagnostics.Log, s.base.Host+": "+usesVirtualHost)
		return nil
	case class.MayPass():
		rejection.Class = class
	default:
		a.failure = err
	}
	rejection.Hint = hintTrialFailed + to.Host + ": " + causeOfTrial(err)
	return rejection
}

// usesVirtualHost describes the result of a successful trial.
const usesVirtualHost = "the server rejects path-style requests, so the bucket is named in the host, as with path_style=false"

func virtualRoute(to *url.URL, region string) *route {
	return &route{host: to.Host, virtual: to, signer: signer{region: region}}
}

var errNotServed = errors.New("the host does not serve the bucket")

// newTrial returns a request that lists one key at the bucket's virtual-hosted URL.
func (s *Store) newTrial(ctx context.Context, to *url.URL) (*http.Request, error) {
	r := request{op: "check", method: http.MethodGet, bucket: true, query: "max-keys=1&prefix=" + wire.EscapeQuery(s.prefix)}
	return s.newRequest(ctx, r, virtualRoute(to, s.currentRegion()))
}

// tryVirtualHost sends the trial, and returns nil if an S3 server has taken the bucket from the host
// name. A server that ignores the host name would take the first segment of each key for a bucket.
func (s *Store) tryVirtualHost(ctx context.Context, req *http.Request) error {
	const op = "check"
	resp, failure, err := s.client.Exchange(ctx, req, nil, s.client.Limit(false))
	if err != nil {
		return s.wrap(ctx, op, "", err)
	}
	if failure != nil {
		refused := parseResponseError(failure)
		switch {
		case rejectsPathStyle(refused.code):
			return wire.Permanent(op, "", errNotServed)
		case refused.code != "": // Other problems, such as a missing permission, are left to the caller.
			return nil
		}
		return s.classify(op, "", refused)
	}
	defer wire.DrainAndClose(resp.Body)
	head, err := io.ReadAll(io.LimitReader(resp.Body, maxCheck))
	if err == nil && !strings.Contains(string(head), "<ListBucketResult") {
		return wire.Permanent(op, "", errNotServed)
	}
	return s.wrap(ctx, op, "", err)
}

// causeOfTrial returns the message of err without its hint, which would concern the wrong host.
func causeOfTrial(err error) string {
	if e, ok := errors.AsType[*store.Error](err); ok {
		err = e.Err
	}
	return (&store.Error{Err: err}).Plain()
}

// moveToHost converts the path of a path-style URL to that of a request on a virtual-hosted route.
func (s *Store) moveToHost(u *url.URL, via *route) {
	convert := func(path string) string { return via.virtual.Path + strings.TrimPrefix(path, s.base.Path) }
	u.Path, u.RawPath = convert(u.Path), convert(u.EscapedPath())
	if u.Path == "" {
		u.Path = "/"
	}
}
