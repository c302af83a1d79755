package s3

import (
	"crypto/x509"
	"net"
	"net/http"

	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"

	"github.com/bucketbrigade/brigade/transfer/store/wire"
)

// newBuildable returns the HTTP client that the SDK's configuration may add AWS_CA_BUNDLE to; it refuses any other kind.
// The bundle is added to roots, which may be nil.
func newBuildable(concurrency int, roots *x509.CertPool) *awshttp.BuildableClient {
	return awshttp.NewBuildableClient().WithDialerOptions(func(d *net.Dialer) {
		d.Timeout = wire.DialTimeout
	}).WithTransportOptions(func(t *http.Transport) {
		wire.Tune(t, concurrency)
		t.TLSClientConfig.RootCAs = roots
	})
}

// sdkClient sends the requests of the SDK over the store's pool.
type sdkClient struct{ *wire.Client }

// Do sends one request. Its answer is never an object, so it is bounded.
func (c sdkClient) Do(req *http.Request) (*http.Response, error) {
	limit := c.Idle
	if req.Header.Get("X-Amz-Copy-Source") != "" || req.Method == http.MethodPost {
		limit = c.Slow
	}
	unsignedHeaders(req)
	resp, err := c.Send(req.Context(), req, limit)
	if err != nil {
		return nil, err
	}
	resp.Body = wire.Bounded(resp.Body)
	return resp, nil
}
