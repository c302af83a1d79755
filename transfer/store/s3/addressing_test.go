package s3

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/transfer/store"
)

const hostedEndpoint = "http://s3.example.test"

// hostedServer is a server that rejects path-style requests with status 403. Sources of the codes:
// InvalidPathAccess: https://github.com/apache/opendal/issues/6549
// PathStyleDomainForbidden: https://github.com/gobackup/gobackup/issues/268
// SecondLevelDomainForbidden: https://github.com/treeverse/lakeFS/issues/3490
// VirtualHostDomainRequired: https://github.com/elastic/beats/pull/52072
type hostedServer struct {
	code   string
	hosted http.HandlerFunc // serves the hosts of buckets; nil if those do not resolve

	mu      sync.Mutex
	paths   []string // of the requests to the hosts of buckets
	lookups int      // the failed lookups of those hosts
}

// open opens a store whose connections all go to the server.
func (h *hostedServer) open(t *testing.T, cfg store.Config) *Store {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Host != "bucket.s3.example.test" {
			_, _ = io.Copy(io.Discard, r.Body)
			w.Header().Set("Location", "http://elsewhere.example.test/") // not sent by a vendor
			refuse(w, http.StatusForbidden, h.code, "Forbidden path to access server.")
			return
		}
		h.mu.Lock()
		h.paths = append(h.paths, r.URL.EscapedPath())
		h.mu.Unlock()
		h.hosted(w, r)
	}))
	t.Cleanup(server.Close)
	s, err := open(t.Context(), cfg)
	if err != nil {
		t.Fatalf("open() error = %v, want nil", err)
	}
	t.Cleanup(func() { _ = s.Close() })
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if host, _, _ := net.SplitHostPort(address); strings.HasPrefix(host, "bucket.") && h.hosted == nil {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.lookups++
			return nil, &net.DNSError{Name: host, IsNotFound: true}
		}
		return new(net.Dialer).DialContext(ctx, network, server.Listener.Addr().String())
	}
	s.client.Transport.Proxy, s.client.Transport.DialContext, s.client.Transport.DialTLSContext = nil, dial, dial
	return s
}

func TestLearnsVirtualHostedStyle(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"InvalidPathAccess", "PathStyleDomainForbidden", "SecondLevelDomainForbidden", "VirtualHostDomainRequired"} {
		for name, call := range firstCalls {
			if name == "HEAD" { // Its response has no code; see TestSingleObjectLearnsVirtualHostedStyle.
				continue
			}
			server := &hostedServer{code: code, hosted: accept}
			s := server.open(t, fakeConfig(hostedEndpoint, "bucket/a b/"))
			for range 2 {
				if err := call(t.Context(), s); err != nil {
					t.Errorf("%s after %s: error = %v, want nil", name, code, err)
				}
			}
			path := "/bucket/a%20b/k"
			if name == "GET" {
				path = "/"
			}
			if want := []string{"/", path, path}; !slices.Equal(server.paths, want) {
				t.Errorf("%s after %s: paths = %q, want %q", name, code, server.paths, want)
			}
			if !slices.Contains(s.Workarounds(), usesVirtualHost) {
				t.Errorf("%s after %s: Workarounds() = %q, want the addressing style", name, code, s.Workarounds())
			}
		}
	}
}

func TestSingleObjectLearnsVirtualHostedStyle(t *testing.T) {
	var log bytes.Buffer
	warned.Clear()
	cfg := fakeConfig(hostedEndpoint, "dir/k")
	cfg.Diagnostics.Log = slog.New(slog.NewTextHandler(&log, nil))
	for range 2 {
		s := (&hostedServer{code: "InvalidPathAccess", hosted: accept}).open(t, cfg)
		if key, ok, err := s.Single(t.Context()); key != "k" || !ok {
			t.Errorf("Single() = %q, %t, %v, want the object k", key, ok, err)
		}
	}
	if n := strings.Count(log.String(), "path_style=false"); n != 1 {
		t.Errorf("log = %q, want one line that names path_style=false", &log)
	}
}

func TestLearnedStyleSurvivesRedirects(t *testing.T) {
	t.Parallel()
	server := &hostedServer{code: "InvalidPathAccess", hosted: func(w http.ResponseWriter, r *http.Request) {
		if signedFor(r, "cn-beijing") {
			accept(w, r)
			return
		}
		refuse(w, http.StatusBadRequest, "AuthorizationHeaderMalformed", "expecting 'cn-beijing'")
	}}
	s := server.open(t, fakeConfig(hostedEndpoint, "bucket/"))
	err := firstCalls["PUT"](t.Context(), s)
	if want := []string{"/", "/bucket/k", "/bucket/k"}; err != nil || !slices.Equal(server.paths, want) {
		t.Errorf("Put() error = %v with paths %q, want nil and %q", err, server.paths, want)
	}
}

func TestConcurrentRequestsShareOneTrial(t *testing.T) {
	t.Parallel()
	const calls = 8
	working, missing := &hostedServer{code: "InvalidPathAccess", hosted: accept}, &hostedServer{code: "InvalidPathAccess"}
	for _, server := range []*hostedServer{working, missing} {
		s := server.open(t, fakeConfig(hostedEndpoint, ""))
		var all sync.WaitGroup
		for range calls {
			all.Go(func() {
				if _, err := s.Check(t.Context()); (err == nil) != (server == working) {
					t.Errorf("Check() error = %v, want one only if the host does not resolve", err)
				}
			})
		}
		all.Wait()
	}
	if len(working.paths) != calls+1 || missing.lookups != 1 {
		t.Errorf("%d requests and %d failed lookups, want %d and 1", len(working.paths), missing.lookups, calls+1)
	}
}

func TestTrialIsRepeatedAfterOutage(t *testing.T) {
	t.Parallel()
	var outage sync.Once
	server := &hostedServer{code: "InvalidPathAccess", hosted: func(w http.ResponseWriter, r *http.Request) {
		outage.Do(func() { w.WriteHeader(http.StatusBadGateway) })
		accept(w, r)
	}}
	s := server.open(t, fakeConfig(hostedEndpoint, ""))
	if _, err := s.Check(t.Context()); !store.Retryable(err) {
		t.Errorf("first Check() error = %v, want a retryable one", err)
	}
	if _, err := s.Check(t.Context()); err != nil {
		t.Errorf("second Check() error = %v, want nil", err)
	}
}

func TestAddressingThatCannotBeLearned(t *testing.T) {
	t.Parallel()
	listsBuckets := func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "<ListAllMyBucketsResult/>") }
	for name, c := range map[string]struct {
		endpoint, bucket, pathStyle string
		hosted                      http.HandlerFunc
		trials                      int
		want                        string
	}{
		"explicit":        {hostedEndpoint, "bucket", "true", accept, 0, "set path_style=false"},
		"IP address":      {"http://127.0.0.1", "bucket", "", accept, 0, "instead of an IP address"},
		"bucket's name":   {hostedEndpoint, "My_Bucket", "", accept, 0, "cannot be part of a host name"},
		"already hosted":  {hostedEndpoint, "other", "false", accept, 0, "check the endpoint"},
		"no such host":    {hostedEndpoint, "bucket", "", nil, 0, "no such host: bucket.s3.example.test"},
		"host is ignored": {hostedEndpoint, "bucket", "", listsBuckets, 1, "does not serve the bucket"},
		"another site":    {hostedEndpoint, "bucket", "", http.NotFound, 1, "path_style=false needs an endpoint"},
	} {
		cfg := fakeConfig(c.endpoint, "")
		cfg.Location.Bucket = c.bucket
		if c.pathStyle != "" {
			cfg.Location.Options.Set("path_style", c.pathStyle)
		}
		server := &hostedServer{code: "InvalidPathAccess", hosted: c.hosted}
		s := server.open(t, cfg)
		for _, call := range []string{"GET", "PUT", "SDK"} {
			err := firstCalls[call](t.Context(), s)
			if store.ClassOf(err) != store.Misconfigured || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s: %s error = %v, want a configuration error with %q", name, call, err, c.want)
			}
		}
		if len(server.paths) != c.trials {
			t.Errorf("%s: requests to the bucket's host = %q, want %d", name, server.paths, c.trials)
		}
	}
}

func TestLearnedHostNeedsPermissionForMachineTokens(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", fakeKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", fakeSecret)
	t.Setenv("AWS_SESSION_TOKEN", "token")
	cfg := fakeConfig(hostedEndpoint, "")
	cfg.Credentials, cfg.Guard = store.Credentials{}, &store.Guard{}
	cfg.Guard.LimitTokens("s3.example.test")
	server := &hostedServer{code: "InvalidPathAccess", hosted: accept}
	_, err := server.open(t, cfg).Check(t.Context())
	if err == nil || !strings.Contains(err.Error(), "--token-hosts") || len(server.paths) > 0 {
		t.Errorf("Check() error = %v after %q, want advice on --token-hosts and no request to the new host", err, server.paths)
	}
}

// nginx with "proxy_set_header Host $host" removes the port, which would break the signature
// (https://github.com/minio/minio-dotnet/issues/321).
func TestDefaultPortIsNotSigned(t *testing.T) {
	t.Parallel()
	for endpoint, want := range map[string]string{
		"http://s3.example.test:80": "s3.example.test", "https://s3.example.test:443": "s3.example.test", "http://[::1]:80": "[::1]",
		"http://s3.example.test:443": "s3.example.test:443", "http://s3.example.test:8080": "s3.example.test:8080",
	} {
		s := openURL(t, endpoint, "")
		req, err := s.newRequest(t.Context(), request{method: http.MethodGet, key: "k"}, s.route.Load())
		if err != nil || req.Host != want {
			t.Errorf("request for %s = %v, %v, want the host %q", endpoint, req, err, want)
		}
	}
}
