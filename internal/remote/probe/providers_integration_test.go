//go:build integration

package probe

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/azure"
	fakebos "github.com/bucketbrigade/brigade/test/fakes/bos"
	fakecos "github.com/bucketbrigade/brigade/test/fakes/cos"
	"github.com/bucketbrigade/brigade/test/fakes/fakehttp"
	fakekodo "github.com/bucketbrigade/brigade/test/fakes/kodo"
	fakeoss "github.com/bucketbrigade/brigade/test/fakes/oss"
	fakeuss "github.com/bucketbrigade/brigade/test/fakes/uss"
	"github.com/bucketbrigade/brigade/test/servers"
	"github.com/bucketbrigade/brigade/test/tlstest"
	"github.com/bucketbrigade/brigade/transfer/store"
)

// starter starts a server. It returns the configuration for one bucket, and the sorted names of all
// buckets, or nil if they cannot be listed.
type starter func(t *testing.T) (store.Config, []string)

// newBuckets creates more buckets than the fakes return in one page.
func newBuckets[B any](create func(string) B) (names []string) {
	for i := range 250 {
		names = append(names, fmt.Sprintf("b%03d-1250000000", i))
		create(names[i])
	}
	return names
}

func startOSS(signature string) starter {
	return func(t *testing.T) (store.Config, []string) {
		server, a, at := fakeoss.Start(t)
		names := newBuckets(server.NewBucket)
		cfg := configFor("oss", at, names[0], a.AccessKey, a.SecretKey, "region", a.Region, "signature", signature)
		cfg.Credentials.SessionToken = a.Token
		return cfg, names
	}
}

var starters = map[string]starter{
	"s3": func(t *testing.T) (store.Config, []string) {
		server := servers.StartVersityGW(t)
		bucket := server.NewBucket(t)
		return s3Config(server, bucket), []string{bucket}
	},
	"oss": startOSS("v4"), "oss v1": startOSS("v1"),
	"cos": func(t *testing.T) (store.Config, []string) {
		server, a, at := fakecos.Start(t)
		names := newBuckets(server.NewBucket)
		cfg := configFor("cos", at, names[0], a.AccessKey, a.SecretKey)
		cfg.Credentials.SessionToken = a.Token
		return cfg, names
	},
	"bos": func(t *testing.T) (store.Config, []string) {
		server, a, at := fakebos.Start(t)
		names := newBuckets(server.NewBucket)
		cfg := configFor("bos", at, names[0], a.AccessKey, a.SecretKey)
		cfg.Credentials.SessionToken = a.Token
		return cfg, names
	},
	"kodo": func(t *testing.T) (store.Config, []string) {
		server, a, at := fakekodo.Start(t)
		names := newBuckets(server.NewBucket)
		return configFor("kodo", at, names[0], a.AccessKey, a.SecretKey), names
	},
	"uss": func(t *testing.T) (store.Config, []string) {
		server, a, at := fakeuss.Start(t)
		server.NewBucket("bucket")
		return configFor("uss", at, "bucket", a.Operator, a.Password), nil
	},
	"gs": func(t *testing.T) (store.Config, []string) {
		server := servers.StartFakeGCS(t)
		bucket := server.NewBucket(t)
		// fake-gcs-server serves reads only under its own host name.
		forward := front(t, server.URL)
		at := fakehttp.Start(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			r.Host = strings.TrimPrefix(server.URL, "http://")
			forward.ServeHTTP(w, r)
		}))
		return configFor("gs", at, bucket, "", "", "anonymous", "true", "user_project", "project"), []string{bucket}
	},
	"azblob": func(t *testing.T) (store.Config, []string) {
		server := servers.StartAzurite(t)
		container := azure.NewContainer(t, server)
		return configFor("azblob", server.URL, container, server.Account, server.Key, "account", server.Account), []string{container}
	},
}

// TestEveryProviderObeysTheConnection puts each provider's server behind a certificate that only a
// pin can trust, a demand for a client certificate, and a proxy.
func TestEveryProviderObeysTheConnection(t *testing.T) {
	t.Parallel()
	for name, start := range starters {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg, want := start(t)
			ca, leaf := tlstest.SelfSigned(t), tlstest.SelfSigned(t, tlstest.WithoutNames)
			client, proxy := ca.Issue(t), tlstest.StartProxy(t, "http", nil)
			cfg.Location.Options.Set("endpoint", leaf.Serve(t, front(t, cfg.Location.Options.Get("endpoint")), ca))
			cfg.Location.Path = "some/prefix"
			cfg.Connection = store.Connection{
				Fingerprint: store.Fingerprint(leaf.Leaf.Raw), ClientCert: client.PEM, ClientKey: client.KeyPEM, Proxy: proxy.URL,
			}
			checks := []string{"proxy: passed", "tls: passed: pinned", "list: passed", "write: passed: some/prefix/.brigade-", "delete: passed"}
			if name == "kodo" {
				checks = append(checks, "read: failed: domain") // the bucket has no download domain
			}
			result := run(t, cfg, true)
			expect(t, result, checks...)
			if proxy.Requests() == 0 || result.Left != nil {
				t.Errorf("%d requests used the proxy and Left = %q, want some requests and no leftovers", proxy.Requests(), result.Left)
			}

			buckets, err := providers().ListBuckets(t.Context(), cfg)
			var got []string
			for _, b := range buckets {
				got = append(got, b.Name)
			}
			if !slices.Equal(got, want) || (err != nil) != (want == nil) {
				t.Errorf("ListBuckets() = %q, %v, want %q", got, err, want)
			}
			checkServerSideCopies(t, cfg)
		})
	}
}

// checkServerSideCopies checks that stores behind different proxies are not taken for one server.
func checkServerSideCopies(t *testing.T, cfg store.Config) {
	t.Helper()
	open := func() store.Destination {
		s, err := providers().Open(t.Context(), cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.Close() })
		return s
	}
	to, ok := open().(store.Copier)
	if !ok {
		return
	}
	if !to.CanCopyFrom(open()) {
		t.Error("CanCopyFrom() = false for the same connection, want true")
	}
	cfg.Connection.Proxy = store.NoProxy
	if to.CanCopyFrom(open()) {
		t.Error("CanCopyFrom() = true for another proxy, want false")
	}
}
