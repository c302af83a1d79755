//go:build integration

package histories_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"

	"github.com/bucketbrigade/brigade/test/account"
	"github.com/bucketbrigade/brigade/test/servers"
)

// Amazon S3 may not find a new version for a while after versioning was enabled
// (https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketVersioning.html).
func TestCheckWaitsForANewVersion(t *testing.T) {
	server := servers.StartVersityGW(t)
	w := newWorld(t, server, server)
	w.create(account.Enabled, account.Enabled)
	w.src.write("key", "a")
	w.run(0, "copy")
	target, err := url.Parse(server.URL)
	must(t, err)
	var asked sync.Map
	front := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("versionId") {
			if _, before := asked.LoadOrStore(r.Method, true); !before {
				rw.WriteHeader(http.StatusNotFound)
				return
			}
		}
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(rw, r)
	}))
	defer front.Close()
	w.exec(0, "check", w.src.url(server.URL), w.dst.url(front.URL), "--versions", "all", "--verify", "reread")
	if _, read := asked.Load(http.MethodGet); !read {
		t.Error("check did not read the version")
	}
}
