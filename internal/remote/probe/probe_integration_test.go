//go:build integration

package probe

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	"github.com/bucketbrigade/brigade/test/ports"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/tlstest"
	"github.com/bucketbrigade/brigade/transfer/store"
)

func s3Config(s *servers.S3Server, bucket string) store.Config {
	return configFor("s3", s.URL, bucket, s.AccessKey, s.SecretKey, "region", s.Region)
}

// front returns a handler that forwards requests to a loopback server without changing what is
// signed.
func front(t *testing.T, target string) http.Handler {
	u, err := url.Parse(target)
	if err != nil {
		t.Fatal(err)
	}
	return &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = u.Scheme, u.Host }}
}

// filesIn returns the files in a bucket's directory, including the parts of uploads.
func filesIn(t *testing.T, s *servers.S3Server, bucket string) (names []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(filepath.Join(s.Dir, bucket)), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			names = append(names, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func closedAddress(t *testing.T) string {
	t.Helper()
	addr, err := ports.Address()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

func TestConnectionAndCredentials(t *testing.T) {
	t.Parallel()
	server := servers.StartVersityGW(t)
	bucket := server.NewBucket(t)
	ca, handler := tlstest.SelfSigned(t), front(t, server.URL)
	leaf, nameless, expired := ca.Issue(t), tlstest.SelfSigned(t, tlstest.WithoutNames), ca.Issue(t, tlstest.Expired)
	client, stranger := ca.Issue(t), tlstest.SelfSigned(t)
	certFile, keyFile := leaf.Files(t)
	secure := servers.StartVersityGWWith(t, servers.S3Options{Dir: server.Dir, CertFile: certFile, KeyFile: keyFile})
	https, mutual, noNames := leaf.Serve(t, handler, nil), leaf.Serve(t, handler, ca), nameless.Serve(t, handler, nil)
	httpProxy, socks := tlstest.StartProxy(t, "http", nil).URL, tlstest.StartProxy(t, "socks5", nil).URL
	httpsProxy := tlstest.StartProxy(t, "https", ca.Issue(t))
	dead := closedAddress(t)
	pinOf := func(c *tlstest.Certificate) string { return store.Fingerprint(c.Leaf.Raw) }
	wrongLogin := strings.NewReplacer(tlstest.ProxyUser, "nobody").Replace
	plain := strings.NewReplacer("https://", "http://").Replace
	type conn = store.Connection

	for name, c := range map[string]struct {
		endpoint   string
		connection conn
		change     func(*store.Config)
		want       []string
	}{
		"plain HTTP": {want: []string{"dns: skipped", "connect: passed", "tls: skipped: not encrypted", "clock: passed", "credentials: passed",
			"list buckets: passed: 1 bucket", "bucket: passed", "list: passed", "read: skipped", "write: skipped: --write", "delete: skipped"}},
		"no bucket": {change: func(c *store.Config) { c.Location.Bucket = "" },
			want: []string{"credentials: passed", "list buckets: passed", "list: skipped: name a bucket"}},
		"wrong key": {change: func(c *store.Config) { c.Credentials.AccessKey = "unknown" },
			want: []string{"clock: passed", "credentials: failed: check the access key", "bucket: skipped", "list: skipped"}},
		"wrong secret": {change: func(c *store.Config) { c.Credentials.SecretKey = "incorrect" },
			want: []string{"credentials: failed: check the secret key", "list buckets: skipped"}},
		"wrong region": {change: func(c *store.Config) { c.Location.Options.Set("region", "eu-west-1") },
			want: []string{"bucket: passed", "credentials: passed", "list: passed"}},
		"missing bucket": {change: func(c *store.Config) { c.Location.Bucket = "missing" },
			want: []string{"credentials: passed", "bucket: failed: check the bucket name", "list: skipped"}},
		"unknown option": {change: func(c *store.Config) { c.Location.Options.Set("regoin", "x") }, want: []string{"settings: failed: regoin", "dns: skipped"}},
		// The resolver rejects a label of this length without sending a query.
		"unknown host": {endpoint: "https://" + strings.Repeat("a", 64) + ".invalid", connection: conn{Proxy: store.NoProxy},
			want: []string{"dns: failed: no such host", "connect: skipped"}},
		"closed port": {endpoint: "https://" + dead, want: []string{"connect: failed: " + dead, "tls: skipped"}},

		"versitygw with TLS": {endpoint: secure.URL, connection: conn{CA: ca.PEM},
			change: func(c *store.Config) { c.Credentials = s3Config(secure, "").Credentials }, want: []string{"tls: passed: TLS 1.3", "list: passed"}},
		"unknown CA":           {endpoint: https, want: []string{"connect: passed", "tls: failed: --ca-file", "credentials: skipped"}},
		"another CA":           {endpoint: https, connection: conn{CA: stranger.PEM}, want: []string{"connect: passed", "tls: failed: --ca-file"}},
		"self-signed":          {endpoint: stranger.Serve(t, handler, nil), want: []string{"tls: failed: --fingerprint " + pinOf(stranger)}},
		"no names":             {endpoint: noNames, connection: conn{CA: nameless.PEM}, want: []string{"tls: failed: --fingerprint " + pinOf(nameless)}},
		"no names, pinned":     {endpoint: noNames, connection: conn{Fingerprint: pinOf(nameless)}, want: []string{"tls: passed: pinned", "list: passed"}},
		"wrong pin":            {endpoint: https, connection: conn{CA: ca.PEM, Fingerprint: pinOf(ca)}, want: []string{"tls: failed: " + pinOf(leaf)}},
		"pin without TLS":      {connection: conn{Fingerprint: pinOf(leaf)}, want: []string{"settings: failed: use https://"}},
		"expired":              {endpoint: expired.Serve(t, handler, nil), connection: conn{CA: ca.PEM}, want: []string{"tls: failed: has expired"}},
		"another host":         {endpoint: ca.Issue(t, tlstest.ForAnotherHost).Serve(t, handler, nil), want: []string{"tls: failed: use a host name"}},
		"no client cert":       {endpoint: mutual, connection: conn{CA: ca.PEM}, want: []string{"tls: failed: --client-cert"}},
		"client cert":          {endpoint: mutual, connection: conn{CA: ca.PEM, ClientCert: client.PEM, ClientKey: client.KeyPEM}, want: []string{"list: passed"}},
		"untrusted client":     {endpoint: mutual, connection: conn{CA: ca.PEM, ClientCert: stranger.PEM, ClientKey: stranger.KeyPEM}, want: []string{"tls: failed: --client-cert"}},
		"HTTP to a Go server":  {endpoint: plain(https), want: []string{"tls: failed: use " + https}},
		"HTTP to versitygw":    {endpoint: plain(secure.URL), want: []string{"connect: passed", "tls: failed: use " + secure.URL}},
		"HTTPS to a plain one": {endpoint: "https" + strings.TrimPrefix(fakehttp.Start(t, handler), "http"), want: []string{"tls: failed: use http://"}},

		"HTTP proxy":          {connection: conn{Proxy: httpProxy}, want: []string{"proxy: passed", "list: passed"}},
		"tunnel":              {endpoint: https, connection: conn{Proxy: httpProxy, CA: ca.PEM}, want: []string{"proxy: passed", "tls: passed", "list: passed"}},
		"tunnel, unknown CA":  {endpoint: https, connection: conn{Proxy: httpProxy}, want: []string{"proxy: passed", "tls: failed: --ca-file"}},
		"SOCKS":               {endpoint: https, connection: conn{Proxy: socks, CA: ca.PEM}, want: []string{"proxy: passed", "list: passed"}},
		"dead proxy":          {connection: conn{Proxy: "http://u:" + tlstest.ProxyPassword + "@" + dead}, want: []string{"proxy: failed: " + dead}},
		"wrong login":         {connection: conn{Proxy: wrongLogin(httpProxy)}, want: []string{"proxy: failed: password"}},
		"wrong tunnel login":  {endpoint: https, connection: conn{Proxy: wrongLogin(httpProxy)}, want: []string{"proxy: failed: password"}},
		"wrong SOCKS login":   {connection: conn{Proxy: wrongLogin(socks)}, want: []string{"proxy: failed: password"}},
		"dead behind a proxy": {endpoint: "http://" + dead, connection: conn{Proxy: httpProxy}, want: []string{"proxy: failed: 502"}},
		"dead behind SOCKS":   {endpoint: "https://" + dead, connection: conn{Proxy: socks}, want: []string{"proxy: failed: reach the endpoint"}},
		"HTTPS proxy and pin": {endpoint: mutual, want: []string{"proxy: passed", "tls: passed: pinned", "list: passed"},
			connection: conn{Proxy: httpsProxy.URL, CA: ca.PEM, Fingerprint: pinOf(leaf), ClientCert: client.PEM, ClientKey: client.KeyPEM}},
		"a pin does not vouch for the proxy": {endpoint: https, want: []string{"proxy: failed: the proxy's certificate"},
			connection: conn{Proxy: tlstest.StartProxy(t, "https", leaf).URL, Fingerprint: pinOf(leaf)}},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := s3Config(server, bucket)
			cfg.Connection = c.connection
			if c.endpoint != "" {
				cfg.Location.Options.Set("endpoint", c.endpoint)
			}
			if c.change != nil {
				c.change(&cfg)
			}
			expect(t, run(t, cfg, false), c.want...)
		})
	}
	if n := httpsProxy.ClientCerts(); n != 0 {
		t.Errorf("the proxy received %d client certificates, want none", n)
	}
	if names := filesIn(t, server, bucket); names != nil {
		t.Errorf("tests without Write created %q", names)
	}
}

func TestEachPermissionIsCheckedSeparately(t *testing.T) {
	t.Parallel()
	server := servers.StartVersityGW(t)
	user := server.NewRestrictedUser(t)
	all := "ListBucket GetObject PutObject DeleteObject AbortMultipartUpload ListBucketMultipartUploads ListMultipartUploadParts"
	for denied, c := range map[string]struct {
		left int
		want []string
	}{
		"nothing":                    {0, []string{"read: passed", "write: passed", "multipart: passed", "list uploads: passed", "abort upload: passed", "delete: passed"}},
		"ListBucket":                 {0, []string{"list: failed: s3:ListBucket", "credentials: passed", "bucket: passed", "write: passed"}},
		"GetObject":                  {0, []string{"read: failed: s3:GetObject", "write: passed"}},
		"PutObject":                  {0, []string{"write: failed: s3:PutObject", "read: passed: photos", "multipart: skipped", "delete: skipped"}},
		"DeleteObject":               {2, []string{"delete: failed: s3:DeleteObject", "abort upload: passed"}},
		"AbortMultipartUpload":       {0, []string{"abort upload: failed: s3:AbortMultipartUpload", "delete: passed"}},
		"ListBucketMultipartUploads": {0, []string{"list uploads: failed: s3:ListBucketMultipartUploads", "multipart: passed"}},
	} {
		t.Run(denied, func(t *testing.T) {
			bucket := server.NewBucket(t)
			var allowed []string
			for action := range strings.FieldsSeq(all) {
				if action != denied {
					allowed = append(allowed, "s3:"+action)
				}
			}
			server.Allow(t, user, bucket, allowed...)
			if err := os.WriteFile(filepath.Join(server.Dir, bucket, "photos"), []byte("content"), 0o600); err != nil {
				t.Fatal(err)
			}
			result := run(t, configFor("s3", server.URL, bucket, user.AccessKey, user.SecretKey, "region", server.Region), true)
			expect(t, result, c.want...)
			names := filesIn(t, server, bucket)
			if len(result.Left) != c.left || len(names) != c.left+1 {
				t.Errorf("Left = %q and the bucket holds %q, want %d leftovers", result.Left, names, c.left)
			}
			for _, name := range names {
				if name != "photos" && (!store.IsTemporary(name) || !strings.Contains(fmt.Sprint(result.Left), name)) {
					t.Errorf("leftover %q is not a temporary name that Left %q reports", name, result.Left)
				}
			}
		})
	}
	t.Run("only one object", func(t *testing.T) {
		bucket := server.NewBucket(t)
		server.Allow(t, user, bucket, "s3:GetObject")
		if err := os.WriteFile(filepath.Join(server.Dir, bucket, "photo"), []byte("content"), 0o600); err != nil {
			t.Fatal(err)
		}
		cfg := configFor("s3", server.URL, bucket, user.AccessKey, user.SecretKey, "region", server.Region)
		cfg.Location.Path = "photo"
		expect(t, run(t, cfg, false), "list: failed", "read: passed: photo")
	})
}

func TestInterruptedTestCleansUp(t *testing.T) {
	t.Parallel()
	server := servers.StartVersityGW(t)
	for _, at := range []string{"uploads", "partNumber", "uploadId"} {
		bucket, forward := server.NewBucket(t), front(t, server.URL)
		ctx, cancel := context.WithCancel(t.Context())
		cfg := s3Config(server, bucket)
		cfg.Location.Options.Set("endpoint", fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Query().Has(at) && (at != "uploadId" || r.Method == http.MethodPost) && ctx.Err() == nil {
				cancel()
				if at != "uploads" {
					panic(http.ErrAbortHandler) // the client has given up on this request
				}
			}
			forward.ServeHTTP(w, r)
		})))
		result := Run(ctx, providers(), cfg, Options{Write: true, Timeout: patient})
		cancel()
		if names := filesIn(t, server, bucket); result.OK || result.Check(Multipart).Status != Skipped || names != nil || result.Left != nil {
			t.Errorf("interrupted at %s: Run() = %+v and the bucket holds %q, want no success and no leftovers", at, result, names)
		}
	}
}
