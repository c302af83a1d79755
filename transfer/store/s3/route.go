package s3

import (
	"context"
	"net/http"
	"net/url"

	"github.com/bucketbrigade/brigade/internal/leaf/lazyre"
	"github.com/bucketbrigade/brigade/transfer/store"
	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// route is the host to which requests go, and the region for which they are signed. A store starts
// with the configured route, and replaces it if the server names another region, as aws-cli does
// (S3RegionRedirectorv2 in https://github.com/boto/botocore/blob/develop/botocore/utils.py).
type route struct {
	host   string
	signer signer
	// virtual is the bucket's URL once the store has given up path-style requests; see addressing.go.
	virtual *url.URL
}

// regionName matches a region that is safe in a host name and in a header. A server chooses the text.
var regionName = lazyre.New(`^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$`)

// currentRegion returns the region for which requests are signed.
func (s *Store) currentRegion() string { return s.route.Load().signer.region }

// mayBeMisrouted reports whether a request for the wrong region can get a response with this status.
func mayBeMisrouted(status int) bool {
	switch status {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusTemporaryRedirect, http.StatusPermanentRedirect, http.StatusBadRequest:
		return true
	}
	return false
}

// redirect returns the URL at which to repeat a request that took the route used and was refused,
// or nil if the response is final.
func (s *Store) redirect(ctx context.Context, req *http.Request, used *route, refused *responseError) (*url.URL, error) {
	if !mayBeMisrouted(refused.status) {
		return nil, nil
	}
	switch {
	case refused.region != "":
		s.moveTo(ctx, refused.region, used)
	case req.Method == http.MethodHead && refused.status == http.StatusBadRequest && !s.routeChecked.Load():
		// Garage names its region only in a body, which a response to HEAD lacks. Check follows it.
		if _, err := s.Check(ctx); store.ClassOf(err).MayPass() {
			return nil, err
		}
		s.routeChecked.Store(true)
	}
	if s.route.Load() != used {
		return req.URL, nil
	}
	return wire.RedirectTarget(req, refused.status, refused.header), nil
}

// moveTo replaces the route from with one for the given region, if there is one. Only Amazon's
// endpoints change with the region, and the new host never comes from the server.
func (s *Store) moveTo(ctx context.Context, region string, from *route) {
	if region == from.signer.region || !regionName.MatchString(region) {
		return
	}
	to := &route{host: from.host, virtual: from.virtual, signer: signer{region: region}}
	if s.aws {
		endpoint, ok := amazonEndpointIn(s.identity.endpoint, region)
		if !ok {
			return
		}
		base, err := s.bucketURL(ctx, endpoint, region, s.api.Options().UsePathStyle)
		if err != nil {
			return
		}
		to.host = base.Host
	}
	if s.route.CompareAndSwap(from, to) && store.Debugging(s.cfg.Diagnostics.Log) {
		s.cfg.Diagnostics.Log.Debug("following the bucket to its region", "bucket", s.bucket, "region", region, "host", to.host)
	}
}

// unsigned returns a copy of a request's headers without those that Store.sign must not sign.
func unsigned(h http.Header) http.Header {
	h = h.Clone()
	for _, name := range []string{"Authorization", "X-Amz-Security-Token", "Accept-Encoding", "Expect", "User-Agent"} {
		delete(h, name)
	}
	return h
}
